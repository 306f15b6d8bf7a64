package aof

import "time"

// A log that grows by hundreds of megabytes a second would fill the kernel's cache with pages that
// nobody reads, and the appender would spend most of its time waiting for fresh ones. So the kernel
// is told to write such a log at once and to use its pages again. This is only advice: durability
// still comes from syncs alone. A slower log stays in the cache, for a quick restart.
const (
	behindBytes  = 8 << 20               // bytes appended between two hints to the kernel
	behindWithin = 32 * time.Millisecond // a log is fast if it grows by behindBytes within this time
	// behindSegments is how many segments the advice covers. The kernel keeps pages that are not on
	// the disk yet, so it has to be told again.
	behindSegments = 3
	// behindTail is how many bytes before the tail stay in the cache, because the next frame may go
	// into the same pages.
	behindTail = 2 << 20
)

// evicter is a File whose pages can be taken out of the kernel's cache.
type evicter interface {
	// Evict drops the pages before end that are on the disk, and begins to write the others.
	Evict(end int64)
}

// writeBehind measures how fast the log grows. Guarded by Log.mu.
type writeBehind struct {
	bytes int // bytes appended since the time `since`
	since time.Time
	busy  bool // a goroutine advises the kernel
}

// noteGrowth counts an appended frame, and advises the kernel if that is due. The caller holds mu.
func (l *Log) noteGrowth(bytes int) {
	w := &l.behind
	w.bytes += bytes
	if w.bytes < behindBytes {
		return
	}
	now := l.opts.Now()
	fast := now.Sub(w.since) <= behindWithin
	w.bytes, w.since = 0, now
	if _, can := l.last().file.(evicter); !can || !fast || w.busy {
		return
	}
	var newest []segment
	for _, s := range l.segments[max(len(l.segments)-behindSegments, 0):] {
		newest = append(newest, segment{name: s.name, tail: max(s.tail, s.size)})
	}
	// Beyond its size a segment has no blocks yet. Allocating them would lock the appender out.
	newest[len(newest)-1].tail = min(l.last().tail-behindTail, l.last().size)
	w.busy = true
	l.spawned.Go(func() { l.evict(newest) })
}

// evict advises the kernel about segments up to their tails. It opens them itself, so that no lock
// is held while the disk is slow.
func (l *Log) evict(segments []segment) {
	for _, s := range segments {
		f, err := l.fs.Open(l.path(s.name), false)
		if err != nil {
			continue // a snapshot may have replaced the segment
		}
		if e, ok := f.(evicter); ok && s.tail > 0 {
			e.Evict(s.tail)
		}
		_ = f.Close() // nothing was written through it
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.behind.busy = false
}
