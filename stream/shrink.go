package stream

import "github.com/streamd/streamd/internal/btrees"

// Shrink leaves a buffer alone if its unused bytes are at most 1/unusedShare of the entries, or at
// most minBlock. So it copies nothing in large streams, and its cost is linear in small ones.
const unusedShare = 16

// Shrink frees the unused room that is large for the size of the stream: spare blocks, the end of
// the tail, and the part of a page whose delayed entries were taken. Call it when entries have
// moved, because nothing can refuse that. It changes only SizeBytes, which is no part of the state.
func (s *Stream) Shrink() {
	allowed := max((s.packed+s.DelayedBytes())/unusedShare, minBlock)
	if s.spareBytes() > allowed {
		s.discard(s.spare[0])
		s.discard(s.spare[1])
		s.spare = [2]*block{}
	}
	if b := s.tail; b != nil && int64(cap(b.buf)-len(b.buf)) > allowed {
		s.refit(b, len(b.buf)+int(allowed/2))
	}
	if s.ext != nil && s.ext.delayed.n > 0 {
		q := &s.ext.delayed
		if x, _ := btrees.Of(q.pages).Min(); int64(x.page.start) > allowed {
			q.rebuild(x, 0)
		}
	}
}

func (s *Stream) spareBytes() (bytes int64) {
	for _, b := range &s.spare {
		if b != nil {
			bytes += b.memory()
		}
	}
	return bytes
}
