package streams

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// Overview adds up the streams of databases, and finds those whose groups are furthest behind.
type Overview struct {
	Most    int   // how many streams Behind returns at most
	Failing int64 // result: the groups in which nearly all recent deliveries have failed

	ranking machine.Ranking
	m       *machine.Machine // machine of the step under way
	db      int              // its database
	top     backlogHeap
}

// Place is a stream in an Overview, ranked by its ready or unread entries, its pending entries and
// all its entries.
type Place struct {
	DB int
	machine.Rank
}

// Step continues the walk over db, as machine.Ranking.Step does.
func (v *Overview) Step(m *machine.Machine, db int, cursor uint64, steps int, nowMS int64) (next uint64) {
	m.AsOf(nowMS)
	v.m, v.db = m, db
	if cursor == 0 {
		v.Failing += countFailing(m, db)
	}
	// Without a time, the lookups of a governed walk would unpack streams for good.
	q := machine.Question{Order: "lag", Pattern: "*", Governed: nowMS != 0}
	return v.ranking.Step(m, db, q, v, cursor, steps)
}

// Totals returns the figures of all streams together.
func (v *Overview) Totals() machine.StreamTotals { return v.ranking.Totals }

// Behind returns the streams that are furthest behind, ordered by database and key.
func (v *Overview) Behind() []Place {
	return slices.SortedFunc(slices.Values(v.top), func(a, b Place) int {
		return cmp.Or(cmp.Compare(a.DB, b.DB), cmp.Compare(a.Key, b.Key))
	})
}

// Wants implements machine.Ranker.
func (v *Overview) Wants(r *machine.Rank) bool {
	return len(v.top) < v.Most || v.Most > 0 && r.Compare(&v.top[0].Rank) > 0
}

// Rate implements machine.Ranker.
func (v *Overview) Rate(o *machine.Object, into *machine.Summary) {
	t := machine.StreamTotals{Streams: 1, Entries: o.Stream.Len(), Delayed: o.Stream.NumDelayed(), Groups: int64(o.Groups.Len())}
	clock := summaryClock{v.m.AsOfMS(), machine.Never}
	if clock.reached(grouplessFrom(v.m, o)) {
		t.Groupless = 1
	}
	left := maxBriefGroups
	o.Groups.Ascend(func(g *groups.Group) bool {
		b := loadedBacklog(o.Stream, g)
		group := groupTotals(&b, readyIn(v.m, g, &b), &clock)
		t.Add(&group)
		left--
		return left > 0
	})
	v.add(o.Key(), &t, clock.untilMS, into)
}

// RateSketch implements machine.Ranker.
func (v *Overview) RateSketch(key string, s *machine.Sketch, into *machine.Summary) bool {
	if mayLackGroup(v.m, key, s) {
		return false
	}
	clock := summaryClock{v.m.AsOfMS(), machine.Never}
	t, ok := sketchTotals(s, &clock)
	if ok {
		t.Streams, t.Entries, t.Groups = 1, s.Entries, s.Groups
		v.add(key, &t, clock.untilMS, into)
	}
	return ok
}

func (v *Overview) add(key string, t *machine.StreamTotals, untilMS int64, into *machine.Summary) {
	r := machine.Rank{By: [3]int64{max(t.Ready, t.Lag), t.Pending, t.Entries}, Key: key}
	into.Totals.Add(t)
	into.Note(&r, untilMS)
	if len(v.top) < v.Most {
		heap.Push(&v.top, Place{v.db, r})
	} else if v.Wants(&r) {
		v.top[0] = Place{v.db, r}
		heap.Fix(&v.top, 0)
	}
}

// backlogHeap is a heap of streams. Its root is the one that is least behind.
type backlogHeap []Place

func (h backlogHeap) Len() int           { return len(h) }
func (h backlogHeap) Less(i, j int) bool { return h[i].Compare(&h[j].Rank) < 0 }
func (h backlogHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *backlogHeap) Push(x any) { *h = append(*h, x.(Place)) }

// Pop implements heap.Interface.
func (h *backlogHeap) Pop() any {
	last := len(*h) - 1
	p := (*h)[last]
	*h = (*h)[:last]
	return p
}
