package loop

import (
	"sync/atomic"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/internal/room"
)

// smallOutput is the size of output that is not worth counting. It takes the place of pieceBytes and
// maxUnasked while memory is tight.
const smallOutput = 2 << 10

// outputBudget counts the replies of a round, until their connections count them. The executor's
// lock guards it.
type outputBudget struct {
	written int // bytes of the round's replies
	counted int // the part of them that the memory watch knows of

	tight atomic.Bool // the loop reads it without the lock
}

func (b *outputBudget) setLimits(stage room.Stage) {
	b.tight.Store(room.Replies.InMemory(stage) != room.Runs)
}

// limit returns what takes the place of a usual limit at present.
func (b *outputBudget) limit(usual int) int {
	if b.tight.Load() {
		return smallOutput
	}
	return usual
}

// joinedBytes returns the size of the text that a command in pieces has left in a gap. Other gaps
// refer to the data.
func joinedBytes(rest resp.Rest) int {
	if cold, ok := rest.(*coldread.Rest); ok {
		rest = cold.Inner
	}
	if joined, ok := rest.(*resp.Joined); ok {
		return joined.Size()
	}
	return 0
}

// wrote counts the replies in a session's writer. The caller holds the lock.
func (l *Loop) wrote(w *resp.Writer) {
	b := &l.output
	b.written += w.Len()
	for _, gap := range w.Gaps {
		b.written += joinedBytes(gap.Rest)
	}
	if b.written-b.counted < keepOut {
		return
	}
	memory := l.executor.Memory()
	memory.CountOutput(b.written - b.counted)
	b.counted = b.written
	b.setLimits(memory.OutputStage(0))
}

// reviewOutput ends the count of a round, and sets the limits for the next. The caller holds the
// lock.
func (l *Loop) reviewOutput() {
	b, memory := &l.output, l.executor.Memory()
	b.written = 0
	if b.counted == 0 && !b.tight.Load() && len(l.laggards.list) == 0 {
		return
	}
	l.laggards.review()
	b.setLimits(memory.OutputStage(0))
	memory.CountOutput(-b.counted)
	b.counted = 0
}

// countOutput tells the memory watch how many bytes wait in the connection. Shared text would count
// once for each receiver, so it is left to the measurement of the heap.
func (c *conn) countOutput(bytes int) {
	c.hasShared = c.hasShared && bytes > 0
	if bytes < smallOutput || c.hasShared {
		bytes = 0
	}
	if !c.goesOn() {
		c.joinedBytes = 0
	}
	bytes += c.joinedBytes
	if bytes != c.outputBytes {
		c.l.executor.Memory().CountOutput(bytes - c.outputBytes)
		c.outputBytes = bytes
	}
}

// dropOutput frees all unsent output.
func (c *conn) dropOutput() {
	c.chunk = chunk{}
	c.queue = nil
	c.queueText, c.queueKeeps, c.queueLater = 0, 0, 0
	c.countOutput(0)
}
