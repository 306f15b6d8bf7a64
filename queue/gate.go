package queue

import (
	"context"
	"fmt"
	"sync/atomic"
)

// gate stands in for one argument of a producer's command. go-redis marshals it whenever it writes
// the command. So the gate knows whether the command was sent, and can keep it from being sent.
type gate struct {
	word  string
	state atomic.Int32
}

// The states of a gate.
const (
	unsent   = iota
	shut     // the command was not sent, and never will be
	sentOnce // an error reply answers this write
	retried  // go-redis has hidden the answer to a write, or its absence
)

// String returns the argument, for hooks that log commands.
func (g *gate) String() string { return g.word }

// MarshalBinary returns the argument, unless the gate is shut.
func (g *gate) MarshalBinary() ([]byte, error) {
	if !g.state.CompareAndSwap(unsent, sentOnce) {
		if g.state.Load() == shut {
			return nil, fmt.Errorf("the call has given up: %w", context.Canceled)
		}
		g.state.Store(retried)
	}
	return []byte(g.word), nil
}

// shut reports whether the command is unsent. If so, it stays unsent.
func (g *gate) shut() bool { return g.state.CompareAndSwap(unsent, shut) }

// gateContext tells a gate of the retries of go-redis, which calls Done before it pauses or takes a
// connection. A retry may end at the login, with an error reply that does not answer the command.
type gateContext struct {
	context.Context
	gate *gate
}

// Done returns the channel of the embedded context.
func (c gateContext) Done() <-chan struct{} {
	c.gate.state.CompareAndSwap(sentOnce, retried)
	return c.Context.Done()
}
