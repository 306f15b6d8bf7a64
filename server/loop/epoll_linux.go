package loop

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// epoll is the poller of Linux.
type epoll struct {
	fd      int
	sleeper sleeper
	timer   alarm
	ready   []event
}

var _ poller = (*epoll)(nil)

func newEpoll(clustered bool) (*epoll, error) {
	p := &epoll{ready: make([]event, 0, maxEvents)}
	var err error
	if p.fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, fmt.Errorf("epoll: %w", err)
	}
	if err := p.sleeper.open(p.fd, clustered); err != nil {
		return nil, fmt.Errorf("epoll: %w", err)
	}
	if err := p.timer.open(); err != nil {
		return nil, err
	}
	return p, p.add(p.timer.fd, readable)
}

func (p *epoll) control(op, fd int, events uint32) error {
	return unix.EpollCtl(p.fd, op, fd, &unix.EpollEvent{Events: events, Fd: int32(fd)})
}

func (p *epoll) add(fd int, events uint32) error { return p.control(unix.EPOLL_CTL_ADD, fd, events) }

func (p *epoll) change(fd int, events uint32) {
	_ = p.control(unix.EPOLL_CTL_MOD, fd, events) // fails only for a closed descriptor
}

func (p *epoll) remove(fd int) { _ = p.control(unix.EPOLL_CTL_DEL, fd, 0) }

func (p *epoll) close(fd int) { _ = unix.Close(fd) } // also stops watching it

func (p *epoll) wait(timeout int) ([]event, error) {
	n, err := p.sleeper.wait(timeout)
	p.ready = p.ready[:0]
	for i := range p.sleeper.events[:n] {
		ev := &p.sleeper.events[i]
		switch int(ev.Fd) {
		case p.sleeper.wakefd:
			p.sleeper.heard()
		case p.timer.fd:
			p.timer.rang()
		default:
			p.ready = append(p.ready, event{ev.Events, ev.Fd})
		}
	}
	return p.ready, err
}

func (p *epoll) paused() { p.sleeper.paused() }

func (p *epoll) wake() { p.sleeper.wake() }

func (p *epoll) alarm(now time.Time, wait time.Duration) { p.timer.at(now, wait) }

func (p *epoll) free() {
	p.sleeper.close()
	_ = unix.Close(p.fd)
	_ = unix.Close(p.timer.fd)
}
