package machine

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestRandomSets makes random changes of sets. At the end, the log and a snapshot must lead to the
// same state: SPOP must take the same members, and each set must have the same form.
func TestRandomSets(t *testing.T) {
	d := newDialogue(t)
	r := rand.New(rand.NewPCG(9, 9))
	key := func() []byte { return fmt.Appendf(nil, "set%d", r.IntN(5)) }
	members := func() (all [][]byte) {
		text, among := []string{"%d", "m%d"}[min(r.IntN(5), 1)], []int{20, 300, 2000}[r.IntN(3)]
		for range []int{1, 3, 40, 150}[r.IntN(4)] {
			all = append(all, fmt.Appendf(nil, text, r.IntN(among)))
		}
		return all
	}
	for range 4000 {
		op := Op{Logged: Logged{Kind: SAdd + Kind(r.IntN(5)), Key: key(), AtMS: d.nowMS}}
		switch op.Kind {
		case SMove:
			op.Group, op.Args = key(), members()[:1]
		case SPop:
			op.Flags, op.N[0], op.N[1] = SetCounted, int64([]int{0, 1, 5, 100, 500}[r.IntN(5)]), int64(r.Uint64())
		case SStore:
			op.Args, op.N[0] = [][]byte{key(), key()}, int64(r.IntN(3))
		default:
			op.Args = members()
		}
		d.w.Buf = d.w.Buf[:0]
		d.apply(&op)
		if d.res&Refused != 0 {
			t.Fatalf("%s: %s", op.Kind, d.w.Buf)
		}
	}
}

// TestSPopSeed: an SPOP that is read from a log takes the same members as when it was written.
func TestSPopSeed(t *testing.T) {
	x := newWorld(t)
	x.do(on(SAdd, "s", "a", "b", "c", "d", "e", "f", "g", "h"))
	x.want(on(SPop, "s").with(0, 1, 77), "$1 d")
	x.want(on(SPop, "s").with(SetCounted, 3, 77), "*3 $1 f $1 g $1 b")
	x.want(on(SMembers, "s"), "*4 $1 a $1 c $1 e $1 h")
}
