package loop

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// fdWatch lets Go's network poller watch a descriptor, together with all other descriptors of the
// process.
type fdWatch struct {
	file *os.File
	news atomic.Bool   // the descriptor has become ready since the loop last looked
	bell chan struct{} // receives a value when the descriptor becomes ready
}

// pollable gives Go's poller a duplicate of fd, because closing an os.File closes its descriptor.
func pollable(fd int) (file *os.File, raw syscall.RawConn, err error) {
	own, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("duplicate a descriptor: %w", err)
	}
	err = unix.SetNonblock(own, true) // Go's poller refuses blocking descriptors
	file = os.NewFile(uintptr(own), "epoll")
	if err == nil {
		err = file.SetDeadline(time.Time{}) // fails if the poller has not taken the descriptor
	}
	if err == nil {
		raw, err = file.SyscallConn()
	}
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return file, raw, nil
}

// watchFD begins to watch fd.
func watchFD(fd int) (*fdWatch, error) {
	file, raw, err := pollable(fd)
	if err != nil {
		return nil, err
	}
	w := &fdWatch{file: file, bell: make(chan struct{}, 1)}
	go func() {
		// Read calls the function at once, and again whenever something new has come. Calling Read
		// anew for each event would require polling the descriptor each time, because Read forgets
		// earlier events.
		_ = raw.Read(func(uintptr) bool {
			w.news.Store(true)
			w.ring()
			return false
		})
	}()
	return w, nil
}

func (w *fdWatch) ring() {
	select {
	case w.bell <- struct{}{}:
	default: // a value is pending already
	}
}

func (w *fdWatch) close() { _ = w.file.Close() } // ends Read; nothing was written
