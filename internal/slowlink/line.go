package slowlink

import (
	"sync"
	"time"
)

// Shape describes a Line. The zero value passes everything on at once.
type Shape struct {
	Delay         time.Duration // one way
	BitsPerSecond int64         // 0: no limit
}

// Line is one direction of a link. All connections that use it share its bandwidth. The zero value
// is ready for use.
type Line struct {
	mu    sync.Mutex // guards the fields below
	shape Shape
	free  time.Time // when the line has sent all bytes so far
	bytes int64
}

// Set changes the shape for the bytes that are not yet on their way.
func (l *Line) Set(s Shape) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shape = s
}

// Bytes returns how many bytes the line has taken.
func (l *Line) Bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes
}

// schedule queues bytes, and returns when the last of them is sent and when it arrives.
func (l *Line) schedule(now time.Time, bytes int) (sent, arrives time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytes += int64(bytes)
	if l.free.Before(now) {
		l.free = now
	}
	if l.shape.BitsPerSecond > 0 {
		l.free = l.free.Add(time.Duration(8*bytes) * time.Second / time.Duration(l.shape.BitsPerSecond))
	}
	return l.free, l.free.Add(l.shape.Delay)
}
