package executor

import (
	"bytes"
	"container/heap"
	"math"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// parking contains all waiters. Nothing about them is logged: when a command is woken, its op is
// proposed again.
type parking struct {
	node       *session.Node
	clock      *batchClock
	sooner     func() // see Options.Sooner
	replicated bool

	byKey     map[session.WatchKey]*queue
	bySession map[*session.Session]*waiter
	due       dueHeap
	syncs     map[*waiter]struct{} // waiters that a sync here or on a replica can end
	ready     []session.WatchKey   // keys with waiters that the command under way has changed
	served    []session.WatchKey   // the previous ready slice, kept for reuse
	turn      uint64               // number of the last waiter that joined a line
	open      openLines            // scratch memory of serveKey

	// After being served, most clients soon wait for the same data again. So their objects are kept
	// for the next waiter.
	queues  freeList[queue]
	lines   freeList[line]
	waiters freeList[waiter] // waiters of kind waitData

}

// waitingKeyBytes is about how much memory a waiting command takes for each of its keys.
const waitingKeyBytes = 256

// park makes the client of s wait until one of the keys of op can be served.
func (p *parking) park(s *session.Session, spec *command.Spec, sh *shard.Shard, op *machine.Op, blockMS int64) {
	w := p.waiters.take()
	*w = waiter{s: s, spec: spec, kind: waitData, shard: sh, own: w.own, texts: w.texts, items: w.items}
	w.op, w.texts = &w.own, op.CopyTo(&w.own, w.texts[:0])
	streams.ResolveMarks(w.shard.Machine, w.op)
	for _, key := range w.op.Args {
		w.s.ParkedBytes += waitingKeyBytes + 2*len(key) // the key is in the op and in byKey
	}
	p.join(w)
	p.parkWait(w, blockMS)
}

// never is the value of waiter.end if there is no deadline.
const never time.Duration = math.MaxInt64

// after returns the uptime that the executor will have in ms milliseconds.
func (p *parking) after(ms int64) time.Duration {
	if ms >= (never - max(p.clock.uptime, 0)).Milliseconds() {
		return never
	}
	return p.clock.uptime + time.Duration(ms)*time.Millisecond
}

// Among many waiters, long timeouts end at common moments, so that they share a wake-up, a sync and
// a confirmation of the leadership. Those of Redis can be 100 ms late.
const (
	manyWaiters  = 32
	minAlignedMS = 250
	alignTo      = 20 * time.Millisecond
)

// parkWait registers w with its deadline. With blockMS 0 it waits for ever.
func (p *parking) parkWait(w *waiter, blockMS int64) {
	w.end = never
	if blockMS > 0 {
		w.end = p.after(blockMS)
	}
	if w.kind == waitData && blockMS >= minAlignedMS && len(p.due) >= manyWaiters && w.end < never-alignTo {
		w.end = (w.end + alignTo - 1).Truncate(alignTo)
	}
	w.due = p.nextLook(w)
	w.s.Blocked = true
	p.bySession[w.s] = w
	heap.Push(&p.due, w)
	if p.awaitsSync(w) {
		p.syncs[w] = struct{}{}
	}
	if w.heapPos == 0 && w.due != never {
		p.sooner()
	}
}

// nextLook returns the time at which w has to be checked even if its keys do not change. If several
// clients wait for the same pending entries, only the first one checks for them.
func (p *parking) nextLook(w *waiter) time.Duration {
	if w.kind == waitData && w.isFirst() && !w.shard.Halted() {
		if dueMS, ok := streams.ClaimDueMS(w.shard.Machine, w.op, p.clock.nowMS); ok {
			return min(p.after(max(dueMS-p.clock.nowMS, 1)), w.end)
		}
	}
	return w.end
}

// forget removes w from all lists.
func (p *parking) forget(w *waiter) {
	p.leave(w)
	heap.Remove(&p.due, w.heapPos)
	delete(p.bySession, w.s)
	delete(p.syncs, w)
	w.s.Blocked, w.s.ParkedBytes = false, 0
	if w.kind == waitData {
		w.s, w.load = nil, nil
		p.waiters.give(w, max(cap(w.texts), cap(w.own.Args)))
	}
}

// touched notes that a key has changed, if a client waits for it.
func (p *parking) touched(db int, key []byte, c machine.Change) {
	if len(p.byKey) > 0 {
		p.wakeKey(db, key, c)
	}
}

func (p *parking) wakeKey(db int, key []byte, c machine.Change) {
	q := p.byKey[session.WatchKey{DB: db, Key: string(key)}]
	if q == nil {
		return
	}
	p.wake(q, c)
}

// wakeGroup is wakeKey for the readers of one group.
func (p *parking) wakeGroup(db int, key, group []byte) {
	q := p.byKey[session.WatchKey{DB: db, Key: string(key)}]
	if q == nil {
		return
	}
	alone := q.ready == 0 || q.onlyGroup != nil && bytes.Equal(q.onlyGroup, group)
	p.wake(q, machine.Ready)
	if alone {
		q.onlyGroup = group
	}
}

// wake makes serveReady look at the waiters of a key.
func (p *parking) wake(q *queue, c machine.Change) {
	if before, n := q.ready, len(p.ready); p.node.Saved() && before|c != before {
		p.node.Undo(func() { q.ready, p.ready = before, p.ready[:n] })
	}
	if q.ready == 0 {
		p.ready = append(p.ready, q.key)
	}
	q.ready |= c
	q.onlyGroup = nil
}

// reschedule makes the next tick try w, and the clients behind it.
func (p *parking) reschedule(w *waiter) {
	for i := range w.items {
		p.wake(w.items[i].line.queue, machine.Ready)
	}
	p.lookNow(w)
	p.sooner()
}

// wakeAll makes serveReady look at all waiters.
func (p *parking) wakeAll() {
	for _, q := range p.byKey {
		p.wake(q, machine.Ready)
	}
}

// touchedAll wakes the waiters of all keys of a database (-1: all) in a shard, after FLUSH and
// SWAPDB.
func (p *parking) touchedAll(db int, sh *shard.Shard) {
	for k, q := range p.byKey {
		if db >= 0 && k.DB != db || q.shard != sh {
			continue
		}
		p.wake(q, machine.Ready|machine.Gone)
	}
}

// dueHeap orders waiters by due.
type dueHeap []*waiter

func (h dueHeap) Len() int           { return len(h) }
func (h dueHeap) Less(i, j int) bool { return h[i].due < h[j].due }
func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapPos, h[j].heapPos = i, j
}

// Push implements heap.Interface.
func (h *dueHeap) Push(x any) {
	w := x.(*waiter)
	w.heapPos = len(*h)
	*h = append(*h, w)
}

// Pop implements heap.Interface.
func (h *dueHeap) Pop() any {
	old := *h
	w := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	w.heapPos = -1
	return w
}
