package queue_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/server/servertest"
	"github.com/streamd/streamd/tests/suite"
)

// rdb is the client of the examples.
var rdb *redis.Client

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler))
	all := &wholeRun{}
	rdb = redis.NewClient(&redis.Options{Addr: servertest.Start(all)})
	m.Run()
	for _, cleanup := range slices.Backward(all.cleanups) {
		cleanup()
	}
}

// wholeRun stands in for the test that examples lack.
type wholeRun struct {
	testing.TB
	cleanups []func()
}

func (*wholeRun) Helper()                             {}
func (*wholeRun) Fatalf(format string, args ...any)   { panic(fmt.Sprintf(format, args...)) }
func (r *wholeRun) Errorf(format string, args ...any) { r.Fatalf(format, args...) }
func (r *wholeRun) Cleanup(f func())                  { r.cleanups = append(r.cleanups, f) }

func (r *wholeRun) TempDir() string {
	dir, err := os.MkdirTemp("", "queue")
	if err != nil {
		panic(err)
	}
	r.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// rig is a server with the stream s, whose workers use the group g.
type rig struct {
	*testing.T
	ctx           context.Context
	admin, client *redis.Client
	q             *queue.Queue
	log           suite.Log // of workOff and start
}

func newRig(t *testing.T, o redis.Options, directives ...string) *rig {
	t.Parallel()
	o.Addr = servertest.Start(t, directives...)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	r := &rig{T: t, ctx: ctx, admin: redis.NewClient(&redis.Options{Addr: o.Addr}), client: redis.NewClient(&o)}
	r.q = queue.New(r.client, "s")
	t.Cleanup(func() { cancel(); _, _ = r.admin.Close(), r.client.Close() })
	return r
}

func (r *rig) do(args ...any) any {
	r.Helper()
	v, err := r.admin.Do(r.ctx, args...).Result()
	if err != nil {
		r.Errorf("%v: %v", args, err)
	}
	return v
}

func (r *rig) want(what string, got any, want string) {
	r.Helper()
	if fmt.Sprint(got) != want {
		r.Errorf("%s: got %v, want %s", what, got, want)
	}
}

// add adds a message for each name, with the ids 1-0, 2-0 and so on.
func (r *rig) add(names ...string) {
	for i, name := range names {
		r.do("XADD", "s", strconv.Itoa(i+1), "name", name)
	}
}

func (r *rig) option(name string) any { return r.do("XGROUP", "CFGGET", "s", "g").(map[any]any)[name] }

func (r *rig) logger() queue.WorkOption {
	return queue.Logger(slog.New(slog.NewTextHandler(&r.log, nil)))
}

func (r *rig) logged(text string) int { return strings.Count(r.log.String(), text) }

func (r *rig) awaitLog(text string) {
	r.Helper()
	r.until(text, func() bool { return r.logged(text) > 0 })
}

// run sends commands that are separated by semicolons.
func (r *rig) run(commands string) {
	r.Helper()
	for command := range strings.SplitSeq(commands, ";") {
		var args []any
		for word := range strings.FieldsSeq(command) {
			args = append(args, word)
		}
		if args != nil {
			r.do(args...)
		}
	}
}

func (r *rig) wantError(err error, text string) {
	r.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		r.Errorf("got the error %v, want %q", err, text)
	}
}

func succeed(context.Context, *queue.Message) error { return nil }

func (r *rig) workOff(h queue.Handler, options ...queue.WorkOption) {
	r.Helper()
	if err := r.q.Work(r.ctx, "g", h, append(options, queue.UntilEmpty(), r.logger())...); err != nil {
		r.Fatal(err)
	}
}

// start runs a worker in the background.
func (r *rig) start(h queue.Handler, options ...queue.WorkOption) (stop func(), ended <-chan error) {
	ctx, stop := context.WithCancel(r.ctx)
	result := make(chan error, 1)
	go func() { result <- r.q.Work(ctx, "g", h, append(options, r.logger())...) }()
	return stop, result
}

// rest works the queue off, and returns the name and attempt of each message.
func (r *rig) rest() (seen []string) {
	r.workOff(func(_ context.Context, m *queue.Message) error {
		seen = append(seen, fmt.Sprint(m.Fields["name"], m.Attempt))
		return nil
	})
	slices.Sort(seen)
	return seen
}

func (r *rig) until(what string, holds func() bool) {
	r.Helper()
	for ; !holds(); <-time.After(2 * time.Millisecond) {
		if r.ctx.Err() != nil {
			r.Fatalf("gave up waiting for %s\n%s", what, &r.log)
		}
	}
}

// intercepting returns options with which onReply runs when the reply to a request with this text
// has arrived. An error of onReply takes the place of the reply.
func intercepting(text string, onReply func() error) redis.Options {
	return redis.Options{MaxRetries: -1, Dialer: func(_ context.Context, network, addr string) (net.Conn, error) {
		conn, err := net.Dial(network, addr)
		return &interceptedConn{Conn: conn, text: []byte(text), onReply: onReply}, err
	}}
}

// losingReplies loses every second reply to requests with this text.
func losingReplies(text string) redis.Options {
	var replies atomic.Int64
	return intercepting(text, func() error {
		if replies.Add(1)%2 == 1 {
			return io.EOF
		}
		return nil
	})
}

type interceptedConn struct {
	net.Conn
	text    []byte
	onReply func() error
	matched bool // the last request had the text
}

func (c *interceptedConn) Write(p []byte) (int, error) {
	c.matched = bytes.Contains(p, c.text)
	return c.Conn.Write(p)
}

func (c *interceptedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == nil && c.matched {
		if err := c.onReply(); err != nil {
			_ = c.Close()
			return 0, err
		}
	}
	return n, err
}
