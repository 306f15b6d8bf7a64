package aof

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/streamd/streamd/internal/journal"
)

// reserve is disk space that the log of a single server sets aside on a copy-on-write file system.
// When such a disk is full, it refuses even a write into an allocated segment. The log then frees
// the reserve for deletions and a snapshot, and Ready refuses other writes until there is a new
// reserve. Guarded by Log.mu.
type reserve struct {
	wanted  bool
	kept    bool      // the file exists
	spent   error     // why the reserve was freed; nil again once there is a new one
	retryAt time.Time // earliest time at which Ready tries to get a new one
}

const (
	reserveName  = "spare-reserve" + tempSuffix
	reserveBytes = 16 << 20
)

// copyOnWriteFS is an FS that can report whether overwriting a file needs free space.
type copyOnWriteFS interface {
	CopiesOnWrite(dir string) bool
}

// keepReserve makes the reserve if the log wants one and the disk has room. The caller holds mu.
func (l *Log) keepReserve() {
	r := &l.reserve
	if !r.wanted || r.kept {
		return
	}
	r.retryAt = l.opts.Now().Add(spareRetryAfter)
	f, err := l.fs.Create(l.path(reserveName))
	if err == nil {
		err = errors.Join(f.Allocate(reserveBytes), f.Close())
	}
	if err != nil {
		_ = l.fs.Remove(l.path(reserveName)) // if it stays, the next attempt removes it
		return
	}
	r.kept, r.spent = true, nil
	l.noteTrouble()
}

// spendReserve frees the reserve if err says that the disk is full, and reports whether it did. The
// caller holds mu.
func (l *Log) spendReserve(err error) bool {
	r := &l.reserve
	full := errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
	if !r.kept || !full || l.fs.Remove(l.path(reserveName)) != nil {
		return false
	}
	r.kept, r.spent = false, fmt.Errorf("%w: %w", journal.ErrNoSpace, err)
	r.retryAt = l.opts.Now().Add(spareRetryAfter)
	l.noteTrouble()
	l.opts.Logger.Error("the disk is full; the log has freed its reserve for commands that delete", "err", err)
	return true
}

// noteTrouble updates the flag that says whether Ready may return an error. The caller holds mu.
func (l *Log) noteTrouble() {
	l.trouble.Store(l.failed != nil || l.spare.err != nil || len(l.owed.frames) > 0 || l.reserve.spent != nil)
}
