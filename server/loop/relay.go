package loop

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/session"
)

const (
	// reviewEvery is how often a relay looks for tunnels that have to end.
	reviewEvery = 100 * time.Millisecond
	// relayBufferBytes is how much may wait in a relay before it reads only smallRead at a time. A
	// socket is not read again until its last read has been passed on.
	relayBufferBytes = 4 << 20
	smallRead        = 2 << 10
)

// relay copies bytes between clients and the leader. It runs beside a loop, parses nothing and never
// takes the executor's lock, so a follower that is busy with its log delays no client.
type relay struct {
	scratch
	node   *session.Node
	logger *slog.Logger
	poller poller

	tunnels     map[int]*tunnel // by the descriptors of both ends
	buffer      []byte
	unsentBytes int
	now         time.Time
	reviewAt    time.Time

	mu    sync.Mutex // guards added
	added []*tunnel

	stopping atomic.Bool
	done     chan struct{}
}

func startRelay(node *session.Node, logger *slog.Logger) (*relay, error) {
	p, err := newPoller(node.Settings.PortablePoller(), true)
	if err != nil {
		return nil, err
	}
	r := &relay{
		node:    node,
		logger:  logger,
		poller:  p,
		tunnels: map[int]*tunnel{},
		buffer:  make([]byte, readBytes),
		done:    make(chan struct{}),
	}
	go r.run()
	return r, nil
}

// add gives the relay a tunnel. Any goroutine may call it before close.
func (r *relay) add(t *tunnel) {
	r.mu.Lock()
	r.added = append(r.added, t)
	r.mu.Unlock()
	r.poller.wake()
}

// close returns when all tunnels have ended.
func (r *relay) close() {
	r.stopping.Store(true)
	r.poller.wake()
	<-r.done
	r.poller.free()
}

func (r *relay) run() {
	defer close(r.done)
	var y yielder
	for !r.stopping.Load() {
		r.round()
		y.yield(r.now)
	}
	r.adopt()
	for t := range r.all {
		t.shut(&t.leader) // the leader answers what it has received, and hangs up
		t.advance()
	}
	deadline := time.Now().Add(time.Duration(r.node.Settings.ShutdownTimeout()) * time.Second)
	for len(r.tunnels) > 0 && time.Now().Before(deadline) {
		r.round()
	}
	for t := range r.all {
		t.close()
	}
}

// all yields each tunnel once.
func (r *relay) all(yield func(*tunnel) bool) {
	for fd, t := range r.tunnels {
		if fd == t.client.fd && !yield(t) {
			return
		}
	}
}

func (r *relay) round() {
	if len(r.tunnels) > 0 {
		r.poller.alarm(r.now, r.reviewAt.Sub(r.now))
	}
	events, err := r.poller.wait(-1)
	if err != nil {
		r.logger.Error("wait for relayed sockets", "err", err)
	}
	r.now = time.Now()
	for _, ev := range events {
		if t := r.tunnels[int(ev.fd)]; t != nil {
			t.event(ev)
		}
	}
	r.adopt()
	if !r.now.Before(r.reviewAt) {
		r.review()
	}
}

func (r *relay) review() {
	r.reviewAt = r.now.Add(reviewEvery)
	cluster := r.node.Topology.Load()
	for t := range r.all {
		t.review(cluster)
	}
}

// adopt begins to serve the tunnels that were added.
func (r *relay) adopt() {
	r.mu.Lock()
	added := r.added
	r.added = nil
	r.mu.Unlock()
	for _, t := range added {
		t.relay = r
		t.client.heard, t.leader.heard = r.now, r.now
		r.tunnels[t.client.fd] = t
		if t.leader.fd >= 0 {
			r.tunnels[t.leader.fd] = t
		}
		t.advance()
	}
}

// readBuffer returns the buffer for the next read of a socket.
func (r *relay) readBuffer(e *tunnelEnd) []byte {
	switch {
	case r.unsentBytes < relayBufferBytes:
		return r.buffer
	case e.tls != nil:
		return r.buffer[:maxRecord+smallRead]
	}
	return r.buffer[:smallRead]
}
