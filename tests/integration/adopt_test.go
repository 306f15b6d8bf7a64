package integration

import (
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// nodeSettings returns the arguments that make a server a node, and its address for other nodes.
func nodeSettings(t *testing.T, more ...string) (args []string, peer string) {
	peer = freeAddr(t)
	_, port, _ := net.SplitHostPort(peer)
	return append([]string{"--cluster", "--insecure-peers", "--cluster-port", port}, more...), peer
}

// adopt restarts a single server as the first node of a cluster, and returns its address for other
// nodes.
func (p *process) adopt(more ...string) (peer string) {
	p.t.Helper()
	args, peer := nodeSettings(p.t, "--cluster-adopt", "yes")
	p.args = slices.Concat(p.args, args, more)
	p.restart()
	p.eventually("cluster_state:ok", "CLUSTER", "INFO")
	return peer
}

func TestAdoption(t *testing.T) {
	t.Parallel()
	p := startTCP(t, binary)
	c := p.client()
	c.want("+OK", "MSET", "a", "1", "b", "2")
	c.want("+OK", "XPOLICY", "SET", "all", "MATCH", "*", "MAXLEN", "100")
	c.want("+OK", "SELECT", "3")
	c.want("+OK", "XGROUP", "CREATE", "jobs", "workers", "0", "MKSTREAM")
	digest, single, dir := p.digest(), p.args, filepath.Join(p.dir, "data")
	args, _ := nodeSettings(t, "--cluster-adopt", "yes", "--port", freePort(t), "--dir", dir)
	if code, out := runOnce(t, args...); code != 1 || !strings.Contains(out, "another process") {
		t.Errorf("while the server runs: exit code %d, %s", code, out)
	}
	p.kill()
	for more, want := range map[string]string{
		"--shards 2":            "cluster-adopt begins a cluster of one node and one shard",
		"--join " + freeAddr(t): "A joining node cannot bring data",
		"--cluster-name a --peers a=" + freeAddr(t): "A joining node cannot bring data",
	} {
		code, out := runOnce(t, slices.Concat(args, strings.Fields(more))...)
		if code != 2 || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, %s", more, code, out)
		}
	}
	peer := p.adopt(patientNodes()...)
	if old, _ := filepath.Glob(filepath.Join(dir, "*.*")); len(old) > 0 {
		t.Errorf("%v are left", old)
	}
	p.restart("--shards", "2") // the directory is a node's now
	p.eventually(`*2["1", "2"]`, "MGET", "a", "b")
	p.eventually(digest, "DEBUG", "DIGEST")

	args, _ = nodeSettings(t, "--cluster-adopt", "yes", "--join", peer)
	second := startTCP(t, binary, append(args, patientNodes()...)...)
	second.eventually(digest, "DEBUG", "DIGEST")
	second.eventually("cluster_state:ok", "CLUSTER", "INFO")
	if _, out := runStreamd(t, "queues", "--addr", p.addr); !strings.Contains(out, "jobs") {
		t.Errorf("the queue of database 3 is not listed: %s", out)
	}

	target := filepath.Join(p.dir, "backup")
	if code, out := runStreamd(t, "backup", target, "--addr", p.addr); code != 0 {
		t.Fatal(out)
	}
	startRestored(t, target).eventually(digest, "DEBUG", "DIGEST")
	p.kill()
	if code, out := runOnce(t, single...); code != 1 || !strings.Contains(out, "start it with --cluster") {
		t.Errorf("as a single server: exit code %d, %s", code, out)
	}
}

func TestAdoptionOfReleaseData(t *testing.T) {
	suite.Long(t, "it starts two servers for each release")
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(releasesDir, "*", "everysec.tgz"))
	if err != nil || len(files) < 3 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		first, second := filepath.Join(suite.ShortDir(t), "data"), filepath.Join(suite.ShortDir(t), "data")
		unpack(t, file, first)
		unpack(t, file, second)
		args, _ := nodeSettings(t, "--cluster-adopt", "yes", "--dir", second)
		server, node := startStreamd(t, binary, "--dir", first), startTCP(t, binary, args...)
		node.eventually("cluster_state:ok", "CLUSTER", "INFO")
		node.eventually(server.digest(), "DEBUG", "DIGEST")
		node.goesOn("")
		server.kill()
		node.kill()
		if code, out := runStreamd(t, "check", second); code != 0 {
			t.Errorf("%s: %s", file, out)
		}
	}
}
