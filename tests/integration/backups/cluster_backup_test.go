package backups

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestClusterBackup takes a backup of a running cluster, and makes a server and another cluster of it. Then most nodes are lost, and a new
// cluster is made of what the one that is left has.
func TestClusterBackup(t *testing.T) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	leader := c.Leader()
	client := leader.Client()
	for i := range 500 {
		client.Do("XADD", fmt.Sprint("s", i%7), "*", "n", fmt.Sprint(i))
	}
	client.Want(`+OK`, "XGROUP", "CREATE", "s0", "g", "0")
	client.Do("XREADGROUP", "GROUP", "g", "me", "COUNT", "9", "STREAMS", "s0", ">")
	client.Want(`+OK`, "SET", "lock", "mine", "EX", "100000")
	want := leader.Digest()

	file := filepath.Join(suite.ShortDir(t), "all.backup")
	if code, out := kit.RunStreamd(t, "cluster", "backup", file, "--addr", c.Nodes[1].Addr); code != 0 || !strings.Contains(out, "read back and verified") {
		t.Fatalf("backup: code %d, %s", code, out)
	}
	if code, out := kit.RunStreamd(t, "cluster", "backup", file, "--addr", c.Nodes[1].Addr); code != 1 || !strings.Contains(out, "exists already, and is not replaced") {
		t.Errorf("a second backup to the same file: code %d, %s", code, out)
	}
	client.Do("SET", "later", "not in the backup")
	if code, out := kit.RunStreamd(t, "inspect", file); code != 0 || !strings.Contains(out, `db 0 string "lock" expires at`) || strings.Contains(out, "later") {
		t.Errorf("inspect: code %d, %.300s", code, out)
	}

	single := kit.StartRestored(t, file)
	if got := single.Digest(); got != want {
		t.Errorf("the restored server has %s, the cluster had %s", got, want)
	}
	if code, out := kit.RunStreamd(t, "restore", file, filepath.Join(single.Dir, "data")); code != 1 || !strings.Contains(out, "an empty directory, or none, is needed") {
		t.Errorf("restored over a server's data: code %d, %s", code, out)
	}
	again := kit.StartRestored(t, file, "--cluster")
	again.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	if got := again.Digest(); got != want {
		t.Errorf("the restored cluster has %s, the old one had %s", got, want)
	}
	again.Client().Want(`+OK`, "SET", "new", "life")
	damaged, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	damaged[len(damaged)/2] ^= 1
	if err := os.WriteFile(file, damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out := kit.RunStreamd(t, "restore", file, filepath.Join(suite.ShortDir(t), "data")); code != 1 || !strings.Contains(out, "is damaged") {
		t.Errorf("restored a damaged backup: code %d, %s", code, out)
	}
	salvage(t, c)
}

// TestBackupOfSeveralShards: a backup has all of them, and a new cluster of as many is made of it.
func TestBackupOfSeveralShards(t *testing.T) {
	suite.Long(t, "TestClusterBackup does the same with one shard")
	t.Parallel()
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3")
	c.Spread(3)
	load := goredis.Cluster(c)
	for i := range 300 {
		kit.Must[string](t)(load.Set(t.Context(), fmt.Sprint("key", i), i, 0).Result())
	}
	file := filepath.Join(suite.ShortDir(t), "all.backup")
	if code, out := kit.RunStreamd(t, "cluster", "backup", file, "--addr", c.Nodes[0].Addr); code != 0 {
		t.Fatalf("backup: code %d, %s", code, out)
	}
	kit.StartRestored(t, file).Client().Want(":300", "DBSIZE")
	again := kit.StartRestored(t, file, "--cluster")
	again.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	client := again.Client()
	again.Eventually(":300", "DBSIZE") // it leads the shards one after the other
	for i := range 300 {
		client.Want(fmt.Sprintf("%q", fmt.Sprint(i)), "GET", fmt.Sprint("key", i))
	}
	client.Want("+OK", "SET", "new", "life")
}

