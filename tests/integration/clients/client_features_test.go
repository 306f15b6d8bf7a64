package clients

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestGoRedisTransactions(t *testing.T) {
	bothProtocols(t, func(t *testing.T, c *redis.Client) {
		ctx := t.Context()
		var added *redis.StringCmd
		var length, count *redis.IntCmd
		cmds, err := c.TxPipelined(ctx, func(p redis.Pipeliner) error {
			added = p.XAdd(ctx, &redis.XAddArgs{Stream: "s", Values: []string{"a", "b"}})
			length = p.XLen(ctx, "s")
			count = p.Incr(ctx, "n")
			return nil
		})
		kit.Equal(t, "EXEC", kit.Joined(len(cmds), err, strings.Contains(added.Val(), "-"), length.Val(), count.Val()), "3 <nil> true 1 1")

		// An error at run time leaves the others in force.
		_, err = c.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Incr(ctx, "s")
			count = p.Incr(ctx, "n")
			return nil
		})
		if err == nil || !strings.HasPrefix(err.Error(), "WRONGTYPE ") || count.Val() != 2 {
			t.Errorf("EXEC with a wrong type: %v, n = %d", err, count.Val())
		}
		// One in the grammar lets nothing happen.
		_, err = c.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Incr(ctx, "n")
			p.Do(ctx, "XADD", "s")
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), "wrong number of arguments") && !strings.HasPrefix(err.Error(), "EXECABORT") {
			t.Errorf("EXEC with a command that is none: %v", err)
		}
		kit.Equal(t, "n", kit.Must[string](t)(c.Get(ctx, "n").Result()), "2")

		// WATCH: the first attempt meets another writer, the second succeeds.
		attempts := 0
		increment := func(tx *redis.Tx) error {
			attempts++
			n := kit.Must[int](t)(tx.Get(ctx, "n").Int())
			if attempts == 1 {
				kit.Must[string](t)(c.Set(ctx, "n", 40, 0).Result())
			}
			_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Set(ctx, "n", n+2, 0)
				return nil
			})
			return err
		}
		kit.Equal(t, "WATCH", c.Watch(ctx, increment, "n"), error(redis.TxFailedErr))
		kit.Equal(t, "WATCH again", c.Watch(ctx, increment, "n"), error(nil))
		kit.Equal(t, "n", kit.Must[string](t)(c.Get(ctx, "n").Result()), "42")
	})
}

func TestGoRedisPipelines(t *testing.T) {
	const n = 5000
	bothProtocols(t, func(t *testing.T, c *redis.Client) {
		ctx := t.Context()
		value := strings.Repeat("v", 200)
		cmds := kit.Must[[]redis.Cmder](t)(c.Pipelined(ctx, func(p redis.Pipeliner) error {
			for i := range n {
				p.XAdd(ctx, &redis.XAddArgs{Stream: "s", ID: fmt.Sprintf("%d-1", i), Values: []any{"n", i, "v", value}})
				p.Incr(ctx, "n")
				p.Get(ctx, "n")
			}
			return nil
		}))
		for i := range n {
			kit.Equal(t, "XADD", cmds[3*i].(*redis.StringCmd).Val(), fmt.Sprintf("%d-1", i))
			kit.Equal(t, "INCR", cmds[3*i+1].(*redis.IntCmd).Val(), int64(i+1))
			kit.Equal(t, "GET", cmds[3*i+2].(*redis.StringCmd).Val(), strconv.Itoa(i+1))
			if t.Failed() {
				return
			}
		}
		// Errors stay in their places.
		cmds, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
			for range n {
				p.XLen(ctx, "s")
				p.XLen(ctx, "n")
			}
			return nil
		})
		if err == nil || !strings.HasPrefix(err.Error(), "WRONGTYPE ") {
			t.Fatalf("the pipeline's first error: %v", err)
		}
		for i := range n {
			if cmds[2*i].Err() != nil || cmds[2*i].(*redis.IntCmd).Val() != n || cmds[2*i+1].Err() == nil {
				t.Fatalf("replies %d: %v, %v", i, cmds[2*i], cmds[2*i+1])
			}
		}
		all := kit.Must[[]redis.XMessage](t)(c.XRange(ctx, "s", "-", "+").Result())
		if len(all) != n || all[n-1].Values["v"] != value {
			t.Fatalf("XRANGE of all: %d entries", len(all))
		}
	})
}

