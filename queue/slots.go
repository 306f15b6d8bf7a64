package queue

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// slots counts the deliveries that a worker has read and not yet settled. Each takes a slot, unless
// it is parked: its result waits for room. Parked deliveries hold up only their own stream. The
// deliveries of stuck handlers hold up nothing.
type slots struct {
	limit   int
	sources []*source
	changed chan struct{} // wakes the one goroutine that waits

	mu          sync.Mutex // guards the fields below, source.held and delivery.parked
	held        map[*delivery]struct{}
	parked      int
	stuck       map[*delivery]struct{} // not in held
	interrupted bool
}

func newSlots(limit int, sources []*source) *slots {
	return &slots{
		limit:   limit,
		sources: sources,
		changed: make(chan struct{}, 1),
		held:    map[*delivery]struct{}{},
		stuck:   map[*delivery]struct{}{},
	}
}

func (s *slots) take(d *delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[d] = struct{}{}
	d.source.held++
}

// vacate frees the slot of a stuck handler, unless its outcome is under way and may refill the slot.
func (s *slots) vacate(d *delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !d.done.Load() {
		delete(s.held, d)
		d.source.held--
		s.stuck[d] = struct{}{}
		s.wake()
	}
}

// release frees the slots of a batch. It parks the deliveries whose results were refused, and
// returns them.
func (s *slots) release(batch []*delivery) (parked []*delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range batch {
		if _, stuck := s.stuck[d]; stuck { // from here on it is like any other
			delete(s.stuck, d)
			s.held[d] = struct{}{}
			d.source.held++
		}
		if d.parked {
			s.parked--
		}
		d.parked = d.refused
		if d.parked {
			s.parked++
			parked = append(parked, d)
		} else {
			delete(s.held, d)
			d.source.held--
		}
	}
	s.wake()
	return parked
}

// wake runs under the mutex.
func (s *slots) wake() {
	if len(s.held)-s.parked < s.limit && len(s.changed) == 0 {
		s.changed <- struct{}{}
	}
}

// interrupt ends the current or the next awaitRoom.
func (s *slots) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupted = true
	if len(s.changed) == 0 {
		s.changed <- struct{}{}
	}
}

// refillable returns the number of slots that a batch has, if all slots are taken and none is
// parked. No read is under way then. Otherwise it returns 0.
func (s *slots) refillable(batch []*delivery) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.held) != s.limit || s.parked > 0 {
		return 0
	}
	for _, d := range batch {
		if _, stuck := s.stuck[d]; !stuck {
			n++
		}
	}
	return n
}

// awaitRoom waits until the worker may read, and returns from which streams and how many messages.
// After an interrupt the count is 0.
func (s *slots) awaitRoom(ctx context.Context) (sources []*source, count int) {
	s.await(ctx, func() bool {
		if s.interrupted {
			s.interrupted = false
			count = 0
			return true
		}
		sources = sources[:0]
		count = s.limit - len(s.held) + s.parked // negative while one batch replaces another
		for _, src := range s.sources {
			if src.held < s.limit {
				sources = append(sources, src)
				count = min(count, s.limit-src.held)
			}
		}
		return count > 0 && len(sources) > 0
	})
	return sources, count
}

// awaitEmpty reports whether all deliveries are settled before ctx ends.
func (s *slots) awaitEmpty(ctx context.Context) bool {
	return s.await(ctx, func() bool { return len(s.held)+len(s.stuck) == 0 })
}

// await reports whether ready, which runs under the mutex, is true before ctx ends.
func (s *slots) await(ctx context.Context, ready func() bool) bool {
	for {
		s.mu.Lock()
		ok := ready()
		s.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
			return false
		}
	}
}

func (s *slots) all() []*delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(slices.Collect(maps.Keys(s.held)), maps.Keys(s.stuck))
}

// running returns the deliveries that have no outcome yet.
func (s *slots) running() []*delivery {
	return slices.DeleteFunc(s.all(), func(d *delivery) bool { return d.done.Load() })
}
