package machine

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"testing"
)

// TestRestorer: the drafts of a Restorer change nothing of the outcome, also if the reader has used
// its buffer again, or the parameters have changed since.
func TestRestorer(t *testing.T) {
	for name, parts := range joinedTypes {
		r := rand.New(rand.NewPCG(1, 2))
		plain, ahead := newWorld(t), newWorld(t)
		restorer := ahead.m.NewRestorer()
		for i := range 60 {
			if i == 40 {
				plain.m.params.Packed.HashEntries, ahead.m.params.Packed.HashEntries = 2, 2
			}
			n := 2 + r.IntN([]int{4, 20, 300}[i%3])
			payload := parts(r, n)
			for part, span := range [][2]int{{0, n / 2}, {n / 2, n}}[:1+i%2] {
				read := payload(span[0], span[1])
				op := on(Restore, strconv.Itoa(i), string(read)).with(RestoreJoin, plain.nowMS+1000)
				plain.want(op, "+OK")
				draft := restorer.Draft(read, part > 0)
				draft.Keep(op.Args[0], bytes.Clone)
				if name != "string" || part == 0 { // a follower makes no drafts of strings
					clear(read)
				}
				op.Draft = &draft
				ahead.want(op, "+OK")
			}
			if plain.m.Digest() != ahead.m.Digest() {
				t.Fatalf("%s, key %d: the states differ", name, i)
			}
		}
	}
}
