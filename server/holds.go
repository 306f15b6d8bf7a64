package server

import (
	"errors"
	"fmt"
	"os"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/holdfile"
	"github.com/streamd/streamd/server/internal/coldread"
)

// openHolds reads which keys are on hold, and names them in the log. A file that cannot be read
// does not prevent the start: at worst, the work of each key panics once more.
func (s *Server) openHolds(fsys aof.FS) (*holdfile.File, error) {
	if fsys == nil {
		fsys = aof.OS()
	}
	holds, err := holdfile.Open(fsys, s.settings.Dir())
	if errors.Is(err, aof.ErrVersion) {
		return nil, err
	}
	if _, unlisted := fsys.ReadDir(s.settings.Dir()); err != nil && unlisted == nil { // else the start fails, and says why
		s.logger.Error("cannot read the file that lists the keys on hold; no key is on hold", "err", err)
	}
	for _, h := range holds.Keys() {
		s.logger.Error("the timed work of a key is on hold after a panic; delete the key, or try the work again with XHOLD LIFT",
			"db", h.DB, "key", s.settings.ForLog(h.Key), "work", h.Work, "cause", s.settings.ForLog(h.Cause))
	}
	return holds, nil
}

// abort ends the process after a panic. It closes nothing, because closing would write the open
// frame. The output and the exit code are those of an unrecovered panic.
func (s *Server) abort(reason any, stack []byte) {
	if failure, ok := reason.(*coldread.Failure); ok { // a fault of the disk, not of the program
		_, _ = fmt.Fprintf(os.Stderr, "streamd: %v\n", failure)
		os.Exit(1)
	}
	s.logger.Error("stopping at once after a panic; please report this bug", "err", reason, "stack", string(stack))
	_, _ = fmt.Fprintf(os.Stderr, "panic: %v\n\n%s", reason, stack)
	os.Exit(2)
}
