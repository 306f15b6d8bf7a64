package queue

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// groupConfig has the options of the group that a worker must know.
type groupConfig struct {
	visibility, single time.Duration
	backoff            []time.Duration // never empty
	attempts           int             // MAXDELIVER; 0: no limit
	retry              bool
}

func parseGroupConfig(reply any) *groupConfig {
	options := asMap(reply)
	c := &groupConfig{
		visibility: parseDuration(as[string](options["VISIBILITY"])),
		single:     parseDuration(as[string](options["SINGLE"])),
		retry:      options["RETRY"] == "yes",
	}
	c.attempts, _ = strconv.Atoi(as[string](options["MAXDELIVER"])) // the server sends a number
	for wait := range strings.SplitSeq(as[string](options["BACKOFF"]), ",") {
		c.backoff = append(c.backoff, parseDuration(wait))
	}
	return c
}

// lease is how long a delivery lasts without a heartbeat.
func (c *groupConfig) lease() time.Duration {
	if c.single > 0 {
		return min(c.visibility, c.single)
	}
	return c.visibility
}

// waitAfter adds jitter to a backoff, so that messages that failed together come back apart.
func waitAfter(attempt int, backoff []time.Duration) time.Duration {
	d := backoff[min(max(attempt, 1), len(backoff))-1]
	return d + rand.N(d/4+1)
}

func formatBackoff(waits []time.Duration) string {
	words := make([]string, len(waits))
	for i, d := range waits {
		words[i] = readableDuration(d)
	}
	return strings.Join(words, ",")
}

// source is the worker's group in one of its streams.
type source struct {
	stream, group string
	options       *workOptions
	log           *slog.Logger
	config        atomic.Pointer[groupConfig]
	keeper        keeper   // belongs to the heartbeats after join
	held          int      // unsettled deliveries; see slots
	warned        sync.Map // has the names of the jobs that want too many attempts
	wrapWarning   sync.Once
}

func newSource(stream, group string, o *workOptions) *source {
	s := &source{stream: stream, group: group, options: o, log: o.log.With("stream", stream, "group", group)}
	s.keeper = keeper{stream: stream, keep: o.keep, log: s.log}
	return s
}

// join prepares the group and the stream for the worker.
func (s *source) join(ctx context.Context, l *link) error {
	if err := s.create(ctx, l); err != nil {
		return explain(err)
	}
	// No delivery has this id. The command checks the permission: a worker that cannot acknowledge
	// must fail before it runs a handler.
	probe := deliveryCommand("EXTEND", []*delivery{{source: s, id: "0-0", receipt: "1:1"}})
	if _, err := l.do(ctx, probe...); err != nil {
		return explain(err)
	}
	if err := s.configure(ctx, l); err != nil {
		return err
	}
	s.warnOfQuickAttempts(ctx, l)
	do := func(args ...any) (any, error) { return l.do(ctx, args...) }
	s.keeper.check(do)
	s.keeper.warnOfRetention(do)
	return nil
}

// create creates the group unless it exists. So a user of an existing group needs no permission to
// create groups.
func (s *source) create(ctx context.Context, l *link) error {
	command := []any{"xgroup", "create", s.stream, s.group, "0", "MKSTREAM", "RETRY", "yes"}
	for _, c := range s.changes(&groupConfig{}) {
		command = append(command, c.option, c.to)
	}
	for refusals := 0; ; refusals++ {
		_, err := l.do(ctx, s.configCommand()...)
		if missing(err) {
			_, err = l.do(ctx, command...)
		}
		switch {
		case code(err) == "BUSYGROUP":
			return nil
		case code(err) != "OOM":
			return err
		case refusals == 0:
			s.log.Warn("waiting for the server", "error", err)
		}
		if !l.w.awaitRetry(ctx, refusals) {
			return ctx.Err()
		}
	}
}

type optionChange struct{ option, from, to string }

// changes lists the options of the worker that differ from those in c.
func (s *source) changes(c *groupConfig) (list []optionChange) {
	if n := s.options.attempts; n != nil && *n != c.attempts {
		list = append(list, optionChange{"MAXDELIVER", strconv.Itoa(c.attempts), strconv.Itoa(*n)})
	}
	if waits := s.options.backoff; waits != nil && !slices.EqualFunc(waits, c.backoff, sameDuration) {
		list = append(list, optionChange{"BACKOFF", formatBackoff(c.backoff), formatBackoff(waits)})
	}
	return list
}

