package peer

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Errors of the connections between nodes. What is returned wraps one of them and names the peer.
var (
	ErrClosed    = errors.New("connection closed")
	ErrTimeout   = errors.New("no answer in time")
	ErrQueueFull = errors.New("send queue full")
	ErrRefused   = errors.New("refused")
)

// writePieceBytes is how much is written at a time: what takes long on a slow line must not look as if nothing moved.
const writePieceBytes = 64 << 10

// lightBytes is how much may wait on a connection that is not taken for a busy one (heavy).
const lightBytes = 64 << 10

// keepBufferBytes is the largest send buffer that is kept for the next frames.
const keepBufferBytes = 1 << 20

// A wireConn is the sending half of a connection, whoever made it. Frames are collected in out. A sender that finds nobody writing writes all of
// them, with those that others add meanwhile. So sending needs no goroutine, and frames that come together leave in one write.
type wireConn struct {
	conn  net.Conn
	self  string // this node's id
	peer  []byte // the other's id; messages share these bytes
	name  string // in the other's certificate; empty without TLS
	limit int    // of one frame
	queue int    // of out
	since time.Time
	count *traffic // nil: nobody counts

	mu         sync.Mutex // guards what follows, and outConn's fields
	out, spare []byte
	texts      []borrowed // parts of the frames in out
	collected  int64      // bytes put so far
	written    int64      // bytes of them that the connection has taken
	writing    bool
	writeBegan time.Time // the last write
	closed     error
	heavy      bool   // as much was put as takes its time on a slow line, and is not known to have arrived
	heaviest   uint32 // the request that was put last then, 0: a piece of a snapshot, which nothing answers

	heard atomic.Int64 // when something came in last, in nanoseconds after since: the clock on the wall may be set meanwhile
}

// put appends one frame. The caller holds mu. An answer has a status before its message.
func (c *wireConn) put(h wireHead, message any) error {
	if c.closed != nil {
		return c.closed
	}
	start := len(c.out)
	if start+borrowedBytes(c.texts) > c.queue {
		return ErrQueueFull
	}
	w := wireWriter{b: beginFrame(c.out, h), self: c.self, borrows: true}
	switch m := message.(type) {
	case error:
		w.u8(answerRefused)
		text := m.Error()
		w.b = append(w.b, text[:min(len(text), maxReasonBytes)]...)
	default:
		if h.answer {
			w.u8(answerDone)
		}
		w.encode(message)
	}
	frameBytes := len(w.b) - start + borrowedBytes(w.texts)
	if size := frameBytes - wireHeadBytes; size > c.limit {
		return fmt.Errorf("%w: %s of %d bytes, %d allowed", errWireSize, h.kind, size, c.limit)
	}
	c.out = w.b
	if w.texts == nil {
		endFrame(c.out, start)
	} else {
		endBorrowingFrame(c.out, start, w.texts)
		c.texts = append(c.texts, w.texts...)
	}
	c.collected += int64(frameBytes)
	c.count.send(h)
	if len(c.out) > lightBytes || c.texts != nil {
		c.heavy, c.heaviest = true, h.request
	}
	return nil
}

// maxReasonBytes is how much of an error's text is sent.
const maxReasonBytes = 512

// flush writes what is collected unless somebody is writing. The caller holds mu; it is released.
func (c *wireConn) flush() {
	if c.writing || c.closed != nil {
		c.mu.Unlock()
		return
	}
	c.writing = true
	for len(c.out) > 0 && c.closed == nil {
		b, texts := c.out, c.texts
		c.out, c.spare = c.spare[:0], nil
		c.texts = nil
		for part := range interleave(b, 0, texts) {
			c.write(part)
		}
		if cap(b) <= keepBufferBytes {
			c.spare = b[:0]
		}
	}
	c.writing = false
	c.mu.Unlock()
}

// write passes bytes to the connection. The caller holds mu, which is released meanwhile.
func (c *wireConn) write(rest []byte) {
	for len(rest) > 0 && c.closed == nil {
		piece := rest[:min(len(rest), writePieceBytes)]
		rest = rest[len(piece):]
		c.writeBegan = time.Now()
		c.mu.Unlock()
		n, err := c.conn.Write(piece)
		c.mu.Lock()
		c.written += int64(n)
		if err != nil {
			c.endLocked(fmt.Errorf("%w: write: %w", ErrClosed, err))
		}
	}
}

// send writes one frame on a connection that has a single writer.
func (c *wireConn) send(h wireHead, message any) error {
	c.mu.Lock()
	if err := c.put(h, message); err != nil {
		c.mu.Unlock()
		return err
	}
	c.flush()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// endLocked closes the connection; the first reason stays. The caller holds mu.
func (c *wireConn) endLocked(why error) {
	if c.closed == nil {
		c.closed = why
		_ = rawConn(c.conn).Close()
	}
}

// rawConn returns the connection below TLS: closing TLS says goodbye first, and may wait for that.
func rawConn(conn net.Conn) net.Conn {
	if t, ok := conn.(*tls.Conn); ok {
		return t.NetConn()
	}
	return conn
}

func (c *wireConn) end(why error) {
	c.mu.Lock()
	c.endLocked(why)
	c.mu.Unlock()
}

// stuck reports whether a write has been under way for longer than limit.
func (c *wireConn) stuck(now time.Time, limit time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writing && now.Sub(c.writeBegan) > limit
}

// hearing is a connection that notes when something comes in.
type hearing struct {
	net.Conn
	by *wireConn
}

// Read implements io.Reader.
func (h hearing) Read(b []byte) (int, error) {
	n, err := h.Conn.Read(b)
	if n > 0 {
		h.by.heard.Store(int64(time.Since(h.by.since)))
	}
	return n, err
}

func (c *wireConn) silentFor(now time.Time) time.Duration {
	return now.Sub(c.since) - time.Duration(c.heard.Load())
}
