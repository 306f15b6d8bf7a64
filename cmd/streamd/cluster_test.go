package main

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
)

// fakeNode answers commands as a test says.
type fakeNode struct {
	addr string

	mu      sync.Mutex
	answers map[string]string // on the wire, by command
	heard   []string
}

func newFakeNode(t *testing.T) *fakeNode {
	t.Helper()
	return fakeNodeAt(t, "tcp", "127.0.0.1:0")
}

func fakeNodeAt(t *testing.T, network, addr string) *fakeNode {
	t.Helper()
	listener, err := net.Listen(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	n := &fakeNode{addr: listener.Addr().String(), answers: map[string]string{}}
	var running sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); running.Wait() })
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { n.serve(conn) })
		}
	})
	return n
}

func (n *fakeNode) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	reader := resp.NewReader(conn)
	for {
		v, err := reader.Read()
		if err != nil {
			return
		}
		var words []string
		for _, e := range v.Elems {
			words = append(words, string(e.Text))
		}
		line := strings.Join(words, " ")
		n.mu.Lock()
		if line != "CLUSTER STATUS" {
			n.heard = append(n.heard, line)
		}
		answer, known := n.answers[line]
		n.mu.Unlock()
		if !known {
			answer = "+OK\r\n"
		}
		if answer == "" {
			return
		}
		if _, err := conn.Write([]byte(answer)); err != nil {
			return
		}
	}
}

// asked returns the commands so far, but for CLUSTER STATUS.
func (n *fakeNode) asked() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	heard := strings.Join(n.heard, ", ")
	n.heard = nil
	return heard
}

func (n *fakeNode) answer(command, wire string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answers[command] = wire
}

func (n *fakeNode) port(t *testing.T) int {
	t.Helper()
	_, port, _ := net.SplitHostPort(n.addr)
	number, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	return number
}

var (
	idOfA = strings.Repeat("a", 40)
	idOfB = "b0" + strings.Repeat("b", 38)
	idOfC = "b1" + strings.Repeat("c", 38)
)

// fakeCluster is one of a, which is asked, b and a nameless c. a leads; c is down.
func fakeCluster(t *testing.T) (a, b *fakeNode) {
	t.Helper()
	a, b = newFakeNode(t), newFakeNode(t)
	status := admin.ClusterStatus{
		State: "ok", Self: idOfA, Epoch: 7, Level: 1,
		Nodes: []admin.ClusterStatusNode{
			{ID: idOfA, Name: "a", IP: "127.0.0.1", Port: a.port(t), PeerPort: 17001, State: "member", Health: "online", Level: 2},
			{ID: idOfC, IP: "10.0.0.3", Hostname: "c.example", Port: 7003, PeerPort: 17003, State: "member", Health: "failed", SilentMS: 9500},
			{ID: idOfB, Name: "b", Port: b.port(t), PeerPort: 17002, State: "draining", Health: "online", LogBytes: 3 << 20, Level: 1},
		},
		Shards: []admin.ClusterStatusShard{
			{ID: strings.Repeat("0", 40), Slots: "0-8191", Leader: idOfA, Term: 4, Replicas: []admin.ClusterStatusReplica{
				{Node: idOfA, Offset: 100, Votes: true}, {Node: idOfB, Offset: 90, Votes: true}, {Node: idOfC, Offset: 5}},
				Here: &admin.ClusterStatusHere{Replicas: []map[string]any{{"node": idOfB, "lag_ms": 5100}, {"node": idOfC, "lag_ms": 999}}}},
			{ID: strings.Repeat("1", 40), Slots: "8192-16383", Term: 2, Replicas: []admin.ClusterStatusReplica{{Node: idOfC, Offset: 8, Votes: true}}},
		},
	}
	for self, n := range map[string]*fakeNode{idOfA: a, idOfB: b} {
		status.Self = self
		text, err := json.Marshal(status)
		if err != nil {
			t.Fatal(err)
		}
		n.answer("CLUSTER STATUS", "$"+strconv.Itoa(len(text))+"\r\n"+string(text)+"\r\n")
	}
	return a, b
}

