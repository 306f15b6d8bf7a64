package clusters

import (
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// masterFields are the fields of SENTINEL MASTER in Redis 8.8.
const masterFields = "name ip port runid flags link-pending-commands link-refcount last-ping-sent last-ok-ping-reply last-ping-reply " +
	"down-after-milliseconds info-refresh role-reported role-reported-time config-epoch num-slaves num-other-sentinels quorum " +
	"failover-timeout parallel-syncs"

func instanceFields(v resp.Value) string {
	var names []string
	for pair := range slices.Chunk(v.Elems, 2) {
		names = append(names, string(pair[0].Text))
	}
	return strings.Join(names, " ")
}

func TestSentinelPortOfOneServer(t *testing.T) {
	t.Parallel()
	addr := kit.FreeAddr(t)
	p := kit.StartTCP(t, kit.Binary, "--sentinel-port", kit.PortIn(addr), "--sentinel-requirepass", "watch", "--requirepass", "data")
	s, data := kit.ClientAt(t, addr), kit.ClientAt(t, p.Addr)
	data.WantText("WRONGPASS", "AUTH watch")
	data.WantText("OK", "AUTH data")
	data.WantText("unknown command", "SENTINEL MASTERS")
	s.WantText("WRONGPASS", "AUTH data")
	data.WantText("OK", "ACL SETUSER default nopass")
	for _, step := range [][2]string{
		{"SENTINEL MASTERS", "NOAUTH"},
		{"AUTH ann watch", "WRONGPASS"},
		{"AUTH watch", "OK"},
		{"CLIENT SETNAME me", "OK"},
		{"GET a", "unknown command"},
		{"CONFIG GET requirepass", "unknown command"},
		{"CLIENT TRACKING ON OPTIN", "OK"},
		{"CLIENT NO-TOUCH ON", "unknown subcommand"},
		{"SENTINEL MASTER", "wrong number of arguments for 'sentinel|master'"},
		{"SENTINEL MASTER other", "No such master with that name"},
		{"SENTINEL CKQUORUM mymaster", "OK 1 usable Sentinels"},
		{"SENTINEL FAILOVER mymaster", "NOGOODSLAVE"},
		{"SENTINEL REMOVE mymaster", "monitors nothing"},
		{"SUBSCRIBE" + strings.Repeat(" a", 129), "128 subscriptions"},
		{"INFO", "redis_mode:sentinel"},
		{"INFO sentinel", "master0:name=mymaster,status=ok,address=" + p.Addr + ",slaves=0,sentinels=1"},
	} {
		s.WantText(step[1], step[0])
	}
	s.Want("*-1", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other")
	for _, c := range [][2]string{
		{s.NamedMaster(), p.Addr},
		{string(s.Do("ROLE").Elems[0].Text), "sentinel"},
		{instanceFields(s.Do("SENTINEL", "MASTERS").Elems[0]), masterFields},
		{string(kit.InfoValue(s.Do("HELLO", "3"), "mode").Text), "sentinel"},
		{string(s.Do("SENTINEL", "MASTER", "mymaster").Kind), "%"},
	} {
		if c[0] != c[1] {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}

	s.Do("PSUBSCRIBE", "*")
	data.Want(":0", "PUBLISH", "+switch-master", "the two ports share no channels")
	data.WantText("OK", "REPLICAOF 127.0.0.1 "+kit.PortIn(kit.StartTCP(t, kit.PlainBinary).Addr))
	if got := s.NamedMaster(); got != "" {
		t.Errorf("a server that follows another names %s", got)
	}
	_, _ = io.WriteString(s.Conn, "*2\r\n$4\r\nPING\r\n$9000000\r\n"+strings.Repeat("x", 2<<20))
	s.WantHangUp()
}

func TestSentinelPortWithTLS(t *testing.T) {
	t.Parallel()
	certs, addr, secure := kit.NewCertificates(t, "default"), kit.FreeAddr(t), kit.FreeAddr(t)
	kit.StartTCP(t, kit.Binary, append(certs.Flags(kit.PortIn(secure)),
		"--sentinel-port", kit.PortIn(addr), "--sentinel-requirepass", "watch", "--tls-auth-clients-user", "CN")...)
	kit.ClientAt(t, addr).WantText("this port is for clients with TLS", "PING")
	s := certs.Dial(addr, "default")
	s.WantText("NOAUTH", "PING")
	s.WantText("OK", "AUTH watch")
	if got := s.NamedMaster(); got != secure {
		t.Errorf("the master is %s, want %s", got, secure)
	}
}

// TestSentinelPortOfCluster follows the master through a handover, and cuts off its successor.
func TestSentinelPortOfCluster(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := kit.StartSentinelTrio(t, kit.Binary, "--cluster-timing", "slow")
	c.Whole()
	old, follower := c.Leader(), c.Follower()
	var subscribers []*kit.Client
	for _, p := range c.Nodes {
		s := kit.ClientAt(t, c.Ports[p])
		kit.Until(t, "each node names the master and the others", func() bool {
			replicas, others := s.InstancesUp("REPLICAS"), s.InstancesUp("SENTINELS")
			return s.NamedMaster() == old.Addr && len(replicas) == 2 && !slices.Contains(replicas, old.Addr) &&
				len(others) == 2 && slices.Contains(others, c.Ports[old]) == (p != old)
		})
		s = kit.ClientAt(t, c.Ports[p]) // too new for the event of the first election
		s.NamedMaster()
		s.Do("SUBSCRIBE", "+switch-master")
		subscribers = append(subscribers, s)
	}

	writer, reader := kit.ClientAt(t, old.Addr), kit.ClientAt(t, follower.Addr)
	writer.WantText("OK", "SELECT 2")
	writer.WantText("OK", "MSET a 1 b 2")
	reader.WantText("OK", "SELECT 2")
	for i := range 20 {
		value := strconv.Itoa(100 + i)
		writer.WantText("OK", "SET b "+value)
		writer.Want(":2", "WAIT", "2", "0")
		reader.WantText(value, "GET b")
	}
	halfClosed := kit.ClientAt(t, follower.Addr)
	writer.WantText("OK", "SET b 2")
	halfClosed.Send("EXISTS", "b")
	_ = halfClosed.Conn.(*net.TCPConn).CloseWrite()
	if got := halfClosed.Read().String(); got != ":0" {
		t.Errorf("a half-closed reader got %s", got)
	}
	for _, line := range []string{"SET a 2", "BRPOP a b 0", "FLUSHALL", "XPOLICY DEL p"} {
		kit.ClientAt(t, follower.Addr).WantText("READONLY", line)
	}
	reader.WantText("MASTERDOWN", "SSUBSCRIBE a")
	reader.Do("CLUSTER", "SLOTS")
	reader.WantText("MOVED", "GET a")

	blocked, operator := kit.ClientAt(t, old.Addr), old.Client()
	blocked.Send("BRPOP", "jobs", "0")
	kit.Until(t, "the client waits", func() bool { return operator.Number("clients", "blocked_clients") == 1 })
	kit.ClientAt(t, c.Ports[follower]).WantText("OK", "SENTINEL FAILOVER mymaster")
	writer.WantHangUp()
	blocked.WantHangUp()
	next := c.Leader()
	for _, s := range subscribers {
		want := strings.ReplaceAll("mymaster "+old.Addr+" "+next.Addr, ":", " ")
		if got := string(s.Read().Elems[2].Text); got != want {
			t.Errorf("+switch-master %q, want %q", got, want)
		}
	}

	s, idle := kit.ClientAt(t, c.Ports[next]), kit.ClientAt(t, next.Addr)
	idle.WantText("OK", "SET a 3")
	for _, p := range c.Nodes {
		if p != next {
			p.Kill()
		}
	}
	if got := s.NamedMaster(); got != "" {
		t.Errorf("a node without a majority names %s", got)
	}
	s.WantText("status=odown,address=?:0", "INFO sentinel")
	idle.WantHangUp()
	// The view that finds the majority lost may still list a node as online.
	kit.Until(t, "the node counts only itself", func() bool {
		return strings.HasPrefix(string(s.Do("SENTINEL", "CKQUORUM", "mymaster").Text), "NOQUORUM 1 usable")
	})
}

func TestSentinelPortWithShards(t *testing.T) {
	t.Parallel()
	addr := kit.FreeAddr(t)
	p := kit.StartTCP(t, kit.Binary, "--cluster-enabled", "yes",
		"--cluster-insecure-peers", "yes", "--cluster-port", kit.PortIn(kit.FreeAddr(t)),
		"--cluster-bootstrap", "yes", "--cluster-shards", "2", "--cluster-forward", "yes", "--sentinel-port", kit.PortIn(addr))
	s := kit.ClientAt(t, addr)
	kit.Until(t, "a master is named", func() bool { return s.NamedMaster() == p.Addr })
	p.Client().WantText("OK", "CONFIG SET cluster-forward no")
	s.WantText("needs cluster-forward yes", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")
	s.WantText("needs cluster-forward yes", "SENTINEL MASTERS")
}
