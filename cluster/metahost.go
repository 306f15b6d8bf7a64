package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/internal/journal"
)

// metaHost is the meta group's state machine. Operations are rare: the leader proposes one at a time.
type metaHost struct {
	level   int    // the feature level that this program knows
	changed func() // the committed state or the leadership changed; must not wait
	turn    chan struct{}

	committed atomic.Pointer[metaState]
	leads     atomic.Bool // changed under mu

	mu      sync.Mutex // guards what follows
	group   *group.Group
	state   *metaState    // with what the leader carried out and is not committed yet
	settled chan struct{} // closed and replaced when the fate of more is known
}

var _ journal.Host = (*metaHost)(nil)

func newMetaHost(level int, changed func()) *metaHost {
	h := &metaHost{level: level, changed: changed, turn: make(chan struct{}, 1), state: &metaState{}, settled: make(chan struct{})}
	h.committed.Store(h.state)
	return h
}

func (h *metaHost) opened(g *group.Group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.group = g
}

// wake is called when the fate of more became known.
func (h *metaHost) wake() {
	h.mu.Lock()
	if h.group != nil && h.group.Clean() {
		h.committed.Store(h.state)
	}
	close(h.settled)
	h.settled = make(chan struct{})
	h.mu.Unlock()
	h.changed()
}

// set replaces the state by one that is committed.
func (h *metaHost) set(s *metaState) {
	h.mu.Lock()
	h.state = s
	h.committed.Store(s)
	h.mu.Unlock()
	h.changed()
}

// Commit implements journal.Host.
func (h *metaHost) Commit(ops []byte) error {
	h.mu.Lock()
	next := metaReplica{h.level, h.state} // a group calls this when nothing is carried out in advance
	h.mu.Unlock()
	if err := next.Commit(ops); err != nil {
		return err
	}
	h.set(next.state)
	return nil
}

// Freeze implements journal.Host.
func (h *metaHost) Freeze(now func()) (journal.Image, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now()
	return metaImage{h.state}, nil
}

// Restore implements journal.Host.
func (h *metaHost) Restore(load func(into journal.State) error) error {
	next := metaReplica{h.level, &metaState{}}
	if err := load(&next); err != nil {
		return err
	}
	h.set(next.state)
	return nil
}

// Lead implements journal.Host. When it says that this node leads, all that it knows is committed.
func (h *metaHost) Lead(on bool) {
	h.mu.Lock()
	h.leads.Store(on)
	if on {
		h.committed.Store(h.state)
	}
	h.mu.Unlock()
	h.changed()
}

// metaReplica is an journal.State.
type metaReplica struct {
	level int // the feature level that this program knows
	state *metaState
}

// Restore implements journal.State.
func (r *metaReplica) Restore(from io.Reader) (err error) {
	r.state, err = readMetaState(from, r.level)
	return err
}

// Commit implements journal.State. The leader logs only operations that fit.
func (r *metaReplica) Commit(ops []byte) error {
	return eachMetaOp(ops, func(o *metaOp) (err error) {
		if r.state, err = r.state.apply(o); err != nil {
			return err
		}
		return r.state.understood("", r.level)
	})
}

// metaImage is an journal.Image.
type metaImage struct{ state *metaState }

// Write implements journal.Image.
func (i metaImage) Write(w io.Writer) error { return i.state.encode(w) }

// Release implements journal.Image.
func (metaImage) Release() {}

// errNoMetaLeader means that another node may know better.
var errNoMetaLeader = errors.New("this node does not lead the meta group")

// propose has next make an operation from the newest state, and returns once that is committed, whether there was anything to change or
// not: somebody may have asked for the same a moment ago.
func (h *metaHost) propose(ctx context.Context, next func(*metaState) (*metaOp, error)) error {
	select {
	case h.turn <- struct{}{}:
		defer func() { <-h.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	index, err := h.execute(next)
	if err != nil {
		return err
	}
	for {
		h.mu.Lock()
		settled, g := h.settled, h.group
		h.mu.Unlock()
		if ok, fate := g.Settled(index); ok {
			if errors.Is(fate, journal.ErrRefused) {
				return fmt.Errorf("%w any more: %w", errNoMetaLeader, fate)
			}
			if fate == nil {
				h.settle()
			}
			return fate
		}
		select {
		case <-settled:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", journal.ErrInDoubt, ctx.Err())
		}
	}
}

// settle shows the state as committed, as wake is about to. It is called in turn: nothing was carried out since.
func (h *metaHost) settle() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.committed.Store(h.state)
}

// execute carries an operation out and appends it. Once the index is settled, so is all that led to the state.
func (h *metaHost) execute(next func(*metaState) (*metaOp, error)) (index uint64, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.leads.Load() {
		return 0, errNoMetaLeader
	}
	o, err := next(h.state)
	if err != nil {
		return 0, err
	}
	state := h.state
	if o != nil {
		if state, err = state.apply(o); err != nil {
			return 0, err
		}
	}
	if state == h.state {
		return h.group.Confirm(), nil
	}
	line, err := o.encode()
	if err != nil {
		return 0, err
	}
	if index, err = h.group.Append(append(make([]byte, aof.HeaderSize), line...)); err == nil {
		h.state = state
	}
	return index, err
}