func TestClusterTables(t *testing.T) {
	a, b := fakeCluster(t)
	at := func(n *fakeNode) string { return strconv.Itoa(n.port(t)) }
	for name, want := range map[string]string{
		"status": "cluster ok\n" +
			"nodes 3: b1cccccc failed, silent for 9.5 s; b draining\n" +
			"level 1, held back by b1cccccc, which is not heard; b, whose streamd knows 1\n" +
			"seen from a\n" +
			"slots 0-8191 led by a, followed by b (10 behind for 5.1 s), b1cccccc (catching up)\n" +
			"slots 8192-16383 no leader, copies on b1cccccc\n" +
			" why: it needs 1 of 1 replicas; unreachable from a: b1cccccc\n" +
			" what to do: start them again, or fix the network between them. Only if their disks are lost for good: `streamd cluster salvage --help`\n",
		"nodes": "NAME ID CLIENTS PEERS STATE HEALTH LEADS REPLICAS LOG\n" +
			"a aaaaaaaa 127.0.0.1:" + at(a) + " 17001 member online 1 1 -\n" +
			"- b1cccccc 10.0.0.3:7003 17003 member failed, 9.5 s 0 2 -\n" +
			"b b0bbbbbb :" + at(b) + " 17002 draining online 0 1 3.0 MiB\n",
		"shards": "SHARD SLOTS TERM NODE ROLE OFFSET BEHIND NUMBER\n" +
			"00000000 0-8191 4 a leader 100 0 1\n" +
			" b follower 90 10, 5.1 s 1\n" +
			" b1cccccc learner 5 95 1\n" +
			"11111111 8192-16383 2 b1cccccc follower 8 - 2\n",
	} {
		code, stdout, stderr := streamd("cluster", name, "--addr", a.addr)
		for strings.Contains(stdout, "  ") {
			stdout = strings.ReplaceAll(stdout, "  ", " ")
		}
		if code != 0 || stdout != want || stderr != "" {
			t.Errorf("%s: code %d, printed %q, %q\nwant %q", name, code, stdout, stderr, want)
		}
	}
	var status admin.ClusterStatus
	if _, stdout, _ := streamd("cluster", "status", "--json", "--addr", a.addr); json.Unmarshal([]byte(stdout), &status) != nil || len(status.Shards) != 2 {
		t.Errorf("status as JSON: %s", stdout)
	}
	var nodes []admin.ClusterStatusNode
	if _, stdout, _ := streamd("cluster", "nodes", "--json", "--addr", a.addr); json.Unmarshal([]byte(stdout), &nodes) != nil || len(nodes) != 3 || nodes[2].ID != idOfB {
		t.Errorf("nodes as JSON: %s", stdout)
	}
}

