package connect

import (
	"context"
	"fmt"
	"time"
)

// Retry calls attempt until it succeeds, fails with an error that is not retryable, or has failed
// for Options.RetryTimeout. After a failure it reconnects, to the node most likely to help.
func (c *Client) Retry(attempt func() error) error {
	c.Progressed()
	for failures, noted := 0, false; ; failures++ {
		err := attempt()
		switch {
		case err == nil && noted:
			c.options.Note("continuing with " + c.Addr())
			return nil
		case err == nil || !Retryable(err):
			return err
		case c.conn.ctx.Err() != nil:
			return context.Cause(c.conn.ctx)
		case c.failingSince.IsZero():
			c.failingSince, failures = time.Now(), 0
		}
		waited := time.Since(c.failingSince)
		if limit := c.options.RetryTimeout; limit > 0 && waited > limit {
			return fmt.Errorf("gave up after %v (--timeout): %w", limit, err)
		}
		if waited > time.Second && !noted && c.options.Note != nil {
			c.options.Note(err.Error() + "; trying again")
			noted = true
		}
		c.turnAfter(err)
		if !c.conn.Sleep(time.Duration(min(failures, 25)) * 10 * time.Millisecond) {
			return context.Cause(c.conn.ctx)
		}
	}
}

// Progressed tells Retry that the current attempt has made progress, which restarts its timeout.
func (c *Client) Progressed() { c.failingSince = time.Time{} }

// turnAfter chooses the server for the attempt after err.
func (c *Client) turnAfter(err error) {
	if Code(err) == "MOVED" {
		c.conn.TurnTo(c.conn.redirect(err))
		c.nodes = appendNew(c.nodes, c.Addr())
		return
	}
	for range 2 { // another node, if there is one
		c.turn = (c.turn + 1) % len(c.nodes)
		if c.nodes[c.turn] != c.Addr() {
			break
		}
	}
	c.conn.TurnTo(c.nodes[c.turn])
}
