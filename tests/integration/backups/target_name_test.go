package backups

import (
	"os"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestBackupAsksAboutAGuessedCommand(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	dir := t.TempDir()
	for _, step := range []struct {
		words, answer, end string
		targets            int
	}{
		{"status", "\n", "exit 1", 0},
		{"status", "y\n", "exit 0", 1},
		{"status", "", "exit 0", 1},
		{"orders", "", "exit 0", 2},
		{"info </dev/null", "", "exit 0", 3},
	} {
		x := kit.OpenTerminal(t, "sh", "-c", `cd "$1"; "$0" backup --addr "$2" `+step.words+"; echo exit $?", kit.Binary, dir, p.Sock)
		if step.answer != "" {
			x.Shows("Copy all data into ./status? [y/N]")
			x.TypeIn(step.answer)
		}
		x.Shows(step.end)
		kit.Equal(t, "targets", len(kit.Must[[]os.DirEntry](t)(os.ReadDir(dir))), step.targets)
	}
}
