package stream

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// delay adds an entry that is due at dueMS, and returns its id.
func delay(t testing.TB, s *Stream, dueMS uint64, fields [][]byte, note string) ID {
	t.Helper()
	id, ok := s.PromiseID(dueMS)
	if !ok {
		t.Fatalf("no id for %d", dueMS)
	}
	s.Delay(id, fields, []byte(note))
	return id
}

func TestPromiseID(t *testing.T) {
	tests := []struct {
		name  string
		last  ID
		dueMS uint64
		ok    bool
	}{
		{"another time", ID{}, 9, true},
		{"the same time", ID{}, 7, true},
		{"it is overtaken", ID{10, 0}, 9, true},
		{"no ids are left", MaxID, 9, false},
		{"beyond all times", ID{}, 1 << 63, false},
	}
	for _, test := range tests {
		s := New()
		delay(t, s, 7, pair("f", "v"), "")
		s.SetID(test.last, ID{}, 0)
		want := ID{test.dueMS, PromisedSeq + 1}
		if id, ok := s.PromiseID(test.dueMS); ok != test.ok || ok && id != want {
			t.Errorf("%s: got %v %v, want %v %v", test.name, id, ok, want, test.ok)
		}
	}
}

// TestCancelledIDsAreNotPromisedAgain: a client may send the same cancellation twice, and the
// second must not cancel the entry of another client.
func TestCancelledIDsAreNotPromisedAgain(t *testing.T) {
	s := New()
	id := delay(t, s, 7, pair("f", "v"), "")
	if !s.CancelDelayed(id) || s.CancelDelayed(id) {
		t.Error("an entry is cancelled once")
	}
	if other := delay(t, s, 7, pair("f", "v"), ""); other == id {
		t.Errorf("%v was given to two entries", id)
	}
}

// TestDelayedEntriesInAwkwardOrders fills pages in different orders. Some entries are larger than a
// page.
func TestDelayedEntriesInAwkwardOrders(t *testing.T) {
	const n = 3000
	orders := map[string]func(i int) int{
		"ascending":  func(i int) int { return i },
		"descending": func(i int) int { return n - i },
		"inwards":    func(i int) int { return i * (1 - 2*(i%2)) },
		"scattered":  func(i int) int { return i * 7919 % n },
	}
	for name, order := range orders {
		s := New()
		for i := range n {
			size := 100
			if i%50 == 0 {
				size = i * 20
			}
			delay(t, s, uint64(n+order(i)), pair("f", string(bytes.Repeat([]byte("v"), size))), "")
		}
		if err := s.Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		last, taken := ID{}, 0
		for e, ok := s.TakeDelayed(); ok; e, ok = s.TakeDelayed() {
			id := e.ID
			if !last.Less(id) {
				t.Fatalf("%s: %v comes after %v", name, id, last)
			}
			last = id
			taken++
		}
		if taken != n || s.ext.delayed.memory != 0 {
			t.Errorf("%s: %d entries came back, %d bytes are left", name, taken, s.ext.delayed.memory)
		}
	}
}

// TestCancelledEntriesGiveTheirMemoryBack: memory is freed when 99 of 100 entries are cancelled.
func TestCancelledEntriesGiveTheirMemoryBack(t *testing.T) {
	s := New()
	for i := range 10_000 {
		delay(t, s, uint64(i), pair("field", string(bytes.Repeat([]byte("v"), 100))), "")
	}
	for i := range 10_000 {
		if i%100 != 99 {
			s.CancelDelayed(ID{uint64(i), PromisedSeq + uint64(i)})
		}
	}
	if size := s.ext.delayed.memory; size > 100_000 {
		t.Errorf("100 entries take %d bytes", size)
	}
}

// TestDelayedEntriesAreSmall measures the overhead of entries that are added in random order.
func TestDelayedEntriesAreSmall(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	const n = 100_000
	for _, size := range []int{10, 100} {
		s := New()
		fields := pair("field", string(bytes.Repeat([]byte("v"), size)))
		for range n {
			delay(t, s, r.Uint64N(1<<40), fields, "")
		}
		if beside := float64(s.SizeBytes())/n - float64(size+5); beside > 24 {
			t.Errorf("%.1f bytes beside the %d of data, want at most 24", beside, size+5)
		}
	}
}

