package machine

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// dueItems returns all items of the due queues as texts.
func (m *Machine) dueItems() (list []string) {
	for i, d := range m.dbs {
		d.due.fields.Scan(func(x due) bool { list = append(list, fmt.Sprint(i, " field ", x)); return true })
		d.due.streams.Scan(func(x due) bool { list = append(list, fmt.Sprint(i, " stream ", x)); return true })
	}
	return list
}

// restingSize returns the SizeBytes that a machine would have if its keys had not been used for a
// while.
func restingSize(m *Machine) (n int64) {
	for _, d := range m.dbs {
		d.keys.each(func(o *Object) { n += m.RestingBytes(o) })
	}
	return n
}

// TestRollback compares a machine that rolls back many changes with one that never made them. There
// must be no difference: not in the state, nor in what later ops do and answer, nor in an image
// that is being walked.
func TestRollback(t *testing.T) {
	for seed := range suite.Pick[uint64](3, 12) {
		x, plain := newWorld(t), newWorld(t)
		x.m, plain.m = NewSeeded(4, seed), NewSeeded(4, seed)
		x.m.Observer, plain.m.Observer = x, plain
		x.m.IndexSlots()
		x.m.Trace()
		plain.m.Trace()
		gen, undone := newRandomOps(seed), newRandomOps(seed+1000)
		// Without its flag, Resumed rolls changes out, which a savepoint cannot take back. It is
		// never part of a script.
		nextUndone := func() Op {
			op := undone.next()
			if op.Kind == Resumed {
				op.Flags = ResumedUnasked
			}
			return op
		}
		for round := range 40 {
			for range gen.r.IntN(60) {
				op := gen.next()
				if got, want := x.do(op), plain.do(op); got != want {
					t.Fatalf("seed %d, round %d: %v answers %s, want %s", seed, round, op.Kind, got, want)
				}
			}
			want, size := plain.m.Digest(), restingSize(x.m)
			var img *Image
			if round%3 == 0 {
				img = x.m.Freeze()
				img.Step(gen.r.IntN(10))
			}
			from := len(x.log)
			x.m.Savepoint()
			undone.nowMS = gen.nowMS
			for range gen.r.IntN(60) {
				x.do(nextUndone())
			}
			if round%4 == 1 {
				for _, op := range []Op{
					{Logged: Logged{Kind: SwapDB, N: [4]int64{0, 1}}},
					{Logged: Logged{Kind: FlushDB, DB: 1}},
					nextUndone(),
					{Logged: Logged{Kind: SwapDB, N: [4]int64{1, 2}}},
					nextUndone(),
					{Logged: Logged{Kind: FlushAll}},
					nextUndone(),
				} {
					op.AtMS = undone.nowMS
					x.do(op)
				}
			}
			if round%5 == 4 {
				x.m.Release()
				replay(t, plain.m, x.log[from:])
				plain.log = append(plain.log, x.log[from:]...)
				want = plain.m.Digest()
			} else {
				x.m.Rollback()
				x.log = x.log[:from]
				if got := restingSize(x.m); round%3 != 0 && got > size+size/2 {
					t.Errorf("seed %d, round %d: %d bytes, before %d", seed, round, got, size)
				}
			}
			x.heard, plain.heard = nil, nil
			if x.m.Digest() != want || !reflect.DeepEqual(x.m.header(), plain.m.header()) {
				t.Fatalf("seed %d, round %d: the state differs", seed, round)
			}
			if x.m.trace != plain.m.trace {
				t.Fatalf("seed %d, round %d: the account for replicas differs", seed, round)
			}
			if got, want := fmt.Sprint(x.m.dueItems()), fmt.Sprint(plain.m.dueItems()); got != want {
				t.Fatalf("seed %d, round %d: due %s, want %s", seed, round, got, want)
			}
			checkSize(t, x.m)
			if img != nil {
				for !img.Step(10) {
				}
				restored := New(4)
				if err := restored.Restore(bytes.NewReader(encoded(t, img))); err != nil {
					t.Fatal(err)
				}
				if round%5 != 4 && restored.Digest() != want {
					t.Fatalf("seed %d, round %d: the image shows what was rolled back", seed, round)
				}
			}
		}
	}
}

