package clusters

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// sumOf adds up what a command without keys answers on all nodes.
func sumOf(c *kit.Trio, words ...string) (n int64) {
	c.T.Helper()
	for _, p := range c.Nodes {
		client := kit.NewClient(c.T, p.Dial())
		one, ok := client.Do(words...).Int()
		_ = client.Conn.Close()
		if !ok {
			c.T.Fatalf("%v is no number", words)
		}
		n += one
	}
	return n
}

// TestSeveralShards: a cluster of three shards, whose leaders spread by themselves, under a load of cluster clients while a leader is
// killed; then what is special about several shards, and that a restart of all keeps everything.
func TestSeveralShards(t *testing.T) {
	suite.Long(t, "two failovers and a restart of three shards")
	t.Parallel()
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3")
	c.Spread(3)
	ctx, stop := context.WithCancel(context.Background())
	var wait sync.WaitGroup
	var done atomic.Int64
	var load []*goredis.Appender
	for i := range 4 {
		a := &goredis.Appender{C: goredis.Cluster(c, goredis.NoRetries), Prefix: fmt.Sprint("load", i), Acked: map[string][]string{}, Refused: map[string][]string{}}
		load = append(load, a)
		wait.Go(func() { a.Run(ctx, 20, &done) })
	}
	more := func(n int64) {
		t.Helper()
		for want, deadline := done.Load()+n, time.Now().Add(kit.Patience); done.Load() < want; <-time.After(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%d of %d commands were done in time", done.Load(), want)
			}
		}
	}
	more(200)
	c.Nodes[1].Restart()
	more(500)
	c.Spread(3)
	stop()
	wait.Wait()
	reader := goredis.Cluster(c)
	for _, a := range load {
		a.Check(t, reader)
	}
	if got := sumOf(c, "DBSIZE"); got != 80 {
		t.Errorf("%d keys, want 80", got)
	}
	c.SameAll()

	for _, p := range c.Nodes {
		if code := p.Stop(); code != 0 {
			t.Errorf("exit code %d\n%s", code, p.Log)
		}
	}
	for _, p := range c.Nodes {
		p.Start()
	}
	c.Spread(3)
	for _, a := range load {
		a.Check(t, reader)
	}
	checkRules(c)
}

// checkRules checks what is special about several shards.
func checkRules(c *kit.Trio) {
	t, ctx := c.T, context.Background()
	r := goredis.Cluster(c)
	seen := map[string]bool{}
	var mu sync.Mutex
	err := r.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
		keys := node.Scan(ctx, 0, "load*", 7).Iterator()
		for keys.Next(ctx) {
			mu.Lock()
			if seen[keys.Val()] {
				t.Errorf("%s was scanned twice", keys.Val())
			}
			seen[keys.Val()] = true
			mu.Unlock()
		}
		return keys.Err()
	})
	if err != nil || len(seen) != 80 {
		t.Errorf("scanned %d keys, %v", len(seen), err)
	}
	if err := r.MGet(ctx, "b", "foo").Err(); err == nil || !strings.HasPrefix(err.Error(), "CROSSSLOT") {
		t.Errorf("MGET of two shards: %v", err)
	}
	if err := r.MSet(ctx, "{x}1", 1, "{x}2", 2).Err(); err != nil {
		t.Error(err)
	}
	_, err = r.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Incr(ctx, "{x}1")
		p.XAdd(ctx, &redis.XAddArgs{Stream: "{x}s", Values: []string{"f", "v"}})
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	if err := r.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error { return node.FlushAll(ctx).Err() }); err != nil {
		t.Error(err)
	}
	if got := sumOf(c, "DBSIZE"); got != 0 {
		t.Errorf("%d keys after FLUSHALL", got)
	}
	info := string(c.Nodes[0].Client().Do("INFO", "cluster").Text)
	for i, role := range []string{"role=master", "role=slave"} {
		if want := []int{1, 2}[i]; strings.Count(info, role) != want {
			t.Errorf("%d times %s in\n%s", strings.Count(info, role), role, info)
		}
	}
}

// TestBlockingAcrossShards: readers that block on streams of all shards are each served by the leader of theirs.
func TestBlockingAcrossShards(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "6")
	c.Spread(6)
	r := goredis.Cluster(c)
	ctx := context.Background()
	var wait sync.WaitGroup
	for i := range 12 {
		key := fmt.Sprintf("q%d", i)
		if err := r.XGroupCreateMkStream(ctx, key, "g", "$").Err(); err != nil {
			t.Fatal(err)
		}
		wait.Go(func() {
			got, err := r.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "g", Consumer: "c", Streams: []string{key, ">"}, Block: kit.Patience}).Result()
			if err != nil || len(got) != 1 || len(got[0].Messages) != 1 {
				t.Errorf("%s: %v, %v", key, got, err)
			}
		})
	}
	for _, p := range c.Nodes {
		client := p.Client()
		for range 2000 {
			if strings.Contains(string(client.Do("INFO", "clients").Text), "blocked_clients:0\r\n") {
				<-time.After(5 * time.Millisecond)
				continue
			}
			break
		}
	}
	for i := range 12 {
		if err := r.XAdd(ctx, &redis.XAddArgs{Stream: fmt.Sprintf("q%d", i), Values: []string{"f", "v"}}).Err(); err != nil {
			t.Error(err)
		}
	}
	wait.Wait()
}
