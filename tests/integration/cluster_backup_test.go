package integration

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// runStreamd runs a command of streamd to its end.
func runStreamd(t *testing.T, args ...string) (code int, printed string) {
	t.Helper()
	cmd := exec.Command(binary, args...)
	out, err := cmd.CombinedOutput()
	if _, exited := err.(*exec.ExitError); err != nil && !exited {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// eventually waits for a reply.
func (p *process) eventually(want string, words ...string) {
	p.t.Helper()
	c := newClient(p.t, p.dial())
	defer c.conn.Close()
	got := ""
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
		if got = c.do(words...).String(); strings.Contains(got, want) {
			return
		}
	}
	p.t.Fatalf("%q is answered %q, not %q, for 30 s\n%s", words, got, want, p.log)
}

// digest is that of the state, but for numbers that differ from one machine to another.
func (p *process) digest() string {
	c := newClient(p.t, p.dial())
	defer c.conn.Close()
	return c.do("DEBUG", "DIGEST").String()
}

// TestClusterBackup takes a backup of a running cluster, and makes a server and another cluster of it. Then most nodes are lost, and a new
// cluster is made of what the one that is left has.
func TestClusterBackup(t *testing.T) {
	t.Parallel()
	c := startTrio(t, binary)
	leader := c.leader()
	client := leader.client()
	for i := range 500 {
		client.do("XADD", fmt.Sprint("s", i%7), "*", "n", fmt.Sprint(i))
	}
	client.want(`+OK`, "XGROUP", "CREATE", "s0", "g", "0")
	client.do("XREADGROUP", "GROUP", "g", "me", "COUNT", "9", "STREAMS", "s0", ">")
	client.want(`+OK`, "SET", "lock", "mine", "EX", "100000")
	want := leader.digest()

	file := filepath.Join(suite.ShortDir(t), "all.backup")
	if code, out := runStreamd(t, "cluster", "backup", file, "--addr", c.nodes[1].addr); code != 0 || !strings.Contains(out, "read back and whole") {
		t.Fatalf("backup: code %d, %s", code, out)
	}
	if code, out := runStreamd(t, "cluster", "backup", file, "--addr", c.nodes[1].addr); code != 1 || !strings.Contains(out, "exists already, and is not replaced") {
		t.Errorf("a second backup to the same file: code %d, %s", code, out)
	}
	client.do("SET", "later", "not in the backup")
	if code, out := runStreamd(t, "inspect", file); code != 0 || !strings.Contains(out, `db 0 string "lock" expires at`) || strings.Contains(out, "later") {
		t.Errorf("inspect: code %d, %.300s", code, out)
	}

	single := startRestored(t, file)
	if got := single.digest(); got != want {
		t.Errorf("the restored server has %s, the cluster had %s", got, want)
	}
	if code, out := runStreamd(t, "restore", file, filepath.Join(single.dir, "data")); code != 1 || !strings.Contains(out, "an empty directory, or none, is needed") {
		t.Errorf("restored over a server's data: code %d, %s", code, out)
	}
	again := startRestored(t, file, "--cluster")
	again.eventually("cluster_state:ok", "CLUSTER", "INFO")
	if got := again.digest(); got != want {
		t.Errorf("the restored cluster has %s, the old one had %s", got, want)
	}
	again.client().want(`+OK`, "SET", "new", "life")
	damaged, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	damaged[len(damaged)/2] ^= 1
	if err := os.WriteFile(file, damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out := runStreamd(t, "restore", file, filepath.Join(suite.ShortDir(t), "data")); code != 1 || !strings.Contains(out, "is damaged") {
		t.Errorf("restored a damaged backup: code %d, %s", code, out)
	}
	salvage(t, c)
}

// TestBackupOfSeveralShards: a backup has all of them, and a new cluster of as many is made of it.
func TestBackupOfSeveralShards(t *testing.T) {
	suite.Long(t, "TestClusterBackup does the same with one shard")
	t.Parallel()
	c := startNodes(t, binary, "--cluster-shards", "3")
	c.spread(3)
	load := c.goRedisCluster()
	for i := range 300 {
		must[string](t)(load.Set(t.Context(), fmt.Sprint("key", i), i, 0).Result())
	}
	file := filepath.Join(suite.ShortDir(t), "all.backup")
	if code, out := runStreamd(t, "cluster", "backup", file, "--addr", c.nodes[0].addr); code != 0 {
		t.Fatalf("backup: code %d, %s", code, out)
	}
	startRestored(t, file).client().want(":300", "DBSIZE")
	again := startRestored(t, file, "--cluster")
	again.eventually("cluster_state:ok", "CLUSTER", "INFO")
	client := again.client()
	again.eventually(":300", "DBSIZE") // it leads the shards one after the other
	for i := range 300 {
		client.want(fmt.Sprintf("%q", fmt.Sprint(i)), "GET", fmt.Sprint("key", i))
	}
	client.want("+OK", "SET", "new", "life")
}

// TestSalvageOfSeveralShards: of each shard the newest copy is taken, whichever node has it.
func TestSalvageOfSeveralShards(t *testing.T) {
	suite.VeryLong(t, "TestClusterBackup does the same with one shard")
	t.Parallel()
	c := startNodes(t, binary, "--cluster-shards", "3")
	c.spread(3)
	load := c.goRedisCluster()
	set := func(what string) {
		for i := range 300 {
			must[string](t)(load.Set(t.Context(), fmt.Sprint("key", i), what, 0).Result())
		}
	}
	set("old")
	c.nodes[0].kill() // its copies stay behind, those of the others must be found
	for i := 0; i < 300; {
		if load.Set(t.Context(), fmt.Sprint("key", i), "new", 0).Err() == nil {
			i++
		}
	}
	c.nodes[1].kill()
	c.nodes[2].kill()
	dirs := []string{filepath.Join(c.nodes[0].dir, "data"), filepath.Join(c.nodes[1].dir, "data"), filepath.Join(c.nodes[2].dir, "data")}
	code, out := runStreamd(t, append([]string{"cluster", "salvage"}, dirs...)...)
	accept := regexp.MustCompile(`--accept (1=\d+,2=\d+,3=\d+)`).FindStringSubmatch(out)
	if code != 0 || accept == nil || strings.Count(out, "  entry ") != 9 || !strings.HasSuffix(strings.Split(out, "\n")[3], dirs[0]) {
		t.Fatalf("salvage: code %d, %s", code, out)
	}
	file := filepath.Join(suite.ShortDir(t), "last.backup")
	if code, out := runStreamd(t, "cluster", "salvage", dirs[0], "--to", file, "--accept", accept[1]); code != 1 || !strings.Contains(out, "and --accept wants") {
		t.Errorf("salvaged the copies that stayed behind: code %d, %s", code, out)
	}
	if code, out := runStreamd(t, append([]string{"cluster", "salvage", "--to", file, "--accept", accept[1]}, dirs...)...); code != 0 {
		t.Fatalf("salvage: code %d, %s", code, out)
	}
	again := startRestored(t, file, "--cluster")
	again.eventually("cluster_state:ok", "CLUSTER", "INFO")
	client := again.client()
	again.eventually(":300", "DBSIZE") // it leads the shards one after the other
	for i := range 300 {
		client.want(`"new"`, "GET", fmt.Sprint("key", i))
	}
	again.kill()
	if code, out := runStreamd(t, "cluster", "salvage", dirs[0], filepath.Join(again.dir, "data")); code != 1 || !strings.Contains(out, " is of cluster ") {
		t.Errorf("mixed two clusters: code %d, %s", code, out)
	}
}

// startRestored starts a server, or with --cluster a node, from a backup.
func startRestored(t *testing.T, file string, how ...string) *process {
	t.Helper()
	p := newProcess(t, binary)
	p.addr = freeAddr(t)
	data := filepath.Join(p.dir, "data")
	if code, out := runStreamd(t, append([]string{"restore", file, data}, how...)...); code != 0 {
		t.Fatalf("restore: code %d, %s", code, out)
	}
	if code, out := runStreamd(t, "check", data); code != 0 || !strings.Contains(out, "no damage") {
		t.Errorf("check: code %d, %s", code, out)
	}
	_, port, _ := net.SplitHostPort(p.addr)
	p.args = []string{"--port", port, "--unixsocket", p.sock, "--dir", data, "--enable-debug-command", "yes"}
	if len(how) > 0 {
		_, peers, _ := net.SplitHostPort(freeAddr(t))
		p.args = append(p.args, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", peers)
	}
	return p.launch()
}

// salvage loses all nodes but one.
func salvage(t *testing.T, c *trio) {
	t.Helper()
	c.same()
	want := c.nodes[2].digest()
	for _, p := range c.nodes {
		p.kill()
	}
	dir := filepath.Join(c.nodes[2].dir, "data")
	code, out := runStreamd(t, "check", dir)
	if code != 0 || !strings.Contains(out, "group 0, the members: term") || !strings.Contains(out, "no damage") {
		t.Errorf("check: code %d, %s", code, out)
	}
	code, out = runStreamd(t, "cluster", "salvage", dir)
	at := regexp.MustCompile(`term (\d+) +entry (\d+)`).FindStringSubmatch(out)
	if code != 0 || at == nil || !strings.Contains(out, "--accept 1="+at[2]+"\n") {
		t.Fatalf("salvage: code %d, %s", code, out)
	}
	file := filepath.Join(suite.ShortDir(t), "last.backup")
	for _, refused := range []struct {
		accept []string
		code   int
		text   string
	}{
		{nil, 2, "--accept says which entry the copy of shard 1 must reach to"},
		{[]string{"--accept", "1=" + at[2] + "0"}, 1, "and --accept wants"},
		{[]string{"--accept", "1=all"}, 2, "is not SHARD=ENTRY"},
		{[]string{"--accept", "1=1,2=1"}, 2, "the cluster has no shard 2"},
	} {
		if code, out := runStreamd(t, append([]string{"cluster", "salvage", dir, "--to", file}, refused.accept...)...); code != refused.code || !strings.Contains(out, refused.text) {
			t.Errorf("%v: code %d, %s", refused.accept, code, out)
		}
	}
	if code, out := runStreamd(t, "cluster", "salvage", dir, dir); code != 1 || !strings.Contains(out, "lock") {
		t.Errorf("salvaged a directory twice: code %d, %s", code, out)
	}
	if code, out := runStreamd(t, "cluster", "salvage", dir, "--to", file, "--accept", "1="+at[2]); code != 0 {
		t.Fatalf("salvage: code %d, %s", code, out)
	}
	saved := startRestored(t, file, "--cluster")
	saved.eventually("cluster_state:ok", "CLUSTER", "INFO")
	if got := saved.digest(); got != want {
		t.Errorf("salvaged %s, the node had %s", got, want)
	}
	log, err := filepath.Glob(filepath.Join(dir, "log", "*.log"))
	if err != nil || len(log) == 0 {
		t.Fatal(log, err)
	}
	if code, out := runStreamd(t, "inspect", log[0]); code != 0 || !strings.Contains(out, `{"op":"init"`) || !strings.Contains(out, ` [0] SET `) {
		t.Errorf("inspect: code %d, %.300s", code, out)
	}
	vote := filepath.Join(dir, "group-1", "vote")
	if err := os.WriteFile(vote, []byte("not a vote, but as long as one is"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out = runStreamd(t, "check", dir)
	if code != 1 || !strings.Contains(out, "damage: group-1: vote is damaged") || !strings.Contains(out, "`streamd cluster remove`") || strings.Contains(out, "--repair") {
		t.Errorf("check of a damaged node: code %d, %s", code, out)
	}
	if code, out := runStreamd(t, "check", "--repair", dir); code != 2 || !strings.Contains(out, "a node's directory is not repaired") {
		t.Errorf("repair of a node: code %d, %s", code, out)
	}
}

// TestWaitingNode: a node that is in no cluster yet answers, says what it waits for, carries out nothing, and serves once it has joined.
func TestWaitingNode(t *testing.T) {
	t.Parallel()
	_, peers, _ := net.SplitHostPort(freeAddr(t))
	p := startTCP(t, binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", peers, "--cluster-hold-timeout", "0")
	p.eventually("cluster_waiting_for:an invitation", "CLUSTER", "INFO")
	c := p.client()
	c.want("+PONG", "PING")
	for _, words := range [][]string{{"SET", "k", "v"}, {"GET", "k"}, {"XREAD", "BLOCK", "0", "STREAMS", "s", "$"}, {"WATCH", "k"}} {
		c.want("-CLUSTERDOWN Hash slot not served", words...)
	}
	c.want("-READONLY You can't write against a read only replica.", "FLUSHALL")
	c.want("-READONLY You can't write against a read only replica.", "XPOLICY", "SET", "p", "MATCH", "*", "MAXLEN", "5")
	c.want(":0", "DBSIZE")
	c.want("-ERR", "BGSAVE")
	c.want("-ERR This node is not in a cluster yet; CLUSTER MEET at one that is can invite it", "CLUSTER", "MEET", "127.0.0.1", "1")
	if role := c.do("ROLE").String(); !strings.Contains(role, "slave") {
		t.Errorf("a node without a cluster passes for a master: %s", role)
	}
	id := c.do("CLUSTER", "MYID").String()
	if code, out := runStreamd(t, "cluster", "status", "--addr", p.addr); code != 0 || !strings.Contains(out, "in no cluster yet: an invitation") {
		t.Errorf("status: code %d, %s", code, out)
	}

	first := freeAddr(t)
	_, port, _ := net.SplitHostPort(first)
	other := startTCP(t, binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", port, "--cluster-bootstrap", "yes")
	other.eventually("cluster_state:ok", "CLUSTER", "INFO")
	other.client().want("+OK", "SET", "k", "v")
	code, out := runStreamd(t, "cluster", "add", p.addr, "--peer-port", peers, "--addr", other.addr)
	if code != 0 {
		t.Fatalf("add: code %d, %s", code, out)
	}
	p.eventually("cluster_state:ok", "CLUSTER", "INFO")
	if got := c.do("CLUSTER", "MYID").String(); got != id {
		t.Errorf("the node was %s while it waited, and is %s", id, got)
	}
	c.want("-ERR CONFIG SET failed (possibly related to argument 'appendfsync') - in a cluster every write is logged, and synced by a majority of the nodes before it is answered",
		"CONFIG", "SET", "appendfsync", "no")
	if code := startTCP(t, binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", freePort(t)).stop(); code != 0 {
		t.Errorf("a node that waits ends with %d", code)
	}
}

func freePort(t *testing.T) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(freeAddr(t))
	return port
}
