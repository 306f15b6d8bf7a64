package nettest

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// A conn is one end of a connection. Its fields do not change.
type conn struct {
	net           *Network
	out, in       *pipe
	local, remote addr
}

// A pipe carries the bytes of one direction. Network.mu guards it.
type pipe struct {
	net      *Network
	from, to string
	changed  *sync.Cond
	chunks   []chunk
	size     int  // bytes in chunks
	silent   bool // hit by a blackout: what is written vanishes
	gone     bool // the reading end is closed
	closed   bool // the writing end is closed
	err      error
	last     time.Time // arrival of the newest chunk: chunks do not overtake each other
	busy     time.Time // when the newest chunk has left a throttled line
	wake     *time.Timer

	readBy, writeBy       time.Time // deadlines, zero for none
	readAlarm, writeAlarm *time.Timer
}

type chunk struct {
	data []byte
	at   time.Time
	held bool // sent while the direction was cut: has not left
	end  bool // the writer closed: end of file
}

func newPipe(n *Network, from, to string) *pipe {
	return &pipe{net: n, from: from, to: to, changed: sync.NewCond(&n.mu)}
}

// fail ends the pipe with an error on both ends; what is on its way is lost. The caller holds mu.
func (p *pipe) fail(err error) {
	if p.err == nil {
		p.err = err
		p.chunks, p.size = nil, 0
	}
	p.changed.Broadcast()
}

// abort ends the pipe whose writer died: the reader learns it if the way is open, else never.
func (p *pipe) abort() {
	if r := p.net.rule(p.from, p.to); !r.cut && !r.dark && !p.silent {
		p.fail(syscall.ECONNRESET)
	}
	p.closed = true
	p.changed.Broadcast()
}

// release lets what was held leave now.
func (p *pipe) release() {
	for i := range p.chunks {
		if p.chunks[i].held {
			p.chunks[i].held = false
			p.chunks[i].at = p.arrival(len(p.chunks[i].data))
		}
	}
	p.changed.Broadcast()
}

// departure returns when the last byte of a chunk that is written now has left.
func (p *pipe) departure(size, bandwidth int) time.Time {
	now := time.Now()
	if bandwidth == 0 {
		return now
	}
	sharing := 1
	for c := range p.net.conns {
		if o := c.out; o != p && o.from == p.from && o.to == p.to && o.busy.After(now) {
			sharing++
		}
	}
	if p.busy.Before(now) {
		p.busy = now
	}
	p.busy = p.busy.Add(time.Duration(size*sharing) * time.Second / time.Duration(bandwidth))
	return p.busy
}

// arrival is when a chunk that is written now arrives.
func (p *pipe) arrival(size int) time.Time {
	r := p.net.rule(p.from, p.to)
	at := p.departure(size, r.bandwidth).Add(r.delay)
	if r.jitter > 0 {
		at = at.Add(time.Duration(p.net.random.Int64N(int64(r.jitter))))
	}
	for again := resendAfter; r.loss > 0 && p.net.random.Float64() < r.loss && again < time.Minute; again *= 2 {
		at = at.Add(again)
	}
	if at.Before(p.last) {
		at = p.last
	}
	p.last = at
	return at
}

func (p *pipe) push(data []byte, end bool) {
	r := p.net.rule(p.from, p.to)
	if r.dark {
		p.silent = true
	}
	if p.silent {
		return
	}
	c := chunk{data: data, end: end, held: r.cut || r.mtu > 0 && len(data) > r.mtu}
	if !c.held {
		c.at = p.arrival(len(data))
	}
	p.chunks = append(p.chunks, c)
	p.size += len(data)
	p.changed.Broadcast()
}

// take moves what has arrived to b. It returns 0, nil when nothing has.
func (p *pipe) take(b []byte) (int, error) {
	if len(p.chunks) == 0 || p.chunks[0].held {
		return 0, nil
	}
	c := &p.chunks[0]
	if wait := time.Until(c.at); wait > 0 {
		p.wakeIn(wait)
		return 0, nil
	}
	if c.end {
		return 0, io.EOF
	}
	k := copy(b, c.data)
	c.data = c.data[k:]
	p.size -= k
	if len(c.data) == 0 {
		p.chunks = p.chunks[1:]
	}
	p.changed.Broadcast()
	return k, nil
}

func (p *pipe) wakeIn(d time.Duration) {
	if p.wake != nil {
		p.wake.Stop()
	}
	p.wake = time.AfterFunc(d, p.broadcast)
}

func (p *pipe) broadcast() {
	p.net.mu.Lock()
	p.changed.Broadcast()
	p.net.mu.Unlock()
}

func (c *conn) Read(b []byte) (int, error) {
	p := c.in
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		if p.gone {
			return 0, net.ErrClosed
		}
		if !p.readBy.IsZero() && !time.Now().Before(p.readBy) {
			return 0, os.ErrDeadlineExceeded
		}
		if k, err := p.take(b); k > 0 || err != nil || len(b) == 0 {
			return k, err
		}
		if p.err != nil {
			return 0, p.err
		}
		p.changed.Wait()
	}
}

func (c *conn) Write(b []byte) (int, error) {
	p := c.out
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	done := 0
	for {
		if p.closed {
			return done, net.ErrClosed
		}
		if p.err != nil {
			return done, p.err
		}
		if !p.writeBy.IsZero() && !time.Now().Before(p.writeBy) {
			return done, os.ErrDeadlineExceeded
		}
		if p.gone && c.answered() {
			return done, syscall.EPIPE
		}
		if k := min(windowBytes-p.size, len(b)-done); k > 0 {
			p.push(append([]byte(nil), b[done:done+k]...), false)
			done += k
		}
		if done == len(b) {
			return done, nil
		}
		p.changed.Wait()
	}
}

// answered reports whether the other host's refusal of what this end writes would reach it.
func (c *conn) answered() bool {
	there, back := c.net.rule(c.out.from, c.out.to), c.net.rule(c.in.from, c.in.to)
	return !there.cut && !there.dark && !back.cut && !back.dark && !c.out.silent
}

func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.out.closed {
		return nil
	}
	c.out.closed, c.in.gone = true, true
	if c.out.err == nil {
		c.out.push(nil, true)
	}
	c.in.changed.Broadcast()
	c.out.changed.Broadcast()
	delete(c.net.conns, c)
	for _, t := range []*time.Timer{c.in.wake, c.in.readAlarm, c.out.writeAlarm} {
		if t != nil {
			t.Stop()
		}
	}
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.in.readBy = t
	c.in.readAlarm = c.in.alarm(c.in.readAlarm, t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.out.writeBy = t
	c.out.writeAlarm = c.out.alarm(c.out.writeAlarm, t)
	return nil
}

// alarm replaces the timer of a deadline.
func (p *pipe) alarm(old *time.Timer, t time.Time) *time.Timer {
	if old != nil {
		old.Stop()
	}
	p.changed.Broadcast()
	if t.IsZero() {
		return nil
	}
	return time.AfterFunc(time.Until(t), p.broadcast)
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }
