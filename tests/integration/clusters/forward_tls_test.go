package clusters

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// keyOfEachShard has one key for each of three shards.
var keyOfEachShard = []string{"b", "c", "a"}

// startForwardingShards starts three nodes with cluster-forward and a standalone-port. They lead the
// shards of keyOfEachShard in that order, so the first one serves all clients of standalone-port.
func startForwardingShards(t *testing.T, more func() []string) *kit.Trio {
	t.Helper()
	c := kit.StartEach(t, kit.Binary, func() []string {
		return slices.Concat(kit.PatientNodes(), more(),
			[]string{"--cluster-shards", "3", "--cluster-forward", "yes", "--standalone-port", kit.FreePort(t)})
	})
	c.Replicated(3)
	c.Nodes[0].Eventually("+OK", "CLUSTER", "REBALANCE")
	c.AwaitVoters()
	c.AwaitReady()
	var ordered []*kit.Process
	for _, key := range keyOfEachShard {
		ordered = append(ordered, c.Nodes[slices.IndexFunc(c.Nodes, func(p *kit.Process) bool { return leadsKey(p, key) })])
	}
	c.Nodes = ordered
	return c
}

// leadsKey reports whether a node takes itself for the leader of a key's shard.
func leadsKey(p *kit.Process, key string) bool {
	c := kit.NewClient(p.T, p.Dial())
	defer c.HangUp()
	slot := int(kit.MustInt(p.T, c.Do("CLUSTER", "KEYSLOT", key)))
	id := string(c.Do("CLUSTER", "MYID").Text)
	return slices.ContainsFunc(ownersInSlots(c.Do("CLUSTER", "SLOTS")), func(r ownedRange) bool {
		return r.first <= slot && slot <= r.last && r.node == id
	})
}

func tlsAddr(p *kit.Process) string {
	return "127.0.0.1:" + p.Args[slices.Index(p.Args, "--tls-port")+1]
}

// forwardedAt counts the connections of forwarding nodes that have come to an address of p.
func forwardedAt(p *kit.Process, addr string) (n int) {
	c := kit.NewClient(p.T, p.Dial())
	defer c.HangUp()
	for line := range strings.Lines(string(c.Do("CLIENT", "LIST").Text)) {
		if strings.Contains(line, " lib-name="+session.ForwardingLib) && strings.Contains(line, " laddr="+addr+" ") {
			n++
		}
	}
	return n
}

func TestEncryptedCommandsAreForwardedEncrypted(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	certs := kit.NewCertificates(t, "alice")
	c := startForwardingShards(t, func() []string { return certs.Flags(kit.FreePort(t)) })
	first, second := c.Nodes[0], c.Nodes[1]
	wantNoPlainText := func(when string) {
		t.Helper()
		for _, p := range c.Nodes {
			kit.Equal(t, "connections in plain text "+when, forwardedAt(p, p.Addr), 0)
		}
	}
	for _, addr := range []string{first.StandaloneAddr(), second.StandaloneAddr(), tlsAddr(first)} {
		client := certs.Dial(addr, "alice")
		for _, key := range keyOfEachShard {
			client.Want("+OK", "SET", key, "secret")
		}
		wantNoPlainText("after writes at " + addr)
	}

	waiting, client := certs.Dial(tlsAddr(first), "alice"), certs.Dial(tlsAddr(first), "alice")
	id := string(waiting.Do("CLIENT", "ID").Text)
	waiting.Send("BLPOP", "{c}none", "0")
	awaitBlocked(t, second.Client(), 1)
	client.Want(":1", "CLIENT", "UNBLOCK", id)
	kit.Equal(t, "reply", waiting.Read().String(), "*-1")
	wantNoPlainText("after CLIENT UNBLOCK")

	for _, restarted := range []*kit.Process{second, first} {
		client = certs.Dial(tlsAddr(first), "alice")
		client.Send("BLPOP", "{c}none", "0")
		restarted.Restart()
		client = certs.Dial(tlsAddr(first), "alice")
		for _, key := range keyOfEachShard {
			kit.Until(t, "the key is served", func() bool { return client.Do("GET", key).Err() == nil })
		}
		c.Replicated(3)
		wantNoPlainText("after a restart")
		if status := first.Client().RunLines("CLUSTER STATUS"); strings.Contains(status, "forwarding") {
			t.Errorf("a restart is taken for trouble with certificates: %s", status)
		}
	}

	kit.Until(t, "a plain client's commands go to a plain port", func() bool {
		total := 0
		for _, p := range c.Nodes {
			plain := kit.ClientAt(t, p.Addr)
			plain.Do("GET", "a")
			plain.HangUp()
			total += forwardedAt(p, p.Addr)
		}
		return total > 0
	})
}