func TestClusterChangesOnTheCommandLine(t *testing.T) {
	a, b := fakeCluster(t)
	a.answer("CLUSTER DRAIN "+idOfC, "-ERR node c is the last that could have anything\r\n")
	for _, tt := range []struct {
		line     string
		code     int
		printed  string
		toA, toB string
	}{
		{"add 127.0.0.1:7004", 0, "the node at 127.0.0.1:7004 is a member of the cluster", "CLUSTER MEET 127.0.0.1 7004", ""},
		{"add 127.0.0.1:7004 --peer-port 9", 0, "is a member", "CLUSTER MEET 127.0.0.1 7004 9", ""},
		{"add 7004", 2, `"7004" is not an address: give HOST:PORT`, "", ""},
		{"remove b", 0, "removing node b, " + idOfB + "; use this id if you repeat the command", "CLUSTER FORGET " + idOfB, ""},
		{"remove b", 0, "node b is removed", "CLUSTER FORGET " + idOfB, ""},
		{"remove c.example:7003", 0, "node b1cccccc is removed", "CLUSTER FORGET " + idOfC, ""},
		{"remove a", 0, "node a is removed", "", "CLUSTER FORGET " + idOfA}, // not by itself
		{"remove " + strings.Repeat("d", 40), 0, "no member has the id " + strings.Repeat("d", 40) + ": it is removed already", "", ""},
		{"remove zz", 2, `there is no node "zz"; the nodes are a, b1cccccc, b`, "", ""},
		{"drain b0", 0, "node b is drained", "CLUSTER DRAIN " + idOfB, ""},
		{"drain B1", 1, "node c is the last that could have anything", "CLUSTER DRAIN " + idOfC, ""},
		{"transfer 10.0.0.3:7003", 0, "node b1cccccc is the leader of its shards", "CLUSTER TRANSFER " + idOfC, ""},
		{"transfer a --shard 0000", 0, "node a is the leader of shard 1", "CLUSTER TRANSFER " + idOfA + " " + strings.Repeat("0", 40), ""},
		{"transfer a --shard 3", 2, `there is no shard "3"; the shards are 1 to 2`, "", ""},
		{"rebalance", 0, "spread evenly", "CLUSTER REBALANCE", ""},
		{"snapshot", 0, "node a has written", "CLUSTER SNAPSHOT", ""},
		{"snapshot b", 0, "node b has written", "", "CLUSTER SNAPSHOT"},
		{"snapshot a b", 2, "unexpected argument \"b\": the usage is `streamd cluster snapshot [NODE]`", "", ""},
		{"nosuch", 2, `there is no command "nosuch"`, "", ""},
	} {
		args := append([]string{"cluster"}, strings.Fields(tt.line)...)
		if tt.line != "nosuch" {
			args = append(args, "--addr", a.addr)
		}
		code, stdout, stderr := streamd(args...)
		if toA, toB := a.asked(), b.asked(); code != tt.code || !strings.Contains(stdout+stderr, tt.printed) || toA != tt.toA || toB != tt.toB {
			t.Errorf("%s: code %d, printed %q, a heard %q, b %q", tt.line, code, stdout+stderr, toA, toB)
		}
	}
	code, stdout, stderr := streamd("cluster", "drain", "b", "--addr", a.addr, "--password", "secret")
	if code != 0 || a.asked() != "AUTH secret, CLUSTER DRAIN "+idOfB {
		t.Error(code, stdout, stderr)
	}
}

func TestClusterErrorsOnTheCommandLine(t *testing.T) {
	n := newFakeNode(t)
	closed := newFakeNode(t)
	closed.answer("CLUSTER STATUS", "")
	for answer, want := range map[string]string{
		"-NOAUTH Authentication required.\r\n":                "asks for a password: give --password, or set REDISCLI_AUTH",
		"-ERR This instance has cluster support disabled\r\n": n.addr + " answered: ERR This instance has cluster support disabled",
		"$2\r\n[]\r\n":                       "cannot parse the reply of",
		"?\r\n":                              `does not speak the Redis protocol: it answered "?"`,
		"$17\r\n{\"self\":\"\",\"x\":1}\r\n": "there is no node \"\"",
		"-ERR unknown subcommand 'STATUS'. Try CLUSTER HELP.\r\n": "answered: ERR unknown subcommand 'STATUS'",
	} {
		n.answer("CLUSTER STATUS", answer)
		code, stdout, stderr := streamd("cluster", "snapshot", "--addr", n.addr)
		if code == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%q: code %d, printed %q, %q", answer, code, stdout, stderr)
		}
	}
	if code, _, stderr := streamd("cluster", "nodes", "--addr", closed.addr); code != 1 || !strings.Contains(stderr, "hung up before it answered") {
		t.Errorf("code %d, printed %q", code, stderr)
	}
	if code, _, stderr := streamd("cluster", "nodes", "--addr", "127.0.0.1:1"); code != 1 || !strings.Contains(stderr, "say with --addr which one to ask") {
		t.Errorf("code %d, printed %q", code, stderr)
	}
	if code, _, stderr := streamd("cluster", "nodes", "--addr", "7001"); code != 2 || !strings.Contains(stderr, `"7001" is not an address`) {
		t.Errorf("code %d, printed %q", code, stderr)
	}
}

