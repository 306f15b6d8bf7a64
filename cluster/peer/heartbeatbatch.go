package peer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/internal/aligned"
)

// heartbeats sends the heartbeats of all groups at the same moments, because waking an idle node
// costs more than the work that the node then does.
type heartbeats struct {
	every time.Duration

	mu   sync.Mutex      // guards next and its maps
	next *heartbeatBatch // nil: nobody waits
}

// heartbeatBatch is the heartbeats of one moment.
type heartbeatBatch struct {
	due     chan struct{}              // closed at that moment
	missing map[*outConn]*atomic.Int32 // heartbeats that are not in the connection's buffer yet
	groups  map[*Transport]struct{}
}

// batch returns the next batch. The caller holds mu.
func (h *heartbeats) batch() *heartbeatBatch {
	if h.next == nil {
		h.next = &heartbeatBatch{
			due:     make(chan struct{}),
			missing: map[*outConn]*atomic.Int32{},
			groups:  map[*Transport]struct{}{},
		}
		time.AfterFunc(aligned.Next(h.every), h.release)
	}
	return h.next
}

// due returns a channel that is closed when the next batch leaves.
func (h *heartbeats) due() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.batch().due
}

// join adds a heartbeat to the next batch.
func (h *heartbeats) join(t *Transport, c *outConn) (due <-chan struct{}, missing *atomic.Int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	b := h.batch()
	b.groups[t] = struct{}{}
	if b.missing[c] == nil {
		b.missing[c] = new(atomic.Int32)
	}
	b.missing[c].Add(1)
	return b.due, b.missing[c]
}

// release lets the batch leave.
func (h *heartbeats) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for t := range h.next.groups {
		if r := t.bound.Load(); r != nil && r.State() == raft.Leader {
			h.skipPause(r)
		}
	}
	close(h.next.due)
	h.next = nil
}

// skipPause makes Raft hand over its next heartbeats as soon as these are answered. Otherwise a
// random timer for each follower would wake the node, only for the heartbeat to wait here. Raft
// skips that timer once when its timeout is lowered, so the timeout is first raised by 1 ns.
func (h *heartbeats) skipPause(r *raft.Raft) {
	config := r.ReloadableConfig()
	if h.every < config.HeartbeatTimeout/10 {
		return // there would be more heartbeats than Raft wants
	}
	raised := config
	raised.HeartbeatTimeout++
	raised.ElectionTimeout++
	_ = r.ReloadConfig(raised) // both are valid
	_ = r.ReloadConfig(config)
}

// start is outConn.start for a heartbeat, which first waits for the next batch. If the follower has
// not answered since the last batch, the heartbeat is late, and leaves at once.
func (h *heartbeats) start(t *Transport, c *outConn, args *raft.AppendEntriesRequest, p *pendingCall) (uint32, error) {
	heard := t.copies.of(raft.ServerID(c.peer), args.Term).heard
	if !heard.IsZero() && time.Since(heard) > h.every-aligned.Next(h.every) && !t.deposed(args.Term) {
		return c.start(RPCAppendEntries, t.group, args, p)
	}
	due, missing := h.join(t, c)
	var err error
	select {
	case <-due:
		if t.deposed(args.Term) {
			err = errTermPassed // the heartbeat would delay the election
		}
	case <-t.closed:
		err = errGroupClosed
	}
	var request uint32
	c.mu.Lock()
	if err == nil {
		request, err = c.register(RPCAppendEntries, t.group, args, p)
	}
	if missing.Add(-1) > 0 {
		c.mu.Unlock()
	} else {
		c.flush()
	}
	return request, err
}

// deposed reports whether this node is known not to lead in a term any more.
func (t *Transport) deposed(term uint64) bool {
	r := t.bound.Load()
	return r != nil && (r.State() != raft.Leader || r.CurrentTerm() != term)
}
