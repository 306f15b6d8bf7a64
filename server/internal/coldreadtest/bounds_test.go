package coldreadtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/suite"
)

func (r *rig) indexWithin(sizeBytes int64) {
	r.t.Helper()
	is := r.stream().Groups.Get([]byte("g")).Flow().SizeBytes()
	r.t.Logf("an index of %d bytes", is)
	if is > sizeBytes {
		r.t.Errorf("want at most %d", sizeBytes)
	}
}

func (r *rig) explainsBound(want bool) {
	r.t.Helper()
	if reply := r.do("XPOLICY EXPLAIN s g"); strings.Contains(reply, "has reached its bound") != want {
		r.t.Errorf("at the bound is %v, but EXPLAIN says %q", want, reply)
	}
}

// drain reads like a blocked worker, and fails unless it gets the entries of each key in order.
func (r *rig) drain(keyOf func(int) int) (count int) {
	next, random := map[int]int{}, rand.New(rand.NewPCG(1, 1))
	for wait := r.parse("XREADGROUP GROUP g c STREAMS s >"); r.m.Servable(wait, r.nowMS); r.catchUp() {
		ids := r.read(1 + random.IntN(600))
		for _, id := range ids {
			var i int
			_, err := fmt.Sscanf(id, "1-%d", &i)
			r.must(err)
			if i < next[keyOf(i)] {
				r.t.Fatalf("%s comes after 1-%d", id, next[keyOf(i)]-1)
			}
			next[keyOf(i)] = i + 1
		}
		count += len(ids)
		if random.IntN(50) == 0 {
			r.restart()
		}
		r.ack(ids)
	}
	return count
}

func TestIndexesAreBounded(t *testing.T) {
	suite.Long(t, "it works through several backlogs")
	for _, c := range []struct {
		options       string
		keys, entries int
		maxBytes      int64
	}{
		{"KEYFIELD k KEYORDER yes", 1e9, 6000, 40 << 10},
		{"KEYFIELD k KEYTURNS yes", 1e9, 6000, 40 << 10},
		{"KEYFIELD k KEYORDER yes KEYTURNS yes FILTER .n>0", 1000, 6000, 40 << 10},
		{"KEYFIELD k KEYORDER yes FILTER .n>0", 101, 24000, 80 << 10},
		{"FILTER .n>0", 1, 24000, 60 << 10},
	} {
		// The group is created before or after the backlog.
		for _, before := range []int{0, 2} {
			t.Run(fmt.Sprint(c.options, " ", before), func(t *testing.T) {
				r, from := newRig(t), 0
				for step, n := range []int{3000, c.entries - 3000, 0} {
					if step == before {
						r.do("XGROUP CREATE s g 0 MKSTREAM %s", c.options)
					}
					r.fill(n, func(i int) string { return fmt.Sprintf("k %d n %d", (from+i)%c.keys, i%10) })
					from += n
				}
				r.restart()
				r.indexWithin(c.maxBytes)
				r.explainsBound(true)
				want := c.entries
				if strings.Contains(c.options, "FILTER") {
					want -= want / 10
				}
				if got := r.drain(func(i int) int { return i % c.keys }); got != want {
					t.Errorf("%d of %d entries were delivered", got, want)
				}
				r.explainsBound(false)
			})
		}
	}
}

func TestStuckKeyStopsNoOther(t *testing.T) {
	const n = 60_000
	r := newRig(t)
	r.fill(n, func(i int) string { return fmt.Sprint("k ", (i+1)/n) })
	size := r.stream().Stream.DataBytes()
	r.within(cost{100, 30, size + size/5}, func() { // each block once
		r.do("XGROUP CREATE s g 0 KEYFIELD k KEYORDER yes")
		for _, want := range []string{"1-0", fmt.Sprint("1-", n-1)} {
			r.catchUp()
			if ids := r.read(10); !slices.Equal(ids, []string{want}) {
				t.Fatalf("got %v, want %s", ids, want)
			}
		}
	})
	r.indexWithin(3 * n)
}

// A node of 0.4.0 indexes all entries, so the others must too.
func TestBoundsWaitForTheirLevel(t *testing.T) {
	r := newRig(t)
	r.level = machine.BundleLevel
	r.do("XGROUP CREATE s g 0 MKSTREAM KEYFIELD k KEYORDER yes FILTER .k>=0")
	for _, level := range []int{4, 4, 5} {
		r.level = level
		r.fill(500, func(i int) string { return fmt.Sprint("k ", i) })
		r.explainsBound(level == 5)
	}
}

// TestReplicasAgreeAtTheBounds has enough groups for a router. Only one of the replicas restarts
// and is rolled back, so no cache may show in the state.
func TestReplicasAgreeAtTheBounds(t *testing.T) {
	suite.Long(t, "it works through several backlogs")
	options := []string{"", "KEYFIELD k KEYORDER yes", "KEYFIELD k KEYTURNS yes", "KEYFIELD n KEYORDER yes VISIBILITY 1s"}
	for seed := range uint64(2) {
		r, random, added := newRig(t), rand.New(rand.NewPCG(seed, 2)), 1
		for g := range 18 {
			r.do("XGROUP CREATE s %d 0 MKSTREAM FILTER .n==%d %s", g, g%3, options[g%4])
		}
		for step := range 300 {
			r.level, r.nowMS = min(machine.BundleLevel+step/60, machine.NewestLevel), r.nowMS+20
			g, first := random.IntN(6), int(r.stream().Stream.FirstID().Seq)
			switch near := first + random.IntN(8); random.IntN(14) {
			case 0:
				r.spill("s")
			case 1:
				r.restart()
			case 2:
				r.catchUp()
			case 3:
				r.do("XTRIM s MINID 1-%d", near)
			case 4:
				r.do("XDEL s 1-%d", near)
			case 5:
				r.do("XREADGROUP GROUP %d c COUNT %d STREAMS s >", g, 1<<random.IntN(10))
			case 6:
				r.do("XAUTOCLAIM s %d d 3000 0 COUNT 3", g)
			case 7:
				r.do("XGROUP CFGSET s %d KEYPENDING %d", g, random.IntN(3))
			case 8:
				r.do("XGROUP SETID s %d 1-%d", g, random.IntN(added))
			default:
				for end := added + 1<<random.IntN(7); added < end; added++ {
					r.do("XADD s 1-%d k %d n %d", added, added, random.IntN(3))
				}
			}
			if r.m.Digest() != r.replica.Digest() {
				t.Fatalf("seed %d: the replica differs after step %d", seed, step)
			}
		}
	}
}
