package backups

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestContinuousBackupLetsBundlesExpire(t *testing.T) {
	suite.Long(t, "it waits for backups to expire")
	t.Parallel()
	u := newUploads(t)
	p := kit.StartStreamd(t, kit.Binary, u.settings("--backup-keep", "300ms")...)
	c := p.Client()
	c.Want("+OK", "DEBUG", "BUNDLES", "TINY")
	stored := func() []string {
		files, _ := filepath.Glob(filepath.Join(u.dir, "bundles", "*.bundle"))
		return files
	}
	replace := func(text string) {
		c.Do("DEL", "old")
		for range 10 {
			c.Do("XADD", "old", "*", "f", strings.Repeat(text, 3000))
		}
		for range 2 { // the first may have begun before
			now := nextMS()
			kit.Until(t, "a snapshot is uploaded", func() bool {
				c.Do("INCR", "changes")
				return int64(c.Number("backup", "backup_snapshot_ms")) > now
			})
		}
	}
	run := func(args ...string) {
		t.Helper()
		if code, out := kit.RunStreamd(t, args...); code != 0 {
			t.Fatalf("%v: exit code %d, %s", args, code, out)
		}
	}
	replace("a")
	run("backup", u.dir, "--addr", p.Sock)
	backedUpMS := nextMS()
	digests, before := map[string]string{filepath.Join(u.dir, "manifests", "00000001.json"): p.Digest()}, stored()
	replace("b")
	passing := slices.DeleteFunc(stored(), func(file string) bool { return slices.Contains(before, file) })
	if len(before) == 0 || len(passing) == 0 {
		t.Fatalf("%d and %d bundles were uploaded", len(before), len(passing))
	}
	replace("c")
	kit.Until(t, "the bundles of no backup are deleted", func() bool {
		return !slices.ContainsFunc(stored(), func(file string) bool { return slices.Contains(passing, file) })
	})
	// A manifest tells only its second, and a restore prefers it to the moments of that second.
	kit.Until(t, "the next second", func() bool { return nextMS()/1000 > backedUpMS/1000 })
	c.Do("XADD", "old", "*", "f", "last")
	digests[u.dir] = p.Digest()
	if gaps := c.Number("backup", "backup_gaps"); p.Stop() != 0 || gaps != 0 {
		t.Errorf("%d gaps:\n%s", gaps, p.Log)
	}
	for source, want := range digests {
		dir := filepath.Join(t.TempDir(), "data")
		run("restore", source, dir)
		if got := kit.StartStreamd(t, kit.Binary, "--dir", dir).Digest(); got != want {
			t.Errorf("%s has the digest %s, want %s", source, got, want)
		}
	}
}
