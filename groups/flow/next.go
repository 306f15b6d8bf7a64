package flow

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// priority orders the keys that are ready for delivery. The zero value means that the key waits.
type priority struct {
	// rank is the key's item in State.ready. Without turns it is the position of the key's first
	// unread entry. With turns it is the key's turn, followed by numberBits bits of its number.
	rank uint64
	// retry is the key's item in State.retries, if isRetry is set. Without turns, retries go first.
	retry   retry
	isRetry bool
}

const (
	numberBits = 30
	// servedBit is set in the turn of a key that was served, so new keys go before it.
	servedBit = 1 << (63 - numberBits)
	// maxTicks is the tick count at which turns are reset. One op cannot use up the ticks above it.
	maxTicks = servedBit / 4 * 3
	// One in every fairEvery deliveries goes to the key that has waited longest, even if new keys
	// wait.
	fairEvery = 10
)

// ordered reports whether the entries of a key are delivered one at a time, in id order.
func (s *State) ordered(key Key) bool { return s.rules.Order && key != NoKey }

// MostHeld returns how many entries of a key consumers may own at once, 0 if there is no limit.
func (s *State) MostHeld(key Key) int64 {
	switch {
	case key == NoKey:
		return 0
	case s.rules.Order:
		return 1
	}
	return s.rules.KeyPending
}

// withinLimits reports whether the limits of a key allow another delivery.
func (s *State) withinLimits(key Key, held uint32) bool {
	limit, rate := s.MostHeld(key), s.rules.KeyRate.N
	return (limit == 0 || int64(held) < limit) && (rate == 0 || s.keyRates.total(key) < rate)
}

// priorityOf decides whether a key is ready, and its order. All options about keys take effect
// here.
func (s *State) priorityOf(n keyNumber, k *record) priority {
	first, hasBack := s.firstReturned(n)
	isRetry := hasBack && first.stage == due
	hasNew := k.waiting > 0 && (!hasBack || !s.ordered(k.key))
	switch {
	case !isRetry && !hasNew, !s.withinLimits(k.key, k.held):
		return priority{}
	case s.rules.Turns:
		return priority{rank: k.turn<<numberBits | uint64(n)}
	case isRetry:
		return priority{retry: retry{first.dueMS, first.id}, isRetry: true}
	}
	return priority{rank: k.head}
}

// refile moves a changed key from the priority `was` to its new priority. It removes the record of
// a key that has no entries left.
func (s *State) refile(n keyNumber, k *record, was priority) {
	if is := s.priorityOf(n, k); is != was {
		if was.isRetry {
			btrees.Of(s.retries).Delete(was.retry)
		} else if was.rank != 0 {
			btrees.MapOf(&s.ready).Delete(was.rank)
		}
		if is.isRetry {
			btrees.Of(s.retries).Set(is.retry)
		} else if is.rank != 0 && k.turn == servedBit|s.ticks {
			btrees.MapOf(&s.ready).Load(is.rank, struct{}{}) // the key goes last
		} else if is.rank != 0 {
			btrees.MapOf(&s.ready).Set(is.rank, struct{}{})
		}
		s.freed = s.freed || was == priority{}
	}
	if k.waiting == 0 && k.held == 0 {
		if _, hasBack := s.firstReturned(n); !hasBack {
			s.keys.remove(n)
		}
	}
}

// HasRoom reports whether the limits of the whole group allow another delivery.
func (s *State) HasRoom() bool {
	return !s.Full() && (s.rules.Rate.N == 0 || s.rate.total(NoKey) < s.rules.Rate.N)
}

// Full reports whether MAXPENDING is reached.
func (s *State) Full() bool { return s.rules.MaxPending > 0 && s.held >= s.rules.MaxPending }

// Choice is an entry that may be delivered.
type Choice struct {
	ID    stream.ID
	Retry bool // the entry is pending

	at     uint64    // position of an entry in the list of unread entries, else 0
	number keyNumber // 0: look the key up
	key    Key
}

