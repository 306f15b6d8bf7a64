package aof

import (
	"errors"
	"syscall"
)

// owed has the frames that were appended while the disk was full, and are not written yet. Their
// ops are applied already, so they must be in the log before any later frame. They are written at
// their original offset as soon as there is room. Guarded by Log.mu.
type owed struct {
	frames []byte // the frames with their headers, one after the other
	why    error  // wraps journal.ErrNoSpace; nil while nothing is owed
}

// isTemporary reports whether the error of a write or a rename is temporary: a shortage that can
// end without a restart. The next attempt overwrites the part that was written. A failed sync is
// never temporary, whatever its cause, because the contents of the disk are unknown afterwards.
func isTemporary(err error) bool {
	for _, cause := range [...]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}

// owe keeps a frame that could not be written because of err, or because earlier frames are still
// owed. The caller holds mu.
func (l *Log) owe(frame []byte, err error) error {
	if len(l.owed.frames) == 0 {
		l.owed.why = err
		l.trouble.Store(true)
		l.opts.Logger.Error("no disk space for the log; pending writes wait in memory until space is freed", "err", err)
	}
	l.owed.frames = append(l.owed.frames, frame...)
	return l.owed.why
}

// writeOwed writes the owed frames. The caller holds mu.
func (l *Log) writeOwed() error {
	if len(l.owed.frames) == 0 {
		return nil
	}
	if err := l.write(l.last(), l.owed.frames); err != nil {
		return err
	}
	l.owed = owed{}
	l.written.Store(l.taken.Load())
	l.noteTrouble()
	l.opts.Logger.Info("the log has disk space again; all pending writes were written")
	return nil
}

// Owes returns the reason why some appended frames are not written yet, or nil. It costs next to
// nothing while there are none.
func (l *Log) Owes() error {
	if !l.trouble.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.owed.why
}