func TestGoRedisPubSub(t *testing.T) {
	bothProtocols(t, func(t *testing.T, c *redis.Client) {
		ctx := t.Context()
		kit.Equal(t, "CONFIG SET", kit.Must[string](t)(c.ConfigSet(ctx, "notify-keyspace-events", "KEA").Result()), "OK")
		events := c.PSubscribe(ctx, "__key*@0__:*")
		channels := c.Subscribe(ctx, "a", "b")
		shard := c.SSubscribe(ctx, "shard")
		receive := func(from *redis.PubSub) string {
			t.Helper()
			switch m := kit.Must[any](t)(from.ReceiveTimeout(ctx, kit.ReplyTimeout)).(type) {
			case *redis.Subscription:
				return kit.Joined(m.Kind, m.Channel, m.Count)
			case *redis.Message:
				return kit.Joined(m.Channel, m.Payload)
			case *redis.Pong:
				return kit.Joined("pong", m.Payload)
			default:
				return fmt.Sprintf("%T", m)
			}
		}
		kit.Equal(t, "confirmation", receive(events), "psubscribe __key*@0__:* 1")
		kit.Equal(t, "confirmation", receive(channels), "subscribe a 1")
		kit.Equal(t, "confirmation", receive(channels), "subscribe b 2")
		kit.Equal(t, "confirmation", receive(shard), "ssubscribe shard 1")
		kit.Equal(t, "PUBLISH", kit.Must[int64](t)(c.Publish(ctx, "a", "hello").Result()), 1)
		kit.Equal(t, "PUBLISH to none", kit.Must[int64](t)(c.Publish(ctx, "c", "hello").Result()), 0)
		kit.Equal(t, "SPUBLISH", kit.Must[int64](t)(c.SPublish(ctx, "shard", "there").Result()), 1)
		kit.Equal(t, "message", receive(channels), "a hello")
		kit.Equal(t, "message", receive(shard), "shard there")
		kit.Equal(t, "PUBSUB NUMSUB", fmt.Sprint(kit.Must[map[string]int64](t)(c.PubSubNumSub(ctx, "a", "c").Result())), "map[a:1 c:0]")
		kit.Equal(t, "PING", channels.Ping(ctx, "x"), error(nil))
		kit.Equal(t, "PING", receive(channels), "pong x")
		kit.Equal(t, "UNSUBSCRIBE", channels.Unsubscribe(ctx, "a"), error(nil))
		kit.Equal(t, "UNSUBSCRIBE", receive(channels), "unsubscribe a 1")

		addEntries(t, c, "s", 1)
		kit.Must[string](t)(c.XGroupCreate(ctx, "s", "g", "0").Result())
		kit.Must[int64](t)(c.XDel(ctx, "s", "1-0").Result())
		kit.Must[string](t)(c.Set(ctx, "k", "v", time.Millisecond).Result())
		for _, event := range [][2]string{{"xadd", "s"}, {"xgroup-create", "s"}, {"xdel", "s"}, {"set", "k"}, {"expire", "k"}, {"expired", "k"}} {
			kit.Equal(t, "event", receive(events), fmt.Sprintf("__keyspace@0__:%s %s", event[1], event[0]))
			kit.Equal(t, "event", receive(events), fmt.Sprintf("__keyevent@0__:%s %s", event[0], event[1]))
		}
		for _, sub := range []*redis.PubSub{events, channels, shard} {
			kit.Equal(t, "Close", sub.Close(), error(nil))
		}
	})
}

