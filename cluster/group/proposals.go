package group

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// proposals tracks the fate of everything that the leader of a group has carried out. There are two
// kinds of items. A frame has changes, which are in the state from the moment it is appended. A
// confirmation has no changes: it is for replies that only read. Each item has a sequence number,
// in the order in which the items saw the state. No number is used twice while the process lives.
//
//	written   in the queue, not given to Raft yet
//	sent      given to Raft: it may be in the log, and it may be committed
//	settled   its fate is known, or clients have stopped waiting for it
type proposals struct {
	onSettled func() // called without mu held, whenever settled has grown
	limit     int    // most bytes of ops in a log entry; a longer frame gets an entry of its own

	settled  atomic.Uint64 // all items up to this sequence number are settled
	lostUpTo atomic.Uint64 // highest sequence number in fates; all settled items above it were done
	queued   atomic.Int64  // bytes of the frames in queue
	refused  atomic.Int64  // frames and confirmations that were refused
	doubted  atomic.Int64  // frames and confirmations that were answered with journal.ErrInDoubt

	mu      sync.Mutex
	written uint64
	items   []item // by sequence number; an item is removed once it is settled and closed
	fates   []fate // outcomes of items that were not done; grows only when the leader changes
	queue   []pendingEntry
	taken   uint64 // sequence number of the last frame or start given to Raft
	dirty   bool   // the state contains frames that are not in the log and never will be
	work    chan struct{}
	asked   chan struct{}
	awaited []*fateWaiter
}

// item is a frame or a confirmation whose fate is not known yet.
type item struct {
	seq      uint64
	confirm  bool
	sent     bool // the frame was given to Raft
	answered bool // the item's replies may be sent as soon as all earlier items are answered
	noted    bool // fates has an error for this item
	closed   bool // the item is known to be done or lost
}

// fate is the outcome of a range of sequence numbers.
type fate struct {
	first, last uint64
	err         error
}

// pendingEntry collects the frames that are going to be one log entry.
type pendingEntry struct {
	ops  []byte // ops of all frames, after room for the entry's header
	last uint64 // sequence number of the last frame
	ends bool   // no further frame may join the entry
}

// fateWaiter receives the fate of all frames up to a sequence number, once it is known.
type fateWaiter struct {
	seq  uint64
	done chan bool // receives one value: whether all these frames were done
}

func newProposals(onSettled func()) *proposals {
	return &proposals{onSettled: onSettled, limit: entryBytes, work: make(chan struct{}, 1), asked: make(chan struct{}, 1)}
}

func kick(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// append adds a copy of a frame. frame consists of store.EntryHeader spare bytes, followed by the
// ops.
func (p *proposals) append(frame []byte) uint64 {
	p.mu.Lock()
	p.written++
	seq := p.written
	p.items = append(p.items, item{seq: seq})
	p.enqueue(frame, seq)
	p.mu.Unlock()
	kick(p.work)
	return seq
}

// enqueue adds a copy of a frame to the last entry that waits, or begins another entry. So a frame
// is copied once on its way to Raft, which keeps the copy. Called with mu held.
func (p *proposals) enqueue(frame []byte, seq uint64) {
	size := len(frame) - store.EntryHeader
	p.queued.Add(int64(size))
	if n := len(p.queue); n > 0 {
		if next := &p.queue[n-1]; !next.ends && len(next.ops)-store.EntryHeader+size <= p.limit {
			next.ops, next.last = append(next.ops, frame[store.EntryHeader:]...), seq
			return
		}
	}
	p.queue = append(p.queue, pendingEntry{ops: slices.Clone(frame), last: seq})
}

// confirm adds a confirmation.
func (p *proposals) confirm() uint64 {
	p.mu.Lock()
	p.written++
	seq := p.written
	p.items = append(p.items, item{seq: seq, confirm: true})
	p.mu.Unlock()
	kick(p.asked)
	return seq
}

// start gives a sequence number to the entry that begins a leader's term. All frames appended later
// continue that entry. So start returns 0 while the queue still has frames that continue an earlier
// entry.
func (p *proposals) start() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 {
		return 0
	}
	p.written++
	p.taken = p.written
	p.advance()
	return p.written
}