// Next returns the entry to deliver next, among the pending entries and those that were scanned. It
// changes nothing.
func (s *State) Next() (c Choice, ok bool) {
	if !s.rules.On() {
		c.at, c.ID = s.unread.from(0)
		return c, c.at != 0
	}
	if first, ok := btrees.Of(s.retries).Min(); ok {
		t, _ := btrees.Of(s.pending).Get(tracked{id: first.id})
		return Choice{ID: t.id, Retry: true, number: t.key}, true
	}
	if c.at, _, ok = btrees.MapOf(&s.ready).Min(); !ok {
		return c, false
	}
	if s.rules.Turns {
		n := s.whoseTurn(c.at)
		if first, hasBack := s.firstReturned(n); hasBack && first.stage == due {
			return Choice{ID: first.id, Retry: true, number: n}, true
		}
		c.at = s.keys.get(n).head
	}
	c.ID, c.number = s.unread.get(c.at)
	return c, true
}

// NextTurns fills buf with the first unread entries of the keys whose turns come next, and returns
// the part that it has filled. The length of buf is at most stream.SeekerIDs. The keys must take
// turns.
func (s *State) NextTurns(buf []stream.ID) []stream.ID {
	var heads [stream.SeekerIDs]uint64
	n := 0
	btrees.MapOf(&s.ready).Scan(func(rank uint64, _ struct{}) bool {
		if n == len(buf) {
			return false
		}
		heads[n] = s.keys.get(keyNumber(rank % (1 << numberBits))).head
		if heads[n] == 0 {
			return false // the key has only a retry
		}
		n++
		return true
	})
	s.unread.getAll(heads[:n], buf)
	return buf[:n]
}

// whoseTurn returns the key to serve next. rank is the first item of s.ready.
func (s *State) whoseTurn(rank uint64) keyNumber {
	const firstServed = servedBit << numberBits
	if s.served == fairEvery-1 && rank < firstServed {
		btrees.MapOf(&s.ready).Ascend(firstServed, func(other uint64, _ struct{}) bool {
			rank = min(rank, other-firstServed)
			return false
		})
	}
	return keyNumber(rank % (1 << numberBits))
}

// Admit reports whether the entry after Looked may be delivered at once, without being added first.
// Call it only if Next returns nothing and all entries are linked.
func (s *State) Admit(id stream.ID, key Key) (c Choice, ok bool) {
	c = Choice{ID: id, key: key, number: s.keys.find(key)}
	if c.number == 0 {
		return c, s.withinLimits(key, 0)
	}
	k := s.keys.get(c.number)
	_, hasBack := s.firstReturned(c.number)
	return c, k.waiting == 0 && (!hasBack || !s.ordered(key)) && s.withinLimits(key, k.held)
}

// Skip marks an unread entry as read without delivering it.
func (s *State) Skip(c Choice) {
	s.markRead(c.ID)
	if c.at != 0 {
		s.removeUnread(c.at)
	}
}

// Pass marks the unread entry id as read, as Skip does for an entry that Next has chosen.
func (s *State) Pass(id stream.ID) {
	c := Choice{ID: id}
	if !s.looked.Less(id) {
		c.at = s.unread.find(id)
	}
	s.Skip(c)
}

func (s *State) markRead(id stream.ID) {
	if s.looked.Less(id) {
		s.looked = id
	}
	if s.highest.Less(id) {
		s.highest = id
	}
}

// Deliver records the delivery of the entry that Next or Admit has just returned. If held is false,
// the entry does not become pending.
func (s *State) Deliver(c Choice, nowMS int64, held bool) {
	if !s.rules.On() {
		s.Skip(c)
		return
	}
	n, k := c.number, (*record)(nil)
	if n != 0 {
		k = s.keys.own(n)
	} else {
		n, k = s.keys.add(c.key) // keys that take turns are never admitted
	}
	was := s.priorityOf(n, k)
	if !c.Retry {
		s.markRead(c.ID)
	}
	if c.at != 0 {
		s.dequeue(k)
	}
	if s.rules.Turns {
		s.ticks, s.served = s.ticks+1, (s.served+1)%fairEvery
		k.turn = servedBit | s.ticks
	}
	s.count(k.key, nowMS)
	t, old, replaced := tracked{id: c.ID, key: n}, tracked{}, false
	if held {
		old, replaced = btrees.Of(s.pending).SetHint(t, s.hint(&s.delivered))
		s.enter(t, k)
	}
	s.refile(n, k, was)
	if replaced {
		s.withdraw(old)
	}
}
