package integration

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/tests/suite"
)

func TestHistoryOfEmptyReplacementIsForgotten(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	u := newUploads(t)
	forget := func(code int, want string, era int, more ...string) {
		t.Helper()
		wantRun(t, code, want, append([]string{"backup", "forget", u.dir, "--history", u.history().Lineages()[era][:8]}, more...)...)
	}
	lost := startTCP(t, binary, u.settings()...)
	u.await(lost)
	u.change(lost)
	u.await(lost)
	lost.kill()
	forget(1, "no whole backup besides", 1, "--yes")
	restored := startRestored(t, u.dir)

	empty := startTCP(t, binary, u.settings()...)
	until(t, "the log and the status say what to do", func() bool {
		_, out := runStreamd(t, "status", "--addr", empty.addr)
		return strings.Contains(out, "restore first") && strings.Contains(empty.log.String(), "restore first")
	})
	empty.addLastingBundles()
	wantRun(t, 0, "complete", "backup", u.dir, "--addr", empty.addr)
	empty.client().want("+OK", "XBACKUP", "TAKEOVER")
	u.await(empty)
	empty.kill()
	forget(1, "the target's owner", 2, "--yes")

	restored.restart(u.settings()...)
	restored.eventually("OK", "XBACKUP", "TAKEOVER")
	u.await(restored)
	forget(1, "nothing was deleted", 2)
	wantRun(t, 1, "unrelated", "restore", u.dir, suite.ShortDir(t))
	forget(0, "deleted history", 2, "--yes")
	startRestored(t, u.dir).client().want(":1", "XLEN", "jobs")
	u.check(2)
	if left, _ := filepath.Glob(u.dir + "/[bms]*/*"); len(left) > 0 {
		t.Errorf("bundles, manifests or snapshots stay: %q", left)
	}
}

// Each node of a restored cluster continues the lineage, not only the one that was restored.
func TestJoinedNodeKnowsTheOrigin(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	first := startRestored(t, startTCP(t, binary).backedUp(), "--cluster")
	_, port, _ := strings.Cut(freeAddr(t), ":")
	second := startTCP(t, binary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes",
		"--cluster-port", port, "--cluster-join", "127.0.0.1:"+first.args[len(first.args)-1])
	origin := func(p *process) backup.Origin {
		return must[backup.Origin](t)(backup.LoadOrigin(aof.OS(), filepath.Join(p.dir, "data")))
	}
	until(t, "both nodes have the origin", func() bool { return origin(second).RestoredMS > 0 && origin(second) == origin(first) })
}
