package executor

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

// queue contains the clients that wait for one key. Clients with the same wish form a line.
type queue struct {
	key    session.WatchKey
	shard  *shard.Shard
	lines  []*line
	byWish map[wish]*line // the lines; nil until there are more than fewLines
	ready  machine.Change // changes of the key since its waiters were last served
}

// fewLines is how many lines a queue searches one by one. Most queues have a single line.
const fewLines = 8

// find returns the line with a wish, nil if there is none.
func (q *queue) find(what wish) *line {
	if q.byWish != nil {
		return q.byWish[what]
	}
	for _, l := range q.lines {
		if l.wish == what {
			return l
		}
	}
	return nil
}

func (q *queue) add(l *line) {
	l.queue, l.pos = q, len(q.lines)
	switch q.lines = append(q.lines, l); {
	case q.byWish != nil:
		q.byWish[l.wish] = l
	case len(q.lines) > fewLines:
		q.byWish = make(map[wish]*line)
		for _, l := range q.lines {
			q.byWish[l.wish] = l
		}
	}
}

func (q *queue) remove(l *line) {
	last := len(q.lines) - 1
	q.lines[last].pos = l.pos
	q.lines[l.pos], q.lines[last] = q.lines[last], nil
	if q.lines = q.lines[:last]; last == 0 {
		q.byWish = nil
	} else if q.byWish != nil {
		delete(q.byWish, l.wish)
	}
}

// wish is the event at a key that a client waits for.
type wish struct {
	kind      string // type that the key must have; "": any, for XREADGROUP
	least     int64  // number of elements that the key must have; 0 for XREAD
	group     string // group of XREADGROUP
	minIdleMS int64  // CLAIM of XREADGROUP, -1 without
	filters   bool   // XREAD has a FILTER
}

// line is a heap of the clients with the same wish at one key, in the order in which they are
// served. If the first client cannot be served, no other client in the line can, except for the
// active consumer of a group with SINGLE. Readers of a stream are ordered by the ids after which
// they read, readers of a group by their arrival. Readers with filters are served by a sieve.
type line struct {
	queue *queue
	pos   int // index in queue.lines
	wish  wish
	spots []*spot
	named map[string][]*spot // the spots by consumer; nil until firstOf is called
	sieve *sieve             // nil without wish.filters
	hint  int                // for groups.Set.Dry
}

// firstOf returns the first waiter of a consumer, nil if the consumer does not wait in l.
func (l *line) firstOf(consumer []byte) *waiter {
	if l.named == nil {
		l.named = map[string][]*spot{}
		for _, p := range slices.SortedFunc(slices.Values(l.spots), func(a, b *spot) int { return cmp.Compare(a.turn, b.turn) }) {
			l.name(p)
		}
	}
	if own := l.named[string(consumer)]; len(own) > 0 {
		return own[0].w
	}
	return nil
}

func (l *line) name(p *spot) {
	consumer := string(p.w.op.Consumer)
	l.named[consumer] = append(l.named[consumer], p)
}

func (l *line) unname(p *spot) {
	consumer := string(p.w.op.Consumer)
	own := l.named[consumer]
	if at := slices.Index(own, p); len(own) > 1 {
		l.named[consumer] = slices.Delete(own, at, at+1)
	} else {
		delete(l.named, consumer)
	}
}

// spot is the position of a waiter in a line.
type spot struct {
	w     *waiter
	line  *line
	pos   int       // index in line.spots
	after stream.ID // XREAD: the waiter gets entries after this id
	turn  uint64    // number of the waiter, in order of arrival

	arg  int                 // index of the key in the op
	item *filter.Item[*spot] // nil unless the sieve of the line looks for a match
}

func (l *line) Len() int { return len(l.spots) }

func (l *line) Less(i, j int) bool {
	a, b := l.spots[i], l.spots[j]
	if a.after != b.after {
		return a.after.Less(b.after)
	}
	return a.turn < b.turn
}

func (l *line) Swap(i, j int) {
	l.spots[i], l.spots[j] = l.spots[j], l.spots[i]
	l.spots[i].pos, l.spots[j].pos = i, j
}

// Push implements heap.Interface.
func (l *line) Push(x any) {
	p := x.(*spot)
	p.pos = len(l.spots)
	if l.spots = append(l.spots, p); l.named != nil {
		l.name(p)
	}
}

// Pop implements heap.Interface.
func (l *line) Pop() any {
	last := len(l.spots) - 1
	p := l.spots[last]
	l.spots[last] = nil
	if l.spots = l.spots[:last]; last == 0 {
		l.named, l.sieve = nil, nil
	} else if l.named != nil {
		l.unname(p)
	}
	return p
}

