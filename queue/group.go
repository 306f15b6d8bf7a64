package queue

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// groupConfig has the options of the group that a worker must know.
type groupConfig struct {
	visibility, single time.Duration
	backoff            []time.Duration // never empty
}

// heartbeatInterval is at most a second, so that a worker soon learns of a lost delivery or a
// shorter VISIBILITY.
func (c *groupConfig) heartbeatInterval() time.Duration {
	interval := min(c.visibility/4, time.Second)
	if c.single > 0 {
		interval = min(interval, c.single/4)
	}
	return max(interval, 5*time.Millisecond)
}

// retryDelay adds jitter to BACKOFF, so that messages that failed together come back apart.
func (c *groupConfig) retryDelay(attempt int) time.Duration {
	d := c.backoff[min(max(attempt, 1), len(c.backoff))-1]
	return d + rand.N(d/4+1)
}

// join creates the group unless it exists. So a user of an existing group needs no permission to
// create groups.
func (w *worker) join(ctx context.Context, l *link) error {
	_, err := w.fetchConfig(ctx, l)
	if missing(err) {
		_, err = l.do(ctx, "xgroup", "create", w.stream, w.group, "0", "MKSTREAM", "RETRY", "yes")
	}
	if err != nil && code(err) != "BUSYGROUP" {
		return explain(err)
	}
	// No delivery has this id. The command checks the permission: a worker that cannot acknowledge
	// must fail before it runs a handler.
	if _, err := l.do(ctx, w.deliveryCommand("EXTEND", []*delivery{{id: "0-0", receipt: "1:1"}})...); err != nil {
		return explain(err)
	}
	return w.refreshConfig(ctx, l)
}

// refreshConfig reads the group's options, and turns retries on if the group has none.
func (w *worker) refreshConfig(ctx context.Context, l *link) error {
	c, err := w.fetchConfig(ctx, l)
	if err == nil && c.visibility == 0 {
		if _, err := l.do(ctx, "xgroup", "cfgset", w.stream, w.group, "RETRY", "yes"); err != nil {
			return fmt.Errorf("the group has no VISIBILITY, and setting RETRY yes failed: %w", explain(err))
		}
		c, err = w.fetchConfig(ctx, l)
	}
	switch {
	case missing(err):
		return errDeleted
	case err != nil:
		return err
	case c.visibility == 0:
		return errors.New("the group or its policy sets VISIBILITY 0, so no message would be retried")
	}
	w.config.Store(c)
	return nil
}

func (w *worker) fetchConfig(ctx context.Context, l *link) (*groupConfig, error) {
	reply, err := l.do(ctx, "xgroup", "cfgget", w.stream, w.group)
	if err != nil {
		return nil, err
	}
	options := asMap(reply)
	c := &groupConfig{
		visibility: parseDuration(as[string](options["VISIBILITY"])),
		single:     parseDuration(as[string](options["SINGLE"])),
	}
	for wait := range strings.SplitSeq(as[string](options["BACKOFF"]), ",") {
		c.backoff = append(c.backoff, parseDuration(wait))
	}
	return c, nil
}

// parseDuration reads a duration in a reply: a number with one unit. Any other text is 0.
func parseDuration(text string) time.Duration {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		return 24 * parseDuration(days+"h")
	}
	d, _ := time.ParseDuration(text)
	return d
}

// isEmpty reports whether the group has neither unread nor pending messages. Call it after a read
// that got nothing, because the server does not always know the lag.
func (w *worker) isEmpty(ctx context.Context, l *link) (bool, error) {
	reply, err := l.do(ctx, "xinfo", "groups", w.stream)
	for _, row := range as[[]any](reply) {
		if g := asMap(row); g["name"] == w.group {
			return as[int64](g["pending"]) == 0 && as[int64](g["lag"]) == 0, nil
		}
	}
	return false, err
}

// errDeleted stops a worker. A new group would get all messages that the old one has finished.
var errDeleted = errors.New("the group or its stream was deleted")

// missing reports whether XGROUP CFGGET found no group. For a missing stream it answers ERR.
func missing(err error) bool { return code(err) == "NOGROUP" || code(err) == "ERR" }

// explain adds the likely cause to the error of a command that uses RETRY or receipts.
func explain(err error) error {
	switch code(err) {
	case "ERR":
		return fmt.Errorf("workers need streamd, newer than 0.4.0 on all nodes; the server says: %w", err)
	case "MOVED":
		return fmt.Errorf("the server is a node of a cluster, so use a cluster client: %w", err)
	case "NOGROUP":
		return errDeleted
	}
	return err
}
