package stream

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestSeeker compares a Seeker with Scan, for entries that exist, were removed, or never came.
func TestSeeker(t *testing.T) {
	const entries = 5000
	rng, s := rand.New(rand.NewPCG(1, 1)), New()
	pick := func() ID { return ID{rng.Uint64N(entries/20 + 3), rng.Uint64N(22)} }
	var k Seeker
	for n := range uint64(entries) {
		if err := s.Append(ID{1 + n/20, n % 20}, [][]byte{[]byte("f"), make([]byte, rng.IntN(200))}, Limits{}); err != nil {
			t.Fatal(err)
		}
		s.Delete(pick())
		if n%7 == 0 {
			s.TrimEntry(s.FirstID())
		}
		ids := make([]ID, rng.IntN(SeekerIDs+1))
		for i := range ids {
			ids[i] = pick()
		}
		k.Find(s, ids)
		for _, id := range append([]ID{pick()}, ids...) {
			var got Cursor
			k.Start(&got, s, id)
			want := s.Scan(id, id)
			if has := want.Next(); has != got.Next() || has && !bytes.Equal(got.AppendEntry(nil), want.AppendEntry(nil)) {
				t.Fatalf("after %d entries, the Seeker differs at %v", n, id)
			}
		}
	}
}
