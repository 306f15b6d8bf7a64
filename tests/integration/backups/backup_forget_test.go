package backups

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestHistoryOfEmptyReplacementIsForgotten(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	u := newUploads(t)
	forget := func(code int, want string, era int, more ...string) {
		t.Helper()
		kit.WantRun(t, code, want, append([]string{"backup", "forget", u.dir, "--history", u.history().Lineages()[era][:8]}, more...)...)
	}
	lost := kit.StartTCP(t, kit.Binary, u.settings()...)
	u.await(lost)
	u.change(lost)
	u.await(lost)
	lost.Kill()
	forget(1, "no complete backup besides", 1, "--yes")
	restored := kit.StartRestored(t, u.dir)

	empty := kit.StartTCP(t, kit.Binary, u.settings()...)
	kit.Until(t, "the log and the status say what to do", func() bool {
		_, out := kit.RunStreamd(t, "status", "--addr", empty.Addr)
		return strings.Contains(out, "restore first") && strings.Contains(empty.Log.String(), "restore first")
	})
	addLastingBundles(empty)
	kit.WantRun(t, 0, "complete", "backup", u.dir, "--addr", empty.Addr)
	empty.Client().Want("+OK", "XBACKUP", "TAKEOVER")
	u.await(empty)
	empty.Kill()
	forget(1, "the server that owns the target", 2, "--yes")

	restored.Restart(u.settings()...)
	restored.Eventually("OK", "XBACKUP", "TAKEOVER")
	u.await(restored)
	forget(1, "nothing was deleted", 2)
	kit.WantRun(t, 1, "unrelated", "restore", u.dir, suite.ShortDir(t))
	forget(0, "deleted history", 2, "--yes")
	kit.StartRestored(t, u.dir).Client().Want(":1", "XLEN", "jobs")
	u.check(2)
	if left, _ := filepath.Glob(u.dir + "/[bms]*/*"); len(left) > 0 {
		t.Errorf("bundles, manifests or snapshots stay: %q", left)
	}
}

// Each node of a restored cluster continues the lineage, not only the one that was restored.
func TestJoinedNodeKnowsTheOrigin(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	first := kit.StartRestored(t, backedUp(kit.StartTCP(t, kit.Binary)), "--cluster")
	_, port, _ := strings.Cut(kit.FreeAddr(t), ":")
	second := kit.StartTCP(t, kit.Binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes",
		"--cluster-port", port, "--cluster-join", "127.0.0.1:"+first.Args[len(first.Args)-1])
	origin := func(p *kit.Process) backup.Origin {
		return kit.Must[backup.Origin](t)(backup.LoadOrigin(aof.OS(), filepath.Join(p.Dir, "data")))
	}
	kit.Until(t, "both nodes have the origin", func() bool { return origin(second).RestoredMS > 0 && origin(second) == origin(first) })
}
