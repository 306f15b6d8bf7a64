package flow

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Lowest returns the lowest id that is pending, or unread up to Looked. It returns stream.MaxID if
// there is none.
func (s *State) Lowest() stream.ID {
	lowest := stream.MaxID
	if oldest, ok := s.Oldest(); ok {
		lowest = oldest
	}
	if t, ok := btrees.Of(s.pending).Min(); ok && t.id.Less(lowest) {
		lowest = t.id
	}
	return lowest
}

// Timed reports whether the result of NeedsWake may depend on the time.
func (s *State) Timed() bool {
	return btrees.Of(s.asleep).Len() > 0 || s.rate.firstEnd() != Never || s.keyRates.firstEnd() != Never
}

// AllHeld reports whether consumers own all pending entries, so that none waits for a retry.
func (s *State) AllHeld() bool { return s.held == int64(btrees.Of(s.pending).Len()) }

// PassTo calls Pass, in effect, for all entries from Looked up to id. It reports whether earlier
// entries are unread.
func (s *State) PassTo(id stream.ID) (unread bool) {
	s.markRead(id)
	return s.unread.n > 0
}