// serverOnly replaces the server's certificate by one that signs itself and is not valid for
// clients. The nodes trust it, besides the authority.
func serverOnly(t *testing.T, certs *kit.Certificates) {
	key := kit.Must[*ecdsa.PrivateKey](t)(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		DNSNames:     []string{"localhost"},
		NotBefore:    time.Now().Add(-time.Hour),
		NotAfter:     time.Now().AddDate(1, 0, 0),
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	must := kit.Must[[]byte](t)
	signed := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	for file, text := range map[string][]byte{
		"server.crt": cert,
		"server.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))}),
		"ca.crt":     append(must(os.ReadFile(certs.Path("ca.crt"))), cert...),
	} {
		kit.Equal(t, "error", os.WriteFile(certs.Path(file), text, 0o600), nil)
	}
}

func TestCertificatesThatCannotForward(t *testing.T) {
	suite.Long(t, "it starts clusters")
	t.Parallel()
	for _, flaw := range []string{"only for servers", "no authority"} {
		t.Run(flaw, func(t *testing.T) {
			t.Parallel()
			certs := kit.NewCertificates(t, "alice")
			var more []string
			if flaw == "no authority" {
				more = []string{"--tls-ca-cert-file", "", "--tls-auth-clients", "no"}
			} else {
				serverOnly(t, certs)
			}
			c := startForwardingShards(t, func() []string { return append(certs.Flags(kit.FreePort(t)), more...) })
			first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]

			client := certs.Dial(first.StandaloneAddr(), "alice")
			for range 2 {
				client.WantText("ERR this command cannot be encrypted for the leader of its shard", "SET c secret")
				client.Want("+OK", "SET", "b", "here")
			}
			kit.Equal(t, "connections in plain text", forwardedAt(second, second.Addr), 0)
			second.Client().Want(":0", "EXISTS", "c")

			certs.Dial(tlsAddr(third), "alice").Want("+OK", "SET", "c", "v")
			kit.Equal(t, "cluster-forward uses plain text", forwardedAt(second, second.Addr) > 0, true)
			kit.Until(t, "both nodes have the finding", func() bool {
				return strings.Count(string(second.Client().Do("CLUSTER", "STATUS").Text), `"check":"forwarding"`) == 2
			})
		})
	}
}

func TestTLSPortThatOtherNodesCannotReach(t *testing.T) {
	suite.Long(t, "it starts clusters")
	t.Parallel()
	t.Run("closed", func(t *testing.T) { forwardBesideTLSPort(t, kit.FreePort(t)) })
	t.Run("another node", func(t *testing.T) {
		certs := kit.NewCertificates(t, "alice")
		shared := ""
		c := startForwardingShards(t, func() []string {
			port := kit.FreePort(t)
			shared = cmp.Or(shared, port)
			return append(certs.Flags(port), "--cluster-announce-tls-port", shared)
		})
		client := certs.Dial(tlsAddr(c.Nodes[0]), "alice")
		for _, key := range keyOfEachShard {
			client.Want("+OK", "SET", key, "v")
		}
	})
	t.Run("a proxy hangs up", func(t *testing.T) {
		port := kit.FreePort(t)
		proxy := kit.Must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:"+port))
		t.Cleanup(func() { _ = proxy.Close() })
		go func() {
			for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
				_ = conn.Close()
			}
		}()
		forwardBesideTLSPort(t, port)
	})
}

func forwardBesideTLSPort(t *testing.T, port string) {
	certs := kit.NewCertificates(t, "alice")
	c := startForwardingShards(t, func() []string {
		return append(certs.Flags(kit.FreePort(t)), "--cluster-announce-tls-port", port)
	})
	client := certs.Dial(tlsAddr(c.Nodes[2]), "alice")
	client.Want("+OK", "SET", "c", "v")
	kit.Until(t, "the node has the finding", func() bool {
		return strings.Contains(string(client.Do("CLUSTER", "STATUS").Text), `"check":"forwarding"`)
	})
}

// A handshake for each client would take longer than any of them may wait.
func TestBurstSharesEncryptedUpstreams(t *testing.T) {
	suite.VeryLong(t, "it makes a thousand handshakes")
	t.Setenv("GOMAXPROCS", "2") // each event loop has its own upstreams
	certs := kit.NewCertificates(t, "alice")
	c := startForwardingShards(t, func() []string { return certs.Flags(kit.FreePort(t)) })
	clients := make([]*kit.Client, 800)
	for i := range clients {
		clients[i] = certs.Dial(tlsAddr(c.Nodes[0]), "alice")
		clients[i].Want("+PONG", "PING")
	}
	for _, client := range clients {
		client.Send("GET", "c")
	}
	for _, client := range clients {
		kit.Equal(t, "error", client.Read().Err(), nil)
	}
	if n := forwardedAt(c.Nodes[1], tlsAddr(c.Nodes[1])); n > len(clients)/2 {
		t.Errorf("%d clients have made %d connections to the leader", len(clients), n)
	}
}
