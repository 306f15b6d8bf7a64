package clusters

import (
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestStandalonePortWithTLS(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	certs := kit.NewCertificates(t, "alice", "node")
	// The nodes announce this as their port without TLS.
	plain := kit.Must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	var watching sync.WaitGroup
	defer watching.Wait()
	defer func() { _ = plain.Close() }()
	watching.Go(func() {
		if conn, err := plain.Accept(); err == nil {
			t.Error("a node relays in plain text")
			_ = conn.Close()
		}
	})
	trio := kit.StartEach(t, kit.Binary, func() []string {
		return slices.Concat(certs.Flags(kit.FreePort(t)), kit.PatientNodes(), []string{
			"--standalone-port", kit.FreePort(t), "--cluster-announce-port", kit.PortIn(plain.Addr().String()),
			"--tls-auth-clients", "optional", "--tls-auth-clients-user", "CN",
			"--tls-client-cert-file", certs.Path("node.crt"), "--tls-client-key-file", certs.Path("node.key"),
		})
	})
	trio.Whole()
	leader, addr := trio.Leader(), trio.Follower().StandaloneAddr()
	operator := leader.Client()
	operator.RunLines("ACL SETUSER alice on ~a* +@all", "ACL SETUSER node on ~* +@all", "ACL SETUSER default >secret")

	certs.Dial(addr, "").WantText("NOAUTH", "GET a")
	alice := certs.Dial(addr, "alice")
	alice.Want(`"alice"`, "ACL", "WHOAMI")
	operator.Want("*0[]", "ACL", "LOG")
	alice.WantText("NOPERM", "GET b")
	if log := operator.RunLines("ACL LOG"); !strings.Contains(log, " addr="+alice.Conn.LocalAddr().String()) {
		t.Error(log)
	}
	alice.Want("+OK", "ACL", "SETUSER", "bob")
	leader.InLog(`"ACL SETUSER bob" user=alice addr=` + regexp.QuoteMeta(alice.Conn.LocalAddr().String()))
	echoMuch(t, alice)
	leader.StopCleanly()
	alice.WantHangUp()
}

// otherHost returns a function that connects to a loopback address from another address of this
// machine.
func otherHost(t *testing.T) func(addr string) *kit.Client {
	suite.NeedLinux(t, "it connects to loopback from another address")
	for _, own := range kit.Must[[]net.Addr](t)(net.InterfaceAddrs()) {
		if network, ok := own.(*net.IPNet); ok && network.IP.To4() != nil && !network.IP.IsLoopback() {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: network.IP}}
			return func(addr string) *kit.Client {
				conn := kit.Must[net.Conn](t)(dialer.Dial("tcp", addr))
				t.Cleanup(func() { _ = conn.Close() })
				return kit.NewClient(t, conn)
			}
		}
	}
	t.Skip("the machine has only loopback addresses")
	return nil
}

// The relay reaches the leader over loopback here.
func TestRelayedClientGainsNoTrust(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	dial := otherHost(t)
	trio := kit.StartStandaloneTrio(t, kit.Binary, append(kit.PatientNodes(), "--enable-debug-command", "local")...)
	leader := trio.Leader()
	relays := kit.Without(trio.Nodes, leader)
	for _, p := range relays {
		p.Client().RunLines("CONFIG SET protected-mode no")
	}
	refusal := func(p *kit.Process) string { return string(dial(p.StandaloneAddr()).Read().Text) }
	kit.Equal(t, "refusal", refusal(relays[0])[:6], "DENIED")

	leader.Client().RunLines("CONFIG SET protected-mode no maxclients-per-address 1")
	leader.Eventually("cluster_standalone_clients:0", "INFO", "cluster")
	dial(relays[0].StandaloneAddr()).WantText("DEBUG command not allowed", "DEBUG SLEEP 0")
	kit.Equal(t, "refusal", refusal(relays[1]), "ERR max number of clients of this address reached (maxclients-per-address)")
	atStandalone(t, relays[1]).Want("+OK", "DEBUG", "SLEEP", "0")

	greeting := kit.Words("streamd relay", "node", "127.0.0.1:1", "127.0.0.1:2", "false", "", "unsigned")
	leader.Client().Want("-ERR only a node of this cluster may relay a client", greeting...)
}
