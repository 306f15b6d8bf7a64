package aof

import "time"

// A segment that was filled with zeros saves each sync the file system's own writes: 60 µs without
// a journal, 300 µs with one on a loop device, and more on a slower disk. But the disk has to write
// the whole log twice.
const (
	// fillBelow is how much each sync may write, on average, for zeros to pay.
	fillBelow = 128 << 10
	// fillRate is how many bytes of zeros a second a node accepts while its syncs are quick: a
	// twentieth of the 125 MB that a small cloud volume writes.
	fillRate = 6 << 20
)

// segmentUse describes how a segment was written.
type segmentUse struct {
	bytes int64
	took  time.Duration
	syncs int64
	quick int64 // syncs that took at most InlineSyncLimit
}

// zerosPay reports whether the next segment should be filled with zeros, if it is used like this
// one. A quick sync is most of a single server's write, but only a small part of a replicated one.
func (u segmentUse) zerosPay(replicated bool) bool {
	if u.bytes > fillBelow*max(u.syncs, 1) {
		return false
	}
	fast := u.bytes > firstSegmentBytes && float64(u.bytes) > fillRate*u.took.Seconds()
	quickDisk := u.quick > u.syncs/10 // the others may have waited for a processor
	return !replicated || !fast || !quickDisk
}

// noteSync counts a sync of the segment that is written to.
func (s *spare) noteSync(quick bool) {
	s.use.syncs++
	if quick {
		s.use.quick++
	}
}

// noteFull decides about the next spare when a segment ends with so many bytes.
func (s *spare) noteFull(bytes int64, now time.Time, replicated bool) {
	s.use.bytes = bytes
	s.use.took = now.Sub(s.began)
	s.noZeros = !s.use.zerosPay(replicated)
	s.use = segmentUse{}
	s.began = now
}
