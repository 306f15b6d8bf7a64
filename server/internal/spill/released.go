package spill

import "github.com/streamd/streamd/server/internal/room"

// Programs reach a Spiller through the executor, so the methods of release 0.6.0 stay.

// ReserveSpent reports whether the stage is at least room.Overfull.
func (s *Spiller) ReserveSpent() bool { return s.Stage() >= room.Overfull }

// WantedBytes returns the first result of ExcessFinished.
func (s *Spiller) WantedBytes() int64 {
	bundled, _ := s.ExcessFinished()
	return bundled
}
