package workers

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestQueueFollowsItsStream adds and works with clients that have go-redis's defaults.
func TestQueueFollowsItsStream(t *testing.T) {
	suite.Long(t, "it runs clusters")
	t.Parallel()
	t.Run("Sentinel", func(t *testing.T) {
		c := kit.StartSentinelTrio(t, kit.PlainBinary)
		c.Whole()
		client := redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName:    "mymaster",
			SentinelAddrs: slices.Collect(maps.Values(c.Ports)),
		})
		queueThrough(t, client, func() {
			leader := c.Leader()
			others := slices.DeleteFunc(slices.Clone(c.Nodes), func(p *kit.Process) bool { return p == leader })
			leader.Kill()
			others[0].Kill()
			kit.Until(t, "a Sentinel without a leader", func() bool {
				_, err := client.Options().Dialer(t.Context(), "tcp", "")
				return errors.Is(err, redis.Nil)
			})
			leader.Launch()
			others[0].Launch()
		})
	})
	t.Run("one address", func(t *testing.T) {
		c := kit.StartStandaloneTrio(t, kit.PlainBinary)
		queueThrough(t, redis.NewClient(&redis.Options{Addr: c.Balance()}), func() { killLeader(c) })
	})
	t.Run("split", func(t *testing.T) {
		c := kit.StartTrio(t, kit.PlainBinary)
		queueThrough(t, redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.Nodes[0].Addr}}), func() {
			p := c.Leader()
			p.Eventually("+OK", "CLUSTER", "SLOTRULES", "ON")
			operator := p.Client()
			kit.Until(t, "the split", func() bool {
				operator.Do("CLUSTER", "SPLIT", "8192", "16383", "FORCE") // foo is in slot 12182
				s := p.ClusterStatus(t)
				return len(s.Shards) == 2 && s.Split == nil
			})
		})
		c.Nodes[0].ToolSays(1, "same hash tag", "work", "foo", "g", "--lower-priority", "bar", "--", "true")
		c.Nodes[0].ToolSays(0, "", "work", "foo", "g", "--lower-priority", "{foo}:low", "--until-empty", "--", "true")
	})
}

// queueThrough wants one message for each Add before, during and after an event, and one result.
func queueThrough(t *testing.T, client redis.UniversalClient, event func()) {
	defer func() { _ = client.Close() }()
	kit.Must[any](t)(client.Do(t.Context(), "XGROUP", "CREATE", "foo", "g", 0, "MKSTREAM", "VISIBILITY", "1s", "BACKOFF", 0).Result())
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	q, ended, over, added := queue.New(client, "foo"), make(chan error, 2), make(chan bool, 1), int64(0)
	go func() {
		ended <- q.Work(ctx, "g", func(_ context.Context, m *queue.Message) error {
			m.SetResult("{foo}:results", m.Fields)
			return nil
		}, queue.Concurrency(8))
	}()
	go func() {
		var err error
		for after := 0; after < 10 && err == nil; after += len(over) {
			_, err = q.Add(ctx, queue.Fields{"a": "b"})
			added++
		}
		ended <- err
	}()
	results := func() int64 { return client.XLen(ctx, "{foo}:results").Val() }
	kit.Until(t, "the first result", func() bool { return results() > 0 || len(ended) > 0 })
	event()
	over <- true
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	kit.Until(t, "all results", func() bool { return results() >= added || len(ended) > 0 })
	kit.Equal(t, "messages", client.XLen(ctx, "foo").Val(), added)
	kit.Equal(t, "results", results(), added)
	_, err := q.Schedule(ctx, "new year", queue.Cron("@yearly", ""), queue.Fields{"a": "b"})
	kit.Equal(t, "Schedule", err, nil)
	ids := kit.Must[[]string](t)(q.AddMany(ctx, []queue.Fields{{"a": "b"}, {"a": "c"}}, queue.Delay(time.Hour)))
	kit.Equal(t, "Cancel", kit.Must[bool](t)(q.Cancel(ctx, ids[1])), true)
	stop()
	kit.Equal(t, "Work", <-ended, nil)
}

func TestWorkWithBrokenPrograms(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	c := p.Client()
	c.Want("+OK", "XPOLICY", "SET", "once", "MATCH", "s", "MAXDELIVER", "1")
	c.Do("XADD", "s", "*", "a", "b")
	script := filepath.Join(t.TempDir(), "bill")
	p.ToolSays(2, "no such file", "work", "s", "g", "--", script)
	p.ToolSays(2, "-- and a program", "work", "s", "g", "true")
	for i, text := range []string{"#!/no/python\n", "#!/usr/bin/env no-python\n", "print(1)\n"} {
		if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
		p.ToolSays(1, "cannot run", "work", "s", strconv.Itoa(i), "--", script)
	}
	c.Want(":0", "XLEN", "{s}:dead")
	p.ToolSays(0, "the time limit is over", "work", "s", "0", "--until-empty", "--time-limit", "10ms", "--", "sleep", "900")
	c.Want(":1", "XLEN", "{s}:dead")

	other := kit.StartRedis(t)
	other.ToolSays(1, "streamd", "work", "s", "g", "--", "true")
	client := redis.NewClient(&redis.Options{Addr: other.Sock})
	defer func() { _ = client.Close() }()
	if err := queue.New(client, "s").Work(t.Context(), "g", sceneHandler); err == nil || !strings.Contains(err.Error(), "need streamd") {
		t.Errorf("a worker on Redis: %v", err)
	}
	other.Client().Want(":0", "DBSIZE")
}

func TestRedriveTool(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	c := p.Client()
	bury := func(stream, group, dlq string, n int) {
		c.Want("+OK", "XGROUP", "CREATE", stream, group, "$", "MKSTREAM", "RETRY", "yes", "DLQ", dlq)
		nack := []string{"XNACK", stream, group, "FATAL", "IDS", strconv.Itoa(n)}
		for i := range n {
			nack = append(nack, string(c.Do("XADD", stream, "*", "n", strconv.Itoa(i)).Text))
		}
		c.Do("XREADGROUP", "GROUP", group, "c", "STREAMS", stream, ">")
		c.Want(":"+strconv.Itoa(n), append(nack, "ERROR", "error of "+group)...)
	}
	bury("s", "many", "{*}:dead", 1001)
	bury("s", "gone", "{*}:dead", 1)
	bury("s", "few", "shared", 3)
	bury("other", "few", "shared", 2)
	c.Do("XGROUP", "DESTROY", "s", "gone")

	p.ToolSays(1, "no such key", "redrive", "typo")
	p.ToolSays(1, "no group typo", "redrive", "s", "typo")
	p.ToolSays(2, "--text is empty", "redrive", "s", "--text", "")
	p.ToolSays(0, "would send back 2 dead", "redrive", "s", "--text", "of few", "--filter", ".n > 0", "--dry-run")
	p.ToolSays(0, "sent back 3 dead", "redrive", "s", "few")
	p.ToolSays(1, "1 dead letter stayed in {s}:dead", "redrive", "s")
	c.Want(":1", "XLEN", "{s}:dead")
	p.ToolSays(0, "sent back 2 dead", "redrive", "shared")
	p.ToolSays(0, `{"n":"1"},"attempt":1}`, "work", "other", "few", "--until-empty", "--", "cat")
}
