// Package timedlock has a mutex that knows how long it was held, and how long goroutines waited for
// it.
package timedlock

import (
	"sync"
	"time"
)

const (
	// sampleEvery is about how often a busy Mutex times a critical section.
	sampleEvery = time.Millisecond
	// sparsest is the largest Mutex.shift.
	sparsest = 6
)

// Mutex is a sync.Mutex that times every wait and a random sample of the critical sections. The
// sample shrinks from all sections to one in 64 as they become more frequent. The zero value is
// unlocked.
type Mutex struct {
	mu           sync.Mutex // also guards the other fields
	timing       bool       // this critical section is in the sample
	shift        uint8      // one section in 1<<shift is timed, and counts that many times
	frequent     bool       // this sample began soon after the previous one
	random       uint32
	began        time.Time // start of the newest sample
	held, waited time.Duration
}

// Lock implements sync.Locker.
func (m *Mutex) Lock() {
	if !m.mu.TryLock() {
		asked := time.Now()
		m.mu.Lock()
		m.waited += time.Since(asked)
	}
	// Callers hold the lock in fixed patterns, so a counter would always choose the same caller.
	m.random = m.random*1664525 + 1013904223
	m.timing = m.random>>(32-m.shift) == 0
	if m.timing {
		now := time.Now()
		m.frequent, m.began = now.Sub(m.began) < sampleEvery, now
	}
}

// Unlock implements sync.Locker.
func (m *Mutex) Unlock() {
	if m.timing {
		m.held += time.Since(m.began) << m.shift
		if m.frequent {
			m.shift = min(m.shift+1, sparsest)
		} else {
			m.shift = max(m.shift, 1) - 1
		}
	}
	m.mu.Unlock()
}

// Times returns an estimate of how long the lock was held, and the sum of all waits. It leaves out
// the current critical section. The caller holds the lock.
func (m *Mutex) Times() (held, waited time.Duration) { return m.held, m.waited }
