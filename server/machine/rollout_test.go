package machine

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestRollOut compares two machines: in one, streams catch up with new policies over time, in the
// other at once. Replies, images made meanwhile, and what falls due must be the same.
func TestRollOut(t *testing.T) {
	for seed := range suite.Pick[uint64](2, 8) {
		slow, prompt := newWorld(t), newWorld(t)
		gen := newRandomOps(seed)
		step := func() {
			op := gen.next()
			if gen.r.IntN(4) == 0 {
				op = Op{Logged: Logged{DB: op.DB, AtMS: op.AtMS, Key: gen.key()}}
				gen.optionOp(&op)
				op.dropOthers()
			}
			got, want := slow.do(op), prompt.do(op)
			prompt.m.rollOutAll()
			if got != want {
				t.Fatalf("seed %d: %v answers %s, want %s", seed, op.Kind, got, want)
			}
			slow.m.RollOut(gen.r.IntN(2))
		}
		for round := range 40 {
			for range gen.r.IntN(40) {
				step()
			}
			img, frozen := slow.m.Freeze(), prompt.m.Digest()
			for range gen.r.IntN(40) {
				step()
				img.Step(gen.r.IntN(2))
			}
			for !img.Step(1) {
			}
			restored := New(4)
			if err := restored.Restore(bytes.NewReader(encoded(t, img))); err != nil || restored.Digest() != frozen {
				t.Fatalf("seed %d, round %d: the image is not the state of its time (%v)", seed, round, err)
			}
			if round%4 != 0 {
				continue
			}
			slow.m.rollOutAll()
			if got, want := fmt.Sprint(slow.m.dueItems()), fmt.Sprint(prompt.m.dueItems()); got != want {
				t.Fatalf("seed %d, round %d: due %s, want %s", seed, round, got, want)
			}
			if slow.m.Digest() != prompt.m.Digest() || slow.m.rulesText() != prompt.m.rulesText() {
				t.Fatalf("seed %d, round %d: the state differs", seed, round)
			}
			if n := len(slow.m.rollout.changes); n > 0 {
				t.Fatalf("%d changes are kept that all have seen", n)
			}
			checkSize(t, slow.m)
		}
	}
}

// TestPoliciesLookAtNoStream: setting a policy costs the same however many streams there are, and
// the policy applies to each of them from then on.
func TestPoliciesLookAtNoStream(t *testing.T) {
	x := newWorld(t)
	const streams = 500
	for i := range streams {
		x.want(on(XGroupCreate, fmt.Sprint("s", i)).to("g").with(GroupMkStream|GroupDollar, -1), "+OK")
	}
	behind := func() (n int) {
		x.m.eachStream(x.m.dbs[0], func(o *Object) {
			if o.seen != x.m.rollout.last {
				n++
			}
		})
		return n
	}
	x.want(on(XPolicySet, "p", "s*", "", "MAXLEN", "5"), "+OK")
	x.want(Op{Logged: Logged{Kind: Resumed, N: [4]int64{5}}, Context: Context{Known: NewestLevel}}, "+OK")
	if n := behind(); n != streams {
		t.Errorf("%d of %d streams were looked at", streams-n, streams)
	}
	if r := x.m.Find(0, []byte("s7")).Rules; r == nil || r.MaxLen != 5 || behind() != streams-1 {
		t.Errorf("a stream is used under the rules %+v, and %d are left", r, behind())
	}
	for more := true; more; {
		before := behind()
		more = x.m.RollOut(10)
		if before-behind() > 10+bucketRoom {
			t.Fatalf("%d streams in one go", before-behind())
		}
	}
	if n := behind(); n != 0 || x.m.RollingOut() {
		t.Errorf("%d streams are left out", n)
	}
}

// TestRolledOutStreamsArePacked checks that small streams are packed again when a change has
// reached them, even if the next change comes before it has reached all.
func TestRolledOutStreamsArePacked(t *testing.T) {
	x := newWorld(t)
	const streams = 2000
	for i := range streams {
		x.do(added(fmt.Sprint("s", i), "f", "v"))
	}
	for maxLen := range 4 {
		x.want(on(XPolicySet, "p", "s*", "", "MAXLEN", fmt.Sprint(maxLen+1)), "+OK")
		for range 10 {
			x.m.RollOut(streams / 20)
		}
		unpacked := 0
		for i := range streams {
			if !x.packs(fmt.Sprint("s", i)) {
				unpacked++
			}
		}
		if unpacked > 2 {
			t.Errorf("%d of %d streams stay unpacked after %d changes", unpacked, streams, maxLen+1)
		}
	}
}
