package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/tests/suite"
)

// clusterStatus is what a node tells of its cluster, nothing while it knows of none.
func (p *process) clusterStatus(t *testing.T) (s admin.ClusterStatus) {
	t.Helper()
	c := newClient(t, p.dial())
	defer c.conn.Close()
	if v := c.do("CLUSTER", "STATUS"); v.Err() == nil {
		if err := json.Unmarshal(v.Text, &s); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// spread waits until every node says that each shard has three votes and that each node leads as many shards.
func (c *trio) spread(shards int) {
	c.t.Helper()
	picture := ""
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-time.After(100 * time.Millisecond) {
		even := true
		for _, p := range c.nodes {
			s := p.clusterStatus(c.t)
			leads := map[string]int{}
			for _, sh := range s.Shards {
				leads[sh.Leader]++
				votes := slices.IndexFunc(sh.Replicas, func(r admin.ClusterStatusReplica) bool { return !r.Votes }) < 0 && len(sh.Replicas) == 3
				even = even && votes && sh.Leader != ""
			}
			for _, n := range leads {
				even = even && n == shards/3
			}
			even = even && s.State == "ok" && len(s.Shards) == shards && len(leads) == 3
			picture = fmt.Sprintf("%+v", s)
		}
		if even {
			return
		}
	}
	c.t.Fatalf("the leaders are not spread: %s\n%s", picture, c.nodes[0].log)
}

// sum adds up what a command without keys answers on all nodes.
func (c *trio) sum(words ...string) (n int64) {
	c.t.Helper()
	for _, p := range c.nodes {
		client := newClient(c.t, p.dial())
		one, ok := client.do(words...).Int()
		client.conn.Close()
		if !ok {
			c.t.Fatalf("%v is no number", words)
		}
		n += one
	}
	return n
}

// sameAll waits until all nodes have the same state of all shards.
func (c *trio) sameAll() {
	c.t.Helper()
	var digests []string
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-time.After(50 * time.Millisecond) {
		digests = nil
		for _, p := range c.nodes {
			client := newClient(c.t, p.dial())
			client.want("+OK", "READONLY")
			digests = append(digests, string(client.do("DEBUG", "DIGEST").Text))
			client.conn.Close()
		}
		if len(slices.Compact(slices.Clone(digests))) == 1 {
			return
		}
	}
	c.t.Errorf("the nodes differ: %v", digests)
}

// appender appends to streams of its own in all shards, and knows what was acknowledged.
type appender struct {
	c       redis.UniversalClient
	prefix  string
	acked   map[string][]string // values by stream
	refused map[string][]string // likewise; what became of others nobody knows
	pace    <-chan time.Time    // each entry waits for a tick; nil: none does
}

func (a *appender) run(ctx context.Context, streams int, done *atomic.Int64) {
	for i := 0; ctx.Err() == nil; i++ {
		if a.pace != nil {
			<-a.pace
		}
		key, value := fmt.Sprintf("%s:%d", a.prefix, i%streams), fmt.Sprint(i)
		_, err := a.c.XAdd(context.Background(), &redis.XAddArgs{Stream: key, Values: []string{"v", value}}).Result()
		switch {
		case err == nil:
			a.acked[key] = append(a.acked[key], value)
			done.Add(1)
		case strings.HasPrefix(err.Error(), "CLUSTERDOWN"), strings.HasPrefix(err.Error(), "TRYAGAIN"), strings.HasPrefix(err.Error(), "MOVED"):
			a.refused[key] = append(a.refused[key], value)
		}
	}
}

// check compares what is there with what was acknowledged.
func (a *appender) check(t *testing.T, c redis.UniversalClient) {
	t.Helper()
	for key, acked := range a.acked {
		entries, err := c.XRange(context.Background(), key, "-", "+").Result()
		if err != nil {
			t.Fatal(err)
		}
		there := map[string]int{}
		for _, e := range entries {
			there[e.Values["v"].(string)]++
		}
		for _, value := range acked {
			if there[value] != 1 {
				t.Errorf("%s: %s was acknowledged and is there %d times", key, value, there[value])
			}
		}
		for _, value := range a.refused[key] {
			if there[value] != 0 {
				t.Errorf("%s: %s was refused and is there", key, value)
			}
		}
	}
}

// TestSeveralShards: a cluster of three shards, whose leaders spread by themselves, under a load of cluster clients while a leader is
// killed; then what is special about several shards, and that a restart of all keeps everything.
func TestSeveralShards(t *testing.T) {
	suite.Long(t, "two failovers and a restart of three shards")
	t.Parallel()
	c := startNodes(t, binary, "--cluster-shards", "3")
	c.spread(3)
	ctx, stop := context.WithCancel(context.Background())
	var wait sync.WaitGroup
	var done atomic.Int64
	var load []*appender
	for i := range 4 {
		a := &appender{c: c.goRedisCluster(noRetries), prefix: fmt.Sprint("load", i), acked: map[string][]string{}, refused: map[string][]string{}}
		load = append(load, a)
		wait.Go(func() { a.run(ctx, 20, &done) })
	}
	more := func(n int64) {
		t.Helper()
		for want, deadline := done.Load()+n, time.Now().Add(patience); done.Load() < want; <-time.After(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%d of %d commands were done in time", done.Load(), want)
			}
		}
	}
	more(200)
	c.nodes[1].restart()
	more(500)
	c.spread(3)
	stop()
	wait.Wait()
	reader := c.goRedisCluster()
	for _, a := range load {
		a.check(t, reader)
	}
	if got := c.sum("DBSIZE"); got != 80 {
		t.Errorf("%d keys, want 80", got)
	}
	c.sameAll()

	for _, p := range c.nodes {
		if code := p.stop(); code != 0 {
			t.Errorf("exit code %d\n%s", code, p.log)
		}
	}
	for _, p := range c.nodes {
		p.start()
	}
	c.spread(3)
	for _, a := range load {
		a.check(t, reader)
	}
	c.rules()
}

// rules checks what is special about several shards.
func (c *trio) rules() {
	t, ctx := c.t, context.Background()
	r := c.goRedisCluster()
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
	if got := c.sum("DBSIZE"); got != 0 {
		t.Errorf("%d keys after FLUSHALL", got)
	}
	info := string(c.nodes[0].client().do("INFO", "cluster").Text)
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
	c := startNodes(t, binary, "--cluster-shards", "6")
	c.spread(6)
	r := c.goRedisCluster()
	ctx := context.Background()
	var wait sync.WaitGroup
	for i := range 12 {
		key := fmt.Sprintf("q%d", i)
		if err := r.XGroupCreateMkStream(ctx, key, "g", "$").Err(); err != nil {
			t.Fatal(err)
		}
		wait.Go(func() {
			got, err := r.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "g", Consumer: "c", Streams: []string{key, ">"}, Block: patience}).Result()
			if err != nil || len(got) != 1 || len(got[0].Messages) != 1 {
				t.Errorf("%s: %v, %v", key, got, err)
			}
		})
	}
	for _, p := range c.nodes {
		client := p.client()
		for range 2000 {
			if strings.Contains(string(client.do("INFO", "clients").Text), "blocked_clients:0\r\n") {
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

// TestTranscriptShards plays the transcripts on a node that leads all of three shards, but for those that use keys together which several
// shards have, or several databases.
func TestTranscriptShards(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	_, port, _ := net.SplitHostPort(freeAddr(t))
	p := startTCP(t, plainBinary, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", port, "--cluster-bootstrap", "yes",
		"--cluster-shards", "3")
	for deadline := time.Now().Add(patience); ; <-time.After(20 * time.Millisecond) {
		s := p.clusterStatus(t)
		if s.State == "ok" && s.Level == cluster.FeatureLevel && len(s.Shards) == 3 &&
			slices.IndexFunc(s.Shards, func(sh admin.ClusterStatusShard) bool { return sh.Leader == "" }) < 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("not all shards are led: %+v", s)
		}
	}
	played := 0
	for _, d := range readDialogues(t) {
		if d.alone || !parted(d) {
			continue
		}
		played++
		t.Run(d.name, func(t *testing.T) { play(t, stage{dial: p.client, cluster: true}, d) })
	}
	if played < 15 {
		t.Errorf("only %d transcripts were played", played)
	}
}

// parted tells whether a dialogue says the same where keys are in several shards.
func parted(d dialogue) bool {
	slots, multi := map[int]bool{}, false
	for _, s := range d.steps {
		if len(s.words) == 0 {
			continue
		}
		switch name := strings.ToUpper(s.words[0]); name {
		case "SELECT", "MOVE", "SWAPDB", "SCAN", "RANDOMKEY":
			return false
		case "MULTI", "WATCH":
			multi = true
		case "COPY":
			if slices.Contains(s.words, "DB") {
				return false
			}
		}
		args := s.args()
		if row, err := table.Find(args); err == nil {
			slot, cross := row.Slot(args)
			if cross {
				return false
			}
			if slot >= 0 {
				slots[slot] = true
			}
		}
	}
	return !multi || len(slots) < 2
}
