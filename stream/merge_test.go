package stream

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// churn appends, deletes, trims and bundles at random.
func churn(t *testing.T, r *rand.Rand, s *Stream, src Source, fromMS uint64) {
	bundles := r.IntN(2) == 0
	for range r.IntN(4) * r.IntN(200) {
		switch n := r.IntN(100); {
		case n < 80:
			id := ID{max(s.LastID().MS, fromMS) + 1, 0}
			if err := s.Append(id, [][]byte{{'f', byte(n / 70)}, bytes.Repeat([]byte{'v'}, 3*n)}, Limits{NodeMaxEntries: 4}); err != nil {
				t.Fatal(err)
			}
		case n < 96:
			s.TrimEntry(ID{s.LastID().MS - r.Uint64N(1+r.Uint64N(300)), 0})
		case n < 98:
			s.Trim(Trim{MaxLen: max(s.Len()-r.Int64N(20), 0)})
		case bundles:
			s.MakeBundle(src, 16<<10, n == 99)
		}
	}
}

func entryTexts(s *Stream, from ID) (list []string) {
	for c := s.Scan(from, MaxID); c.Next(); {
		list = append(list, fmt.Sprintf("%v %s", c.ID(), c.Fields(nil)))
	}
	return list
}

func TestMergeOfEntries(t *testing.T) {
	for seed := range uint64(100) {
		r, src, older, s := rand.New(rand.NewPCG(seed, 0)), newShelf(), New(), New()
		churn(t, r, older, src, 0)
		if seed%2 == 0 {
			s = older.Clone() // it was not deleted, so the two overlap
		}
		churn(t, r, s, src, older.LastID().MS)
		if seed%4 == 1 {
			older.VacateLastMS()
		}
		above, _ := older.LastID().Next()
		want := append(entryTexts(older, MinID), entryTexts(s, above)...)
		images := []*Stream{s.Freeze(), older.Freeze()}
		before := images[1].Encode(images[0].Encode(nil))

		arrived, _, err := Decode(older.WithoutEntries().Encode(nil))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		arrived.TakeEntries(older)
		s.Merge(arrived)
		if !slices.Equal(entryTexts(s, MinID), want) {
			t.Fatalf("seed %d: other entries than those of both", seed)
		}
		again, err := DecodeBundled(bytes.NewReader(s.Encode(nil)), nil, src)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, x := range []*Stream{s, again} {
			churn(t, rand.New(rand.NewPCG(seed, 1)), x, src, 0)
			left := x.Len()
			for c := x.ScanReverse(MinID, MaxID); c.Next(); left-- {
				if x.Count(MinID, c.ID()) != left {
					t.Fatalf("seed %d: %v is not entry %d", seed, c.ID(), left)
				}
			}
			if err, whole := x.Check(), x.Unbundled().check(nil); err != nil || whole != nil || left != 0 {
				t.Fatalf("seed %d: %v, %v, %d left", seed, err, whole, left)
			}
		}
		if !bytes.Equal(s.Encode(nil), again.Encode(nil)) {
			t.Fatalf("seed %d: a snapshot goes another way", seed)
		}
		if !bytes.Equal(images[1].Encode(images[0].Encode(nil)), before) {
			t.Fatalf("seed %d: an image has changed", seed)
		}
	}
}
