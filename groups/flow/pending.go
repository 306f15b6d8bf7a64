package flow

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Stage says what a pending entry waits for.
type Stage uint8

// The stages.
const (
	Held   Stage = iota // a consumer owns the entry
	Asleep              // the entry waits for its retry time
	Parked              // the entry waits for a claim, or for a stream to take its dead letter
	due                 // the entry was Asleep, and Wake has seen that its time has come
)

// Status is the stage of a pending entry, and for Asleep its retry time.
type Status struct {
	Stage Stage
	DueMS int64
}

// tracked is a pending entry whose key is known.
type tracked struct {
	id    stream.ID
	dueMS int64
	key   keyNumber
	stage Stage
}

func trackedLess(a, b tracked) bool { return a.id.Less(b.id) }

// retry is a pending entry with the time at which it may be delivered again.
type retry struct {
	dueMS int64
	id    stream.ID
}

func retryLess(a, b retry) bool { return a.dueMS < b.dueMS || a.dueMS == b.dueMS && a.id.Less(b.id) }

// returnedItem is a pending entry that no consumer owns. The first item of a key is its next retry:
// in a key with order the lowest id, otherwise the most overdue entry.
type returnedItem struct {
	tracked
	orderMS int64
}

func returnedLess(a, b returnedItem) bool {
	if a.key != b.key {
		return a.key < b.key
	}
	return retryLess(retry{a.orderMS, a.id}, retry{b.orderMS, b.id})
}

func (s *State) returnedItemOf(t tracked, k *record) returnedItem {
	switch {
	case s.ordered(k.key):
		return returnedItem{t, 0}
	case t.stage == due:
		return returnedItem{t, t.dueMS}
	}
	return returnedItem{t, Never}
}

// firstReturned returns the first item of a key in s.returned.
func (s *State) firstReturned(n keyNumber) (first tracked, ok bool) {
	if btrees.Of(s.returned).Len() == 0 {
		return first, false
	}
	btrees.Of(s.returned).Ascend(returnedItem{tracked{key: n}, -Never - 1}, func(b returnedItem) bool {
		first, ok = b.tracked, b.key == n
		return false
	})
	return first, ok
}

// enter counts a pending entry of the key k.
func (s *State) enter(t tracked, k *record) {
	if t.stage == Held {
		k.held++
		s.held++
		return
	}
	btrees.Of(s.returned).Set(s.returnedItemOf(t, k))
	if t.stage == Asleep {
		btrees.Of(s.asleep).Set(retry{t.dueMS, t.id})
	}
}

// leave undoes enter.
func (s *State) leave(t tracked, k *record) {
	// The entries of OnlyKey wait without being scanned.
	s.freed = s.freed || k.key == OnlyKey
	if t.stage == Held {
		s.freed = s.freed || s.held == s.rules.MaxPending
		k.held--
		s.held--
		return
	}
	btrees.Of(s.returned).Delete(s.returnedItemOf(t, k))
	if t.stage == Asleep {
		btrees.Of(s.asleep).Delete(retry{t.dueMS, t.id})
	}
}

// withdraw takes an entry that has left s.pending out of the counts.
func (s *State) withdraw(t tracked) {
	k := s.keys.own(t.key)
	was := s.priorityOf(t.key, k)
	s.leave(t, k)
	s.refile(t.key, k, was)
}

// Update records the status of a pending entry, which may be a new one.
func (s *State) Update(id stream.ID, status Status) {
	t, known := btrees.Of(s.pending).Get(tracked{id: id})
	switch {
	case !known:
		s.doubt(id)
	case t.stage != Held || status.Stage != Held:
		k := s.keys.own(t.key)
		was := s.priorityOf(t.key, k)
		s.leave(t, k)
		t.stage, t.dueMS = status.Stage, status.DueMS
		btrees.Of(s.pending).Set(t)
		s.enter(t, k)
		s.refile(t.key, k, was)
	}
}

// doubt marks the key of a pending entry as unknown, so that Untracked returns the entry. It does
// nothing if tracking has yet to reach that entry.
func (s *State) doubt(id stream.ID) {
	if s.rules.On() && (!s.tracking || id.Less(s.trackFrom)) {
		btrees.Of(s.unknown).Set(id)
	}
}

// hint returns h as a search hint. It returns nil if keys take turns and have a backlog: ids are
// then delivered out of order, and a hint would only mislead.
func (s *State) hint(h *btrees.Hint) *btrees.Hint {
	if s.rules.Turns && s.unread.n > s.held {
		return nil
	}
	return h
}

// Forget records that the entry id is not pending any more.
func (s *State) Forget(id stream.ID) {
	if t, known := btrees.Of(s.pending).DeleteHint(tracked{id: id}, s.hint(&s.forgotten)); known {
		s.withdraw(t)
	} else if _, doubted := btrees.Of(s.unknown).Delete(id); doubted {
		s.freed = true
	}
}

// lose stops tracking a pending entry whose data is gone. If the entry is a retry, Untracked
// returns it, so that the group can give it up.
func (s *State) lose(id stream.ID) {
	if t, known := btrees.Of(s.pending).Delete(tracked{id: id}); known {
		s.withdraw(t)
		if t.stage == Asleep || t.stage == due {
			s.doubt(id)
		}
	}
}

// Tracks reports whether the keys of all pending entries are known.
func (s *State) Tracks() bool { return !s.tracking && btrees.Of(s.unknown).Len() == 0 }

// Untracked takes a pending entry from the list of those that need a call of Track.
func (s *State) Untracked() (stream.ID, bool) { return btrees.Of(s.unknown).PopMin() }

// TrackFrom returns the first id of the range in which all pending entries need a call of Track. ok
// is false if there are none.
func (s *State) TrackFrom() (id stream.ID, ok bool) { return s.trackFrom, s.tracking }

// SetTrackFrom sets the results of TrackFrom.
func (s *State) SetTrackFrom(id stream.ID, ok bool) {
	s.trackFrom = id
	s.tracking = ok
	if !ok {
		s.trackFrom = stream.ID{}
	}
}

// Track supplies the key and the status of a pending entry that is not tracked.
func (s *State) Track(id stream.ID, key Key, status Status) {
	s.Forget(id)
	n, k := s.recordOf(key, servedBit)
	was, t := s.priorityOf(n, k), tracked{id, status.DueMS, n, status.Stage}
	btrees.Of(s.pending).Set(t)
	s.enter(t, k)
	s.refile(n, k, was)
}
