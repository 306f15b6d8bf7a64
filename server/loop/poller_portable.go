package loop

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// With at most fewSockets sockets, the poller polls all of them every time. On few cores the
// goroutines may be late to report a socket, and every ready client should be part of the round.
const fewSockets = 64

// portable is the poller of systems without epoll. For each socket, a goroutine waits in Go's
// network poller, which reports once that something has happened, but not what. The loop then asks
// the system for the state of that socket. It asks again at every wait, as long as the socket has
// an event that the loop watches for. So events are repeated until their cause is gone.
type portable struct {
	sockets map[int]*watched
	asked   []*watched // sockets that were polled last
	looks   uint64     // number of polls so far
	polls   []unix.PollFd
	ready   []event

	timeout *time.Timer
	bell    *time.Timer // timer that alarm sets
	due     time.Time   // when bell fires; zero: it is not set

	woken atomic.Bool
	news  chan struct{} // has a value after wake, or after a socket was stirred

	mu      sync.Mutex // guards stirred, here and in each socket
	stirred []*watched // sockets that may have an unreported event
}

var _ poller = (*portable)(nil)

// watched is a socket of a portable poller. Only the loop uses its fields, unless stated otherwise.
type watched struct {
	fd      int
	file    *os.File        // owns the descriptor fd
	raw     syscall.RawConn // raw connection of the file
	events  uint32
	ignored bool // the socket was removed, but not closed
	closed  bool
	look    uint64      // number of the last poll that included the socket
	stirred bool        // the socket is in portable.stirred; guarded by portable.mu
	awaited atomic.Bool // a goroutine waits until the socket takes output
}

func newPortable() *portable {
	p := &portable{
		sockets: make(map[int]*watched),
		news:    make(chan struct{}, 1),
		timeout: time.NewTimer(time.Hour),
		bell:    time.NewTimer(time.Hour),
	}
	p.timeout.Stop()
	p.bell.Stop()
	return p
}

func (p *portable) add(fd int, events uint32) error {
	if s := p.sockets[fd]; s != nil {
		s.ignored = false
		p.change(fd, events)
		return nil
	}
	s := &watched{fd: fd, file: os.NewFile(uintptr(fd), "socket"), events: events}
	p.sockets[fd] = s
	if err := s.file.SetDeadline(time.Time{}); err != nil { // Go's poller cannot watch the socket
		return err
	}
	var err error
	if s.raw, err = s.file.SyscallConn(); err != nil {
		return err
	}
	go p.hear(s)
	return nil
}

func (p *portable) change(fd int, events uint32) {
	if s := p.sockets[fd]; s != nil {
		s.events = events
		p.stir(s)
	}
}

func (p *portable) remove(fd int) {
	if s := p.sockets[fd]; s != nil {
		s.ignored = true
	}
}

// close closes a socket. It returns when the socket's goroutines no longer use it.
func (p *portable) close(fd int) {
	s := p.sockets[fd]
	if s == nil {
		_ = unix.Close(fd)
		return
	}
	delete(p.sockets, fd)
	s.closed = true
	_ = s.file.Close()
}

// hear stirs the socket whenever there is input, an end or an error. It returns when the socket is
// closed, or has an error after which nothing else can come.
func (p *portable) hear(s *watched) {
	_ = s.raw.Read(func(uintptr) bool {
		p.tell(s)
		return false
	})
	p.tell(s)
}

// awaitRoom stirs the socket once it takes output again, or never will.
func (p *portable) awaitRoom(s *watched) {
	_ = s.raw.Write(func(fd uintptr) bool {
		polls := [1]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
		return poll(polls[:]) != nil || polls[0].Revents != 0
	})
	s.awaited.Store(false)
	p.tell(s)
}

// stir makes the next poll include a socket.
func (p *portable) stir(s *watched) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !s.stirred {
		s.stirred = true
		p.stirred = append(p.stirred, s)
	}
}

// tell stirs a socket and wakes the loop. It is for goroutines other than the loop's.
func (p *portable) tell(s *watched) {
	p.stir(s)
	p.ring()
}

func (p *portable) ring() {
	select {
	case p.news <- struct{}{}:
	default: // a value is pending already
	}
}

