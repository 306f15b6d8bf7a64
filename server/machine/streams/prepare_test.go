package streams

import (
	"fmt"
	"testing"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// TestPrepareDue counts the steps of PrepareDue before the first StreamDue of a stream with very
// many groups. The result must be the same as without them.
func TestPrepareDue(t *testing.T) {
	const many = 3000
	var digests []any
	for _, prepared := range []bool{true, false} {
		x := newWorld(t)
		x.add("s", 1)
		for i := range many {
			name := fmt.Appendf(nil, "g%04d", i)
			x.do(machine.Op{
				Logged: machine.Logged{
					Kind:  machine.XGroupCreate,
					Key:   []byte("s"),
					Group: name,
					IDs:   []stream.ID{{}},
					N:     [4]int64{-1},
				},
			})
			x.do(machine.Op{
				Logged: machine.Logged{
					Kind:     machine.XReadGroup,
					Args:     list("s"),
					Group:    name,
					Consumer: []byte("c"),
					IDs:      []stream.ID{stream.MaxID},
					N:        [4]int64{1},
				},
			})
		}
		if PrepareDue(x.m, 0, []byte("s")) || WatchesReaders(x.m, 0, []byte("s")) {
			t.Fatal("a stream without rules is prepared, or its readers are watched")
		}
		x.want(machine.Op{
			Logged: machine.Logged{
				Kind: machine.XCfgSet,
				Key:  []byte("s"),
				Args: list("GROUPIDLE", "1m", "DELETEACKED", "yes"),
			},
		}, "+OK")
		if !WatchesReaders(x.m, 0, []byte("s")) {
			t.Error("nobody says who blocks")
		}
		x.nowMS += 60_000
		if due, ok := x.m.StreamDueMS(0, []byte("s")); !ok || due > x.nowMS {
			t.Fatalf("due at %d, %v", due, ok)
		}
		if prepared {
			before, steps := x.m.Digest(), 1
			for ; PrepareDue(x.m, 0, []byte("s")); steps++ {
			}
			if steps < 2*many/preparedAtOnce {
				t.Errorf("%d steps", steps)
			}
			if x.m.Digest() != before {
				t.Error("the state has changed")
			}
		}
		// StreamDue counts the groups, which are all idle, and the one entry.
		x.want(machine.Op{Logged: machine.Logged{Kind: machine.StreamDue, Key: []byte("s"), N: [4]int64{10_000}}}, fmt.Sprint(":", many+1))
		if PrepareDue(x.m, 0, []byte("s")) {
			t.Error("StreamDue leaves something to prepare")
		}
		if due, _ := x.m.StreamDueMS(0, []byte("s")); due <= x.nowMS {
			t.Errorf("due again at %d, it is %d", due, x.nowMS)
		}
		digests = append(digests, x.m.Digest())
	}
	if digests[0] != digests[1] {
		t.Error("the state depends on who was prepared")
	}
}
