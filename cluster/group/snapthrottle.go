package group

import (
	"io"
	"time"
)

// A sync of the log waits for all data that the disk was given before it. So a snapshot that is
// written at full speed, and synced in large pieces, delays every commit. While the log is in use,
// a snapshot is synced in small pieces, and pauses between them.
const (
	throttlePiece = 512 << 10
	// throttleRate is the speed in bytes a second below which a snapshot is not throttled.
	throttleRate = 32 << 20
	// throttleLead is how many bytes a snapshot must write for each byte that the log grows.
	throttleLead = 4
	// A snapshot makes no more pauses after maxPauseTime, because a backup or a split may wait for
	// it. Nor does it once the log has grown by maxPauseGrowth: it retains what clients delete
	// meanwhile, and 64 MiB of that turn back pressure on.
	maxPauseTime   = 10 * time.Second
	maxPauseGrowth = 56 << 20
)

// snapshotProgress is the state of a snapshot that is being written.
type snapshotProgress struct {
	elapsed           time.Duration
	written, unsynced int64 // bytes of the snapshot
	logGrowth         int64 // bytes since the snapshot began
}

// next decides whether to sync now, and for how long to pause. A snapshot that is behind its
// schedule syncs larger pieces, so that a disk with slow syncs keeps up.
func (p snapshotProgress) next() (sync bool, pause time.Duration) {
	behind := max(int64(p.elapsed.Seconds()*throttleRate), throttleLead*p.logGrowth) - p.written
	if p.logGrowth == 0 || p.unsynced < max(throttlePiece, behind/16) {
		return false, 0
	}
	if behind >= 0 || p.elapsed > maxPauseTime || p.logGrowth > maxPauseGrowth {
		return true, 0
	}
	return true, time.Duration(min(-behind, throttlePiece)) * time.Second / throttleRate
}

// syncWriter is a snapshot's sink that can sync what it has so far.
type syncWriter interface {
	io.Writer
	Sync() error
}

// throttledSink writes a snapshot as snapshotProgress.next decides.
type throttledSink struct {
	sink     syncWriter
	logBytes func() int64
	hurry    <-chan struct{} // closed when the pauses must end

	began    time.Time
	lastLog  int64 // the last result of logBytes
	progress snapshotProgress
}

// throttled returns the writer for a snapshot of this node's own state.
func throttled(sink io.Writer, logBytes func() int64, hurry <-chan struct{}) io.Writer {
	s, ok := sink.(syncWriter)
	if !ok {
		return sink
	}
	return &throttledSink{sink: s, logBytes: logBytes, hurry: hurry, began: time.Now(), lastLog: logBytes()}
}

// Write implements io.Writer.
func (t *throttledSink) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		var n int
		n, err = t.sink.Write(p[written:min(len(p), written+throttlePiece)])
		written += n
		if err == nil {
			err = t.advance(int64(n))
		}
	}
	return written, err
}

func (t *throttledSink) advance(bytes int64) error {
	p := &t.progress
	p.written += bytes
	p.unsynced += bytes
	if p.unsynced < throttlePiece {
		return nil
	}
	size := t.logBytes()
	p.logGrowth += max(size-t.lastLog, 0) // another group's snapshot may shorten the log
	t.lastLog = size
	p.elapsed = time.Since(t.began)
	sync, pause := p.next()
	if !sync {
		return nil
	}
	p.unsynced = 0
	if err := t.sink.Sync(); err != nil || pause == 0 {
		return err
	}
	select {
	case <-time.After(pause):
	case <-t.hurry:
	}
	return nil
}
