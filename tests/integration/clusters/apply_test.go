package clusters

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestApplyOnShards applies a file through one node while the shard of a killed node has no leader.
func TestApplyOnShards(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3")
	c.Nodes[0].Eventually("+OK", "CLUSTER", "REBALANCE")
	c.Spread(3)
	c.Nodes[0].Eventually("+OK", "XPOLICY", "SET", "old", "MATCH", "*", "TRACE", "1h")
	apply := func(file string, wantCode int, want string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "queues.yaml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, out := kit.RunStreamd(t, "apply", path, "--prune", "--addr", c.Nodes[0].Addr); code != wantCode ||
			!strings.Contains(out, want) {
			t.Fatalf("code %d, want %d and %q: %s", code, wantCode, want, out)
		}
	}
	file := "policies:\n  new:\n    match: q*\n    visibility: 1m\nstreams:\n  empty:\n    maxlen: 5\n"
	for i := range 20 {
		file += fmt.Sprintf("  q%02d:\n    groups:\n      g:\n    totals:\n      t:\n        window: 1m\n", i)
	}
	apply(file+"        to: elsewhere\n", 2, "another slot")
	c.Nodes[1].Kill()
	apply(file, 0, "made 63 changes")
	if code, out := kit.RunStreamd(t, "definitions", "--addr", c.Nodes[2].Addr); code != 0 || !strings.HasSuffix(out, file) {
		t.Errorf("code %d: %s", code, out)
	}
	apply(strings.ReplaceAll(file, "g:\n", "h: {filter: .a}\n      i:\n"), 0, "made 60 changes")
	apply("streams:", 0, "made 62 changes")
}
