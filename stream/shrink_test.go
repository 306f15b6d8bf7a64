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
