package flow

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Upcoming guesses the entries of the next n deliveries, so that their blocks can be loaded
// together. keys is about how many keys are served side by side.
func (s *State) Upcoming(n int) (ids []stream.ID, keys int) {
	btrees.Of(s.retries).Scan(func(r retry) bool {
		ids = append(ids, r.id)
		return len(ids) < n
	})
	ready := btrees.MapOf(&s.ready)
	ready.Scan(func(rank uint64, _ struct{}) bool {
		number := s.keyAt(rank)
		if first, ok := s.firstReturned(number); ok && first.stage == due {
			ids = append(ids, first.id)
		}
		k, depth := s.keys.get(number), int64((n-1)/ready.Len()+1)
		if limit := s.MostHeld(k.key); limit > 0 {
			depth = min(depth, limit)
		}
		ids = s.appendChain(ids, k, depth)
		return len(ids) < n
	})
	ids = s.AppendUnlinked(ids, n)
	if s.rules.Turns {
		return ids, s.keys.n
	}
	return ids, min(s.keys.n, int(s.held)+n)
}

// AppendUnlinked appends the first unread entries whose keys are not known, until ids has n.
func (s *State) AppendUnlinked(ids []stream.ID, n int) []stream.ID {
	for at, id := s.unread.from(s.linkFrom); at != 0 && len(ids) < n; at, id = s.unread.from(at + 1) {
		ids = append(ids, id)
	}
	return ids
}

// keyAt returns the key of an item of s.ready.
func (s *State) keyAt(rank uint64) keyNumber {
	if s.rules.Turns {
		return keyNumber(rank % (1 << numberBits))
	}
	_, n := s.unread.get(rank)
	return n
}

// appendChain follows up to n links of a key, and appends the unread entries on the way.
func (s *State) appendChain(ids []stream.ID, k *record, n int64) []stream.ID {
	for at := k.head; at != 0 && n > 0; at, n = s.unread.following(at), n-1 {
		if id, key := s.unread.get(at); key != keyDeleted {
			ids = append(ids, id)
		}
	}
	return ids
}
