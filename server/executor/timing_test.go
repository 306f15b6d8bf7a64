package executor_test

import (
	"strings"
	"testing"
	"time"
)

// TestLargeValuesInTheSlowLog: a short command can move or free a large value, so it does not share
// a reading of the clock with other commands.
func TestLargeValuesInTheSlowLog(t *testing.T) {
	for _, command := range []string{
		"SET k v", "DEL k", "LMOVE l m LEFT LEFT", "BLMOVE l m LEFT LEFT 0", "RPOPLPUSH l m", "BRPOPLPUSH l m 0",
	} {
		r := newRig(t)
		r.talk("a: RPUSH l x\na: SET k v")
		r.passAtEachReading(20 * time.Millisecond)
		r.talk("a: " + command + "\nb: SLOWLOG GET")
		if got := r.client("b").heard(); !strings.Contains(got, `["`+strings.Fields(command)[0]+`"`) {
			t.Errorf("after %s the slow log has %s", command, got)
		}
	}
}
