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

// queue contains the clients that wait for one key. Clients with the same condition form a line.
type queue struct {
	key         session.WatchKey
	shard       *shard.Shard
	lines       []*line
	byCondition map[waitCondition]*line // the lines; nil until there are more than fewLines
	ready       machine.Change          // changes of the key since its waiters were last served
	onlyGroup   []byte                  // the group to which those changes are confined; nil: none
	claims      bool                    // a line may have CLAIM
}

// fewLines is how many lines a queue searches one by one. Most queues have a single line.
const fewLines = 8

// find returns the line with a condition, nil if there is none.
func (q *queue) find(what waitCondition) *line {
	if q.byCondition != nil {
		return q.byCondition[what]
	}
	for _, l := range q.lines {
		if l.condition == what {
			return l
		}
	}
	return nil
}

func (q *queue) add(l *line) {
	l.queue, l.pos = q, len(q.lines)
	q.claims = q.claims && len(q.lines) > 0 || l.condition.minIdleMS >= 0
	q.lines = append(q.lines, l)
	switch {
	case q.byCondition != nil:
		q.byCondition[l.condition] = l
	case len(q.lines) > fewLines:
		q.byCondition = make(map[waitCondition]*line)
		for _, l := range q.lines {
			q.byCondition[l.condition] = l
		}
	}
}

func (q *queue) remove(l *line) {
	last := len(q.lines) - 1
	q.lines[last].pos = l.pos
	q.lines[l.pos], q.lines[last] = q.lines[last], nil
	q.lines = q.lines[:last]
	if last == 0 {
		q.byCondition = nil
	} else if q.byCondition != nil {
		delete(q.byCondition, l.condition)
	}
}

// waitCondition is the event at a key that a client waits for.
type waitCondition struct {
	kind      string // type that the key must have; "": any, for XREADGROUP
	minLen    int64  // number of elements that the key must have; 0 for XREAD
	group     string // group of XREADGROUP
	minIdleMS int64  // CLAIM of XREADGROUP, -1 without
	filters   bool   // XREAD has a FILTER
}

// line is a heap of the clients with the same condition at one key, in the order in which they are
// served. If the first client cannot be served, no other client in the line can, except for the
// active consumer of a group with SINGLE. Readers of a stream are ordered by the ids after which
// they read, readers of a group by their arrival. Readers with filters are served by a sieve.
type line struct {
	queue     *queue
	pos       int // index in queue.lines
	condition waitCondition
	items     []*lineItem
	named     map[string][]*lineItem // the items by consumer; nil until firstOf is called
	sieve     *sieve                 // nil without condition.filters
	hint      int                    // for groups.Set.Dry
	oldest    oldestWaiter
}

// firstOf returns the first waiter of a consumer, nil if the consumer does not wait in l.
func (l *line) firstOf(consumer []byte) *waiter {
	if l.named == nil {
		l.named = map[string][]*lineItem{}
		for _, p := range slices.SortedFunc(slices.Values(l.items), func(a, b *lineItem) int { return cmp.Compare(a.turn, b.turn) }) {
			l.name(p)
		}
	}
	if own := l.named[string(consumer)]; len(own) > 0 {
		return own[0].w
	}
	return nil
}

func (l *line) name(p *lineItem) {
	consumer := string(p.w.op.Consumer)
	l.named[consumer] = append(l.named[consumer], p)
}

func (l *line) unname(p *lineItem) {
	consumer := string(p.w.op.Consumer)
	own := l.named[consumer]
	at := slices.Index(own, p)
	if len(own) > 1 {
		l.named[consumer] = slices.Delete(own, at, at+1)
	} else {
		delete(l.named, consumer)
	}
}

// lineItem is the position of a waiter in a line.
type lineItem struct {
	w     *waiter
	line  *line
	pos   int       // index in line.items
	after stream.ID // XREAD: the waiter gets entries after this id
	turn  uint64    // number of the waiter, in order of arrival

	arg  int                     // index of the key in the op
	item *filter.Item[*lineItem] // nil unless the sieve of the line looks for a match
}

