package stream

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// A replica that never calls Shrink must have the same state, and an image must not notice it.
func TestShrinkKeepsTheState(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	shrunk, plain := New(), New()
	image, imageBytes := New(), New().Encode(nil)
	for i := range uint64(3000) {
		fields := [][]byte{[]byte("f"), bytes.Repeat([]byte{byte(i)}, random.IntN(3000))}
		choice := random.IntN(10)
		for _, s := range []*Stream{shrunk, plain} {
			switch {
			case choice < 4:
				delay(t, s, i+1, fields, "")
			case choice == 9:
				s.Trim(Trim{MaxLen: s.Len() / 2})
			case s.NumDelayed() > 0:
				e, _ := s.TakeDelayed()
				if err := s.Append(e.ID, e.Fields, tens); err != nil {
					t.Fatal(err)
				}
			}
		}
		shrunk.Shrink()
		if err := shrunk.Check(); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(shrunk.Encode(nil), plain.Encode(nil)) || !bytes.Equal(image.Encode(nil), imageBytes) {
			t.Fatalf("the state differs after step %d", i)
		}
		if i%50 == 0 {
			image = shrunk.Freeze()
			imageBytes = image.Encode(nil)
		}
	}
}

// An emptied stream keeps only the spare blocks that its next entries can use. Without those, each
// job of a short queue would leave garbage, which can kill a server that is fragmented.
func TestEmptiedStreamKeepsSmallSpares(t *testing.T) {
	for _, entryBytes := range []int{100, 2000, 20_000} {
		s, last := New(), ID{}
		fields := [][]byte{[]byte("f"), make([]byte, entryBytes)}
		add := func() {
			last.MS++
			if err := s.Append(last, fields, Limits{}); err != nil {
				t.Fatal(err)
			}
		}
		for range 1 << 20 / entryBytes {
			add()
		}
		s.Trim(Trim{})
		if kept := s.spareBytes(); s.Len() != 0 || kept > int64(4*entryBytes+4*minBlock) {
			t.Errorf("entries of %d bytes: %d are left, and %d spare bytes", entryBytes, s.Len(), kept)
		}
		for range 3 {
			add()
			s.Delete(last)
			if s.spareBytes() < int64(entryBytes) {
				t.Errorf("an entry of %d bytes leaves no block for the next one", entryBytes)
			}
		}
	}
}