func TestGoRedisScanAndLocks(t *testing.T) {
	bothProtocols(t, func(t *testing.T, c *redis.Client) {
		ctx := t.Context()
		want := []string{"stream"}
		addEntries(t, c, "stream", 1)
		pairs := make([]any, 0, 2000)
		for i := range 1000 {
			want = append(want, fmt.Sprintf("key:%d", i))
			pairs = append(pairs, want[i+1], i)
		}
		kit.Must[string](t)(c.MSet(ctx, pairs...).Result())
		all := func(it *redis.ScanIterator) (keys []string) {
			for it.Next(ctx) {
				keys = append(keys, it.Val())
			}
			kit.Equal(t, "SCAN", it.Err(), error(nil))
			slices.Sort(keys)
			return keys
		}
		slices.Sort(want)
		if got := all(c.Scan(ctx, 0, "", 7).Iterator()); !slices.Equal(got, want) {
			t.Errorf("SCAN: got %d keys, want %d", len(got), len(want))
		}
		kit.Equal(t, "SCAN MATCH", len(all(c.Scan(ctx, 0, "key:9*", 100).Iterator())), 111)
		kit.Equal(t, "SCAN TYPE", fmt.Sprint(all(c.ScanType(ctx, 0, "", 100, "stream").Iterator())), "[stream]")

		lock := kit.Must[bool]
		kit.Equal(t, "first", lock(t)(c.SetNX(ctx, "lock", "alice", time.Hour).Result()), true)
		kit.Equal(t, "second", lock(t)(c.SetNX(ctx, "lock", "bob", time.Hour).Result()), false)
		if ttl := kit.Must[time.Duration](t)(c.TTL(ctx, "lock").Result()); ttl <= 0 || ttl > time.Hour {
			t.Errorf("TTL: got %v", ttl)
		}
		old, err := c.SetArgs(ctx, "lock", "bob", redis.SetArgs{Mode: "XX", Get: true, KeepTTL: true}).Result()
		kit.Equal(t, "SET XX GET", kit.Joined(old, err), "alice <nil>")
		unlock := redis.NewScript("if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) else return 0 end")
		for i, token := range []string{"alice", "bob"} { // EVALSHA, refused at first, then EVAL
			kit.Equal(t, "unlock", kit.Must[int](t)(unlock.Run(ctx, c, []string{"lock"}, token).Int()), i)
		}
		kit.Equal(t, "third", lock(t)(c.SetNX(ctx, "lock", "carol", 5*time.Millisecond).Result()), true)
		kit.Until(t, "the lock expires", func() bool { return lock(t)(c.SetNX(ctx, "lock", "dave", 0).Result()) })
	})
}

func TestGoRedisAuth(t *testing.T) {
	p := kit.StartStreamd(t, kit.Binary, "--requirepass", "secret")
	for _, protocol := range []int{2, 3} {
		for _, test := range []struct{ user, password, want string }{
			{"", "secret", "<nil>"},
			{"default", "secret", "<nil>"},
			{"", "", "NOAUTH "},
			{"", "wrong", "WRONGPASS "},
			{"nobody", "secret", "WRONGPASS "},
		} {
			c := goredis.Client(p, protocol, func(o *redis.Options) { o.Username, o.Password = test.user, test.password })
			if err := c.Ping(t.Context()).Err(); !strings.HasPrefix(fmt.Sprint(err), test.want) {
				t.Errorf("RESP%d %q %q: got %v, want %s", protocol, test.user, test.password, err, test.want)
			}
		}
	}
}

