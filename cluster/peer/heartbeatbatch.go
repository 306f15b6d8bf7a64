package peer

import (
	"sync"
	"time"
)

// heartbeatBatch collects the connections on which heartbeats wait to be sent, and writes to all of
// them at the same moment. Batching helps because waking an idle node costs more than the work that
// the node then does. The answers to a batch also arrive together.
type heartbeatBatch struct {
	wait time.Duration

	mu    sync.Mutex // guards conns and timer; no other lock is taken while it is held
	conns []*outConn
	timer *time.Timer
}

func (b *heartbeatBatch) add(c *outConn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.conns = append(b.conns, c)
	if len(b.conns) > 1 {
		return
	}
	if b.timer == nil {
		b.timer = time.AfterFunc(b.wait, b.leave)
	} else {
		b.timer.Reset(b.wait)
	}
}

// leave writes the heartbeats that wait. Each connection has its own goroutine, so that a blocked
// connection does not delay the others.
func (b *heartbeatBatch) leave() {
	b.mu.Lock()
	conns := b.conns
	b.conns = nil
	b.mu.Unlock()
	for _, c := range conns {
		c.net.start(func() {
			c.mu.Lock()
			c.soon = false
			c.flush()
		})
	}
}
