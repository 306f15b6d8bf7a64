package backup

import (
	"slices"
	"testing"
)

func TestBranches(t *testing.T) {
	const hour = 60 * 60 * 1000
	// All times are in hours. A backup with the number 0 is a single one.
	of := func(number int, restored, from, until int64, first, last uint64) Era {
		reach := Reach{UntilMS: until * hour, ChangedMS: until * hour, FirstIndex: first, LastIndex: last, based: true}
		e := Era{Number: number, FromMS: from * hour, Shards: []Reach{reach}}
		e.Origin = Origin{Lineage: "a", RestoredMS: restored * hour}
		return e
	}
	pin := func(id uint32, since int64, e Era) Era {
		e.pin = Branch{id, since * hour}
		return e
	}
	original := of(1, 0, 1, 5, 0, 700)
	for _, c := range []struct {
		name    string
		backups []Era
		want    []int // for each backup, the first one of its branch
	}{
		{"a repair", []Era{original, of(2, 0, 6, 7, 700, 800)}, []int{0, 0}},
		{"an old image", []Era{original, of(2, 0, 6, 7, 10, 800)}, []int{0, 1}},
		{"a recovery", []Era{original, of(2, 5, 6, 7, 1, 9)}, []int{0, 0}},
		{"a drill, and back", []Era{original, of(2, 4, 6, 7, 1, 9), of(3, 0, 8, 9, 800, 900)}, []int{0, 1, 0}},
		{"the abandoned state is restored", []Era{original, of(2, 0, 6, 7, 10, 20), of(3, 5, 8, 9, 1, 9)}, []int{0, 1, 0}},
		{"a single backup outlasts the era of an old image", []Era{
			pin(1, 1, original), pin(2, 6, of(3, 8, 9, 10, 1, 9)), of(0, 0, 7, 7, 800, 800),
		}, []int{0, 1, 1}},
		{"a single backup outlasts the era before a drill", []Era{
			of(0, 0, 2, 2, 10, 10), pin(2, 6, of(2, 4, 6, 7, 1, 9)), pin(1, 1, of(3, 0, 8, 9, 800, 900)),
		}, []int{0, 1, 0}},
	} {
		var got []int
		branches := Branches(c.backups)
		for _, b := range branches {
			got = append(got, slices.Index(branches, b))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