// lastTaken returns the last sequence number that was given to Raft. The next entry continues it.
func (p *proposals) lastTaken() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.taken
}

// last returns the highest sequence number.
func (p *proposals) last() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.written
}

// take returns the next entry to propose; ok is false if there is none.
func (p *proposals) take(proposer uint64) (e store.Entry, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		return store.Entry{}, false
	}
	next := p.queue[0]
	e = store.Entry{Kind: store.EntryFrames, Proposer: proposer, Prev: p.taken, Last: next.last, Ops: next.ops}
	if e.Last <= e.Prev {
		panic("cluster: an entry that no replica could apply") // no replica can go on after it
	}
	for i := range p.items {
		if it := &p.items[i]; it.seq <= e.Last && !it.confirm && !it.closed {
			it.sent = true
		}
	}
	p.taken = e.Last
	p.queued.Add(store.EntryHeader - int64(len(next.ops)))
	p.queue = slices.Delete(p.queue, 0, 1)
	if len(p.queue) > 0 {
		kick(p.work)
	}
	return e, true
}

// done settles everything up to seq, the number of a frame that was committed. This also confirms
// the confirmations with lower numbers.
func (p *proposals) done(seq uint64) {
	p.mu.Lock()
	for i := range p.items {
		if p.items[i].seq > seq {
			break
		}
		p.items[i].answered, p.items[i].closed = true, true
	}
	moved := p.advance()
	p.mu.Unlock()
	if moved {
		p.onSettled()
	}
}

// confirmed settles the confirmations up to seq.
func (p *proposals) confirmed(seq uint64) {
	p.mu.Lock()
	for i := range p.items {
		if it := &p.items[i]; it.seq <= seq && it.confirm {
			it.answered, it.closed = true, true
		}
	}
	moved := p.advance()
	p.mu.Unlock()
	if moved {
		p.onSettled()
	}
}

// unconfirmed returns the highest sequence number of an open confirmation.
func (p *proposals) unconfirmed() (seq uint64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, it := range slices.Backward(p.items) {
		if it.confirm && !it.closed {
			return it.seq, true
		}
	}
	return 0, false
}

// cut ends a leader's term. It refuses all frames that were not given to Raft, and all
// confirmations.
func (p *proposals) cut() {
	p.close(func(it *item) bool { return it.confirm || !it.sent }, journal.ErrRefused)
}

// lose refuses all open items up to seq, because they are not in the log.
func (p *proposals) lose(seq uint64) {
	p.close(func(it *item) bool { return it.seq <= seq }, journal.ErrRefused)
}

// doubt answers all open items up to seq, and everything that saw their changes, with
// journal.ErrInDoubt. A frame that was given to Raft is answered but not closed, because it may
// still be committed.
func (p *proposals) doubt(seq uint64) {
	p.mu.Lock()
	found := false
	for i := range p.items {
		it := &p.items[i]
		if it.seq > seq {
			break
		}
		if found = found || !it.answered; found {
			p.answer(it, journal.ErrInDoubt)
		}
	}
	moved := p.advance()
	p.mu.Unlock()
	if moved {
		p.onSettled()
	}
}

// close gives the matching items the fate err. When a frame is lost, everything after it is lost
// too, even if it was confirmed, because it saw changes that never happened.
func (p *proposals) close(match func(*item) bool, err error) {
	p.mu.Lock()
	lost := false
	for i := range p.items {
		it := &p.items[i]
		if !lost && (it.closed || !match(it)) {
			continue
		}
		p.dirty = p.dirty || !it.closed && !it.confirm
		lost = lost || !it.closed && !it.confirm
		it.closed = true
		p.answer(it, err)
	}
	if len(p.queue) > 0 && !p.open(p.queue[0].last) { // a lost frame in the queue loses the whole queue
		clear(p.queue)
		p.queue = p.queue[:0]
		p.queued.Store(0)
	}
	moved := p.advance()
	p.mu.Unlock()
	if moved {
		p.onSettled()
	}
}

