package integration

import (
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// sentinelTrio is a cluster whose nodes have Sentinel ports.
type sentinelTrio struct {
	*trio
	ports map[*process]string // address of each node's Sentinel port
}

func startSentinelTrio(t *testing.T, path string, args ...string) *sentinelTrio {
	t.Helper()
	c := &sentinelTrio{&trio{t: t}, map[*process]string{}}
	peers := []string{freeAddr(t), freeAddr(t), freeAddr(t)}
	for i, name := range []string{"a", "b", "c"} {
		addr := freeAddr(t)
		p := startTCP(t, path, append([]string{
			"--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-name", name, "--cluster-port", portIn(peers[i]),
			"--cluster-peers", "a=" + peers[0] + ",b=" + peers[1] + ",c=" + peers[2], "--sentinel-port", portIn(addr),
		}, args...)...)
		c.nodes, c.ports[p] = append(c.nodes, p), addr
	}
	return c
}

func portIn(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

func clientAt(t *testing.T, addr string) *client {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return newClient(t, conn)
}

// namedMaster asks a Sentinel for the address of the master, "" if it names none.
func (c *client) namedMaster() string {
	c.t.Helper()
	v := c.do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
	if v.Err() != nil {
		c.t.Fatal(v.Err())
	}
	if len(v.Elems) == 0 {
		return ""
	}
	return net.JoinHostPort(string(v.Elems[0].Text), string(v.Elems[1].Text))
}

// instancesUp returns the sorted addresses of the REPLICAS or SENTINELS that clients would use.
func (c *client) instancesUp(kind string) (addrs []string) {
	c.t.Helper()
	for _, v := range c.do("SENTINEL", kind, "mymaster").Elems {
		if !strings.Contains(string(infoValue(v, "flags").Text), ",") && string(infoValue(v, "master-link-status").Text) != "err" {
			addrs = append(addrs, net.JoinHostPort(string(infoValue(v, "ip").Text), string(infoValue(v, "port").Text)))
		}
	}
	slices.Sort(addrs)
	return addrs
}

// wantText sends the words of line, and checks that the text of the reply contains part.
func (c *client) wantText(part, line string) {
	c.t.Helper()
	if got := string(c.do(strings.Fields(line)...).Text); !strings.Contains(got, part) {
		c.t.Fatalf("%s: %q, want %q in it", line, got, part)
	}
}

// wantHangUp checks that the server ends the connection without another reply.
func (c *client) wantHangUp() {
	c.t.Helper()
	_ = c.conn.SetDeadline(time.Now().Add(patience))
	if rest, err := io.ReadAll(c.conn); len(rest) > 0 || err != nil && !errors.Is(err, syscall.ECONNRESET) {
		c.t.Fatalf("got %q and %v, want the end of the connection", rest, err)
	}
}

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
	addr := freeAddr(t)
	p := startTCP(t, binary, "--sentinel-port", portIn(addr), "--sentinel-requirepass", "watch", "--requirepass", "data")
	s, data := clientAt(t, addr), clientAt(t, p.addr)
	data.wantText("WRONGPASS", "AUTH watch")
	data.wantText("OK", "AUTH data")
	data.wantText("unknown command", "SENTINEL MASTERS")
	s.wantText("WRONGPASS", "AUTH data")
	data.wantText("OK", "ACL SETUSER default nopass")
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
		{"INFO sentinel", "master0:name=mymaster,status=ok,address=" + p.addr + ",slaves=0,sentinels=1"},
	} {
		s.wantText(step[1], step[0])
	}
	s.want("*-1", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other")
	for _, c := range [][2]string{
		{s.namedMaster(), p.addr},
		{string(s.do("ROLE").Elems[0].Text), "sentinel"},
		{instanceFields(s.do("SENTINEL", "MASTERS").Elems[0]), masterFields},
		{string(infoValue(s.do("HELLO", "3"), "mode").Text), "sentinel"},
		{string(s.do("SENTINEL", "MASTER", "mymaster").Kind), "%"},
	} {
		if c[0] != c[1] {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}

	s.do("PSUBSCRIBE", "*")
	data.want(":0", "PUBLISH", "+switch-master", "the two ports share no channels")
	data.wantText("OK", "REPLICAOF 127.0.0.1 "+portIn(startTCP(t, plainBinary).addr))
	if got := s.namedMaster(); got != "" {
		t.Errorf("a server that follows another names %s", got)
	}
	_, _ = io.WriteString(s.conn, "*2\r\n$4\r\nPING\r\n$9000000\r\n"+strings.Repeat("x", 2<<20))
	s.wantHangUp()
}

func TestSentinelPortWithTLS(t *testing.T) {
	t.Parallel()
	certs, addr, secure := newCertificates(t, "default"), freeAddr(t), freeAddr(t)
	startTCP(t, binary, append(certs.flags(portIn(secure)),
		"--sentinel-port", portIn(addr), "--sentinel-requirepass", "watch", "--tls-auth-clients-user", "CN")...)
	clientAt(t, addr).wantText("this port is for clients with TLS", "PING")
	s := certs.dial(addr, "default")
	s.wantText("NOAUTH", "PING")
	s.wantText("OK", "AUTH watch")
	if got := s.namedMaster(); got != secure {
		t.Errorf("the master is %s, want %s", got, secure)
	}
}

// TestSentinelPortOfCluster follows the master through a handover, and cuts off its successor.
func TestSentinelPortOfCluster(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := startSentinelTrio(t, binary, "--cluster-timing", "slow")
	c.whole()
	old, follower := c.leader(), c.follower()
	var subscribers []*client
	for _, p := range c.nodes {
		s := clientAt(t, c.ports[p])
		until(t, "each node names the master and the others", func() bool {
			replicas, others := s.instancesUp("REPLICAS"), s.instancesUp("SENTINELS")
			return s.namedMaster() == old.addr && len(replicas) == 2 && !slices.Contains(replicas, old.addr) &&
				len(others) == 2 && slices.Contains(others, c.ports[old]) == (p != old)
		})
		s = clientAt(t, c.ports[p]) // too new for the event of the first election
		s.namedMaster()
		s.do("SUBSCRIBE", "+switch-master")
		subscribers = append(subscribers, s)
	}

	writer, reader := clientAt(t, old.addr), clientAt(t, follower.addr)
	writer.wantText("OK", "SELECT 2")
	writer.wantText("OK", "MSET a 1 b 2")
	reader.wantText("OK", "SELECT 2")
	for i := range 20 {
		value := strconv.Itoa(100 + i)
		writer.wantText("OK", "SET b "+value)
		writer.want(":2", "WAIT", "2", "0")
		reader.wantText(value, "GET b")
	}
	halfClosed := clientAt(t, follower.addr)
	writer.wantText("OK", "SET b 2")
	halfClosed.send("EXISTS", "b")
	_ = halfClosed.conn.(*net.TCPConn).CloseWrite()
	if got := halfClosed.read().String(); got != ":0" {
		t.Errorf("a half-closed reader got %s", got)
	}
	for _, line := range []string{"SET a 2", "BRPOP a b 0", "FLUSHALL", "XPOLICY DEL p"} {
		clientAt(t, follower.addr).wantText("READONLY", line)
	}
	reader.wantText("MASTERDOWN", "SSUBSCRIBE a")
	reader.do("CLUSTER", "SLOTS")
	reader.wantText("MOVED", "GET a")

	blocked, operator := clientAt(t, old.addr), old.client()
	blocked.send("BRPOP", "jobs", "0")
	until(t, "the client waits", func() bool { return operator.number("clients", "blocked_clients") == 1 })
	clientAt(t, c.ports[follower]).wantText("OK", "SENTINEL FAILOVER mymaster")
	writer.wantHangUp()
	blocked.wantHangUp()
	next := c.leader()
	for _, s := range subscribers {
		want := strings.ReplaceAll("mymaster "+old.addr+" "+next.addr, ":", " ")
		if got := string(s.read().Elems[2].Text); got != want {
			t.Errorf("+switch-master %q, want %q", got, want)
		}
	}

	s, idle := clientAt(t, c.ports[next]), clientAt(t, next.addr)
	idle.wantText("OK", "SET a 3")
	for _, p := range c.nodes {
		if p != next {
			p.kill()
		}
	}
	if got := s.namedMaster(); got != "" {
		t.Errorf("a node without a majority names %s", got)
	}
	s.wantText("status=odown,address=?:0", "INFO sentinel")
	idle.wantHangUp()
	// The view that finds the majority lost may still list a node as online.
	until(t, "the node counts only itself", func() bool {
		return strings.HasPrefix(string(s.do("SENTINEL", "CKQUORUM", "mymaster").Text), "NOQUORUM 1 usable")
	})
}

func TestSentinelPortWithShards(t *testing.T) {
	t.Parallel()
	addr := freeAddr(t)
	p := startTCP(t, binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", portIn(freeAddr(t)),
		"--cluster-bootstrap", "yes", "--cluster-shards", "2", "--cluster-forward", "yes", "--sentinel-port", portIn(addr))
	s := clientAt(t, addr)
	until(t, "a master is named", func() bool { return s.namedMaster() == p.addr })
	p.client().wantText("OK", "CONFIG SET cluster-forward no")
	s.wantText("needs cluster-forward yes", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")
	s.wantText("needs cluster-forward yes", "SENTINEL MASTERS")
}
