package shard_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// TestClockWasAhead: the clock was a minute ahead for one XADD, and was then set right. New ids
// continue after that XADD, but durations follow the clock, also on the next leader and in a
// replay. While a node of 0.2.0 reads the log, durations are counted from the latest id, as in that
// release.
func TestClockWasAhead(t *testing.T) {
	const now, aheadMS = int64(1_700_000_000_000), 60_000
	for _, level := range []int{2, 3} {
		sh, l := newShard(t, false)
		do := func(line machine.Op, nowMS int64) string {
			w := resp.Writer{}
			sh.Level = level
			sh.Propose(&line, &w, nowMS)
			return strings.TrimSpace(string(w.Buf))
		}
		add := machine.Op{
			Logged: machine.Logged{
				Kind:  machine.XAdd,
				Flags: machine.AddAutoID,
				Key:   []byte("s"),
				Args:  [][]byte{[]byte("a"), []byte("b")},
			},
		}
		old := add
		old.Key = []byte("kept")
		do(machine.Op{
			Logged: machine.Logged{
				Kind: machine.XPolicySet,
				Key:  []byte("p"),
				Args: [][]byte{[]byte("kept"), nil, []byte("MAXAGE"), []byte("30s")},
			},
		}, now)
		do(old, now)
		first := do(add, now+aheadMS)
		if second := do(add, now); second <= first {
			t.Errorf("%s comes after %s", second, first)
		}
		do(old, now+10)
		w := resp.Writer{}
		sh.Machine.Query(&machine.Op{Logged: machine.Logged{Kind: machine.XLen, Key: old.Key}}, &w, now+10)
		if left := string(w.Buf); level == 3 && left != ":2\r\n" {
			t.Errorf("%q entries are left of 2 that are younger than MAXAGE", left)
		}
		if err := sh.Commit(); err != nil {
			t.Fatal(err)
		}
		next, _ := newShard(t, false) // the next leader
		for _, frame := range l.frames {
			if err := next.Machine.Replay(frame); err != nil {
				t.Fatal(err)
			}
		}
		if next.Machine.Digest() != sh.Machine.Digest() {
			t.Errorf("level %d: the replica has another state", level)
		}
		sh, _ = newShardOver(t, next.Machine, false)
		delayed := add
		delayed.Flags |= machine.AddDelay
		delayed.N[2] = 2000
		do(delayed, now+1000)
		due, ok := sh.Machine.StreamDueMS(0, add.Key)
		if want := now + 3000 + int64(3-level)*(aheadMS-1000); !ok || due != want {
			t.Errorf("level %d: the delayed entry is due at %d, want %d", level, due, want)
		}
	}
}
