package zset

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestBuilder: a built set equals one that Set has made, and can be changed in the same way.
func TestBuilder(t *testing.T) {
	limits := Limits{128, 64}
	for _, n := range []int{0, 1, 100, 130, 500, 5000} {
		r := rand.New(rand.NewPCG(1, uint64(n)))
		b, want := NewBuilder(limits), model{}
		for _, i := range r.Perm(n) {
			// Many members have the same score.
			member, score := fmt.Sprintf("member %d", i), float64(r.IntN(n/3+1))
			b.Add([]byte(member), score)
			want.set(member, score)
		}
		s := b.Set()
		check(t, s, want)
		if s.Encoding() != "skiplist" {
			t.Errorf("%d members: %s", n, s.Encoding())
		}
		for range min(n, 2000) {
			member := fmt.Sprintf("member %d", r.IntN(n+n/10+1))
			if p := s.Find([]byte(member)); p.Found && r.IntN(2) == 0 {
				s.Delete(p, []byte(member))
				want.remove(member)
			} else {
				add(s, member, 1)
				want.set(member, 1)
			}
		}
		check(t, s, want)
	}
}