// modelDelayed is a delayed entry of the model.
type modelDelayed struct {
	modelEntry
	note string
}

// modelDelay makes some random calls about delayed entries.
func modelDelay(r *rand.Rand, f *follower, kinds int) error {
	switch r.IntN(4) {
	case 0:
		for range r.IntN(20) {
			e, ok := f.s.TakeDelayed()
			id, fields, note := e.ID, e.Fields, e.Note
			if ok != (len(f.m.delayed) > 0) {
				return fmt.Errorf("take: got %v of %d", ok, len(f.m.delayed))
			}
			if !ok {
				break
			}
			want := f.m.delayed[0]
			if got := (&modelEntry{id: id, fields: fields}); got.reply() != want.reply() || string(note) != want.note {
				return fmt.Errorf("take: got %q %q, want %q %q", got.reply(), note, want.reply(), want.note)
			}
			f.m.delayed = f.m.delayed[1:]
		}
	case 1:
		for range r.IntN(60) {
			id := ID{f.m.lastID.MS + r.Uint64N(100), PromisedSeq + r.Uint64N(3)}
			if n := len(f.m.delayed); n > 0 && r.IntN(4) > 0 {
				id = f.m.delayed[r.IntN(n)].id
			}
			at := slices.IndexFunc(f.m.delayed, func(e modelDelayed) bool { return e.id == id })
			if f.s.CancelDelayed(id) != (at >= 0) {
				return fmt.Errorf("cancel %v: got %v", id, at < 0)
			}
			if at >= 0 {
				f.m.delayed = slices.Delete(slices.Clone(f.m.delayed), at, at+1)
			}
		}
	default:
		for range r.IntN(60) {
			dueMS := f.m.lastID.MS + r.Uint64N(100)
			id, ok := f.s.PromiseID(dueMS)
			if want := (ID{dueMS, PromisedSeq + f.m.promised}); !ok || id != want {
				return fmt.Errorf("promise for %d: got %v %v, want %v", dueMS, id, ok, want)
			}
			f.m.promised++
			e := modelDelayed{modelEntry{id: id, fields: randomFields(r, kinds)}, "note"[:r.IntN(5)]}
			f.s.Delay(id, e.fields, []byte(e.note))
			at, _ := slices.BinarySearchFunc(f.m.delayed, id, func(x modelDelayed, id ID) int { return x.id.Compare(id) })
			f.m.delayed = slices.Insert(slices.Clone(f.m.delayed), at, e)
		}
	}
	return nil
}

// sameExtension compares the parts of a stream that Redis does not have with the model.
func (m *model) sameExtension(s *Stream, live []*modelEntry) error {
	if !s.Options().Equal(m.options) || *s.Counters() != m.counters {
		return fmt.Errorf("got %v %v, want %v %v", s.Options(), *s.Counters(), m.options, m.counters)
	}
	var got []string
	s.EachDelayed(MinID, func(id ID, fields [][]byte) bool {
		got = append(got, (&modelEntry{id: id, fields: fields}).reply())
		return true
	})
	var want []string
	for _, e := range m.delayed {
		want = append(want, e.reply())
	}
	if n := len(m.delayed); n > 0 {
		from := n / 2
		s.EachDelayed(m.delayed[from].id, func(id ID, _ [][]byte) bool {
			from++
			return from < n && id == m.delayed[from-1].id
		})
		if from != n {
			return fmt.Errorf("delayed from the middle: got %d of %d", from, n)
		}
	}
	first, ok := s.FirstDelayed()
	if !slices.Equal(got, want) || s.NumDelayed() != int64(len(want)) ||
		ok != (len(want) > 0) || ok && first != m.delayed[0].id {
		return fmt.Errorf("delayed: got %d from %v on, %q, want %q", s.NumDelayed(), first, got, want)
	}
	const least = 3 + 1 // flags, length and one value; id and form need no bytes
	var most int64
	for _, e := range live {
		for _, f := range e.fields {
			most += int64(len(f)) + 10
		}
		most += entryHead
	}
	if data := s.DataBytes(); data > most || data < int64(least*len(live)) {
		return fmt.Errorf("%d entries take %d bytes of data, want %d to %d", len(live), data, least*len(live), most)
	}
	return nil
}
