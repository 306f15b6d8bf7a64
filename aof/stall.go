package aof

import (
	"sync"
	"time"
)

// waiters tracks the calls of one kind that are under way.
type waiters struct {
	mu    sync.Mutex // guards the fields below; never held while the disk is used
	count int
	since time.Time // when the first call began, or the last one ended
}

func (w *waiters) enter() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count++
	if w.count == 1 {
		w.since = time.Now()
	}
}

func (w *waiters) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count--
	if w.count > 0 {
		w.since = time.Now()
	}
}

func (w *waiters) waited() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count == 0 {
		return 0
	}
	return time.Since(w.since)
}

// Waiting returns how long calls of Append, or of Sync, have been under way without any of them
// returning. It does not block, even while the disk stalls.
func (s *Shared) Waiting() time.Duration { return max(s.appends.waited(), s.syncs.waited()) }