func (l *line) Len() int { return len(l.items) }

func (l *line) Less(i, j int) bool {
	a, b := l.items[i], l.items[j]
	if a.after != b.after {
		return a.after.Less(b.after)
	}
	return a.turn < b.turn
}

func (l *line) Swap(i, j int) {
	l.items[i], l.items[j] = l.items[j], l.items[i]
	l.items[i].pos, l.items[j].pos = i, j
}

// Push implements heap.Interface.
func (l *line) Push(x any) {
	p := x.(*lineItem)
	p.pos = len(l.items)
	l.items = append(l.items, p)
	if l.named != nil {
		l.name(p)
	}
}

// Pop implements heap.Interface.
func (l *line) Pop() any {
	last := len(l.items) - 1
	p := l.items[last]
	l.items[last] = nil
	l.items = l.items[:last]
	if last == 0 {
		l.named, l.sieve = nil, nil
		l.oldest = oldestWaiter{}
	} else if l.named != nil {
		l.unname(p)
	}
	return p
}

// openLines is a heap of the lines that may be served. The line whose first waiter came first is at
// the top.
type openLines []*line

func (o openLines) Len() int           { return len(o) }
func (o openLines) Less(i, j int) bool { return o[i].items[0].turn < o[j].items[0].turn }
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

// conditionOf returns the condition of op, which is the same at all its keys. If the group name
// equals known.condition.group, that string is reused to avoid a copy.
func conditionOf(op *machine.Op, known *line) waitCondition {
	if own := opSteps[op.Kind].condition; own != nil {
		return own(op, known)
	}
	kind, minLen := op.Awaits()
	return waitCondition{kind: kind, minLen: minLen, minIdleMS: -1}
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
	what := conditionOf(w.op, p.lines.next())
	w.items = slices.Grow(w.items[:0], len(keys)) // the items must not move from now on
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
			if s := &w.items[at]; after.Less(s.after) {
				s.after, s.arg = after, i
				heap.Fix(s.line, s.pos)
			}
			continue
		}
		if places != nil {
			places[string(key)] = len(w.items)
		}
		l := p.lineFor(w, key, what)
		l.oldest.seenMS = min(l.oldest.seenMS, p.clock.nowMS) // the clock may have gone back
		w.items = append(w.items, lineItem{w: w, line: l, after: after, turn: p.turn, arg: i})
		heap.Push(l, &w.items[len(w.items)-1])
	}
	if what.filters {
		w.op.N[machine.FilterSteps] = budget.TurnSteps
		for i := range w.items {
			w.items[i].enterSieve()
			w.s.ParkedBytes += w.items[i].item.SizeBytes()
		}
	}
}

// lineFor returns the line at a key that w has to join.
func (p *parking) lineFor(w *waiter, key []byte, what waitCondition) *line {
	q := p.byKey[session.WatchKey{DB: w.op.DB, Key: string(key)}]
	if q == nil {
		q = p.queues.take()
		q.key, q.shard = session.WatchKey{DB: w.op.DB, Key: text(q.key.Key, key)}, w.shard
		p.byKey[q.key] = q
	}
	l := q.find(what)
	if l == nil {
		l = p.lines.take()
		l.condition = what
		q.add(l)
	}
	return l
}

// leave removes w from all its lines. With CLAIM, the next client in a line takes over the search
// for entries that have been pending too long.
func (p *parking) leave(w *waiter) {
	for i := range w.items {
		at := &w.items[i]
		l, wasFirst := at.line, at.pos == 0
		at.leaveSieve()
		heap.Remove(l, at.pos)
		switch {
		case len(l.items) == 0:
			l.queue.remove(l)
			p.tidy(l.queue)
			l.queue = nil
			p.lines.give(l, cap(l.items))
		case wasFirst && l.condition.minIdleMS >= 0:
			p.lookNow(l.items[0].w)
		}
	}
	clear(w.items)
	w.items = w.items[:0]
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
	for i := range w.items {
		if w.items[i].pos == 0 {
			return true
		}
	}
	return false
}
