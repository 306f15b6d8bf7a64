package clusters

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestAdoption(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	c.Want("+OK", "MSET", "a", "1", "b", "2")
	c.Want("+OK", "XPOLICY", "SET", "all", "MATCH", "*", "MAXLEN", "100")
	c.Want("+OK", "SELECT", "3")
	c.Want("+OK", "XGROUP", "CREATE", "jobs", "workers", "0", "MKSTREAM")
	digest, single, dir := p.Digest(), p.Args, filepath.Join(p.Dir, "data")
	args, _ := kit.NodeSettings(t, "--cluster-adopt", "yes", "--port", kit.FreePort(t), "--dir", dir)
	if code, out := kit.RunStreamd(t, args...); code != 1 || !strings.Contains(out, "another process") {
		t.Errorf("while the server runs: exit code %d, %s", code, out)
	}
	p.Kill()
	for more, want := range map[string]string{
		"--shards 2":                "cluster-adopt begins a cluster of one node and one shard",
		"--join " + kit.FreeAddr(t): "A joining node cannot bring data",
		"--cluster-name a --peers a=" + kit.FreeAddr(t): "A joining node cannot bring data",
	} {
		code, out := kit.RunStreamd(t, slices.Concat(args, strings.Fields(more))...)
		if code != 2 || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, %s", more, code, out)
		}
	}
	peer := p.Adopt(kit.PatientNodes()...)
	if old, _ := filepath.Glob(filepath.Join(dir, "*.*")); len(old) > 0 {
		t.Errorf("%v are left", old)
	}
	p.Restart("--shards", "2") // the directory is a node's now
	p.Eventually(`*2["1", "2"]`, "MGET", "a", "b")
	p.Eventually(digest, "DEBUG", "DIGEST")

	args, _ = kit.NodeSettings(t, "--cluster-adopt", "yes", "--join", peer)
	second := kit.StartTCP(t, kit.Binary, append(args, kit.PatientNodes()...)...)
	second.Eventually(digest, "DEBUG", "DIGEST")
	second.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	if _, out := kit.RunStreamd(t, "queues", "--addr", p.Addr); !strings.Contains(out, "jobs") {
		t.Errorf("the queue of database 3 is not listed: %s", out)
	}

	target := filepath.Join(p.Dir, "backup")
	if code, out := kit.RunStreamd(t, "backup", target, "--addr", p.Addr); code != 0 {
		t.Fatal(out)
	}
	kit.StartRestored(t, target).Eventually(digest, "DEBUG", "DIGEST")
	p.Kill()
	if code, out := kit.RunStreamd(t, single...); code != 1 || !strings.Contains(out, "start it with --cluster") {
		t.Errorf("as a single server: exit code %d, %s", code, out)
	}
}
