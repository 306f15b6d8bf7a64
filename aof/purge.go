package aof

import "errors"

var errNoSpare = errors.New("the next segment of the log is not ready")

// Rotate ends the segment that contains the frame with the given index, so that the segment can be
// dropped. It fails while the next segment is being prepared.
func (l *Log) Rotate(index uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil || l.last().first > index {
		return err
	}
	if err := l.rotate(); err != nil || l.last().first > index {
		return err
	}
	l.prepareSpare()
	l.spare.awaited.Store(true)
	return errNoSpare
}

// Erase deletes the dropped segments that were kept for reuse. It fails while any file still has
// frames up to the given index.
func (l *Log) Erase(upTo uint64) (err error) {
	l.syncMu.Lock() // no segments are being dropped
	defer l.syncMu.Unlock()
	l.mu.Lock()
	recycled, snapshot := l.spare.recycled, l.snapBase.Index
	l.spare.recycled = nil
	if l.spare.state == sparePreparing && l.spare.stale > 0 && l.spare.stale <= upTo {
		l.spare.awaited.Store(true)
		err = errNoSpare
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
		if isSegment && first <= upTo || isSnapshot && index < snapshot {
			err = errors.New(e.Name + " has not been dropped")
		}
	}
	return errors.Join(err, failed)
}

// Rotate is Log.Rotate.
func (s *Shared) Rotate(index uint64) error { return s.log.Rotate(index) }

// Erase is Log.Erase.
func (s *Shared) Erase(upTo uint64) error { return s.log.Erase(upTo) }
