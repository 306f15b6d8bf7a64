package main

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	// logWriteTimeout is how long a goroutine waits for its line to be written.
	logWriteTimeout = time.Second
	// maxQueuedLines bounds the lines that wait for a stalled output. Further lines are lost.
	maxQueuedLines = 10_000
)

// logQueue keeps a stalled output from stopping the goroutines that log. While the output works,
// a line is written when Write returns, so a crash does not lose it.
type logQueue struct {
	out io.Writer

	mu      sync.Mutex // guards the fields below
	lines   [][]byte
	drained chan struct{} // closed when all lines are written; nil: they are
}

// Write implements io.Writer. A slog handler writes one line at a time, so an earlier line that is
// still queued is overdue, and Write does not wait behind it.
func (q *logQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	if len(q.lines) < maxQueuedLines {
		q.lines = append(q.lines, bytes.Clone(line))
	}
	idle := q.drained == nil
	if idle {
		q.drained = make(chan struct{})
		go q.drain()
	}
	q.mu.Unlock()
	if idle {
		q.wait(time.After(logWriteTimeout))
	}
	return len(line), nil
}

// wait returns when all lines are written, or when limit fires. limit may be nil.
func (q *logQueue) wait(limit <-chan time.Time) {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-limit:
		}
	}
}

func (q *logQueue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		lines := q.lines
		q.lines = nil
		q.mu.Unlock()
		for _, line := range lines {
			_, _ = q.out.Write(line) // there is nowhere to report it
		}
		q.mu.Lock()
	}
	close(q.drained)
	q.drained = nil
}
