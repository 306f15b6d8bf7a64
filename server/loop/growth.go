package loop

import (
	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
)

const (
	// growAside is the size at or above which a separate goroutine enlarges an input buffer, so
	// that other clients need not wait for the allocation and the copy.
	growAside = 1 << 20
	// maxGrowthFactor is the largest factor by which a buffer grows in one step for an argument of
	// known length. So a client cannot use up memory merely by announcing a length.
	maxGrowthFactor = 8
)

// nextSize returns the next size of the input buffer: large enough for the argument under way, else
// twice the present size.
func (c *conn) nextSize() int {
	waiting := len(c.in) - c.start
	if missing := c.parser.Missing(waiting); missing > readBytes {
		return min(waiting+missing+readBytes, maxGrowthFactor*cap(c.in))
	}
	return 2 * cap(c.in)
}

// grow moves the input to a buffer of at least size bytes, and reports whether the process has the
// memory. It does not ask for a buffer of readBytes, without which no request could be read.
func (c *conn) grow(size int) bool {
	if size > readBytes {
		if c.l.executor.Memory().Ask(room.Requests, int64(size)) != room.Granted {
			return false
		}
		c.largeBytes += size
		if cap(c.in) >= growAside {
			c.growLater(size)
			return true
		}
		defer memwatch.Made(size)
	}
	grown := append(c.l.bufferFor(size), c.in[c.start:]...)
	c.l.release(c.in)
	c.in, c.start = grown, 0
	return true
}

// growLater starts a goroutine that makes the reserved buffer. Nothing is read meanwhile.
func (c *conn) growLater(size int) {
	rest := c.in[c.start:]
	c.growing = true
	c.l.growing = append(c.l.growing, c)
	c.rearm()
	c.l.growers.Go(func() {
		grown := pages.Grow(rest, size)
		memwatch.Made(size)
		c.grown.Store(&grown)
		c.l.Wake()
	})
}

// exceedsLog reports whether the request under way is too large for the log.
func (c *conn) exceedsLog() bool {
	rest := c.in[c.start:]
	return c.parser.Partial() && c.l.executor.TooLarge(c.parser.First(rest), len(rest)+c.parser.Missing(len(rest)))
}

// mayKeepInput reports whether the process has memory for a buffer that grow did not ask for. The
// caller holds the lock.
func (c *conn) mayKeepInput() bool {
	exempt := cap(c.in) != readBytes || len(c.in)-c.start <= smallInput
	return exempt || c.l.executor.Memory().Ask(room.Buffers, readBytes) == room.Granted
}

// refuseUnfinished gives up the unfinished request if it lacks memory, and reports whether it is
// now skipped. A starved request that makeRoom can still move to the front gets another try. The
// caller holds the lock.
func (c *conn) refuseUnfinished() bool {
	switch stuck := c.starved && c.start < len(c.in)-c.start; {
	case !stuck && c.mayKeepInput():
	case c.parser.Partial():
		c.skipping = true
		c.tooLarge = c.exceedsLog()
	default: // an inline request cannot be skipped
		c.dropInput()
	}
	return c.skipping
}

// dropInput ends the connection as if the client had left before it sent the unconsumed input.
func (c *conn) dropInput() {
	c.reason = "no memory for its input"
	c.start = len(c.in)
	c.eof = true
	c.rearm()
	c.look()
}

// countLarge updates the executor's count of memory for large input buffers.
func (c *conn) countLarge() {
	size := 0
	if cap(c.in) > readBytes {
		size = cap(c.in)
	}
	if size != c.largeBytes && !c.growing {
		c.l.executor.Memory().Release(c.largeBytes - size)
		c.largeBytes = size
	}
}

// skip drops the part of a refused request that has arrived. over is true at the end of the
// request.
func (c *conn) skip() (over bool, err error) {
	n, over, err := c.parser.Skip(c.in[c.start:], c.l.settings.Limits(c.s.Authenticated))
	c.start += n
	return over, err
}

// skipOne handles input that belongs to a refused request, and answers the request at its end. The
// caller holds the lock.
func (c *conn) skipOne() (cost int, more bool) {
	over, err := c.skip()
	if err != nil {
		c.protocolError(err)
	}
	if err != nil || !over {
		return 0, false
	}
	c.l.executor.RefuseLarge(c.s, c.tooLarge)
	c.skipping, c.tooLarge = false, false
	c.Flush()
	return 0, true
}

// takeGrown gives connections their enlarged buffers.
func (l *Loop) takeGrown() {
	waiting := l.growing[:0]
	for _, c := range l.growing {
		grown := c.grown.Swap(nil)
		if grown == nil {
			waiting = append(waiting, c)
			continue
		}
		c.growing = false
		// Requests at the front may have been carried out while the buffer was copied. The variable
		// rest counts the bytes that are left.
		if rest := len(c.in) - c.start; rest > 0 {
			c.in, c.start = *grown, len(*grown)-rest
		}
		c.countLarge()
		if !c.closed {
			c.rearm()
		}
	}
	clear(l.growing[len(waiting):])
	l.growing = waiting
}

// leaveInput gets a new input buffer, because a value keeps the old one. It copies the input that
// follows the request.
func (c *conn) leaveInput() {
	c.s.InputKept = false
	c.in, c.start = append(c.l.buffer(), c.in[c.start:]...), 0
	c.l.argBuffer = resp.Room{}
	c.l.executor.LetGo()
}
