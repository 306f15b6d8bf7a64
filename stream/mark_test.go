package stream

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// A stream whose appends were undone must encode like one that never had them, now and after any
// later appends. A copy that was made before the undoing keeps its entries.
func TestUnappend(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	s, plain, undone := New(), New(), 0
	next := func() ID {
		id, _ := s.AutoID(s.LastID().MS + r.Uint64N(2))
		return id
	}
	for round := range 1500 {
		lim := []Limits{tens, {}}[round/100%2]
		var marks []Mark
		for range r.IntN(20) {
			var m Mark
			id, fields := next(), randomFields(r, 12)
			if !s.MarkBefore(&m, id, fields, lim) {
				break
			}
			if err := s.Append(id, fields, lim); err != nil {
				t.Fatal(err)
			}
			marks = append(marks, m)
		}
		var other *Stream
		var want []byte
		if r.IntN(4) == 0 {
			other, want = s.Clone(), s.Encode(nil)
			if r.IntN(2) == 0 {
				s, other = other, s
			}
		}
		for _, m := range slices.Backward(marks) {
			s.Unappend(&m)
			undone++
		}
		id, fields, gone := next(), randomFields(r, 12), s.LastEntryID()
		for _, x := range []*Stream{s, plain} {
			if err := x.Append(id, fields, lim); err != nil {
				t.Fatal(err)
			}
			if round%7 == 0 {
				x.Delete(gone)
			}
			x.Trim(Trim{MaxLen: 60, Approx: round%2 == 0})
		}
		if err := s.Check(); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if !bytes.Equal(s.Encode(nil), plain.Encode(nil)) {
			t.Fatalf("round %d: the stream shows appends that were undone", round)
		}
		if other != nil && !bytes.Equal(other.Encode(nil), want) {
			t.Fatalf("round %d: the copy has changed", round)
		}
	}
	if undone < 1000 {
		t.Errorf("only %d appends were undone", undone)
	}
}
