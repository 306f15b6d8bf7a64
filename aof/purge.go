package aof

import "errors"

var errNoSpare = errors.New("the next segment of the log is not ready")

// Rotate ends the segment that is being written, so that all frames so far can be dropped. It
// returns the index of the next frame. It fails while the next segment is being prepared.
func (l *Log) Rotate() (next uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	next = l.written.Load() + 1
	if err = l.rotate(); err == nil && l.last().first < next {
		l.prepareSpare()
		err = errNoSpare
	}
	return next, err
}

// Erase deletes the dropped segments that were kept for reuse. It fails while a file still has
// frames before an index that Rotate has returned.
func (l *Log) Erase(next uint64) (err error) {
	l.syncMu.Lock() // no segments are being dropped
	defer l.syncMu.Unlock()
	l.mu.Lock()
	recycled, snapshot := l.spare.recycled, l.snapBase.Index
	if l.spare.recycled = nil; l.spare.state == sparePreparing {
		err = errNoSpare // it may be a dropped one
	}
	l.mu.Unlock()
	for _, r := range recycled {
		if failed := l.fs.Remove(l.path(r.name)); failed != nil {
			err = failed
			l.mu.Lock()
			l.spare.recycled = append(l.spare.recycled, r)
			l.mu.Unlock()
		}
	}
	entries, failed := l.fs.ReadDir(l.opts.Dir)
	for _, e := range entries {
		first, isSegment := parseSegmentName(e.Name)
		index, _, isSnapshot := ParseSnapshotName(e.Name)
		if isSegment && first < next || isSnapshot && index < snapshot {
			err = errors.New(e.Name + " has not been dropped")
		}
	}
	return errors.Join(err, failed)
}

// Rotate is Log.Rotate.
func (s *Shared) Rotate() (next uint64, err error) { return s.log.Rotate() }

// Erase is Log.Erase.
func (s *Shared) Erase(next uint64) error { return s.log.Erase(next) }
