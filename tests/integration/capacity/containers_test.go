package capacity

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestContainersLimitMemory checks that the kernel enforces the limit on which other tests rely.
func TestContainersLimitMemory(t *testing.T) {
	suite.Long(t, "needs a cgroup")
	containers := kit.NeedContainers(t, "dd", 16<<20)
	useMemory := func() string {
		cmd := kit.Command(t, containers.Program, "if=/dev/zero", "of=/dev/null", "bs=32M", "count=1")
		_ = cmd.Run()
		return cmd.ProcessState.String()
	}
	kit.Equal(t, "32 MiB in 16", useMemory(), "signal: killed")
	kit.Equal(t, "error", containers.Resize(64<<20), nil)
	kit.Equal(t, "32 MiB in 64", useMemory(), "exit status 0")
}
