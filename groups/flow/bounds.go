package flow

import (
	"math/bits"

	"github.com/streamd/streamd/internal/btrees"
)

// These limits bound the index of a stream with bundles. They decide how far a flow scans, so
// replicas must agree on them. That is why they count content instead of memory.
const (
	// maxAhead is how many listed entries are enough, as long as one of them is deliverable.
	maxAhead = 1 << 14
	// A flow lists minKeys ready keys, and one more for each dataPerKey bytes of the stream.
	minKeys    = 256
	dataPerKey = 16 << 10
	// maxIndexBytes bounds the search for a key that is ready, or whose turn it is.
	maxIndexBytes = 32 << 20
	keyBytes      = 80
)

// EnoughKeys reports whether the flow lists as many ready keys as a stream of this size allows.
func (s *State) EnoughKeys(dataBytes int64) bool {
	return int64(btrees.MapOf(&s.ready).Len()) >= minKeys+dataBytes/dataPerKey
}

// Enough reports whether the flow has scanned far enough, and can leave further entries to its
// readers.
func (s *State) Enough(dataBytes int64) bool {
	return s.IndexFull() || s.EnoughKeys(dataBytes) ||
		!s.rules.Turns && s.unread.n-s.unlinked >= maxAhead && btrees.MapOf(&s.ready).Len() > 0
}

// IndexFull reports whether the flow should link no further entry, even if none is deliverable.
func (s *State) IndexFull() bool {
	linked := s.unread.n - s.unlinked
	if s.rules.KeyField == "" { // no entry can overtake another
		return linked >= maxAhead
	}
	keys := min(int64(s.keys.n), linked)
	entryBits := int64(24 + 2*bits.Len64(uint64(keys)))
	return linked*entryBits/8+keys*keyBytes >= maxIndexBytes
}
