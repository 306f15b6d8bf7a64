package loop

import (
	"fmt"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// fdWatch lets Go's network poller watch a descriptor, together with all other descriptors of the
// process.
type fdWatch struct {
	file *os.File
	news atomic.Bool   // the descriptor has become ready since the loop last looked
	bell chan struct{} // receives a value when the descriptor becomes ready
}

// watchFD watches a duplicate of fd, because closing an os.File closes its descriptor.
func watchFD(fd int) (*fdWatch, error) {
	own, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("duplicate a descriptor: %w", err)
	}
	if err := unix.SetNonblock(own, true); err != nil { // Go's poller refuses blocking descriptors
		return nil, err
	}
	w := &fdWatch{file: os.NewFile(uintptr(own), "epoll"), bell: make(chan struct{}, 1)}
	raw, err := w.file.SyscallConn()
	if err != nil {
		return nil, err
	}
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
