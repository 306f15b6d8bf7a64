package spill

import "github.com/streamd/streamd/server/internal/room"

// Programs reach a Spiller through the executor, so the methods of earlier releases stay.

type releasedDisk interface {
	Stage() room.Stage
	Full() bool
	Scarce() bool
	NearReserve() bool
	Reserve() int64
	LendsToRecords() bool
	SaveEarly()
}

// ReserveSpent reports whether the stage is at least room.Overfull.
func (s *Spiller) ReserveSpent() bool { return s.options.Disk.Stage() >= room.Overfull }

// ExcessFinished returns how many bytes of finished entries should go, on a node with bundles or on
// one without.
func (s *Spiller) ExcessFinished() (bundled, resident int64) {
	if s.bundled {
		return s.options.Payment.Due(), 0
	}
	return 0, s.options.Payment.Due()
}

// WantedBytes returns the first result of ExcessFinished.
func (s *Spiller) WantedBytes() int64 {
	bundled, _ := s.ExcessFinished()
	return bundled
}