func (*portable) paused() {}

func (p *portable) wake() {
	if p.woken.CompareAndSwap(false, true) {
		p.ring()
	}
}

func (p *portable) wait(timeout int) ([]event, error) {
	if timeout > 0 {
		p.timeout.Reset(time.Duration(timeout) * time.Millisecond)
		defer p.timeout.Stop()
	}
	for {
		runtime.Gosched() // let other goroutines report their sockets too, so that all are served in one round
		woken := p.woken.Swap(false)
		left, err := p.look()
		if woken || timeout == 0 || len(p.ready) > 0 || err != nil {
			return p.ready, err
		}
		if left {
			continue
		}
		select {
		case <-p.news:
		case <-p.timeout.C:
			return nil, nil
		case <-p.bell.C:
			p.due = time.Time{}
			return nil, nil
		}
	}
}

// choose selects the sockets for the next poll. It takes at most maxEvents stirred sockets; left is
// true if more are stirred.
func (p *portable) choose() (left bool) {
	p.looks++
	p.mu.Lock()
	n := min(len(p.stirred), maxEvents)
	p.asked = append(p.asked[:0], p.stirred[:n]...)
	p.stirred = slices.Delete(p.stirred, 0, n)
	left = len(p.stirred) > 0
	for _, s := range p.asked {
		s.stirred, s.look = false, p.looks
	}
	p.mu.Unlock()
	if len(p.sockets) <= fewSockets {
		for _, s := range p.sockets {
			if s.look != p.looks {
				p.asked = append(p.asked, s)
			}
		}
	}
	return left
}

// look asks the system for the state of some sockets; left is true if there are more.
func (p *portable) look() (left bool, err error) {
	left = p.choose()
	p.ready, p.polls = p.ready[:0], p.polls[:0]
	for _, s := range p.asked {
		p.polls = s.ask(p.polls)
	}
	if len(p.polls) > 0 {
		err = poll(p.polls)
	}
	polls := p.polls
	for _, s := range p.asked {
		events := uint32(0)
		for ; !s.closed && len(polls) > 0 && int(polls[0].Fd) == s.fd; polls = polls[1:] {
			events |= s.answer(polls[0])
		}
		switch {
		case events != 0:
			p.ready = append(p.ready, event{events, int32(s.fd)})
			p.stir(s)
		case err != nil:
			p.stir(s)
		case s.events&writable != 0 && !s.closed && !s.ignored && s.awaited.CompareAndSwap(false, true):
			go p.awaitRoom(s)
		}
	}
	return left, err
}

// poll calls poll(2) without waiting.
func poll(polls []unix.PollFd) error {
	for {
		if _, err := unix.Poll(polls, 0); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// ask appends the poll(2) entries for the socket, one for each direction. They are separate because
// macOS does not answer for one direction when the other has ended.
func (s *watched) ask(polls []unix.PollFd) []unix.PollFd {
	if s.closed || s.ignored {
		return polls
	}
	fd := int32(s.fd)
	switch {
	case s.events&readable != 0:
		polls = append(polls, unix.PollFd{Fd: fd, Events: unix.POLLIN})
	case s.events&halfEnded != 0:
		polls = append(polls, unix.PollFd{Fd: fd, Events: pollEnd})
	}
	if s.events&readable == 0 || s.events&writable != 0 {
		polls = append(polls, unix.PollFd{Fd: fd, Events: unix.POLLOUT})
	}
	return polls
}

// answer translates the system's answer into events.
func (s *watched) answer(a unix.PollFd) uint32 {
	switch {
	case a.Revents == 0:
		return 0
	case a.Events == unix.POLLIN:
		return readable
	case a.Events != unix.POLLOUT:
		return halfEnded
	case a.Revents&^unix.POLLOUT != 0: // nothing can be sent any more
		return broken | hungUp | s.events&writable
	}
	return s.events & writable
}

func (p *portable) alarm(now time.Time, wait time.Duration) {
	due := now.Add(wait)
	if p.due.IsZero() || due.Before(p.due) {
		p.due = due
		p.bell.Reset(wait)
	}
}

func (p *portable) free() {
	for fd := range p.sockets {
		p.close(fd)
	}
	p.bell.Stop()
}