// TestRollbackOfElements rolls back changes of single elements in long lists and large sorted sets,
// for which no copy is kept.
func TestRollbackOfElements(t *testing.T) {
	x := newWorld(t)
	for i := range 2 * 256 {
		x.do(member("z", fmt.Sprint("m", i), float64(i)))
		x.do(on(ListPush, "l", fmt.Sprint("element", i)))
	}
	x.do(on(ListPush, "one", ""))
	x.fill("s", strings.Repeat("0123456789", minNotedBytes))
	state := func() string {
		return fmt.Sprintf("%x %s %s", x.m.Digest(), x.do(Op{Logged: Logged{Kind: ObjectInfo, Key: []byte("z")}}),
			x.do(Op{Logged: Logged{Kind: ObjectInfo, Key: []byte("l")}}))
	}
	want := state()
	for round := range 3 {
		x.m.Savepoint()
		x.do(member("z", "new", 7))
		x.do(member("z", "new", 8))
		x.do(member("z", "m5", 1000))
		x.do(on(ZRem, "z", "m6", "m7", "new"))
		x.do(on(ListPush, "l", "a", "b").with(ListLeft))
		x.do(on(ListPush, "l", "c"))
		for i := range 5 {
			x.do(Op{Logged: Logged{Kind: ListPop, Args: list("l"), N: [4]int64{1}, Flags: []Flags{0, ListLeft}[i%2]}})
		}
		x.do(Op{Logged: Logged{Kind: ListMove, N: [4]int64{1}, Args: list("l"), Group: []byte("l")}})
		x.do(Op{Logged: Logged{Kind: ListMove, N: [4]int64{1}, Args: list("one"), Group: []byte("l"), Flags: MoveToLeft}})
		x.do(Op{Logged: Logged{Kind: ListMove, N: [4]int64{1}, Args: list("l"), Group: []byte("other")}})
		x.do(on(Append, "s", "more"))
		for _, at := range []int64{5, 10*minNotedBytes - 3, 20 * minNotedBytes} {
			x.do(on(SetRange, "s", "other").with(0, at))
		}
		if round == 1 { // also a change for which the whole value is copied
			x.do(Op{Logged: Logged{Kind: ListTrim, Key: []byte("l"), N: [4]int64{3, 10}}})
			x.do(on(Del, "", "z"))
		}
		if state() == want {
			t.Fatal("nothing was changed")
		}
		x.m.Rollback()
		if got := state(); got != want {
			t.Errorf("round %d: %s, want %s", round, got, want)
		}
		checkSize(t, x.m)
	}
}

// TestRollbackOfAppends rolls back XADDs, for which no copy of the stream is kept, alone and
// followed by ops that do need a copy.
func TestRollbackOfAppends(t *testing.T) {
	add := on(XAdd, "s", "event", "added").with(AddAutoID)
	for name, last := range map[string]Op{
		"another form":    on(XAdd, "s", "a", "1", "b", "2").with(AddAutoID),
		"a trimming XADD": add.with(TrimMaxLen, 3),
		"XTRIM":           on(XTrim, "s").with(TrimMaxLen|TrimApprox, 1),
		"DEL":             on(Del, "", "s"),
		"RENAME":          on(Rename, "s").to("t"),
		"COPY":            on(Copy, "s").to("t"),
		"FLUSHALL":        {Logged: Logged{Kind: FlushAll}},
	} {
		x, plain := newWorld(t), newWorld(t)
		for round := range 250 {
			if got, want := x.do(add), plain.do(add); got != want {
				t.Fatalf("%s, round %d: XADD answers %s, want %s", name, round, got, want)
			}
			x.m.Savepoint()
			for _, op := range []Op{add, add, last, add} {
				if reply := x.do(op); strings.HasPrefix(reply, "-") {
					t.Fatalf("%s: %s", name, reply)
				}
			}
			x.m.Rollback()
			if x.m.Digest() != plain.m.Digest() {
				t.Fatalf("%s, round %d: the state differs", name, round)
			}
			checkSize(t, x.m)
		}
	}
}

// Queue libraries append an event and trim the stream of events in each of their scripts.
func TestSavepointCopiesNoStreamForAnAppend(t *testing.T) {
	x := newWorld(t)
	add := on(XAdd, "s", "event", "added").with(AddAutoID|TrimMaxLen|TrimApprox, 1000)
	x.do(add)
	x.m.Savepoint()
	x.do(add)
	x.do(on(XTrim, "s").with(TrimMaxLen|TrimApprox, 1))
	if s := &x.m.saved; s.images.len() != 0 || s.marks.len() != 1 {
		t.Errorf("%d images and %d marks, want one mark", s.images.len(), s.marks.len())
	}
}
