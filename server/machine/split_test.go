package machine

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/tests/suite"
)

func init() { splitStepKeys = 3 }

func split(m *Machine, give slots.Range) *Machine {
	s := m.BeginSplit(slots.All().Without(give), slots.Set{give})
	for !s.Step() {
		m.Rest(m.lastMS)
	}
	return s.Child()
}

// reread returns the state of an image.
func reread(t *testing.T, img *Image) *Machine {
	t.Helper()
	for !img.Step(100) {
	}
	m := New(4)
	if err := m.Restore(bytes.NewReader(encoded(t, img))); err != nil {
		t.Fatal(err)
	}
	return m
}

// countsOf describes what machines know about all their keys.
func countsOf(machines ...*Machine) string {
	var sums [6]int64
	var items []string
	for _, m := range machines {
		m.rollOutAll()
		for i, n := range []int64{m.Len(0), m.Volatile(0), m.Blessed(), m.NumSchedules(), m.NumStuck()} {
			sums[i] += n
		}
		for slot := range Slots {
			sums[5] += m.CountKeysInSlot(slot)
		}
		items = append(items, m.dueItems()...)
	}
	slices.Sort(items)
	return fmt.Sprint(sums, items, DigestAll(machines...))
}

// TestSplitLosesNothing splits amid an image and rollouts. Both parts must then behave like
// replicas that got them as snapshots.
func TestSplitLosesNothing(t *testing.T) {
	for seed := range suite.Pick[uint64](4, 40) {
		x, whole, gen := newWorld(t), newWorld(t), newRandomOps(seed)
		x.m.IndexSlots()
		whole.m.IndexSlots()
		x.m.CountAllAsLarge(seed%4 == 0)
		var img *Image
		var imageDigest [20]byte
		for i := range 600 {
			for _, op := range []Op{gen.next(), on(Set, fmt.Sprint("s", i), "v").with(0, int64(i%2)*2_000_000)} {
				x.do(op)
				whole.do(op)
			}
			if i == 550 {
				img, imageDigest = x.m.Freeze(), whole.m.Digest()
			}
		}
		first := gen.r.IntN(Slots / 2)
		give := slots.Range{First: first, Last: first + Slots/2 - 1}
		child := split(x.m, give)
		if got, want := countsOf(x.m, child), countsOf(whole.m); got != want {
			t.Fatalf("seed %d: the parts have %s, want %s", seed, got, want)
		}
		if reread(t, img).Digest() != imageDigest {
			t.Fatalf("seed %d: the split has changed an earlier image", seed)
		}
		for _, m := range []*Machine{x.m, child} {
			m.dbs[0].keys.each(func(o *Object) {
				if !m.Slots().Has(Slot([]byte(o.key))) {
					t.Fatalf("seed %d: %s is in the shard of %v", seed, o.key, m.Slots())
				}
			})
			checkLarge(t, m)
			checkSize(t, m)
			compareWithReplica(t, m, gen)
		}
	}
}

// A split waits neither for a rollout nor for a large image.
func TestSplitLeavesLongWalks(t *testing.T) {
	x, whole := newWorld(t), newWorld(t)
	for _, w := range []*world{x, whole} {
		w.m.IndexSlots()
		for i := range 3 * maxImagedInSplit / 2 {
			op := added(fmt.Sprint("s", i), "f", "v")
			w.m.Apply(&op, nil)
		}
	}
	img := x.m.Freeze()
	split(x.m, slots.Range{})
	if !img.Spoilt() {
		t.Error("the split has waited for the image")
	}
	split(whole.m, slots.Range{})
	for _, w := range []*world{x, whole} {
		w.want(on(XPolicySet, "p", "s*", "", "MAXAGE", "1h"), "+OK")
	}
	x.m.RollOut(maxImagedInSplit)
	child := split(x.m, slots.Range{First: 8192, Last: Slots - 1})
	if !x.m.RollingOut() || !child.RollingOut() {
		t.Error("the split has ended the rollout")
	}
	if countsOf(x.m, child) != countsOf(whole.m) {
		t.Error("some streams have missed the policy")
	}
}

func compareWithReplica(t *testing.T, m *Machine, gen *randomOps) {
	t.Helper()
	live, replica := newWorld(t), newWorld(t)
	live.m, replica.m = m, reread(t, m.Freeze())
	if !replica.m.SlotRules() || !slices.Equal(replica.m.Slots(), m.Slots()) {
		t.Fatalf("the snapshot has the slots %v, want %v", replica.m.Slots(), m.Slots())
	}
	for range 300 {
		op := gen.next()
		if got, want := live.do(op), replica.do(op); got != want {
			t.Fatalf("%v answers %s, on the replica %s", op.Kind, got, want)
		}
	}
	expired := int64(0)
	m.Expired(Never, 1<<20, func(db int, _ []byte) { expired += int64(1 - min(db, 1)) })
	checkSize(t, m)
	if m.Digest() != replica.m.Digest() || expired != m.Volatile(0) {
		t.Fatalf("the replica differs, or only %d of %d keys would expire", expired, m.Volatile(0))
	}
}

func TestMoveKeysJoinsShards(t *testing.T) {
	x, gen := newWorld(t), newRandomOps(1)
	x.m.IndexSlots()
	for i := range 500 {
		x.do(gen.next())
		x.do(added(fmt.Sprint("s", i), "f", "v"))
	}
	x.do(on(FlushDB, "").in(1))
	for _, name := range []string{"a", "b", "c"} {
		x.do(on(ImportNote, name, "text"))
	}
	want, twin := countsOf(x.m), reread(t, x.m.Freeze())
	child, all := split(x.m, slots.Range{Last: 8191}), x.m.EmptyCopy()
	for _, m := range []*Machine{x.m, child} {
		if err := m.MoveKeys(all, slots.All()); err != nil || m.Len(0) != 0 {
			t.Fatalf("%d keys are left: %v", m.Len(0), err)
		}
	}
	if got := countsOf(all); got != want || all.SlotRules() || !slices.Equal(all.imports.notes, twin.imports.notes) {
		t.Errorf("joined: %s with the notes %v, want %s", got, all.imports.notes, want)
	}
	if err := twin.MoveKeys(all, slots.All()); err == nil || !strings.Contains(err.Error(), "two shards") {
		t.Errorf("keys that come twice: %v", err)
	}
}

func TestSlotRulesEndOnlyBeforeASplit(t *testing.T) {
	x := newWorld(t)
	var op Op
	for _, on := range []bool{true, false} {
		SlotRulesOp(&op, on)
		x.want(op, "+OK")
		if reread(t, x.m.Freeze()).SlotRules() != on {
			t.Errorf("the snapshot does not have the rules %v", on)
		}
	}
	split(x.m, slots.Range{Last: 5})
	x.want(op, "-ERR slot rules cannot be turned off after a split")
}

func BenchmarkSplitMillionKeys(b *testing.B) {
	defer func(keys int) { splitStepKeys = keys }(splitStepKeys)
	splitStepKeys = 2048
	for b.Loop() {
		b.StopTimer()
		m := New(1)
		m.IndexSlots()
		for i := range 1_000_000 {
			op := on(Set, fmt.Sprint("key:", i), "value")
			m.Apply(&op, nil)
		}
		b.StartTimer()
		split(m, slots.Range{Last: 8191})
	}
}
