package migration

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestReplicaOfAnotherStreamd(t *testing.T) {
	t.Parallel()
	source := kit.StartTCP(t, kit.Binary, "--requirepass", "secret")
	p := kit.StartFromFile(t, kit.Binary, "masterauth secret\nreplicaof "+strings.Replace(source.Addr, ":", " ", 1))
	p.InLog("cannot replicate")
	wantParts(t, p.Log.String(), "is a streamd", "needs a cluster")
	status := kit.Command(t, kit.Binary, "status", "--check", "--addr", p.Addr)
	out, err := status.CombinedOutput()
	if status.ProcessState.ExitCode() != 6 {
		t.Errorf("status --check: %v", err)
	}
	wantParts(t, string(out), "needs a cluster", "REPLICAOF NO ONE")
}