func TestDemoRefusesPortsInUse(t *testing.T) {
	if _, err := os.Executable(); err != nil {
		t.Skipf("the demo cannot find its program: %v", err)
	}
	n := newFakeNode(t)
	dir := filepath.Join(t.TempDir(), "demo")
	code, stdout, stderr := streamd("cluster", "demo", "--dir", dir, "--port", strconv.Itoa(n.port(t)))
	if code == 0 || n.port(t) < 55000 && !strings.Contains(stderr, "give this server another --port") {
		t.Errorf("code %d, printed %q, %q", code, stdout, stderr)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("it has made its directory")
	}
	if code, _, stderr := streamd("cluster", "demo", "--dir", dir, "--port", "60000"); code != 2 || !strings.Contains(stderr, "--port must be between 1 and 55533") {
		t.Errorf("code %d, printed %q", code, stderr)
	}
}

func TestCerts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	code, stdout, stderr := streamd("cluster", "certs", "--dir", dir, "--cluster", "orders", "a", "b")
	if code != 0 || !strings.Contains(stdout, "streamd --cluster --cluster-name b --cluster-tls-cert-file "+filepath.Join(dir, "b.crt")) {
		t.Fatal(code, stdout, stderr)
	}
	if code, _, stderr := streamd("cluster", "certs", "--dir", dir, "--cluster", "orders", "c"); code != 0 { // signed by the authority that is there
		t.Fatal(code, stderr)
	}
	for _, node := range []string{"a", "b", "c"} {
		tls, err := peer.OpenTLS(filepath.Join(dir, node+".crt"), filepath.Join(dir, node+".key"), filepath.Join(dir, "ca.crt"))
		if err != nil {
			t.Fatal(err)
		}
		if of, name := tls.Name(); of != "orders" || name != node {
			t.Errorf("certificate of %s in %s", name, of)
		}
	}
	before := directory(t, dir)
	for _, tt := range []struct {
		nodes []string
		code  int
		want  string
	}{
		{[]string{"d", "b"}, 1, "b.crt exists already, and is not replaced"},
		{[]string{"d", "d"}, 2, "another certificate uses the same file names"},
		{[]string{"d", "--client", "d"}, 2, "another certificate uses the same file names"},
		{[]string{"server", "--server", "localhost"}, 2, "another certificate uses the same file names"},
		{[]string{"ca"}, 2, "another certificate uses the same file names"},
		{[]string{"d", "e.f"}, 2, `"e.f" cannot be the name of a node`},
		{[]string{"../d"}, 2, `"../d" cannot be the name of a node`},
		{nil, 2, "name nodes, or give --server or --client"},
	} {
		code, _, stderr := streamd(append([]string{"cluster", "certs", "--dir", dir}, tt.nodes...)...)
		if code != tt.code || !strings.Contains(stderr, tt.want) {
			t.Errorf("%q: code %d, printed %q", tt.nodes, code, stderr)
		}
	}
	if after := directory(t, dir); after != before {
		t.Errorf("refused, but now there is %s, before %s", after, before)
	}
	if err := (&clusterctl.Certs{Nodes: []string{"d"}}).Make(dir, "orders", time.Now()); err != nil {
		t.Error(err)
	}
	code, stdout, stderr = streamd("cluster", "certs", "--dir", dir, "--server", "localhost,127.0.0.1", "--client", "alice")
	if code != 0 || !strings.Contains(stdout, "redis-cli -p 6380 --tls --cacert "+filepath.Join(dir, "ca.crt")) {
		t.Error(code, stdout, stderr)
	}
}

// directory lists the files of a directory with their sizes.
func directory(t *testing.T, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, e.Name()+" "+strconv.FormatInt(info.Size(), 10))
	}
	return strings.Join(all, ", ")
}
