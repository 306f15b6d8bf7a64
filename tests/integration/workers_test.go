package integration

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
	"github.com/streamd/streamd/tests/suite"
)

// TestQueueFollowsItsStream adds and works with clients that have go-redis's defaults.
func TestQueueFollowsItsStream(t *testing.T) {
	suite.Long(t, "it runs clusters")
	t.Parallel()
	t.Run("Sentinel", func(t *testing.T) {
		c := startSentinelTrio(t, plainBinary)
		c.whole()
		client := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: slices.Collect(maps.Values(c.ports))})
		queueThrough(t, client, func() {
			leader := c.leader()
			others := slices.DeleteFunc(slices.Clone(c.nodes), func(p *process) bool { return p == leader })
			leader.kill()
			others[0].kill()
			until(t, "a Sentinel without a leader", func() bool {
				_, err := client.Options().Dialer(t.Context(), "tcp", "")
				return errors.Is(err, redis.Nil)
			})
			leader.launch()
			others[0].launch()
		})
	})
	t.Run("split", func(t *testing.T) {
		c := startTrio(t, plainBinary)
		queueThrough(t, redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.nodes[0].addr}}), func() {
			p := c.leader()
			p.eventually("+OK", "CLUSTER", "SLOTRULES", "ON")
			operator := p.client()
			until(t, "the split", func() bool {
				operator.do("CLUSTER", "SPLIT", "8192", "16383", "FORCE") // foo is in slot 12182
				s := p.clusterStatus(t)
				return len(s.Shards) == 2 && s.Split == nil
			})
		})
		c.nodes[0].toolSays(1, "same hash tag", "work", "foo", "g", "--lower-priority", "bar", "--", "true")
		c.nodes[0].toolSays(0, "", "work", "foo", "g", "--lower-priority", "{foo}:low", "--until-empty", "--", "true")
	})
}

// queueThrough wants one message for each Add before, during and after an event, and one result.
func queueThrough(t *testing.T, client redis.UniversalClient, event func()) {
	defer func() { _ = client.Close() }()
	must[any](t)(client.Do(t.Context(), "XGROUP", "CREATE", "foo", "g", 0, "MKSTREAM", "VISIBILITY", "1s", "BACKOFF", 0).Result())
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
	until(t, "the first result", func() bool { return results() > 0 || len(ended) > 0 })
	event()
	over <- true
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	until(t, "all results", func() bool { return results() >= added || len(ended) > 0 })
	equal(t, "messages", client.XLen(ctx, "foo").Val(), added)
	equal(t, "results", results(), added)
	_, err := q.Schedule(ctx, "new year", queue.Cron("@yearly", ""), queue.Fields{"a": "b"})
	equal(t, "Schedule", err, nil)
	ids := must[[]string](t)(q.AddMany(ctx, []queue.Fields{{"a": "b"}, {"a": "c"}}, queue.Delay(time.Hour)))
	equal(t, "Cancel", must[bool](t)(q.Cancel(ctx, ids[1])), true)
	stop()
	equal(t, "Work", <-ended, nil)
}

// toolSays runs a subcommand against p, and checks its exit code and a part of its output.
func (p *process) toolSays(code int, text, subcommand string, args ...string) {
	p.t.Helper()
	got, out := runStreamd(p.t, append([]string{subcommand, "--addr", p.sock}, args...)...)
	if got != code || !strings.Contains(out, text) {
		p.t.Errorf("%s %v: want exit code %d and %q, got %d:\n%s", subcommand, args, code, text, got, out)
	}
}

func TestWorkWithBrokenPrograms(t *testing.T) {
	t.Parallel()
	p := startStreamd(t, binary)
	c := p.client()
	c.want("+OK", "XPOLICY", "SET", "once", "MATCH", "s", "MAXDELIVER", "1")
	c.do("XADD", "s", "*", "a", "b")
	script := filepath.Join(t.TempDir(), "bill")
	p.toolSays(2, "no such file", "work", "s", "g", "--", script)
	p.toolSays(2, "-- and a program", "work", "s", "g", "true")
	for i, text := range []string{"#!/no/python\n", "#!/usr/bin/env no-python\n", "print(1)\n"} {
		if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
		p.toolSays(1, "cannot run", "work", "s", strconv.Itoa(i), "--", script)
	}
	c.want(":0", "XLEN", "{s}:dead")
	p.toolSays(0, "the time limit is over", "work", "s", "0", "--until-empty", "--time-limit", "10ms", "--", "sleep", "900")
	c.want(":1", "XLEN", "{s}:dead")

	other := startRedis(t)
	other.toolSays(1, "streamd", "work", "s", "g", "--", "true")
	client := redis.NewClient(&redis.Options{Addr: other.sock})
	defer func() { _ = client.Close() }()
	if err := queue.New(client, "s").Work(t.Context(), "g", sceneHandler); err == nil || !strings.Contains(err.Error(), "need streamd") {
		t.Errorf("a worker on Redis: %v", err)
	}
	other.client().want(":0", "DBSIZE")
}

func TestRedriveTool(t *testing.T) {
	t.Parallel()
	p := startStreamd(t, binary)
	c := p.client()
	bury := func(stream, group, dlq string, n int) {
		c.want("+OK", "XGROUP", "CREATE", stream, group, "$", "MKSTREAM", "RETRY", "yes", "DLQ", dlq)
		nack := []string{"XNACK", stream, group, "FATAL", "IDS", strconv.Itoa(n)}
		for i := range n {
			nack = append(nack, string(c.do("XADD", stream, "*", "n", strconv.Itoa(i)).Text))
		}
		c.do("XREADGROUP", "GROUP", group, "c", "STREAMS", stream, ">")
		c.want(":"+strconv.Itoa(n), append(nack, "ERROR", "error of "+group)...)
	}
	bury("s", "many", "{*}:dead", 1001)
	bury("s", "gone", "{*}:dead", 1)
	bury("s", "few", "shared", 3)
	bury("other", "few", "shared", 2)
	c.do("XGROUP", "DESTROY", "s", "gone")

	p.toolSays(1, "no such key", "redrive", "typo")
	p.toolSays(1, "no group typo", "redrive", "s", "typo")
	p.toolSays(2, "--text is empty", "redrive", "s", "--text", "")
	p.toolSays(0, "would send back 2 dead", "redrive", "s", "--text", "of few", "--filter", ".n > 0", "--dry-run")
	p.toolSays(0, "sent back 3 dead", "redrive", "s", "few")
	p.toolSays(1, "1 dead letter stayed in {s}:dead", "redrive", "s")
	c.want(":1", "XLEN", "{s}:dead")
	p.toolSays(0, "sent back 2 dead", "redrive", "shared")
	p.toolSays(0, `{"n":"1"},"attempt":1}`, "work", "other", "few", "--until-empty", "--", "cat")
}
