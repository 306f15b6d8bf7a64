package workers

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestQueueLeavesFrozenLeader stops the leader with SIGSTOP, so its connections stay open. With -v
// it shows how long each call takes.
func TestQueueLeavesFrozenLeader(t *testing.T) {
	suite.Long(t, "it runs clusters")
	t.Parallel()
	// Without a ReadTimeout, a call that waits for go-redis never ends.
	for name, readTimeout := range map[string]time.Duration{"cluster": 0, "cluster without timeouts": -1} {
		t.Run(name, func(t *testing.T) {
			c := kit.StartTrio(t, kit.PlainBinary)
			c.Whole()
			callsThroughFreeze(t, c.Leader(), func() redis.UniversalClient {
				addrs := []string{c.Nodes[0].Addr, c.Nodes[1].Addr, c.Nodes[2].Addr}
				return redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ReadTimeout: readTimeout})
			})
		})
	}
}

// callsThroughFreeze gives each call its own client, so that none profits from another's search.
func callsThroughFreeze(t *testing.T, leader *kit.Process, newClient func() redis.UniversalClient) {
	ctx, cancel := context.WithTimeout(t.Context(), suite.Timeout)
	defer cancel()
	newQueue := func() *queue.Queue {
		client := newClient()
		t.Cleanup(func() { _ = client.Close() })
		kit.Equal(t, "the first command", client.XLen(ctx, "s").Err(), nil)
		return queue.New(client, "s")
	}
	fields := queue.Fields{"a": "b"}
	delayed := kit.Must[string](t)(newQueue().Add(ctx, fields, queue.Delay(time.Hour)))
	handled := make(chan bool, 1)
	calls := map[string]func(*queue.Queue) error{
		"Add":      func(q *queue.Queue) error { return errorOf(q.Add(ctx, fields)) },
		"AddMany":  func(q *queue.Queue) error { return errorOf(q.AddMany(ctx, []queue.Fields{fields, fields})) },
		"Schedule": func(q *queue.Queue) error { return errorOf(q.Schedule(ctx, "n", queue.Cron("@yearly", ""), fields)) },
		"Cancel":   func(q *queue.Queue) error { return errorOf(q.Cancel(ctx, delayed)) },
		"Status":   func(q *queue.Queue) error { return errorOf(q.Status(ctx, delayed, "g")) },
		"short deadlines": func(q *queue.Queue) error {
			for {
				short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
				_, err := q.Add(short, fields, queue.IdempotencyKey("once"))
				cancel()
				if err == nil || ctx.Err() != nil {
					return err
				}
			}
		},
		"Work": func(*queue.Queue) error {
			select {
			case <-handled:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		},
	}
	queues := map[string]*queue.Queue{}
	for name := range calls {
		queues[name] = newQueue()
	}
	counter := newClient()
	defer func() { _ = counter.Close() }()
	var all sync.WaitGroup
	ended := make(chan error, 1)
	go func() {
		ended <- queues["Work"].Work(ctx, "g", func(context.Context, *queue.Message) error {
			if len(handled) == 0 {
				handled <- true
			}
			return nil
		})
	}()
	admin := leader.Client()
	kit.Until(t, "the worker's read", func() bool { return admin.Number("clients", "blocked_clients") > 0 })

	freezeServer(t, leader)
	frozenAt := time.Now()
	for name, call := range calls {
		all.Go(func() {
			if err := call(queues[name]); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			t.Logf("%s took %v", name, time.Since(frozenAt).Round(10*time.Millisecond))
		})
	}
	all.Wait()
	kit.Equal(t, "SIGCONT", leader.Cmd.Process.Signal(syscall.SIGCONT), nil) // it still has the first tries
	cancel()
	kit.Equal(t, "Work", <-ended, nil)
	kit.Until(t, "the former leader follows", func() bool { return string(admin.Do("ROLE").Elems[0].Text) != "master" })
	kit.Equal(t, "messages", kit.Must[int64](t)(counter.XLen(t.Context(), "s").Result()), 4)
}

// freezeServer returns once the process has stopped, which is later than the signal.
func freezeServer(t *testing.T, p *kit.Process) {
	kit.Equal(t, "SIGSTOP", p.Cmd.Process.Signal(syscall.SIGSTOP), nil)
	kit.Until(t, "the stop", func() bool {
		pid, _ := syscall.Wait4(p.Cmd.Process.Pid, nil, syscall.WUNTRACED|syscall.WNOHANG, nil) // an error is tried again
		return pid > 0
	})
}

func errorOf[T any](_ T, err error) error { return err }

// TestDeadlineWithADefaultClient has an idle connection to a server that is frozen or has died.
func TestDeadlineWithADefaultClient(t *testing.T) {
	suite.Long(t, "it waits for deadlines")
	t.Parallel()
	for _, frozen := range []bool{true, false} {
		p := kit.StartTCP(t, kit.PlainBinary)
		client := redis.NewClient(&redis.Options{Addr: p.Addr})
		t.Cleanup(func() { _ = client.Close() })
		q := queue.New(client, "s")
		kit.Must[string](t)(q.Add(t.Context(), queue.Fields{"a": "b"}))
		if frozen {
			freezeServer(t, p)
		} else {
			p.Kill()
		}
		_, err := q.WithTimeout(time.Second).Add(t.Context(), queue.Fields{"a": "b"})
		kit.Equal(t, "the deadline", errors.Is(err, context.DeadlineExceeded), true)
		kit.Equal(t, "MayExist", queue.MayExist(err), frozen)
		p.Kill()
	}
}

// TestSlowAddIsSentOnce sends for three seconds, while searches find the same leader.
func TestSlowAddIsSentOnce(t *testing.T) {
	suite.Long(t, "it runs a cluster")
	t.Parallel()
	c := kit.StartTrio(t, kit.PlainBinary)
	c.Whole()
	links := map[string]string{}
	for _, p := range c.Nodes {
		links[p.Addr] = startBadLink(t, p.Addr, 3*time.Microsecond).addr
	}
	var sentBytes atomic.Int64
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:       []string{c.Nodes[0].Addr},
		ReadTimeout: suite.Timeout,
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, links[addr])
			return countingConn{conn, &sentBytes}, err
		},
	})
	defer func() { _ = client.Close() }()
	const sizeBytes = 1 << 20
	kit.Must[string](t)(queue.New(client, "s").Add(t.Context(), queue.Fields{"a": strings.Repeat("x", sizeBytes)}))
	kit.Equal(t, "tries", sentBytes.Load()/sizeBytes, 1)
	kit.Equal(t, "messages", client.XLen(t.Context(), "s").Val(), 1)
}

type countingConn struct {
	net.Conn
	sentBytes *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.sentBytes.Add(int64(len(p)))
	return c.Conn.Write(p)
}
