package aof

import "time"

const (
	// syncWeight sets the weight of the newest sync in the average duration: 1/syncWeight.
	syncWeight = 8
	// maxSample caps the duration of one sync before it enters the average, so that a slow sync is
	// soon forgotten. The cap is in multiples of InlineSyncLimit.
	maxSample = 4
	// unwatchedBytes is the largest write that is made without telling Go's scheduler.
	unwatchedBytes = 64 << 10
)

// timed adds the duration of a sync to the average. The caller holds syncMu, or is the only
// goroutine that syncs.
func (l *Log) timed(took time.Duration) {
	took = min(took, maxSample*l.opts.InlineSyncLimit)
	old := l.average.Load()
	l.average.Store(old + (int64(took)-old)/syncWeight)
}

// quick reports whether syncs are so quick that waiting for one costs less than switching to other
// work.
func (l *Log) quick() bool { return l.average.Load() <= int64(l.opts.InlineSyncLimit) }

// unwatchedFile is a File whose writes and syncs can be made without telling Go's scheduler.
//
// Go watches calls that may block, so that other goroutines can use the processor meanwhile. For a
// sync of 0.1 ms this costs more than the sync itself: a watching thread wakes up, and another
// thread takes over and finds nothing to do. So a node with little work and a quick disk bypasses
// the scheduler. If its disk suddenly hangs, the whole process hangs as if it had been stopped, and
// the other nodes elect a leader.
type unwatchedFile interface {
	WriteUnwatched(b []byte, off int64) error
	SyncUnwatched() error
}

// unwatched returns the file of a segment if it is to be used without telling Go's scheduler, else
// nil.
func (l *Log) unwatched(s *segment) unwatchedFile {
	if l.opts.Calm == nil || !l.quick() || !l.opts.Calm() {
		return nil
	}
	f, _ := s.file.(unwatchedFile)
	return f
}