func TestGoRedisDatabasesAndNames(t *testing.T) {
	p := kit.StartStreamd(t, kit.Binary)
	for _, protocol := range []int{2, 3} {
		ctx := t.Context()
		c := goredis.Client(p, protocol, func(o *redis.Options) { o.DB, o.ClientName = 5, "worker" })
		kit.Must[string](t)(c.Set(ctx, "k", "five", 0).Result())
		kit.Equal(t, "CLIENT GETNAME", kit.Must[string](t)(c.ClientGetName(ctx).Result()), "worker")
		info := kit.Must[*redis.ClientInfo](t)(c.ClientInfo(ctx).Result())
		kit.Equal(t, "CLIENT INFO", kit.Joined(info.Name, info.DB, info.Resp, info.LibName != ""), kit.Joined("worker", 5, protocol, true))
		kit.Equal(t, "database 0", goredis.Client(p, protocol).Get(ctx, "k").Err(), error(redis.Nil))
	}
}

func TestGoRedisCluster(t *testing.T) {
	p := kit.StartTCP(t, kit.Binary, "--cluster-compat", "yes")
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprintf("RESP%d", protocol), func(t *testing.T) {
			ctx := t.Context()
			c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Addr}, Protocol: protocol,
				DialTimeout: kit.ReplyTimeout, ReadTimeout: kit.ReplyTimeout, WriteTimeout: kit.ReplyTimeout})
			defer func() { _ = c.Close() }()
			kit.Must[string](t)(c.FlushAll(ctx).Result())
			slots := kit.Must[[]redis.ClusterSlot](t)(c.ClusterSlots(ctx).Result()) //nolint:staticcheck // clients still send it
			if len(slots) != 1 || slots[0].Start != 0 || slots[0].End != 16383 || len(slots[0].Nodes) != 1 {
				t.Fatalf("CLUSTER SLOTS: got %+v", slots)
			}
			cmds := kit.Must[[]redis.Cmder](t)(c.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i := range 500 {
					p.XAdd(ctx, &redis.XAddArgs{Stream: fmt.Sprintf("s%d", i), ID: "1-1", Values: []string{"a", "b"}})
				}
				return nil
			}))
			for _, cmd := range cmds {
				kit.Equal(t, "XADD", cmd.(*redis.StringCmd).Val(), "1-1")
			}
			kit.Equal(t, "DBSIZE", kit.Must[int64](t)(c.DBSize(ctx).Result()), 500)
			kit.Must[string](t)(c.XGroupCreateMkStream(ctx, "{x}a", "g", "0").Result())
			kit.Must[string](t)(c.XAdd(ctx, &redis.XAddArgs{Stream: "{x}a", Values: []string{"a", "b"}}).Result())
			got := kit.Must[[]redis.XStream](t)(c.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "g", Consumer: "alice", Streams: []string{"{x}a", ">"}}).Result())
			kit.Equal(t, "XREADGROUP", len(got[0].Messages), 1)
			_, err := c.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.XAck(ctx, "{x}a", "g", got[0].Messages[0].ID)
				p.Incr(ctx, "{x}b")
				return nil
			})
			kit.Equal(t, "EXEC", err, error(nil))
			sub := c.Subscribe(ctx, "news")
			defer func() { _ = sub.Close() }()
			kit.Must[any](t)(sub.ReceiveTimeout(ctx, kit.ReplyTimeout))
			kit.Must[int64](t)(c.Publish(ctx, "news", "x").Result())
			if m, ok := kit.Must[any](t)(sub.ReceiveTimeout(ctx, kit.ReplyTimeout)).(*redis.Message); !ok || m.Payload != "x" {
				t.Errorf("published: got %v", m)
			}
		})
	}
	// Without the setting a cluster client is told what Redis tells it.
	plain := kit.StartTCP(t, kit.Binary)
	c := goredis.Client(plain, 3)
	if err := c.ClusterSlots(t.Context()).Err(); err == nil || err.Error() != "ERR This instance has cluster support disabled" { //nolint:staticcheck // clients still send it
		t.Errorf("CLUSTER SLOTS: %v", err)
	}
	if err := c.Do(t.Context(), "NOSUCH", "x").Err(); err == nil || errors.Is(err, redis.Nil) ||
		err.Error() != "ERR unknown command 'NOSUCH', with args beginning with: 'x' " {
		t.Errorf("unknown command: %v", err)
	}
}
