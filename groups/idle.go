package groups

import (
	"cmp"
	"math"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// ByIdle calls visit for pending entries in delivery order until it returns false: the NACKed zone first, in the order
// the entries came there, then all others with SinceMS <= maxSinceMS by ascending SinceMS, ties in id order. It
// walks the entries that were there when it began, each once. visit may acknowledge the entry it is given or Put it with
// a time not before maxSinceMS; it must not change anything else of the group.
func (g *Group) ByIdle(maxSinceMS int64, visit func(Pending) bool) {
	w := newWalk(g, maxSinceMS)
	if w.visitZone(visit) {
		w.begin(held)
		w.begin(retry)
		for w.collect() && w.visit(visit) {
		}
	}
	w.end()
}

// byTime is ByIdle for the entries of one kind. The visitor may give the entry that it is given any time.
func (g *Group) byTime(k kind, maxSinceMS int64, visit func(Pending) bool) {
	w := newWalk(g, maxSinceMS)
	w.sorted, w.moves = true, true
	w.begin(k)
	for w.collect() && w.visit(visit) {
	}
	w.end()
}

// visitZone is the part of the walk before the owned entries; false when the visitor has enough.
func (w *walk) visitZone(visit func(Pending) bool) bool {
	g := w.g
	if g.zone == nil {
		return true
	}
	var batch [64]stream.ID
	from, end := uint64(0), g.nextZone
	for {
		n := 0
		btrees.MapOf(g.zone).Ascend(from, func(place uint64, id stream.ID) bool {
			if n == len(batch) || place > end {
				return false
			}
			batch[n] = id
			n++
			from = place + 1
			return true
		})
		if n == 0 {
			return true
		}
		for _, id := range batch[:n] {
			w.visited = append(w.visited, id)
			if p, ok := g.Get(id); ok && !visit(p) {
				return false
			}
		}
	}
}

// position is a place in the delivery order of the entries that are not NACKed.
type position struct {
	since int64
	id    stream.ID
}

func (p position) compare(q position) int {
	switch {
	case p.since < q.since:
		return -1
	case p.since > q.since:
		return 1
	}
	return p.id.Compare(q.id)
}

func (a agedSegment) position() position { return position{a.oldest, a.first} }

// front is a segment that a walk has begun to look at, or will next.
type front struct {
	next position // no entry of that kind in the segment that is still to be visited comes before
	tail bool
	kind kind
	seg  stream.ID // segment.first, unless it is the tail
}

// keptVisited is the most ids that the buffer kept for the next walk has room for: 64 KiB, which SizeBytes does not count.
const keptVisited = 4096

// walkBuffers are the parts of a walk that are worth keeping for the next one.
type walkBuffers struct {
	fronts  []front // a heap, the smallest next at its top
	ranks   []rank
	batch   []entry
	visited []stream.ID
}

// walk is a ByIdle under way. It takes the segments in the order of the age trees, as late as possible, and goes on with
// whichever has the next entry. Everything is found by position, so it does not matter that the visitor changes the tree,
// nor that a segment may therefore come twice.
type walk struct {
	g       *Group
	max     position // the end of the walk
	after   position // the entry visited last
	started bool     // after is set
	sorted  bool     // visited is, and what it holds is not visited again
	moves   bool     // sorted from the start: visited holds the entries that the visitor moved ahead of the walk
	coming  [kinds]agedSegment
	more    [kinds]bool // coming is the next segment that is not among the fronts
	walkBuffers
}

func newWalk(g *Group, maxSinceMS int64) walk {
	w := walk{g: g, max: position{maxSinceMS, stream.MaxID}, walkBuffers: g.home.walk}
	// A walk within this one gets buffers of its own.
	g.home.walk = walkBuffers{}
	return w
}

// end gives the buffers back.
func (w *walk) end() {
	if cap(w.visited) > keptVisited {
		w.visited = nil
	}
	w.g.home.walk = walkBuffers{w.fronts[:0], w.ranks[:0], w.batch[:0], w.visited[:0]}
}

// begin has the walk go over the entries of a kind, too.
func (w *walk) begin(k kind) {
	if t := w.g.liveTail(); t != nil && t.oldest[k] != noSince {
		w.push(front{next: position{t.oldest[k], t.firstID()}, tail: true, kind: k})
	}
	if w.g.age[k] != nil {
		w.coming[k], w.more[k] = btrees.Of(w.g.age[k]).Min()
	}
}

// collect fills the batch with the entries that come next and lie in one segment; false at the end of the walk.
func (w *walk) collect() bool {
	for w.batch = w.batch[:0]; len(w.batch) == 0; {
		for k := range kinds {
			for w.more[k] && (len(w.fronts) == 0 || w.coming[k].position().compare(w.fronts[0].next) <= 0) {
				w.push(front{next: w.coming[k].position(), seg: w.coming[k].first, kind: k})
				w.coming[k], w.more[k] = w.g.sealedAfter(k, w.coming[k])
			}
		}
		if len(w.fronts) == 0 || w.fronts[0].next.since > w.max.since {
			return false
		}
		f := w.pop()
		if !w.sorted && f.next.since == w.max.since {
			w.sorted = true
			slices.SortFunc(w.visited, stream.ID.Compare)
		}
		if seg := w.segment(f); seg != nil {
			w.scan(seg, &f)
		}
	}
	return true
}

// segment returns the segment of f, or nil if it is gone.
func (w *walk) segment(f front) *segment {
	if f.tail {
		return w.g.liveTail()
	}
	seg := w.g.floor(f.seg)
	if seg == nil || seg.first != f.seg {
		return nil
	}
	if !seg.tight[f.kind] && w.g.mayTighten(seg) {
		w.g.summarize(seg)
	}
	return seg
}

// rank is the place of an entry in the delivery order of its segment: ties are in the order of at.
type rank struct {
	since int64
	at    int // in the view
}

func (r rank) compare(other rank) int {
	if c := cmp.Compare(r.since, other.since); c != 0 {
		return c
	}
	return r.at - other.at
}

// batchSize is how many entries are taken from a segment at a time: a visitor often wants no more.
const batchSize = 128

// scan moves the entries of seg that come before any other segment's to the batch. If some are left, f goes back to the
// fronts.
func (w *walk) scan(seg *segment, f *front) {
	// What stands at the end of the walk is left to the end, for it must be told from what was claimed on the way.
	end := position{w.max.since - 1, stream.MaxID}
	if w.sorted {
		end = w.max
	}
	if len(w.fronts) > 0 && w.fronts[0].next.compare(end) < 0 {
		end = w.fronts[0].next
	}
	for k, more := range w.more {
		if more && w.coming[k].position().compare(end) < 0 {
			end = w.coming[k].position()
		}
	}
	first := rank{since: math.MinInt64}
	if w.started {
		first = rank{w.after.since, seg.above(w.after.id)}
	}
	rest, left := w.rank(seg, f.kind, first, rank{end.since, seg.above(end.id)})
	if n := len(w.ranks); n > batchSize {
		rest, left = w.ranks[batchSize], true
		w.ranks = w.ranks[:batchSize]
	}
	w.batch = slices.Grow(w.batch, len(w.ranks))[:len(w.ranks)]
	for i, r := range w.ranks {
		seg.read(r.at, &w.batch[i])
	}
	if left {
		f.next = position{rest.since, seg.idOf(seg.slots[seg.head+rest.at])}
		w.push(*f)
	}
}

// rank gathers the entries of a kind in seg from first on and before end that are to be visited, in delivery order. left tells whether more stand
// behind that are for this walk, and rest is the first of them.
func (w *walk) rank(seg *segment, k kind, first, end rank) (rest rank, left bool) {
	ranks, maxSince := w.ranks[:0], w.max.since
	inOrder, last := true, first
	for i, p := range seg.view() {
		r := rank{seg.lowSince + int64(p.since), i}
		if k != held || !p.isHeld() {
			var ok bool
			if r.since, ok = seg.timeOf(i, k); !ok {
				continue
			}
		}
		switch {
		case r.since > maxSince || r.since < first.since || r.since == first.since && i < first.at:
		case w.sorted && w.wasVisited(seg.idOf(p)):
		case r.since < end.since || r.since == end.since && i < end.at:
			ranks = append(ranks, r)
			inOrder = inOrder && r.since >= last.since
			last = r
		case !left || r.since < rest.since:
			rest, left = r, true
		}
	}
	if !inOrder {
		slices.SortFunc(ranks, rank.compare)
	}
	w.ranks = ranks
	return rest, left
}

// wasVisited tells whether id was visited before the walk came to its end, and stands there because it was claimed.
func (w *walk) wasVisited(id stream.ID) bool {
	_, found := slices.BinarySearchFunc(w.visited, id, stream.ID.Compare)
	return found
}

// visit hands out the batch; false when the visitor has enough.
func (w *walk) visit(visit func(Pending) bool) bool {
	for i := range w.batch {
		if !visit(w.g.unpack(&w.batch[i])) {
			return false
		}
	}
	last := &w.batch[len(w.batch)-1]
	w.after, w.started = position{last.since, last.id}, true
	switch {
	case w.moves:
		w.noteMoved()
	case !w.sorted:
		for i := range w.batch {
			w.visited = append(w.visited, w.batch[i].id)
		}
	}
	return true
}

// noteMoved looks which entries of the batch the walk would come to again.
func (w *walk) noteMoved() {
	for i := range w.batch {
		id := w.batch[i].id
		seg, at, found := w.g.locate(id)
		if !found {
			continue
		}
		e := seg.load(at)
		if e.kind != w.batch[i].kind || e.isNacked() || e.since > w.max.since || (position{e.since, id}).compare(w.after) <= 0 {
			continue
		}
		if place, known := slices.BinarySearchFunc(w.visited, id, stream.ID.Compare); !known {
			w.visited = slices.Insert(w.visited, place, id)
		}
	}
}

// push puts f into the heap.
func (w *walk) push(f front) {
	w.fronts = append(w.fronts, f)
	h := w.fronts
	for i := len(h) - 1; i > 0; {
		parent := (i - 1) / 2
		if h[parent].next.compare(h[i].next) <= 0 {
			break
		}
		h[parent], h[i] = h[i], h[parent]
		i = parent
	}
}

// pop takes the front with the smallest next from the heap.
func (w *walk) pop() front {
	h := w.fronts
	top, last := h[0], len(h)-1
	h[0] = h[last]
	h = h[:last]
	for i := 0; ; {
		child := 2*i + 1
		if child >= last {
			break
		}
		if child+1 < last && h[child+1].next.compare(h[child].next) < 0 {
			child++
		}
		if h[i].next.compare(h[child].next) <= 0 {
			break
		}
		h[i], h[child] = h[child], h[i]
		i = child
	}
	w.fronts = h
	return top
}
