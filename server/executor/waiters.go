package executor

import (
	"container/heap"
	"math"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// waitKind says what a parked command waits for.
type waitKind uint8

const (
	waitData     waitKind = iota // data in keys: XREAD, XREADGROUP, BLPOP …
	waitReplicas                 // WAIT
	waitSync                     // WAITAOF
	waitDelay                    // the time at which a delayed reply is due
)

// waiter is a command that waits for an event or a deadline. Slow work has a task instead.
type waiter struct {
	s     *session.Session
	spec  *command.Spec
	kind  waitKind
	shard *shard.Shard // shard of the command

	op    *machine.Op // waitData: the command, with '$' replaced by an id
	own   machine.Op  // memory for op
	texts []byte      // memory for the texts of op
	spots []spot      // the waiter's place in a line at each of its keys

	// due is the age of the Executor at the next check: the deadline, or earlier with CLAIM.
	due     time.Duration
	end     time.Duration // deadline as an age of the Executor, or never
	heapPos int           // index in parking.due; -1 once removed

	index    uint64 // waitSync, waitReplicas: position of the client's last write
	local    int64
	replicas int64

	answer func(*resp.Writer) // waitDelay: writes the reply at the deadline

	slow *session.SlowEntry // entry for the slow log; nil: none
	took time.Duration      // time that the command took before the wait began

}

// parking holds all waiters. None of this is in the log: when a command is woken, its op is
// proposed anew.
type parking struct {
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
	queues  spares[queue]
	lines   spares[line]
	waiters spares[waiter] // waiters of kind waitData

}

func (p *parking) init() {
	p.byKey = make(map[session.WatchKey]*queue)
	p.bySession = make(map[*session.Session]*waiter)
	p.syncs = make(map[*waiter]struct{})
}

// waitingKeyBytes is about how much memory a waiting command takes for each of its keys.
const waitingKeyBytes = 256

// park makes the client of s wait until one of the keys of op can be served.
func (ex *Executor) park(s *session.Session, spec *command.Spec, sh *shard.Shard, op *machine.Op, blockMS int64) {
	w := ex.parked.waiters.take()
	*w = waiter{s: s, spec: spec, kind: waitData, shard: sh, own: w.own, texts: w.texts, spots: w.spots}
	w.op, w.texts = &w.own, op.CopyTo(&w.own, w.texts[:0])
	streams.ResolveMarks(w.shard.Machine, w.op)
	for _, key := range w.op.Args {
		w.s.ParkedBytes += waitingKeyBytes + 2*len(key) // the key is in the op and in byKey
	}
	ex.join(w)
	ex.parkWait(w, blockMS)
}

// never is the value of waiter.end if there is no deadline.
const never time.Duration = math.MaxInt64

// after returns the age that the executor will have in ms milliseconds.
func (ex *Executor) after(ms int64) time.Duration {
	if ms >= (never - max(ex.age, 0)).Milliseconds() {
		return never
	}
	return ex.age + time.Duration(ms)*time.Millisecond
}

// parkWait registers w with its deadline. With blockMS 0 it waits for ever.
func (ex *Executor) parkWait(w *waiter, blockMS int64) {
	w.end = never
	if blockMS > 0 {
		w.end = ex.after(blockMS)
	}
	w.due = ex.nextLook(w)
	w.s.Blocked = true
	ex.parked.bySession[w.s] = w
	heap.Push(&ex.parked.due, w)
	if ex.awaitsSync(w) {
		ex.parked.syncs[w] = struct{}{}
	}
	if w.heapPos == 0 && w.due != never {
		ex.options.Sooner()
	}
}

// nextLook returns the time at which w has to be checked even if its keys do not change. If several
// clients wait for the same pending entries, only the first one looks for them.
func (ex *Executor) nextLook(w *waiter) time.Duration {
	if w.kind == waitData && w.isFirst() {
		if dueMS, ok := streams.ClaimDueMS(w.shard.Machine, w.op, ex.nowMS); ok {
			return min(ex.after(max(dueMS-ex.nowMS, 1)), w.end)
		}
	}
	return w.end
}

// delay parks s until its reply is due. A transaction or a script cannot wait.
func (ex *Executor) delay(s *session.Session, spec *command.Spec, c *command.Ctx) Outcome {
	if s.Deny {
		s.W.Error(errQueuedWait)
		return Done
	}
	ex.parkWait(&waiter{s: s, spec: spec, kind: waitDelay, shard: ex.shards[0], answer: c.Delayed}, max(c.DelayMS, 1))
	return Parked
}

// forget removes w from all lists.
func (ex *Executor) forget(w *waiter) {
	ex.leave(w)
	heap.Remove(&ex.parked.due, w.heapPos)
	delete(ex.parked.bySession, w.s)
	delete(ex.parked.syncs, w)
	w.s.Blocked, w.s.ParkedBytes = false, 0
	if w.kind == waitData {
		w.s = nil
		ex.parked.waiters.give(w, max(cap(w.texts), cap(w.own.Args)))
	}
}

// finish ends the wait of w: answer writes the reply, and the connection continues.
func (ex *Executor) finish(w *waiter, answer func(*resp.Writer)) {
	s := w.s
	before, failed := s.W.Len(), s.W.Failed
	answer(&s.W)
	ex.served(w, before, failed)
}

// served ends the wait of w, whose reply is already in the session's writer. before and failed are
// the writer's length and number of errors before that reply.
func (ex *Executor) served(w *waiter, before, failed int) {
	ex.count(w.s, w.spec, failed)
	if w.slow != nil {
		if took := w.took + ex.settle(); ex.slow(w.spec, took) {
			ex.node.Slowlog.Add(ex.node, *w.slow, took, ex.nowMS)
		}
	}
	ex.letGo(w, before)
}

// letGo lets the connection of w continue, after its reply was written. before is the length of the
// writer before the reply.
func (ex *Executor) letGo(w *waiter, before int) {
	s, seen := w.s, w.shard.Bit()
	if w.kind == waitDelay {
		seen = 0
	}
	ex.forget(w)
	ex.goOn(s, w.spec, before, seen)
}

// goOn sends the reply of a command that was parked, and lets its connection take the next request.
// before and seen are passed to answered.
func (ex *Executor) goOn(s *session.Session, spec *command.Spec, before int, seen uint64) {
	ex.answered(s, before, seen, spec.Flags&command.Write != 0)
	ex.node.Tracking.AfterCommand(s)
	s.LastMS = ex.nowMS
	s.Conn.Flush()
	s.Conn.Resume()
}

// touched notes that a key has changed, if a client waits for it.
func (ex *Executor) touched(db int, key []byte, c machine.Change) {
	if len(ex.parked.byKey) == 0 {
		return
	}
	q := ex.parked.byKey[session.WatchKey{DB: db, Key: string(key)}]
	if q == nil {
		return
	}
	ex.wake(q, c)
}

// wake makes serveReady look at the waiters of a key.
func (ex *Executor) wake(q *queue, c machine.Change) {
	if before, n := q.ready, len(ex.parked.ready); ex.node.Saved() && before|c != before {
		ex.node.Undo(func() { q.ready, ex.parked.ready = before, ex.parked.ready[:n] })
	}
	if q.ready == 0 {
		ex.parked.ready = append(ex.parked.ready, q.key)
	}
	q.ready |= c
}

// wakeAll makes serveReady look at all waiters.
func (ex *Executor) wakeAll() {
	for _, q := range ex.parked.byKey {
		ex.wake(q, machine.Ready)
	}
}

// touchedAll wakes the waiters of all keys of a database (-1: all) in a shard, after FLUSH and
// SWAPDB.
func (ex *Executor) touchedAll(db int, sh *shard.Shard) {
	for k, q := range ex.parked.byKey {
		if db >= 0 && k.DB != db || q.shard != sh {
			continue
		}
		ex.wake(q, machine.Ready|machine.Gone)
	}
}

// serveReady serves the waiters of changed keys. It runs after the whole command or transaction
// that changed the keys, and repeats for keys that the served commands have changed.
func (ex *Executor) serveReady() {
	for len(ex.parked.ready) > 0 {
		ready := ex.parked.ready
		ex.parked.ready, ex.parked.served = ex.parked.served[:0], nil
		for _, k := range ready {
			if q := ex.parked.byKey[k]; q != nil {
				ex.serveKey(q)
			}
		}
		if clear(ready); cap(ready) <= spareRoom {
			ex.parked.served = ready
		}
	}
}

// serveKey serves the waiters of one key that can be served, in the order in which they came. Its
// cost does not depend on the number of waiters that cannot be served.
func (ex *Executor) serveKey(q *queue) {
	kind := ""
	if q.ready&machine.Ready != 0 {
		kind = q.shard.Machine.TypeAt(q.key.DB, []byte(q.key.Key))
	}
	q.ready = 0
	open := &ex.parked.open
	*open = (*open)[:0]
	for _, l := range q.lines {
		if l.wish.kind == "" || l.wish.kind == kind {
			*open = append(*open, l)
		}
	}
	heap.Init(open)
	for len(*open) > 0 {
		l := (*open)[0]
		if !ex.retry(l.spots[0].w) && !ex.retryActive(l) || len(l.spots) == 0 {
			heap.Pop(open)
			continue
		}
		heap.Fix(open, 0)
	}
	ex.tidy(q)
}

// retryActive is retry for the active consumer of a group with SINGLE, if it waits further back in
// the line l.
func (ex *Executor) retryActive(l *line) bool {
	if len(l.spots) < 2 || l.wish.kind != "" {
		return false
	}
	first, key := l.spots[0].w, l.queue.key
	consumer, single := streams.ActiveConsumer(first.shard.Machine, key.DB, []byte(key.Key), first.op.Group)
	if !single {
		return false
	}
	w := l.firstOf(consumer)
	return w != nil && w != first && ex.retry(w)
}

// retry runs a parked command again if it can be served now, and reports whether it was served.
func (ex *Executor) retry(w *waiter) bool {
	if orphan(w) {
		return false
	}
	sh := w.shard
	ex.expireOf(sh, w.op)
	if !sh.Machine.Servable(w.op, ex.nowMS) {
		return false
	}
	if ex.refusedNow(w) {
		return true
	}
	s, before := w.s, ex.author
	ex.author = s
	defer func() { ex.author = before }()
	if s.W.Buf == nil {
		s.W.Buf = s.Conn.Room()
	}
	length, failed := s.W.Len(), s.W.Failed
	s.W.Start()
	var res machine.Result
	switch {
	case !w.op.Kind.Writes():
		res = ex.query(sh, w.op, s, &s.W)
		if ex.node.Tracking.Wants(s) {
			ex.node.Tracking.Remember(s, w.op.Args)
		}
	case sh.Writable() != nil:
		s.W.Error(sh.Writable())
	default:
		sh.Machine.LimitRead(w.op)
		res = ex.propose(sh, w.op, &s.W)
	}
	if res&machine.Empty != 0 {
		if len(s.W.Buf) == 0 {
			s.W.Buf = nil
		}
		return false
	}
	ex.served(w, length, failed)
	return true
}

// tickWaiters answers the waiters whose deadline has passed, and checks other waiters whose due
// time has come.
func (ex *Executor) tickWaiters() {
	for len(ex.parked.due) > 0 {
		w := ex.parked.due[0]
		if w.due > ex.age {
			return
		}
		if w.end <= ex.age {
			ex.timeout(w)
			continue
		}
		if !ex.retry(w) {
			w.due = ex.nextLook(w)
			heap.Fix(&ex.parked.due, w.heapPos)
		}
	}
}

// tickSyncs answers WAIT and WAITAOF once enough copies are synced.
func (ex *Executor) tickSyncs() {
	for w := range ex.parked.syncs {
		if ex.waitSatisfied(w) {
			ex.timeout(w)
		}
	}
}

// timeout sends w the reply for a deadline that has passed.
func (ex *Executor) timeout(w *waiter) {
	if w.answer != nil {
		ex.finish(w, w.answer)
		return
	}
	if ex.seeksMaster(w.s) && orphan(w) {
		ex.dismiss(w.s)
		return
	}
	w.shard.Show() // the reply reveals that there is no data
	ex.finish(w, func(to *resp.Writer) {
		switch {
		case orphan(w):
			to.Error(resp.ErrUnblockedRole)
		case w.kind == waitData:
			to.NullArray()
		default:
			answerWait(w.s, w)
		}
	})
}

// unblock carries out CLIENT UNBLOCK. If err is nil the client gets the reply of a timeout.
func (ex *Executor) unblock(s *session.Session, err error) bool {
	w := ex.parked.bySession[s]
	if w == nil || w.kind == waitDelay {
		return false
	}
	if err == nil {
		ex.timeout(w)
		return true
	}
	ex.finish(w, func(to *resp.Writer) { to.Error(err) })
	return true
}

// unblockForRole tells some of the clients that wait for data that the server's role has changed.
func (ex *Executor) unblockForRole(affected func(*waiter) bool) {
	for _, w := range slices.Clone(ex.parked.due) {
		if w.kind == waitData && affected(w) {
			ex.finish(w, func(to *resp.Writer) { to.Error(resp.ErrUnblockedRole) })
		}
	}
}

// Drop removes everything that belongs to a closed connection: its wait, watches, subscriptions,
// tracking. The caller holds the lock.
func (ex *Executor) Drop(s *session.Session) {
	ex.endWait(s)
	ex.handback.End(s)
	ex.node.Drop(s)
}

// EndWait ends the wait of the command of s, without a reply.
func (ex *Executor) EndWait(s *session.Session) { ex.endWait(s) }

// endWait ends the wait of the command of s, without a reply. It reports whether the command had
// done nothing yet.
func (ex *Executor) endWait(s *session.Session) (undone bool) {
	if w := ex.parked.bySession[s]; w != nil {
		ex.forget(w)
		undone = w.kind != waitDelay
	}
	if s.Paused {
		s.Paused = false
		ex.paused = slices.DeleteFunc(ex.paused, func(other *session.Session) bool { return other == s })
	}
	ex.tasks.end(s)
	return undone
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
