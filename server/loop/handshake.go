package loop

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// handshakeTime is the longest time for a client's handshake.
	handshakeTime = 10 * time.Second
	// maxHandshakes bounds the handshakes under way for a loop. At the limit, the oldest handshake
	// is aborted if it has taken longer than slowHandshake. Otherwise new connections wait in the
	// kernel.
	maxHandshakes = 512
	slowHandshake = time.Second
)

// handshakes are the TLS handshakes under way for a loop. Each has its own goroutine, because it
// takes several round trips and a signature. The loop only starts them and takes their results.
type handshakes struct {
	wake func()
	some atomic.Bool // done is not empty

	mu      sync.Mutex   // guards the fields below
	open    []*handshake // in the order in which they began
	done    []*handshake
	closed  bool
	running sync.WaitGroup
}

// handshake is one TLS handshake.
type handshake struct {
	all    *handshakes
	began  time.Time
	socket net.Conn
	layer  *tlsLayer

	fd    int   // socket for the loop; -1 after an error
	err   error // why the handshake failed
	ended func(*handshake)
}

// start begins a handshake as client or server, on a socket that belongs to the handshake from now
// on. turns limits how many handshakes compute at the same time. The loop calls ended when it takes
// the result.
func (hs *handshakes) start(fd int, client bool, config func() *tls.Config, turns turns, ended func(*handshake)) {
	h := &handshake{all: hs, began: time.Now(), layer: &tlsLayer{}, fd: -1, ended: ended}
	file := os.NewFile(uintptr(fd), "socket")
	h.socket, h.err = net.FileConn(file) // duplicates the descriptor
	_ = file.Close()
	if h.err != nil {
		hs.finish(h)
		return
	}
	limit := handshakeTime
	if client {
		limit = dialTimeout
	}
	_ = h.socket.SetDeadline(h.began.Add(limit)) // reading reports a closed socket as well
	hs.mu.Lock()
	hs.open = append(hs.open, h)
	hs.running.Add(1)
	hs.mu.Unlock()
	go h.run(client, config, turns)
}

func (h *handshake) run(client bool, config func() *tls.Config, turns turns) {
	defer h.all.running.Done()
	h.err = h.shake(client, config, turns)
	if h.err == nil {
		h.fd, h.err = detach(h.socket)
	}
	_ = h.socket.Close() // the loop has its own descriptor
	h.all.finish(h)
}

// shake performs the handshake, after which the record layer is ready for the loop.
func (h *handshake) shake(client bool, config func() *tls.Config, turns turns) error {
	wire := &h.layer.wire
	wire.socket, wire.turns = h.socket, turns
	turns.begin()
	defer turns.end()
	if client {
		h.layer.conn = tls.Client(wire, config())
	} else {
		h.layer.conn = tls.Server(wire, config())
	}
	err := h.layer.conn.Handshake()
	if err != nil && !client {
		err = explain(h.socket, err)
	}
	wire.socket, wire.turns = nil, nil
	return err
}

// detach returns a descriptor of the socket for the loop.
func detach(socket net.Conn) (fd int, err error) {
	raw, err := socket.(syscall.Conn).SyscallConn()
	if err != nil {
		return -1, err
	}
	var failed error
	err = raw.Control(func(own uintptr) { fd, failed = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) })
	err = errors.Join(err, failed)
	if err != nil {
		return -1, err
	}
	acknowledge(fd) // the last message of a handshake needs no answer
	return fd, nil
}

// finish hands the result to the loop.
func (hs *handshakes) finish(h *handshake) {
	hs.mu.Lock()
	hs.open = slices.DeleteFunc(hs.open, func(o *handshake) bool { return o == h })
	hs.done = append(hs.done, h)
	hs.some.Store(true)
	closed := hs.closed
	hs.mu.Unlock()
	if !closed {
		hs.wake()
	}
}

// take calls ended for all finished handshakes, and reports whether there were any.
func (hs *handshakes) take() bool {
	if !hs.some.Load() {
		return false
	}
	hs.mu.Lock()
	done := hs.done
	hs.done = nil
	hs.some.Store(false)
	hs.mu.Unlock()
	for _, h := range done {
		h.ended(h)
	}
	return true
}

// full reports whether no further handshake may begin now. At the limit, it aborts the oldest
// handshake if that one is slow.
func (hs *handshakes) full() bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if len(hs.open) < maxHandshakes {
		return false
	}
	oldest := hs.open[0]
	if time.Since(oldest.began) < slowHandshake {
		return true
	}
	_ = oldest.socket.SetDeadline(time.Unix(1, 0)) // the handshake ends with an error
	hs.open = hs.open[1:]
	return false
}

// close ends all handshakes, and returns when their goroutines have ended.
func (hs *handshakes) close() {
	hs.mu.Lock()
	hs.closed = true
	for _, h := range hs.open {
		_ = h.socket.SetDeadline(time.Unix(1, 0))
	}
	hs.mu.Unlock()
	hs.running.Wait()
	for _, h := range hs.done {
		if h.fd >= 0 {
			_ = unix.Close(h.fd)
		}
	}
	hs.done = nil
}

// turns bounds how many handshakes compute at the same time, so that signatures for new connections
// do not take the processors from existing clients.
type turns chan struct{}

func (t turns) begin() { t <- struct{}{} }
func (t turns) end()   { <-t }
