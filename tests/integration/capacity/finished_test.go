package capacity

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestFinishedEntriesAreFoundInCgroup: without maxmemory, the finding comes before memory is short.
func TestFinishedEntriesAreFoundInCgroup(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
	c.Do("XGROUP", "CREATE", "q", "g", "0", "MKSTREAM")
	for mib := 1; ; mib++ {
		for range 64 {
			c.Do("XADD", "q", "*", "f", strings.Repeat("v", 16<<10))
		}
		c.Do("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "q", ">")
		checks := string(c.Do("INFO", "checks").Text)
		if strings.Contains(checks, "_check:memory") || mib > 128 {
			t.Fatalf("after %d MiB:\n%s", mib, checks)
		}
		if strings.Contains(checks, "_check:finished") {
			t.Logf("found after %d MiB", mib)
			return
		}
	}
}
