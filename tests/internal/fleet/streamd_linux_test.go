package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// streamdBroker has the producers and workers of package queue.
type streamdBroker struct {
	redisBroker
	queues   []*queue.Queue
	httpPort string // of the leader
}

// startStreamd follows docs/production.md, but with the smallest stream-memory.
func startStreamd(t *testing.T, path string, nodes int, l load) (broker, servers) {
	var all servers
	var clients []*redis.Client
	var httpPorts []string
	backup := dataDir(t)
	firstPeer := freePort(t)
	for i := range nodes {
		httpPorts = append(httpPorts, freePort(t))
		args := append(syncedFlags(t), "--stream-memory", "64mb", "--backup-target", backup, "--http-port", httpPorts[i])
		switch {
		case i > 0:
			args = append(args, "--cluster", "--insecure-peers", "--cluster-port", freePort(t), "--join", loopback+":"+firstPeer)
		case nodes > 1:
			args = append(args, "--cluster", "--insecure-peers", "--cluster-port", firstPeer, "--bootstrap")
		}
		all = append(all, start(t, path, args...))
		clients = append(clients, connect(t, all[i].Addr))
	}
	ctx := t.Context()
	leader := 0
	if nodes > 1 {
		until(t, func() error {
			leader = (leader + 1) % nodes
			return leads(ctx, clients[leader], nodes)
		})
	}
	c := clients[leader]
	until(t, func() error {
		return c.Do(ctx, "XPOLICY", "SET", "jobs", "MATCH", "jobs:*", "RETRY", "yes", "KEEP", "1d").Err()
	})
	check(t, c.Do(ctx, "XPOLICY", "SET", "dead", "MATCH", "{*}:dead", "MAXAGE", "30d").Err())
	addHistory(t, c, l.queues)
	b := streamdBroker{redisBroker: redisBroker{client: c, recent: true}, httpPort: httpPorts[leader]}
	for q := range l.queues {
		check(t, c.XGroupCreate(ctx, key(q), group, "$").Err())
		b.queues = append(b.queues, queue.New(c, key(q)))
	}

	// The history's snapshot and the start of the backup must not count as the cost of jobs.
	for _, node := range clients {
		awaitInfo(t, node, "disk", "disk_bundles:[1-9]")
		until(t, func() error { return node.BgSave(ctx).Err() })
	}
	for _, node := range clients {
		awaitInfo(t, node, "persistence", "rdb_bgsave_in_progress:0")
	}
	awaitInfo(t, c, "backup", "backup_snapshot_ms:[1-9]")
	all.awaitIdleDisk(t)
	t.Cleanup(func() {
		if !onDisk(t, c, l.queues) {
			t.Error("a queue has lost its history on disk")
		}
	})
	return b, all
}

// leads returns an error unless the node leads the only shard, and all nodes vote in it.
func leads(ctx context.Context, c *redis.Client, nodes int) error {
	text, err := c.Do(ctx, "CLUSTER", "STATUS").Text()
	if err != nil {
		return err
	}
	var status struct {
		Self   string
		Shards []struct {
			Leader   string
			Replicas []struct{ Votes bool }
		}
	}
	if err := json.Unmarshal([]byte(text), &status); err != nil {
		return err
	}
	voters := 0
	for _, shard := range status.Shards {
		for _, r := range shard.Replicas {
			if r.Votes && shard.Leader == status.Self {
				voters++
			}
		}
	}
	if voters != nodes {
		return fmt.Errorf("the node does not lead %d voters: %s", nodes, text)
	}
	return nil
}

// addHistory adds entries until each queue has some in bundles. They are larger than jobs, to save
// time.
func addHistory(t *testing.T, c *redis.Client, queues int) {
	const entryBytes, batch, maxBytes = 4000, 1000, 512 << 20
	payload := letters(rand.New(rand.NewPCG(1, 1)), entryBytes)
	for added := 0; !onDisk(t, c, queues); added += batch * entryBytes {
		if added > maxBytes {
			t.Fatalf("a queue has no bundle after %d bytes", added)
		}
		pipe := c.Pipeline()
		for i := range batch {
			pipe.Do(t.Context(), "XADD", key(i%queues), "*", "payload", payload)
		}
		_, err := pipe.Exec(t.Context())
		check(t, err)
	}
}

// onDisk reports whether each queue has entries in bundles.
func onDisk(t *testing.T, c *redis.Client, queues int) bool {
	ctx := context.WithoutCancel(t.Context())
	for q := range queues {
		options, _ := c.Do(ctx, "XCFGGET", key(q)).Val().(map[any]any)
		if n, _ := options["bytes-disk"].(int64); n == 0 {
			return false
		}
	}
	return true
}

func (b streamdBroker) features() (delays, retries bool) { return true, true }

func (b streamdBroker) add(ctx context.Context, q int, payload string, delay time.Duration) error {
	_, err := b.queues[q].Add(ctx, queue.Fields{"payload": payload}, queue.Delay(delay))
	return err
}

func (b streamdBroker) work(ctx context.Context, q, _ int, handle func(string) bool) error {
	return b.queues[q].Work(ctx, group, func(_ context.Context, m *queue.Message) error {
		if !handle(m.Fields["payload"]) {
			return errors.New("the first attempt fails")
		}
		return nil
	}, queue.Logger(slog.New(slog.DiscardHandler)))
}

// profile records the leader's CPU profile in a file.
func (b streamdBroker) profile(path string, d time.Duration) error {
	const url = "http://default:%s@%s:%s/debug/pprof/profile?seconds=%.0f"
	reply, err := http.Get(fmt.Sprintf(url, password, loopback, b.httpPort, d.Seconds()))
	if err != nil {
		return err
	}
	defer func() { _ = reply.Body.Close() }()
	body, err := io.ReadAll(reply.Body)
	if err != nil {
		return err
	}
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("profile: %s: %s", reply.Status, body)
	}
	return os.WriteFile(path, body, 0o644)
}
