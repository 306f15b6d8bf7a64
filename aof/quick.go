package aof

import "time"

const (
	// syncWeight sets the weight of the newest sync in the average duration: 1/syncWeight.
	syncWeight = 8
	// maxSample caps the duration of one sync before it enters the average, so that a slow sync is
	// soon forgotten. The cap is in multiples of InlineSyncLimit.
	maxSample = 4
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
