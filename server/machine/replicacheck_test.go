package machine

import (
	"errors"
	"fmt"
	"testing"

	"github.com/streamd/streamd/stream"
)

// TestCheck: replicas that applied the same ops pass a Check. One that differs in an entry, a
// pending entry or a value fails it.
func TestCheck(t *testing.T) {
	for _, differ := range []func(m *Machine){
		nil,
		func(m *Machine) {
			m.Apply(&Op{Logged: Logged{Kind: XDel, Key: []byte("s"), IDs: []stream.ID{{MS: 1, Seq: 1}}}}, nil)
			m.trace.sum = 0 // as if a fault had changed the state without an op
		},
		func(m *Machine) { m.Find(0, []byte("s")).Groups.Get([]byte("g")).Ack(stream.ID{MS: 1, Seq: 1}) },
		func(m *Machine) { m.Find(0, []byte("k")).str = []byte("other") },
	} {
		leader, follower := New(1), New(1)
		leader.Trace()
		follower.Trace()
		both := func(op *Op) error {
			leader.Apply(op, nil)
			return follower.Replay(AppendOp(nil, op))
		}
		check := func() error {
			op := &Op{}
			leader.CheckOp(op)
			op.AtMS = 1
			return both(op)
		}
		if err := check(); err != nil {
			t.Fatal(err)
		}
		add := func(n uint64) *Op {
			return &Op{Logged: Logged{Kind: XAdd, AtMS: 1, Key: []byte("s"), IDs: []stream.ID{{MS: 1, Seq: n}}, Args: [][]byte{[]byte("f"), []byte("v")}}}
		}
		for _, op := range []*Op{
			add(1), add(2), {Logged: Logged{Kind: XGroupCreate, AtMS: 1, Key: []byte("s"), Group: []byte("g"), IDs: []stream.ID{{}}, N: [4]int64{-1}}},
			{Logged: Logged{Kind: XReadGroup, AtMS: 1, Args: [][]byte{[]byte("s")}, IDs: []stream.ID{stream.MaxID}, Group: []byte("g"), Consumer: []byte("c"), N: [4]int64{-1, -1, -1, -1}}},
			{Logged: Logged{Kind: Set, AtMS: 1, Key: []byte("k"), Args: [][]byte{[]byte("value")}}},
		} {
			if err := both(op); err != nil {
				t.Fatal(err)
			}
		}
		if err := check(); err != nil {
			t.Fatal(err)
		}
		if differ != nil {
			differ(follower)
		}
		for _, op := range []*Op{
			add(3), {Logged: Logged{Kind: XAck, AtMS: 1, Key: []byte("s"), Group: []byte("g"), IDs: []stream.ID{{MS: 1, Seq: 2}}}},
			{Logged: Logged{Kind: Append, AtMS: 1, Key: []byte("k"), Args: [][]byte{[]byte("!!")}}},
		} {
			if err := both(op); err != nil {
				t.Fatal(err)
			}
		}
		if err := check(); errors.Is(err, ErrDiverged) != (differ != nil) {
			t.Errorf("check says %v, want a difference: %v", err, differ != nil)
		}
	}
}

// TestCheckInPart: a replica that has not seen all ops since the last Check accepts the next one
// without comparing, and compares from then on. The state is the same with and without Checks.
func TestCheckInPart(t *testing.T) {
	leader, plain := New(1), New(1)
	leader.Trace()
	for i := range 10 {
		for _, m := range []*Machine{leader, plain} {
			m.Apply(&Op{Logged: Logged{Kind: Set, AtMS: 1, Key: fmt.Append(nil, i), Args: [][]byte{[]byte("v")}}}, nil)
		}
	}
	op := &Op{}
	if leader.CheckOp(op); op.Flags != 0 {
		t.Error("a sum is given that is not of everything")
	}
	leader.Apply(op, nil)
	leader.Apply(&Op{Logged: Logged{Kind: Set, AtMS: 1, Key: []byte("k"), Args: [][]byte{[]byte("v")}}}, nil)
	if leader.CheckOp(op); op.Flags != CheckTraced {
		t.Error("no sum is given")
	}
	late := leader.Sibling()
	if err := late.Replay(AppendOp(nil, op)); err != nil {
		t.Error(err)
	}
	leader.Apply(op, nil)
	next := &Op{Logged: Logged{Kind: Set, AtMS: 1, Key: []byte("k"), Args: [][]byte{[]byte("longer")}}}
	leader.Apply(next, nil)
	leader.CheckOp(op)
	if err := late.Replay(AppendOp(nil, op)); !errors.Is(err, ErrDiverged) {
		t.Errorf("an op that was left out: %v", err)
	}
}

// TestCheckWithTheFirstRelease: release 0.1.0 has another digest than later ones for a key that is
// overwritten with a deadline in the past.
func TestCheckWithTheFirstRelease(t *testing.T) {
	lapsed := func() *Machine {
		m := New(1)
		m.Trace()
		m.Apply(&Op{Logged: Logged{Kind: Check}}, nil)
		for deadlineMS := range int64(2) {
			m.Apply(&Op{Logged: Logged{Kind: Set, AtMS: 5, Key: []byte("k"), Args: [][]byte{[]byte("v")}, N: [4]int64{deadlineMS}}}, nil)
		}
		return m
	}
	const of010, of020 = 7921990830280368446, -4586187814677497029
	for sum, passes := range map[int64]bool{of010: true, of020: true, 1: false} {
		if res := lapsed().Apply(&Op{Logged: Logged{Kind: Check, Flags: CheckTraced, N: [4]int64{sum}}}, nil); (res&Refused == 0) != passes {
			t.Errorf("digest %d: result %b", sum, res)
		}
	}
	for level, want := range map[int]int64{1: 0, 2: of020} {
		op := Op{Context: Context{Known: level}}
		if lapsed().CheckOp(&op); op.N[0] != want || (op.Flags == 0) != (want == 0) {
			t.Errorf("level %d: digest %d, flags %b", level, op.N[0], op.Flags)
		}
	}
}
