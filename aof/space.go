package aof

import (
	"errors"
	"syscall"

	"github.com/streamd/streamd/internal/journal"
)

const (
	// A segment takes at most 1/segmentShare of the space that the log can use, because the last
	// one, the spare and the recycled ones are allocated in full.
	segmentShare = 32
	// maxLogRoom is the most space that a node's snapshot leaves free for the log.
	maxLogRoom = 16 << 20
)

// segmentLimit returns the largest size for a new segment.
func (l *Log) segmentLimit() int64 {
	if _, own := l.fs.(*osFS); own {
		if free, _, ok := DiskSpace(l.opts.Dir); ok {
			share := (free + l.size.Load()) / segmentShare / firstSegmentBytes
			return min(max(share, 4)*firstSegmentBytes, l.opts.SegmentBytes)
		}
	}
	return l.opts.SegmentBytes
}

// canGrow reports whether the disk has room for a file to reach a size, or does not tell.
func canGrow(f File, size int64) bool {
	own, ok := f.(osFile)
	return !ok || own.hasRoom(size)
}

// noSpaceError is a journal.ErrNoSpace with the text of its cause.
type noSpaceError struct{ error }

func (e noSpaceError) Unwrap() []error { return []error{e.error, journal.ErrNoSpace} }

// markNoSpace marks the error of a write to a full disk. It is not for syncs, see isTemporary.
func markNoSpace(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return noSpaceError{err}
	}
	return err
}

// HasRoom reports whether the disk has room to append so many bytes.
func (s *Shared) HasRoom(bytes int64) bool {
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.last()
	switch {
	case last.tail+bytes <= last.size:
		return true
	case l.spare.state == spareReady:
		return segmentHeaderSize+bytes <= l.spare.size || canGrow(l.spare.file, bytes)
	}
	return canGrow(last.file, last.tail+bytes)
}

// roomForGrowth returns a function that says how much space a snapshot has to leave free: as much as
// the log grows from now on, up to a segment. So without writes the snapshot may take all. The caller
// holds mu.
func (l *Log) roomForGrowth() func() int64 {
	before, limit := l.size.Load(), l.segmentLimit()
	return func() int64 { return min(l.size.Load()-before, limit) }
}

// writeLeavingRoom writes at the end of the file, but fails before the log does. Only the snapshots
// of nodes have a term. They always leave room, because a node ends if it cannot write its log or its
// vote.
func (w *SnapshotFile) writeLeavingRoom(b []byte) error {
	var room int64
	switch {
	case w.info.Term > 0:
		room = min(w.off/2, maxLogRoom)
	case w.logRoom != nil:
		room = w.logRoom()
	}
	if room > 0 && w.off > chunkSize && !canGrow(w.file, w.off+int64(len(b))+room) {
		return syscall.ENOSPC
	}
	_, err := w.file.WriteAt(b, w.off)
	return err
}
