package releases

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// writeSettled packs a target with single backups of two unrelated servers, which `backup settle`
// has decided for the second. It returns the line of that server's digest.
func writeSettled(t *testing.T, file string) string {
	t.Helper()
	target := suite.ShortDir(t)
	abandoned := kit.StartTCP(t, *releaseBuild)
	abandoned.Client().Want("+OK", "SET", "abandoned", "v")
	runRelease(t, "backup", target, "--addr", abandoned.Addr)

	current := kit.StartTCP(t, *releaseBuild)
	current.Client().Play(keyOps, "")
	runRelease(t, "backup", target, "--addr", current.Addr)
	runRelease(t, "backup", "settle", target)
	pack(t, file, target)
	return digestLine(current, "settled")
}

// openSettled restores the target of writeSettled. Without its mark, the restore asks for a choice.
func openSettled(t *testing.T, file, digest string) {
	target := suite.ShortDir(t)
	unpack(t, file, target)
	kit.WantRun(t, 0, "no damage", "backup", "verify", target)
	p := kit.StartRestored(t, target)
	kit.Equal(t, "digest", p.Digest(), digest)
	goesOn(p, "")

	marks := kit.Must[[]string](t)(filepath.Glob(filepath.Join(target, "settled-*")))
	if len(marks) != 1 {
		t.Fatalf("the target has the marks %q, want one", marks)
	}
	if err := os.Remove(marks[0]); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, "unrelated.*--history", "restore", target, suite.ShortDir(t))
}
