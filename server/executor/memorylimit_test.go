package executor_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/oom"
)

// TestProcessMemory: commands that add data are refused before the system ends the process.
// Commands that free memory or read are not.
func TestProcessMemory(t *testing.T) {
	const full = "-OOM command not allowed when the process takes nearly all memory of its container or machine." +
		string(oom.Quote)
	r := newRig(t)
	r.talk("a: SET k v\na< +OK")
	r.memory = 1 << 20
	r.tick(1100)
	r.talk("a: SET k w\na< " + full)
	r.talk("a: EVAL \"return redis.call('SET', 'k', 'w')\" 0")
	if got := r.client("a").heard(); !strings.Contains(got, full[1:len(full)-1]) {
		t.Errorf("a script got %s", got)
	}
	r.talk("a: GET k\na< \"v\"\na: DEL k\na< :1")
	if n := strings.Count(r.logged.take(), "nearly all memory is used"); n != 1 {
		t.Errorf("the log tells of it %d times", n)
	}
	r.memory = 1 << 40
	r.tick(1100)
	r.talk("a: SET k w\na< +OK")
	if !strings.Contains(r.logged.take(), "memory is available again") {
		t.Error("the log does not tell that it is over")
	}
}
