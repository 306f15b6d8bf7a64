package flow

import (
	"math"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// Never is the due time of an event that no timer triggers.
const Never = math.MaxInt64

// State is the flow control state of one consumer group.
//
// Looked is the scan cursor. Entries above it are unread. Entries up to it are unread only if they
// are in the list `unread`. If the options are switched off, that list is all that remains.
type State struct {
	rules policy.Flow

	unread  unread
	looked  stream.ID
	highest stream.ID // highest entry that was read

	keyState
	rate     window // rate limit of the whole group; its only key is NoKey
	keyRates window

	freed bool // see TakeFreed
}

// keyState is the part of a State that Restart drops.
type keyState struct {
	keys     keyTable
	linkFrom uint64 // unread entries from this position on are not linked to their keys
	unlinked int64  // number of such entries

	pending  *btrees.Tree[tracked]      // pending entries that are still in the stream
	returned *btrees.Tree[returnedItem] // pending entries that no consumer is processing, by key
	asleep   *btrees.Tree[retry]        // pending entries that wait for their retry time
	held     int64
	// Entries are mostly delivered and acknowledged in id order, so hints save most searches.
	delivered, forgotten btrees.Hint

	// Pending entries from trackFrom on, if tracking is set, and those in unknown may be missing
	// from pending. Nothing is delivered until their keys are known.
	tracking  bool
	trackFrom stream.ID
	unknown   *btrees.Tree[stream.ID]

	ready   btrees.Map[uint64, struct{}] // see priority.rank
	retries *btrees.Tree[retry]          // see priority.retry
	ticks   uint64                       // last value given to a record.turn
	served  uint64                       // deliveries since the last one to the key that waited longest
}

// Estimates of the memory of a State without content, and of the items of its trees.
const (
	stateBytes = 1536
	itemBytes  = 56
	rankBytes  = 17
)

// New returns the State of a group that has read up to last. It has no options yet.
func New(last stream.ID) *State {
	s := &State{unread: newUnread(0), looked: last, highest: last, rate: newWindow(), keyRates: newWindow()}
	s.Restart()
	return s
}

// Copy returns a State with the same content. s must not change afterwards.
func (s *State) Copy() *State {
	c := *s
	c.unread, c.keys, c.rate, c.keyRates = s.unread.copy(), s.keys.copy(), s.rate.copy(), s.keyRates.copy()
	c.pending, c.returned, c.asleep = btrees.Copy(s.pending), btrees.Copy(s.returned), btrees.Copy(s.asleep)
	c.unknown, c.retries, c.ready = btrees.Copy(s.unknown), btrees.Copy(s.retries), *btrees.CopyMap(&s.ready)
	return &c
}

// SizeBytes estimates the memory of s.
func (s *State) SizeBytes() int64 {
	items := btrees.Of(s.pending).Len() + btrees.Of(s.returned).Len() + btrees.Of(s.asleep).Len() +
		btrees.Of(s.unknown).Len() + btrees.Of(s.retries).Len()
	return stateBytes + s.unread.bytes + s.keys.sizeBytes() + s.rate.sizeBytes() + s.keyRates.sizeBytes() +
		itemBytes*int64(items) + rankBytes*int64(btrees.MapOf(&s.ready).Len())
}

// Rules returns the options. The caller must not change them.
func (s *State) Rules() *policy.Flow { return &s.rules }

// SetRules changes the options. If the change affects the priorities of keys, it calls Restart.
func (s *State) SetRules(rules policy.Flow) {
	before := s.rules
	s.rules, s.freed = rules, true
	if rules.Rate.N == 0 {
		s.rate = newWindow()
	}
	if rules.KeyRate.N == 0 || rules.KeyField != before.KeyField {
		s.keyRates = newWindow()
	}
	if rules.On() != before.On() || priorityRules(rules) != priorityRules(before) {
		s.Restart()
	}
}

// priorityRules returns the options that key priorities and the stages of pending entries depend
// on.
func priorityRules(f policy.Flow) policy.Flow {
	f.MaxPending, f.Rate, f.KeyRate.PerMS, f.SingleMS = 0, policy.Limit{}, 0, min(f.SingleMS, 1)
	return f
}

// Restart forgets the keys of all entries, and the turns. The caller supplies the keys again in
// steps, with Track and Link.
func (s *State) Restart() {
	s.unread.forgetLinks()
	s.keyState = keyState{
		keys: keyTable{epoch: s.keys.epoch}, unlinked: s.unread.n, tracking: s.rules.On(),
		pending: btrees.New(trackedLess), returned: btrees.New(returnedLess), asleep: btrees.New(retryLess),
		unknown: btrees.New(stream.ID.Less), retries: btrees.New(retryLess),
	}
}

// Rewind makes all entries above id unread, and all others read.
func (s *State) Rewind(id stream.ID) {
	s.unread, s.looked, s.highest, s.freed = newUnread(s.unread.epoch), id, id, true
	s.Restart()
}

// TakeFreed reports whether a change since the last call may have unblocked a waiting entry.
func (s *State) TakeFreed() (freed bool) {
	freed, s.freed = s.freed, false
	return freed
}

// Looked returns the scan cursor: the id up to which the stream was scanned.
func (s *State) Looked() stream.ID { return s.looked }

// LookFrom moves the scan cursor. The list of unread entries must have no id above id. Call
// Restart before you lower the id.
func (s *State) LookFrom(id stream.ID) {
	if id.Less(s.looked) {
		s.unread.forgetDone()
	}
	s.looked = id
	if id.Less(s.highest) {
		s.highest = id
	}
}

// Highest returns the highest id that was read.
func (s *State) Highest() stream.ID { return s.highest }

// Unread reports whether the entry id is unread, if the stream has it.
func (s *State) Unread(id stream.ID) bool { return s.looked.Less(id) || s.unread.find(id) != 0 }

// Oldest returns the lowest unread id up to Looked.
func (s *State) Oldest() (id stream.ID, ok bool) {
	if s.unread.n == 0 {
		return id, false
	}
	_, id = s.unread.from(0)
	return id, true
}

// NumListed counts the unread entries up to Looked.
func (s *State) NumListed() int64 { return s.unread.n }

// CountAbove counts the unread entries above id and up to Looked.
func (s *State) CountAbove(id stream.ID) int64 { return s.unread.n - s.unread.countUpTo(id) }

// Add records that the next entry of the stream is unread, and has a key. All earlier entries must
// be linked.
func (s *State) Add(id stream.ID, key Key) {
	n, k := s.recordOf(key, 0)
	s.looked = id
	s.enqueue(n, k, s.unread.push(id, n))
}

// NumUnlinked counts the entries up to Looked that are unread and whose keys are not known.
func (s *State) NumUnlinked() int64 { return s.unlinked }

// Unlinked returns the first unread entry whose key is not known.
func (s *State) Unlinked() (id stream.ID, ok bool) {
	if s.unlinked == 0 {
		return id, false
	}
	_, id = s.unread.from(s.linkFrom)
	return id, true
}

// Link supplies the key of the entry that Unlinked returns.
func (s *State) Link(key Key) {
	at, _ := s.unread.from(s.linkFrom)
	n, k := s.recordOf(key, 0)
	p, i := s.unread.ownSlot(at)
	s.unread.setLink(p, i, 0, n)
	s.unlinked--
	s.enqueue(n, k, at)
}

// recordOf returns the record of a key for writing. If it makes a record, the record's turn has the
// given bits.
func (s *State) recordOf(key Key, turnBits uint64) (keyNumber, *record) {
	if n := s.keys.find(key); n != 0 {
		return n, s.keys.own(n)
	}
	n, k := s.keys.add(key)
	if s.rules.Turns {
		s.ticks++
		k.turn = turnBits | s.ticks
	}
	return n, k
}

// enqueue appends the entry at a position to the unread entries of its key.
func (s *State) enqueue(n keyNumber, k *record, at uint64) {
	s.linkFrom = at + 1
	if k.waiting > 0 {
		s.unread.link(k.tail, at)
		k.tail, k.waiting = at, k.waiting+1
		return
	}
	was := s.priorityOf(n, k)
	k.head, k.tail, k.waiting = at, at, 1
	s.refile(n, k, was)
}

// dequeue removes the first unread entry of a key.
func (s *State) dequeue(k *record) {
	k.head, k.waiting = s.unread.remove(k.head), k.waiting-1
	for k.head != 0 && s.unread.deleted > 0 {
		if _, key := s.unread.get(k.head); key != keyDeleted {
			break
		}
		k.head = s.unread.remove(k.head)
	}
}

// removeUnread removes the unread entry at a position.
func (s *State) removeUnread(at uint64) {
	if at >= s.linkFrom {
		s.unread.remove(at)
		s.unlinked--
		return
	}
	_, n := s.unread.get(at)
	k := s.keys.own(n)
	if k.head != at {
		s.unread.markDeleted(at)
		k.waiting--
		return
	}
	was := s.priorityOf(n, k)
	s.dequeue(k)
	s.refile(n, k, was)
}

// Gone records that the stream no longer has the entry id.
func (s *State) Gone(id stream.ID) {
	if at := s.unread.find(id); at != 0 {
		s.removeUnread(at)
	}
	s.lose(id)
}

// NeedsSweep reports whether Sweep has something to do.
func (s *State) NeedsSweep(readTo, goneTo stream.ID) bool {
	if t, ok := btrees.Of(s.pending).Min(); ok && !goneTo.Less(t.id) {
		return true
	}
	oldest, ok := s.Oldest()
	return ok && !readTo.Less(oldest)
}

// Sweep removes the unread entries up to readTo, and records that the stream has no entries up to
// goneTo. It takes at most about `steps` steps, and returns how many are left.
func (s *State) Sweep(readTo, goneTo stream.ID, steps int) (left int) {
	for ; steps > 0; steps-- {
		t, ok := btrees.Of(s.pending).Min()
		if !ok || goneTo.Less(t.id) {
			break
		}
		s.lose(t.id)
	}
	cost := 1
	if s.unlinked == s.unread.n {
		s.unread.dropPagesUpTo(readTo)
		// The rest of the last page costs no steps, because its size depends on the memory layout,
		// and the result must not.
		s.unlinked, cost = s.unread.n, 0
	}
	for ; steps > 0 && s.unread.n > 0 || cost == 0; steps -= cost {
		at, id := s.unread.from(0)
		if at == 0 || readTo.Less(id) {
			break
		}
		s.removeUnread(at)
	}
	return steps
}

// EachWaiting visits the keys that have linked unread entries, with the number of these entries and
// the first of them.
func (s *State) EachWaiting(visit func(key Key, waiting int64, first stream.ID)) {
	s.keys.each(func(_ keyNumber, k *record) {
		if k.waiting > 0 {
			first, _ := s.unread.get(k.head)
			visit(k.key, int64(k.waiting), first)
		}
	})
}
