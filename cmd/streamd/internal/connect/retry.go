package connect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

// lostError says that a connection ended or could not be made.
type lostError struct{ error }

func (e lostError) Unwrap() error { return e.error }

// Code returns the first word of an error reply, and "" for other errors.
func Code(err error) string {
	var reply resp.Error
	if errors.As(err, &reply) {
		return reply.Code()
	}
	return ""
}

// InDoubt reports whether a request that was sent may have been carried out in spite of err.
func InDoubt(err error) bool {
	return errors.As(err, new(lostError)) || Code(err) == "INDOUBT"
}

// Passes reports whether another attempt may succeed, later or at another node.
func Passes(err error) bool {
	switch Code(err) {
	case "MOVED", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "UNBLOCKED", "READONLY", "BUSY":
		return true
	case "ERR":
		return strings.Contains(err.Error(), "ERR this was not done")
	}
	return InDoubt(err)
}

// Retry calls attempt until it succeeds, fails with an error that does not pass, or has failed for
// Options.Patience. After a failure it takes a new connection, to the node most likely to help.
func (c *Client) Retry(attempt func() error) error {
	c.Progressed()
	for failures, noted := 0, false; ; failures++ {
		err := attempt()
		switch {
		case err == nil && noted:
			c.options.Note("going on with " + c.addr)
			return nil
		case err == nil || !Passes(err):
			return err
		case c.ctx.Err() != nil:
			return context.Cause(c.ctx)
		case c.failingSince.IsZero():
			c.failingSince, failures = time.Now(), 0
		}
		waited := time.Since(c.failingSince)
		if limit := c.options.Patience; limit > 0 && waited > limit {
			return fmt.Errorf("gave up after %v (--timeout): %w", limit, err)
		}
		if waited > time.Second && !noted && c.options.Note != nil {
			c.options.Note(err.Error() + "; trying again")
			noted = true
		}
		c.turnAfter(err)
		select {
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		case <-time.After(time.Duration(min(failures, 25)) * 10 * time.Millisecond):
		}
	}
}

// Progressed tells Retry that the running attempt has got further, which renews its patience.
func (c *Client) Progressed() { c.failingSince = time.Time{} }

// turnAfter chooses the server for the attempt after err.
func (c *Client) turnAfter(err error) {
	c.Close()
	if Code(err) == "MOVED" {
		words := strings.Fields(err.Error())
		to := words[len(words)-1]
		if colon := strings.LastIndexByte(to, ':'); colon >= 0 {
			c.addr = c.know(strings.Trim(to[:colon], "[]"), to[colon+1:])
			return
		}
	}
	for range 2 { // another node, if there is one
		if c.turn = (c.turn + 1) % len(c.nodes); c.nodes[c.turn] != c.addr {
			break
		}
	}
	c.addr = c.nodes[c.turn]
}
