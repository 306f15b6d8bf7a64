// Package workers bounds the goroutines that do slow work for commands, and ends them when the
// server stops.
package workers

import (
	"context"
	"sync"

	"github.com/streamd/streamd/resp"
)

// maxWorkers is the number of slots in a Pool.
const maxWorkers = 64

// ErrBusy answers a command whose work finds no free slot.
const ErrBusy resp.Error = "ERR too many slow operations are under way"

// Pool has a fixed number of slots for slow work. The callers of HasRoom, Occupy and Vacate hold
// one lock, so a slot can become free in the same step in which its result takes effect.
type Pool struct {
	ctx      context.Context
	cancel   context.CancelFunc
	occupied int
	running  sync.WaitGroup
}

// New returns a Pool whose slots are all free.
func New() *Pool {
	p := &Pool{}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// HasRoom reports whether n slots are free.
func (p *Pool) HasRoom(n int) bool { return p.occupied+n <= maxWorkers }

// Accepts reports whether a slot is free and Stop was not called. The caller holds the lock.
func (p *Pool) Accepts() bool { return p.HasRoom(1) && p.ctx.Err() == nil }

// Occupy takes a slot and runs work on a goroutine. work must call Vacate.
func (p *Pool) Occupy(work func()) {
	p.occupied++
	p.Go(work)
}

// Vacate frees a slot.
func (p *Pool) Vacate() { p.occupied-- }

// Go runs work on a goroutine that takes no slot. The caller must bound the number of such
// goroutines.
func (p *Pool) Go(work func()) { p.running.Go(work) }

// Context returns a context that ends when Stop is called.
func (p *Pool) Context() context.Context { return p.ctx }

// Stop ends the context and waits for all goroutines. The caller does not hold the lock.
func (p *Pool) Stop() {
	p.cancel()
	p.running.Wait()
}
