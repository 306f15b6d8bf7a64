package loop

import (
	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/memwatch"
)

const (
	// growAside is the size at or above which a separate goroutine enlarges an input buffer, so
	// that other clients need not wait for the allocation and the copy.
	growAside = 1 << 20
	// maxGrowthFactor is the largest factor by which a buffer grows in one step for an argument of
	// known length. So a client cannot use up memory merely by announcing a length.
	maxGrowthFactor = 8
)

// roomFor returns the next size of the input buffer: large enough for the argument under way, else
// twice the present size.
func (c *conn) roomFor() int {
	waiting := len(c.in) - c.start
	if missing := c.parser.Missing(waiting); missing > readBytes {
		return min(waiting+missing+readBytes, maxGrowthFactor*cap(c.in))
	}
	return 2 * cap(c.in)
}

// largerBuffer returns the successor of an input buffer below growAside. If memory is short, it has
// only that size, so that growLater decides about the rest.
func (c *conn) largerBuffer() []byte {
	size, memory := c.roomFor(), c.l.executor.Memory()
	if size <= growAside || !memory.ReserveBuffer(size) {
		return c.l.bufferFor(min(size, max(growAside, cap(c.in)+readBytes)))
	}
	defer memwatch.Made(size)
	c.largeBytes += size
	return c.l.bufferFor(size)
}

// growLater starts a goroutine that enlarges the input buffer. Nothing is read meanwhile. It
// returns false if the request is too large, or if the process has no memory for it.
func (c *conn) growLater() bool {
	size, rest := c.roomFor(), c.in[c.start:]
	if c.parser.Partial() && c.l.executor.TooLarge(c.parser.First(rest), len(rest)+c.parser.Missing(len(rest))) {
		c.tooLarge = true
		return false
	}
	reserved := c.l.executor.Memory().ReserveBuffer(size)
	if reserved {
		c.largeBytes += size
	} else if c.parser.Partial() {
		return false
	}
	c.growing = true
	c.l.growing = append(c.l.growing, c)
	c.rearm()
	c.l.growers.Go(func() {
		grown := pages.Grow(rest, size)
		if reserved {
			memwatch.Made(size)
		}
		c.grown.Store(&grown)
		c.l.Wake()
	})
	return true
}

// countLarge updates the executor's count of memory for large input buffers.
func (c *conn) countLarge() {
	size := 0
	if cap(c.in) > growAside {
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
	c.l.room = resp.Room{}
	c.l.executor.LetGo()
}