// configure turns retries on if the group has none, and sets the options of the worker.
func (s *source) configure(ctx context.Context, l *link) error {
	c, err := s.fetchConfig(ctx, l)
	if err == nil && c.visibility == 0 {
		c, err = s.switchRetryOn(ctx, l)
	}
	if err != nil {
		return err
	}
	for _, change := range s.changes(c) {
		if _, err := l.do(ctx, "xgroup", "cfgset", s.stream, s.group, change.option, change.to); err != nil {
			return fmt.Errorf("change %s from %s to %s: %w", change.option, change.from, change.to, err)
		}
		s.log.Info("changed an option", "option", change.option, "from", change.from, "to", change.to)
		if c, err = s.fetchConfig(ctx, l); err != nil {
			return err
		}
	}
	s.config.Store(c)
	return nil
}

func (s *source) switchRetryOn(ctx context.Context, l *link) (*groupConfig, error) {
	command := []any{"xgroup", "cfgset", s.stream, s.group, "RETRY", "yes"}
	for _, c := range s.changes(&groupConfig{}) { // else the defaults of RETRY would apply for a moment
		command = append(command, c.option, c.to)
	}
	if _, err := l.do(ctx, command...); err != nil {
		return nil, fmt.Errorf("the group has no VISIBILITY, and setting RETRY yes failed: %w", explain(err))
	}
	c, err := s.fetchConfig(ctx, l)
	if err != nil {
		return nil, err
	}
	if c.visibility == 0 {
		return nil, errors.New("the group or its policy sets VISIBILITY 0, so no message would be retried")
	}
	s.log.Info("switched RETRY on", "visibility", c.visibility, "attempts", c.attempts)
	return c, nil
}

// adopt takes over the options that a heartbeat has fetched.
func (s *source) adopt(ctx context.Context, l *link, c *groupConfig) error {
	if c.visibility == 0 {
		return s.configure(ctx, l)
	}
	s.config.Store(c)
	return nil
}

func (s *source) configCommand() []any { return []any{"xgroup", "cfgget", s.stream, s.group} }

func (s *source) fetchConfig(ctx context.Context, l *link) (*groupConfig, error) {
	reply, err := l.do(ctx, s.configCommand()...)
	if missing(err) {
		return nil, errDeleted
	}
	return parseGroupConfig(reply), err
}

// warnOfQuickAttempts warns if the default BACKOFF of a second spends all attempts within a minute.
func (s *source) warnOfQuickAttempts(ctx context.Context, l *link) {
	c := s.config.Load()
	if s.options.backoff != nil || c.retry || formatBackoff(c.backoff) != "1s" || c.attempts < 2 || c.attempts > 60 {
		return
	}
	rows, _ := l.do(ctx, "xpolicy", "explain", s.stream, s.group) // without the permission, assume the default
	for _, row := range as[[]any](rows) {
		if words := as[[]any](row); len(words) > 2 && words[0] == "BACKOFF" && words[2] != "default" {
			return
		}
	}
	s.log.Warn("attempts end within seconds", "attempts", c.attempts, "backoff", "1s",
		"fix", fmt.Sprintf("XGROUP CFGSET %s %s RETRY yes", quoteWord(s.stream), quoteWord(s.group)))
}

// warnOfJobAttempts warns once of a job that wants more attempts than MAXDELIVER.
func (s *source) warnOfJobAttempts(job string, attempts int) {
	limit := s.config.Load().attempts
	if limit == 0 || attempts <= limit {
		return
	}
	if _, again := s.warned.LoadOrStore(job, true); !again {
		s.log.Warn("the job wants more attempts than its group allows", "job", job, "attempts", attempts, "limit", limit,
			"fix", fmt.Sprintf("XGROUP CFGSET %s %s MAXDELIVER %d", quoteWord(s.stream), quoteWord(s.group), attempts))
	}
}

// isEmpty reports whether the group has neither unread nor pending messages. Call it after a read
// that got nothing, because the server does not always know the lag.
func (s *source) isEmpty(ctx context.Context, l *link) (bool, error) {
	reply, err := l.do(ctx, "xinfo", "groups", s.stream)
	for _, row := range as[[]any](reply) {
		if g := asMap(row); g["name"] == s.group {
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
	case "CROSSSLOT":
		return fmt.Errorf("the streams of a worker need the same hash tag, as in {mail}:high and {mail}:low: %w", err)
	case "NOGROUP":
		return errDeleted
	}
	return err
}
