package executor

import (
	"container/heap"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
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
	load  *load       // blocks for the next try; nil: none
	items []lineItem  // the waiter's place in a line at each of its keys

	// due is the uptime at the next check: the deadline, or earlier with CLAIM.
	due     time.Duration
	end     time.Duration // deadline as an uptime, or never
	heapPos int           // index in parking.due; -1 once removed

	index    uint64 // waitSync, waitReplicas: position of the client's last write
	local    int64
	replicas int64

	answer func(*resp.Writer) // waitDelay: writes the reply at the deadline

	slow *session.SlowEntry // entry for the slow log; nil: none
	took time.Duration      // time that the command took before the wait began

}

// delay parks s until its reply is due. A transaction or a script cannot wait.
func (ex *Executor) delay(s *session.Session, spec *command.Spec, c *command.Ctx) Outcome {
	if s.Deny {
		s.W.Error(errQueuedWait)
		return Done
	}
	ex.parked.parkWait(&waiter{s: s, spec: spec, kind: waitDelay, shard: ex.shards[0], answer: c.Delayed}, max(c.DelayMS, 1))
	return Parked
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
	ex.timing.count(w.s, w.spec, failed)
	if w.slow != nil {
		if took := w.took + ex.timing.settle(); ex.timing.slow(w.spec, took) {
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
	ex.meter.Spend(answerSteps)
	ex.parked.forget(w)
	ex.goOn(s, w.spec, before, seen)
}

// goOn sends the reply of a command that was parked, and lets its connection take the next request.
// before and seen are passed to answered.
func (ex *Executor) goOn(s *session.Session, spec *command.Spec, before int, seen uint64) {
	if s.Standalone {
		ex.standalone.checkReply(s, spec, before)
	}
	ex.answered(s, before, seen, spec.Flags&command.Write != 0)
	ex.node.Tracking.AfterCommand(s)
	s.LastMS = ex.nowMS
	s.Conn.Flush()
	s.Conn.Resume()
}

// serveReady serves the waiters of changed keys. It runs after the whole command or transaction
// that changed the keys, and repeats for keys that the served commands have changed.
func (ex *Executor) serveReady() {
	for len(ex.parked.ready) > 0 {
		ready, turn := ex.parked.ready, ex.meter.Begin()
		ex.parked.ready, ex.parked.served = ex.parked.served[:0], nil
		for _, k := range ready {
			if q := ex.parked.byKey[k]; q != nil {
				ex.serveKey(q, turn)
			}
		}
		if clear(ready); cap(ready) <= spareRoom {
			ex.parked.served = ready
		}
	}
}

// serveKey serves the waiters of one key that can be served, in the order in which they came. Its
// cost does not depend on the number of waiters that cannot be served. Readers with filters come
// first: they take nothing from the others.
func (ex *Executor) serveKey(q *queue, turn budget.Turn) {
	if q.shard.Halted() { // reopen wakes the key again
		q.ready = 0
		ex.parked.tidy(q)
		return
	}
	kind := ""
	if q.ready&machine.Ready != 0 {
		kind = q.shard.Machine.TypeAt(q.key.DB, []byte(q.key.Key))
	}
	q.ready = 0
	open := &ex.parked.open
	if filtered := ex.openLines(q, kind); filtered != nil {
		ex.sieves.serve(filtered, turn)
	}
	for len(*open) > 0 {
		l := (*open)[0]
		if !ex.retry(l.items[0].w) && !ex.retryActive(l) || len(l.items) == 0 {
			heap.Pop(open)
			continue
		}
		heap.Fix(open, 0)
	}
	ex.parked.tidy(q)
}

// Costs in the steps of package budget.
const (
	retrySteps   = 2 // finding out whether a waiter can be served
	answerSteps  = 4 // ending its wait
	linesPerStep = 16
)

// openLines fills parking.open with the lines of q that may be served if the key has the type kind.
// It returns the line with a sieve apart from these, or nil.
func (ex *Executor) openLines(q *queue, kind string) (filtered *line) {
	open := &ex.parked.open
	*open = (*open)[:0]
	if q.onlyGroup != nil && !q.claims {
		if l := q.find(waitCondition{group: string(q.onlyGroup), minIdleMS: -1}); l != nil {
			*open = append(*open, l)
		}
		return nil
	}
	var routed *machine.Object // the stream, if many readers wait and its groups have filters
	var newest stream.ID
	if len(q.lines) > fewLines {
		if o := q.shard.Machine.StreamAt(q.key.DB, []byte(q.key.Key)); o != nil && o.Groups.Filters() {
			routed, newest = o, o.Stream.LastEntryID()
		}
		ex.meter.Spend(len(q.lines) / linesPerStep)
	}
	for _, l := range q.lines {
		switch w := &l.condition; {
		case w.kind != "" && w.kind != kind:
		case w.filters:
			filtered = l
		case routed != nil && w.kind == "" && w.minIdleMS < 0 && routed.Groups.Dry(w.group, newest, &l.hint):
		default:
			*open = append(*open, l)
		}
	}
	heap.Init(open)
	return filtered
}

// retryActive is retry for the active consumer of a group with SINGLE, if it waits further back in
// the line l.
func (ex *Executor) retryActive(l *line) bool {
	if len(l.items) < 2 || l.condition.kind != "" {
		return false
	}
	first, key := l.items[0].w, l.queue.key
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
	if ex.several() && ex.splits.delaysWaiter(w) {
		return false
	}
	sh := w.shard
	ex.meter.Spend(retrySteps * len(w.items))
	if w.op.Filter != nil {
		for i := range w.items {
			w.items[i].skipSifted()
		}
	}
	ex.expiry.expireOf(sh, w.op)
	if ex.timed.entriesBehind(sh, w.op) {
		return false
	}
	if ex.disk.hasBundles(sh) && w.op.Kind.ReadsEntries() {
		return ex.disk.retry(w, ex)
	}
	if !sh.Machine.Servable(w.op, ex.nowMS) {
		return false
	}
	if ex.refusedNow(w) {
		return true
	}
	length, failed := w.s.W.Len(), w.s.W.Failed
	if !ex.answerWaiter(w) {
		return false
	}
	ex.served(w, length, failed)
	return true
}

// answerWaiter runs the op of w, and reports whether that has written a reply.
func (ex *Executor) answerWaiter(w *waiter) bool {
	s, sh, before := w.s, w.shard, ex.author
	ex.author = s
	defer func() { ex.author = before }()
	if s.W.Buf == nil {
		s.W.Buf = s.Conn.Room()
	}
	s.W.Start()
	var res machine.Result
	switch refusal := refusesWaiter(w); {
	case !w.op.Kind.Writes():
		res = ex.query(sh, w.op, s, &s.W)
		if ex.node.Tracking.Wants(s) {
			ex.node.Tracking.Remember(s, w.op.Args)
		}
	case refusal != nil:
		s.W.Error(refusal)
	default:
		if err := ex.pressure.roomToServe(w); err != nil {
			s.W.Error(err)
			break
		}
		sh.Machine.LimitRead(w.op)
		res = proposeWithinRoom(ex, sh, w.op, &s.W)
	}
	if res&machine.Empty != 0 {
		if len(s.W.Buf) == 0 {
			s.W.Buf = nil
		}
		return false
	}
	return true
}

// tickWaiters answers the waiters whose deadline has passed, and checks other waiters whose due
// time has come. It leaves to the next tick what one turn cannot do.
func (ex *Executor) tickWaiters() {
	for turn := ex.meter.Begin(); len(ex.parked.due) > 0 && !turn.Over(); {
		w := ex.parked.due[0]
		if w.due > ex.uptime {
			return
		}
		if w.end <= ex.uptime && ex.several() && w.kind == waitData && orphan(w) && ex.orphaned(w.shard) {
			// Leaders change whenever they are spread. Learning the next one spares the client an error.
			w.due = ex.uptime + tellAfter/8
			heap.Fix(&ex.parked.due, w.heapPos)
			continue
		}
		if w.end <= ex.uptime {
			ex.timeout(w)
			continue
		}
		if !ex.retry(w) {
			w.due = ex.parked.nextLook(w)
			heap.Fix(&ex.parked.due, w.heapPos)
		}
	}
}

// tickSyncs answers WAIT and WAITAOF once enough copies are synced.
func (ex *Executor) tickSyncs() {
	for w := range ex.parked.syncs {
		if ex.parked.waitSatisfied(w) {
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
	if ex.sentinel.seeksMaster(w.s) && orphan(w) {
		ex.sentinel.dismiss(w.s)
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
	ex.syncs.End(s)
	ex.node.Drop(s)
}

// EndWait ends the wait of the command of s, without a reply.
func (ex *Executor) EndWait(s *session.Session) { ex.endWait(s) }

// endWait ends the wait of the command of s, without a reply. It reports whether the command had
// done nothing yet.
func (ex *Executor) endWait(s *session.Session) (undone bool) {
	if w := ex.parked.bySession[s]; w != nil {
		ex.parked.forget(w)
		undone = w.kind != waitDelay
	}
	if s.Paused {
		s.Paused = false
		ex.paused = slices.DeleteFunc(ex.paused, func(other *session.Session) bool { return other == s })
	}
	ex.tasks.end(s)
	return undone
}

// refusesWaiter returns the error for a blocked write that its shard cannot take now. Back pressure
// spares a client of standalone-port, whose next command waits instead.
func refusesWaiter(w *waiter) error {
	if !w.op.Kind.Writes() {
		return nil
	}
	err := w.shard.Writable()
	if err == shard.ErrOverloaded && w.s.Standalone && w.shard.Leads() {
		return nil
	}
	return err
}