// TestSalvageOfSeveralShards: of each shard the newest copy is taken, whichever node has it.
func TestSalvageOfSeveralShards(t *testing.T) {
	suite.VeryLong(t, "TestClusterBackup does the same with one shard")
	t.Parallel()
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3")
	c.Spread(3)
	load := goredis.Cluster(c)
	set := func(what string) {
		for i := range 300 {
			kit.Must[string](t)(load.Set(t.Context(), fmt.Sprint("key", i), what, 0).Result())
		}
	}
	set("old")
	c.Nodes[0].Kill() // its copies stay behind, those of the others must be found
	for i := 0; i < 300; {
		if load.Set(t.Context(), fmt.Sprint("key", i), "new", 0).Err() == nil {
			i++
		}
	}
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	dirs := []string{filepath.Join(c.Nodes[0].Dir, "data"), filepath.Join(c.Nodes[1].Dir, "data"), filepath.Join(c.Nodes[2].Dir, "data")}
	code, out := kit.RunStreamd(t, append([]string{"cluster", "salvage"}, dirs...)...)
	accept := regexp.MustCompile(`--accept (1=\d+,2=\d+,3=\d+)`).FindStringSubmatch(out)
	if code != 0 || accept == nil || strings.Count(out, "  entry ") != 9 || !strings.HasSuffix(strings.Split(out, "\n")[3], dirs[0]) {
		t.Fatalf("salvage: code %d, %s", code, out)
	}
	file := filepath.Join(suite.ShortDir(t), "last.backup")
	if code, out := kit.RunStreamd(t, "cluster", "salvage", dirs[0], "--to", file, "--accept", accept[1]); code != 1 || !strings.Contains(out, "but --accept requires") {
		t.Errorf("salvaged the copies that stayed behind: code %d, %s", code, out)
	}
	if code, out := kit.RunStreamd(t, append([]string{"cluster", "salvage", "--to", file, "--accept", accept[1]}, dirs...)...); code != 0 {
		t.Fatalf("salvage: code %d, %s", code, out)
	}
	again := kit.StartRestored(t, file, "--cluster")
	again.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	client := again.Client()
	again.Eventually(":300", "DBSIZE") // it leads the shards one after the other
	for i := range 300 {
		client.Want(`"new"`, "GET", fmt.Sprint("key", i))
	}
	again.Kill()
	if code, out := kit.RunStreamd(t, "cluster", "salvage", dirs[0], filepath.Join(again.Dir, "data")); code != 1 || !strings.Contains(out, " is of cluster ") {
		t.Errorf("mixed two clusters: code %d, %s", code, out)
	}
}

