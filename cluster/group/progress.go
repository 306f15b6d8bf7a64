package group

import (
	"context"
	"sync/atomic"
)

// progress lets goroutines wait for the fsm.
type progress struct {
	passed atomic.Uint64                 // last entry of the last batch, of any type
	moved  atomic.Pointer[chan struct{}] // closed after the next batch; nil if nobody waits
}

func (p *progress) advance(index uint64) {
	p.passed.Store(index)
	if moved := p.moved.Swap(nil); moved != nil {
		close(*moved)
	}
}

// next returns a channel that the next advance closes.
func (p *progress) next() <-chan struct{} {
	for fresh := make(chan struct{}); ; p.moved.CompareAndSwap(nil, &fresh) {
		if moved := p.moved.Load(); moved != nil {
			return *moved
		}
	}
}

// Progress returns the newest entry in this node's log, and the newest that it has applied. Unlike
// Applied, it counts membership changes.
func (g *Group) Progress() (received, applied uint64) {
	return g.raft.LastIndex(), max(g.fsmProgress.passed.Load(), g.reached.Load(), g.snapshotIndex.Load())
}

// AwaitApplied waits until Progress counts an entry as applied.
func (g *Group) AwaitApplied(ctx context.Context, index uint64) error {
	for {
		moved := g.fsmProgress.next()
		if _, applied := g.Progress(); applied >= index {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
