package fleet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/suite"
)

// redisBroker sends the commands of Redis streams.
type redisBroker struct {
	client     *redis.Client
	replicated bool // each write awaits the sync of a replica
	recent     bool // the server has XADD IDMP and XREADGROUP CLAIM
}

func key(queue int) string { return "jobs:" + strconv.Itoa(queue) }

// syncedFlags returns the flags that Redis and streamd share.
func syncedFlags(t *testing.T) []string {
	return []string{
		"--bind", loopback, "--dir", dataDir(t), "--requirepass", password,
		"--appendonly", "yes", "--appendfsync", "always",
	}
}

func connect(t *testing.T, addr string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, Password: password, PoolSize: 1000, ReadTimeout: suite.Timeout})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// awaitInfo waits until a line of a section of INFO begins with the pattern.
func awaitInfo(t *testing.T, c *redis.Client, section, pattern string) {
	t.Helper()
	line := regexp.MustCompile("(?m)^" + pattern)
	until(t, func() error {
		text, err := c.Info(t.Context(), section).Result()
		if err == nil && !line.MatchString(text) {
			return fmt.Errorf("no %s in\n%s", pattern, text)
		}
		return err
	})
}

func startRedis(t *testing.T, path string, nodes int, l load) (broker, servers) {
	var all servers
	for i := range nodes {
		args := append(syncedFlags(t), "--save", "", "--repl-diskless-sync-delay", "0")
		if i > 0 {
			_, port, _ := net.SplitHostPort(all[0].Addr)
			args = append(args, "--replicaof", loopback, port, "--masterauth", password)
		}
		all = append(all, start(t, path, args...))
	}
	b := redisBroker{client: connect(t, all[0].Addr), replicated: nodes > 1}
	for i := range nodes - 1 {
		awaitInfo(t, b.client, "replication", fmt.Sprintf("slave%d:.*state=online", i))
	}
	for q := range l.queues {
		check(t, b.write(t.Context(), b.client, "XGROUP", "CREATE", key(q), group, "$", "MKSTREAM"))
	}
	b.recent = b.client.Do(t.Context(), "XADD", "probe", "IDMP", "p", "t", "*", "f", "v").Err() == nil
	return b, all
}

func (b redisBroker) features() (delays, retries bool) { return false, b.recent }

// write sends a command, if there is one, and waits until the connection's writes are durable.
func (b redisBroker) write(ctx context.Context, c redis.Cmdable, command ...any) error {
	pipe := c.Pipeline()
	if len(command) > 0 {
		pipe.Do(ctx, command...)
	}
	if b.replicated {
		pipe.Do(ctx, "WAIT", 1, 0) // docs/benchmarks.md says why not WAITAOF
	}
	_, err := pipe.Exec(ctx)
	return err
}

func (b redisBroker) add(ctx context.Context, queue int, payload string, _ time.Duration) error {
	command := []any{"XADD", key(queue)}
	if b.recent {
		command = append(command, "IDMP", "producer", payload[:numberDigits])
	}
	return b.write(ctx, b.client, append(command, "*", "payload", payload)...)
}

func (b redisBroker) work(ctx context.Context, queue, worker int, handle func(string) bool) error {
	c := b.client.Conn() // WAIT covers only the writes of its own connection
	defer func() { _ = c.Close() }()
	read := &redis.XReadGroupArgs{
		Group:    group,
		Consumer: fmt.Sprintf("worker-%010d", worker),
		Streams:  []string{key(queue), ">"},
		Count:    1,
		Block:    blockTime,
	}
	if b.recent {
		read.Claim = retryDelay
	}
	for ctx.Err() == nil {
		streams, err := c.XReadGroup(ctx, read).Result()
		if errors.Is(err, redis.Nil) {
			continue
		}
		if err == nil {
			err = b.write(ctx, c)
		}
		if err != nil {
			return err
		}
		for _, m := range streams[0].Messages {
			if !handle(fmt.Sprint(m.Values["payload"])) {
				continue
			}
			if err := b.write(ctx, c, "XACK", key(queue), group, m.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b redisBroker) drained(ctx context.Context, queue int) error {
	groups, err := b.client.XInfoGroups(ctx, key(queue)).Result()
	if err == nil && (groups[0].Pending != 0 || groups[0].Lag != 0) {
		return fmt.Errorf("%s is not drained: %+v", key(queue), groups[0])
	}
	return err
}
