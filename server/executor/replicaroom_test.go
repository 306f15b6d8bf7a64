package executor_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// newRoomyLeader returns a leader with the key k, and with ample memory.
func newRoomyLeader(t *testing.T) (*rig, *group, journal.Host) {
	r, g := newReplica(t)
	r.memory = 1 << 40
	h := r.ex.Replica(0)
	h.Lead(true)
	r.leader(0)
	r.talk("a: READONLY\na: SET k v\na< +OK +OK")
	r.round()
	r.tick(1000)
	return r, g, h
}

func TestOldStateIsServedOnlyIfBothFit(t *testing.T) {
	for _, fits := range []bool{true, false} {
		r, _, h := newRoomyLeader(t)
		snapshot := snapshotOf(t, h)
		h.Lead(false)
		r.leader(1)
		want := `"v"`
		if !fits {
			want = "-TRYAGAIN"
			for size := 1 << 30; size > 0; size /= 2 {
				for r.ex.Memory().Reserve(size) {
				}
			}
		}
		err := h.Restore(func(s journal.State) error {
			r.say("a", "GET k")
			if got := r.client("a").heard(); !strings.HasPrefix(got, want) {
				t.Errorf("a read during the load: %s, want %s", got, want)
			}
			return s.Restore(snapshot)
		})
		if err != nil {
			t.Fatal(err)
		}
		r.talk("a: GET k\na< \"v\"")
	}
}

func TestExhaustedReplicaReportsALack(t *testing.T) {
	r, g, h := newRoomyLeader(t)
	snapshot := snapshotOf(t, h)
	h.Lead(false)
	r.leader(1)
	r.memory = 1 << 10
	for i, err := range []error{
		h.Commit(g.frames[0]),
		h.Restore(func(s journal.State) error { return errors.Join(s.Commit(nil), s.Commit(nil)) }),
		h.Restore(func(s journal.State) error { return s.Restore(snapshot) }),
	} {
		if !errors.Is(err, journal.ErrNoMemory) {
			t.Errorf("step %d: %v", i, err)
		}
	}
}

func TestLeaderHeedsItsMajority(t *testing.T) {
	r, _, _ := newRoomyLeader(t)
	memory := r.ex.Memory()
	memory.HeedMajorities(map[*machine.Machine]int64{r.node.Machine: 1 << 20})
	r.talk("a: SET k w\na: DEL k\na< -" + string(memwatch.ErrMajorityFull) + " :1")
	if stage := memory.Stage(); stage < room.Full {
		t.Errorf("the stage is %v", stage)
	}
	memory.HeedMajorities(map[*machine.Machine]int64{r.node.Machine: 0, machine.New(1): 1 << 20})
	r.talk("a: SET k w\na< +OK")
}

func TestReplicaAsksForLargeResults(t *testing.T) {
	r, g, h := newRoomyLeader(t)
	h.Lead(false)
	r.leader(1)
	var op machine.Op
	op.Kind = machine.SetRange
	op.Key = []byte("large")
	op.Args = [][]byte{[]byte("v")}
	op.N[machine.ByteOffset] = 500 << 20
	r.memory = 500 << 20
	if err := h.Commit(machine.AppendOp(g.frames[0], &op)); !errors.Is(err, journal.ErrNoMemory) {
		t.Fatal(err)
	}
	r.say("a", "GET k")
	if got := r.client("a").heard(); !strings.HasPrefix(got, "-TRYAGAIN") {
		t.Errorf("a client sees half of a frame: %s", got)
	}
}

func TestLargeWritesMustFitTheMajority(t *testing.T) {
	r, _, _ := newRoomyLeader(t)
	r.ex.Memory().HeedMajorities(map[*machine.Machine]int64{r.node.Machine: 500 << 20})
	r.say("a", "SETRANGE large 500000000 v")
	if got := r.client("a").heard(); !strings.HasPrefix(got, "-OOM") || !strings.Contains(got, "other nodes") {
		t.Errorf("got %s", got)
	}
}