// salvage loses all nodes but one.
func salvage(t *testing.T, c *kit.Trio) {
	t.Helper()
	c.Same()
	want := c.Nodes[2].Digest()
	for _, p := range c.Nodes {
		p.Kill()
	}
	dir := filepath.Join(c.Nodes[2].Dir, "data")
	code, out := kit.RunStreamd(t, "check", dir)
	if code != 0 || !strings.Contains(out, "group 0, the members: term") || !strings.Contains(out, "no damage") {
		t.Errorf("check: code %d, %s", code, out)
	}
	code, out = kit.RunStreamd(t, "cluster", "salvage", dir)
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
		{nil, 2, "--accept lacks the log entry that the copy of shard 1 must reach"},
		{[]string{"--accept", "1=" + at[2] + "0"}, 1, "but --accept requires"},
		{[]string{"--accept", "1=all"}, 2, "is not SHARD=ENTRY"},
		{[]string{"--accept", "1=1,2=1"}, 2, "the cluster has no shard 2"},
	} {
		if code, out := kit.RunStreamd(t, append([]string{"cluster", "salvage", dir, "--to", file}, refused.accept...)...); code != refused.code || !strings.Contains(out, refused.text) {
			t.Errorf("%v: code %d, %s", refused.accept, code, out)
		}
	}
	if code, out := kit.RunStreamd(t, "cluster", "salvage", dir, dir); code != 1 || !strings.Contains(out, "lock") {
		t.Errorf("salvaged a directory twice: code %d, %s", code, out)
	}
	if code, out := kit.RunStreamd(t, "cluster", "salvage", dir, "--to", file, "--accept", "1="+at[2]); code != 0 {
		t.Fatalf("salvage: code %d, %s", code, out)
	}
	saved := kit.StartRestored(t, file, "--cluster")
	saved.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	if got := saved.Digest(); got != want {
		t.Errorf("salvaged %s, the node had %s", got, want)
	}
	log, err := filepath.Glob(filepath.Join(dir, "log", "*.log"))
	if err != nil || len(log) == 0 {
		t.Fatal(log, err)
	}
	if code, out := kit.RunStreamd(t, "inspect", log[0]); code != 0 || !strings.Contains(out, `{"op":"init"`) || !strings.Contains(out, ` [0] SET `) {
		t.Errorf("inspect: code %d, %.300s", code, out)
	}
	vote := filepath.Join(dir, "group-1", "vote")
	if err := os.WriteFile(vote, []byte("not a vote, but as long as one is"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out = kit.RunStreamd(t, "check", dir)
	if code != 1 || !strings.Contains(out, "damage: group-1: vote is damaged") || !strings.Contains(out, "`streamd cluster remove`") || strings.Contains(out, "--repair") {
		t.Errorf("check of a damaged node: code %d, %s", code, out)
	}
	if code, out := kit.RunStreamd(t, "check", "--repair", dir); code != 2 || !strings.Contains(out, "cannot repair this node's directory") {
		t.Errorf("repair of a node: code %d, %s", code, out)
	}
}

// TestWaitingNode: a node that is in no cluster yet answers, says what it waits for, carries out nothing, and serves once it has joined.
func TestWaitingNode(t *testing.T) {
	t.Parallel()
	_, peers, _ := net.SplitHostPort(kit.FreeAddr(t))
	p := kit.StartTCP(t, kit.Binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", peers, "--cluster-hold-timeout", "0")
	p.Eventually("cluster_waiting_for:an invitation", "CLUSTER", "INFO")
	c := p.Client()
	c.Want("+PONG", "PING")
	for _, words := range [][]string{{"SET", "k", "v"}, {"GET", "k"}, {"XREAD", "BLOCK", "0", "STREAMS", "s", "$"}, {"WATCH", "k"}} {
		c.Want("-CLUSTERDOWN Hash slot not served", words...)
	}
	c.Want("-READONLY You can't write against a read only replica.", "FLUSHALL")
	c.Want("-READONLY You can't write against a read only replica.", "XPOLICY", "SET", "p", "MATCH", "*", "MAXLEN", "5")
	c.Want(":0", "DBSIZE")
	c.Want("-ERR", "BGSAVE")
	c.Want("-ERR This node is not in a cluster yet; CLUSTER MEET at one that is can invite it", "CLUSTER", "MEET", "127.0.0.1", "1")
	if role := c.Do("ROLE").String(); !strings.Contains(role, "slave") {
		t.Errorf("a node without a cluster passes for a master: %s", role)
	}
	id := c.Do("CLUSTER", "MYID").String()
	if code, out := kit.RunStreamd(t, "cluster", "status", "--addr", p.Addr); code != 0 || !strings.Contains(out, "in no cluster yet: an invitation") {
		t.Errorf("status: code %d, %s", code, out)
	}

	first := kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(first)
	other := kit.StartTCP(t, kit.Binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", port, "--cluster-bootstrap", "yes")
	other.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	other.Client().Want("+OK", "SET", "k", "v")
	code, out := kit.RunStreamd(t, "cluster", "add", p.Addr, "--peer-port", peers, "--addr", other.Addr)
	if code != 0 {
		t.Fatalf("add: code %d, %s", code, out)
	}
	p.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	if got := c.Do("CLUSTER", "MYID").String(); got != id {
		t.Errorf("the node was %s while it waited, and is %s", id, got)
	}
	c.Want("-ERR CONFIG SET failed (possibly related to argument 'appendfsync') - in a cluster every write is logged, and synced by a majority of the nodes before it is answered",
		"CONFIG", "SET", "appendfsync", "no")
	if code := kit.StartTCP(t, kit.Binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", kit.FreePort(t)).Stop(); code != 0 {
		t.Errorf("a node that waits ends with %d", code)
	}
}
