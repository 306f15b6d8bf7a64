package queue_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// producerCalls has each call under a word of its command.
var producerCalls = map[string]func(context.Context, *queue.Queue) error{
	"xadd":   func(ctx context.Context, q *queue.Queue) error { return errorOf(Bill.Add(ctx, q, Order{})) },
	"IDMP":   func(ctx context.Context, q *queue.Queue) error { return errorOf(Bill.AddMany(ctx, q, []Order{{}, {}})) },
	"eval":   func(ctx context.Context, q *queue.Queue) error { return errorOf(q.Cancel(ctx, "1-0")) },
	"del":    func(ctx context.Context, q *queue.Queue) error { return errorOf(q.Unschedule(ctx, "n")) },
	"xtrace": func(ctx context.Context, q *queue.Queue) error { return errorOf(q.Status(ctx, "1-0", "g")) },
	"EVERY": func(ctx context.Context, q *queue.Queue) error {
		return errorOf(Bill.Schedule(ctx, q, "n", queue.Every(time.Hour), Order{}))
	},
}

func errorOf[T any](_ T, err error) error { return err }

// wantVerdict checks MayExist, and the end of the text for a call of producerCalls.
func (r *rig) wantVerdict(call string, err error, mayExist bool) {
	r.Helper()
	endings := map[bool]string{true: "; it may have been done", false: "; nothing was done"}
	switch call {
	case "xadd", "IDMP":
		endings = map[bool]string{true: "; the job may have been added", false: "; nothing was added"}
	case "xtrace":
		endings = nil
		mayExist = false
	}
	if err == nil || queue.MayExist(err) != mayExist || !strings.HasSuffix(err.Error(), endings[mayExist]) {
		r.Errorf("MayExist is %v for the error %v", queue.MayExist(err), err)
	}
}

// hookFunc runs around the commands and pipelines of a client.
type hookFunc func(first redis.Cmder, next func() error) error

func (hookFunc) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h hookFunc) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		return h(cmd, func() error { return next(ctx, cmd) })
	}
}

func (h hookFunc) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		return h(cmds[0], func() error { return next(ctx, cmds) })
	}
}

func TestCallEndsWithoutAReply(t *testing.T) {
	for word, call := range producerCalls {
		t.Run(word, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			r := newRig(t, intercepting(word, func() error {
				cancel()
				<-t.Context().Done()
				return nil
			}))
			err := call(ctx, r.q)
			r.wantVerdict(word, err, true)
			r.want("the cause", errors.Is(err, context.Canceled), "true")
		})
	}
}

// TestCallEndsAtTheLogin wants that the connection, once it is ready, sends nothing.
func TestCallEndsAtTheLogin(t *testing.T) {
	for word, call := range producerCalls {
		t.Run(word, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			returned := make(chan bool)
			r := newRig(t, redis.Options{OnConnect: func(context.Context, *redis.Conn) error {
				cancel()
				<-returned
				return nil
			}})
			late := make(chan error, 1)
			r.client.AddHook(hookFunc(func(cmd redis.Cmder, next func() error) error {
				ours := strings.Contains(cmd.String(), word)
				err := next()
				if ours {
					late <- err
				}
				return err
			}))
			r.wantVerdict(word, call(ctx, r.q), false)
			close(returned)
			r.wantError(<-late, "the call has given up")
			r.want("keys", r.do("DBSIZE"), "0")
		})
	}
}

func TestTimeoutWithoutAServer(t *testing.T) {
	for word, call := range producerCalls {
		t.Run(word, func(t *testing.T) {
			r := newRig(t, redis.Options{Dialer: func(context.Context, string, string) (net.Conn, error) {
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}})
			err := call(context.Background(), r.q.WithTimeout(50*time.Millisecond))
			r.wantVerdict(word, err, false)
			r.want("the cause", errors.Is(err, context.DeadlineExceeded), "true")
			r.wantError(call(r.ctx, r.q.WithTimeout(-1)), "negative")
		})
	}
}

// TestRefusalAfterALostReply changes the password, so the next try ends at the login. go-redis
// makes that try by itself, unless MaxRetries is -1.
func TestRefusalAfterALostReply(t *testing.T) {
	for word, call := range producerCalls {
		for _, retries := range []int{-1, 0} {
			t.Run(fmt.Sprint(word, retries), func(t *testing.T) {
				var r *rig
				o := intercepting(word, func() error {
					r.run("ACL SETUSER p resetpass >new")
					return io.EOF
				})
				o.MaxRetries = retries
				o.Username = "p"
				o.Password = "old"
				r = newRig(t, o, "user p on >old ~* +@all")
				err := call(r.ctx, r.q)
				r.wantError(err, "WRONGPASS")
				r.wantVerdict(word, err, true)
			})
		}
	}
}

func TestRefusalsLeaveNoDoubt(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.run("XADD s 1 a b; XCFGSET s MAXLEN 2 OVERFLOW REJECT")
	ids, err := Bill.AddMany(r.ctx, r.q, []Order{{1}, {2}})
	r.want("the second id, MayExist", []any{ids[1], queue.MayExist(err)}, "[ false]")
	r.wantError(err, "apart from the messages with an id, nothing was added")
	_, err = Bill.Add(r.ctx, r.q, Order{})
	r.want("OOM, MayExist", []bool{redis.IsOOMError(err), queue.MayExist(err), queue.MayExist(nil)}, "[true false false]")
}

func TestHooksSeeTheCommands(t *testing.T) {
	r := newRig(t, redis.Options{})
	var seen atomic.Value
	r.client.AddHook(hookFunc(func(cmd redis.Cmder, _ func() error) error {
		if cmd.Name() == "xtrace" {
			panic("of the hook")
		}
		seen.Store(cmd.String())
		cmd.(*redis.Cmd).SetVal("7-0")
		return nil
	}))
	r.want("id", r.addNamed("a", queue.IdempotencyKey("k")), "7-0")
	r.want("command", seen.Load(), "xadd s IDMP k 0 * name a")
	r.wantPanic("of the hook", func() { _, _ = r.q.Status(r.ctx, "1-0", "g") })
}