// answer gives an item the fate err, unless its replies were sent already.
func (p *proposals) answer(it *item, err error) {
	it.answered = true
	if !it.noted && it.seq > p.settled.Load() {
		it.noted = true
		p.note(it.seq, err)
	}
}

func (p *proposals) open(seq uint64) bool {
	i, found := slices.BinarySearchFunc(p.items, seq, func(it item, seq uint64) int {
		return int(int64(it.seq - seq))
	})
	return found && !p.items[i].closed
}

// note records that the item seq was not done, and why. seq is higher than all sequence numbers
// recorded before.
func (p *proposals) note(seq uint64, err error) {
	if err == journal.ErrInDoubt {
		p.doubted.Add(1)
	} else {
		p.refused.Add(1)
	}
	if n := len(p.fates); n > 0 && p.fates[n-1].err == err && p.fates[n-1].last+1 == seq {
		p.fates[n-1].last = seq
	} else {
		p.fates = append(p.fates, fate{seq, seq, err})
		slices.SortFunc(p.fates, func(a, b fate) int { return int(int64(a.first - b.first)) })
	}
	p.lostUpTo.Store(max(p.lostUpTo.Load(), seq))
}

// advance drops closed items and raises settled. It reports whether settled has grown.
func (p *proposals) advance() bool {
	upTo := p.written
	for _, it := range p.items {
		if !it.answered {
			upTo = it.seq - 1
			break
		}
	}
	dirty := p.dirty
	p.items = slices.DeleteFunc(p.items, func(it item) bool { return it.closed && it.seq <= upTo })
	p.notifyWaiters(dirty)
	if upTo <= p.settled.Load() {
		return false
	}
	p.settled.Store(upTo)
	return true
}

// notifyWaiters notifies each waiter in p.awaited whose frames all have a known fate. Once a frame
// is lost, it notifies all waiters that their frames were not done.
func (p *proposals) notifyWaiters(dirty bool) {
	p.awaited = slices.DeleteFunc(p.awaited, func(m *fateWaiter) bool {
		if !dirty && p.pending(m.seq) {
			return false
		}
		m.done <- !dirty
		return true
	})
}

// pending reports whether a frame up to seq is open.
func (p *proposals) pending(seq uint64) bool {
	for _, it := range p.items {
		if it.seq > seq {
			return false
		}
		if !it.confirm && !it.closed {
			return true
		}
	}
	return false
}

// await returns an awaited for everything up to the last frame appended. It closes the entry of
// that frame to further frames, so that a snapshot can end with this entry. open is the sequence
// number of the last frame if its fate is not known, else 0.
func (p *proposals) await() (m *fateWaiter, open uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m = &fateWaiter{seq: p.written, done: make(chan bool, 1)}
	if n := len(p.queue); n > 0 {
		p.queue[n-1].ends = true
	}
	for _, it := range p.items {
		if !it.confirm && !it.closed {
			open = it.seq
		}
	}
	p.awaited = append(p.awaited, m)
	p.notifyWaiters(p.dirty)
	return m, open
}

// fate implements journal.Journal's Settled.
func (p *proposals) fate(seq uint64) (settled bool, err error) {
	if seq > p.settled.Load() {
		return false, nil
	}
	if seq > p.lostUpTo.Load() {
		return true, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range slices.Backward(p.fates) {
		if f.first <= seq && seq <= f.last {
			return true, f.err
		}
	}
	return true, nil
}

// unclean reports whether the state may contain frames that are not committed yet or never will be.
func (p *proposals) unclean() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dirty {
		return true
	}
	for _, it := range p.items {
		if !it.confirm && !it.closed {
			return true
		}
	}
	return false
}

// mustRebuild reports whether the state has to be built again now: it contains frames that will
// never be in the log, and no other frame is open any more.
func (p *proposals) mustRebuild() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dirty && !p.pending(p.written)
}

// clean notes that the state was built again, so that all its changes are committed.
func (p *proposals) clean() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dirty = false
}