// openLines is a heap of the lines that may be served. The line whose first waiter came first is at
// the top.
type openLines []*line

func (o openLines) Len() int           { return len(o) }
func (o openLines) Less(i, j int) bool { return o[i].spots[0].turn < o[j].spots[0].turn }
func (o openLines) Swap(i, j int)      { o[i], o[j] = o[j], o[i] }

// Push implements heap.Interface.
func (o *openLines) Push(x any) { *o = append(*o, x.(*line)) }

// Pop implements heap.Interface.
func (o *openLines) Pop() any {
	last := len(*o) - 1
	l := (*o)[last]
	(*o)[last] = nil
	*o = (*o)[:last]
	return l
}

// wishOf returns the wish of op, which is the same at all its keys. If the group name equals
// known.wish.group, that string is reused to avoid a copy.
func wishOf(op *machine.Op, known *line) wish {
	if own := opSteps[op.Kind].wish; own != nil {
		return own(op, known)
	}
	kind, least := op.Awaits()
	return wish{kind: kind, least: least, minIdleMS: -1}
}

// text returns b as a string. It returns known if that is equal, which saves an allocation.
func text(known string, b []byte) string {
	if known == string(b) {
		return known
	}
	return string(b)
}

// join puts w into a line of each of its keys.
func (p *parking) join(w *waiter) {
	keys := w.op.Args
	p.turn++
	what := wishOf(w.op, p.lines.next())
	w.spots = slices.Grow(w.spots[:0], len(keys)) // the spots must not move from now on
	var places map[string]int
	if len(keys) > 1 {
		places = make(map[string]int, len(keys))
	}
	for i, key := range keys {
		after := stream.MinID
		if own := opSteps[w.op.Kind].after; own != nil {
			after = own(w.op, i)
		}
		if at, twice := places[string(key)]; twice {
			if s := &w.spots[at]; after.Less(s.after) {
				s.after, s.arg = after, i
				heap.Fix(s.line, s.pos)
			}
			continue
		}
		if places != nil {
			places[string(key)] = len(w.spots)
		}
		l := p.lineFor(w, key, what)
		w.spots = append(w.spots, spot{w: w, line: l, after: after, turn: p.turn, arg: i})
		heap.Push(l, &w.spots[len(w.spots)-1])
	}
	if what.filters {
		w.op.N[machine.FilterSteps] = budget.TurnSteps
		for i := range w.spots {
			w.spots[i].enterSieve()
			w.s.ParkedBytes += w.spots[i].item.SizeBytes()
		}
	}
}

// lineFor returns the line at a key that w has to join.
func (p *parking) lineFor(w *waiter, key []byte, what wish) *line {
	q := p.byKey[session.WatchKey{DB: w.op.DB, Key: string(key)}]
	if q == nil {
		q = p.queues.take()
		q.key, q.shard = session.WatchKey{DB: w.op.DB, Key: text(q.key.Key, key)}, w.shard
		p.byKey[q.key] = q
	}
	l := q.find(what)
	if l == nil {
		l = p.lines.take()
		l.wish = what
		q.add(l)
	}
	return l
}

// leave removes w from all its lines. With CLAIM, the next client in a line takes over the search
// for entries that have been pending too long.
func (p *parking) leave(w *waiter) {
	for i := range w.spots {
		at := &w.spots[i]
		l, wasFirst := at.line, at.pos == 0
		at.leaveSieve()
		heap.Remove(l, at.pos)
		switch {
		case len(l.spots) == 0:
			l.queue.remove(l)
			p.tidy(l.queue)
			l.queue = nil
			p.lines.give(l, cap(l.spots))
		case wasFirst && l.wish.minIdleMS >= 0:
			p.lookNow(l.spots[0].w)
		}
	}
	clear(w.spots)
	w.spots = w.spots[:0]
}

// tidy removes a queue without waiters.
func (p *parking) tidy(q *queue) {
	if len(q.lines) == 0 && q.ready == 0 && p.byKey[q.key] == q {
		delete(p.byKey, q.key)
		p.queues.give(q, cap(q.lines))
	}
}

// lookNow makes the next tick check w.
func (p *parking) lookNow(w *waiter) {
	soonest := p.due[0].due
	w.due = min(w.due, p.clock.uptime)
	heap.Fix(&p.due, w.heapPos)
	if w.due < soonest {
		p.sooner()
	}
}

// isFirst reports whether w is the first in any of its lines.
func (w *waiter) isFirst() bool {
	for i := range w.spots {
		if w.spots[i].pos == 0 {
			return true
		}
	}
	return false
}
