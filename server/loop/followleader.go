package loop

import (
	"slices"
	"time"

	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

// With cluster-forward, a command that is blocked at this node follows its shard to the next
// leader.

// keepRequest keeps a copy of the request that has just been parked, if it could be sent again.
func (c *conn) keepRequest(args [][]byte, sizeBytes int) {
	u := &c.s.Upstream
	if !c.l.node.Forwards(c.s) || sizeBytes > wholeBytes || c.s.Skipping || executor.HasMarks(args) {
		u.Parked = nil
		return
	}
	if u.Parked == nil {
		u.Parked = new(session.ParkedRequest)
	}
	u.Parked.Text, u.Parked.Since = appendArgs(u.Parked.Text[:0], args), c.l.began
}

// mustFollow reports whether the executor has given the parked request back.
func (c *conn) mustFollow() bool { return c.s.Upstream.Parked != nil && c.s.Upstream.Parked.Moved }

// followLeader offers the parked request to the gate again, before anything else of its client.
func (c *conn) followLeader() {
	p, r := c.s.Upstream.Parked, c.needForwarder()
	c.s.Upstream.Parked = nil
	c.stillWanted()
	from := len(r.retryText)
	r.retryText = append(r.retryText, p.Text...)
	r.retries = slices.Insert(r.retries, 0, step{
		hop: executor.Hop{Blocks: true}, from: from, to: len(r.retryText), commands: 1, came: c.l.began, asked: p.Since,
	})
}

// renew resets the age and the refusal count of a command that was blocked at a leader. Its client
// is not late, and each change of leader gets the full retry timeout.
func (r *forwarder) renew(st *step) {
	if st.hop.Blocks && time.Since(st.asked) > waited {
		st.came, st.since, st.tries = r.c.l.began, time.Time{}, 0
	}
}
