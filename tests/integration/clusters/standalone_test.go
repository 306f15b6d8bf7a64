package clusters

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// atStandalone returns a client of a node's standalone-port that has reached the leader.
func atStandalone(t *testing.T, p *kit.Process) (c *kit.Client) {
	t.Helper()
	kit.Until(t, "standalone-port answers", func() bool {
		c = kit.ClientAt(t, p.StandaloneAddr())
		reply, err := kit.NewWire(c.Conn).Do("PING")
		return err == nil && reply.Err() == nil
	})
	return c
}

func awaitBlocked(t *testing.T, c *kit.Client, n int) {
	t.Helper()
	kit.Until(t, fmt.Sprint(n, " clients are blocked"), func() bool { return c.Number("clients", "blocked_clients") == n })
}

func TestStandalonePort(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	trio := kit.StartStandaloneTrio(t, kit.Binary, kit.PatientNodes()...)
	leader := trio.Leader()
	followers := kit.Without(trio.Nodes, leader)
	t.Run("no cluster", func(t *testing.T) {
		for _, p := range trio.Nodes {
			c := atStandalone(t, p)
			hello := c.Do("HELLO")
			kit.Equal(t, "HELLO", kit.Joined(kit.InfoValue(hello, "mode"), kit.InfoValue(hello, "role")), `"standalone" "master"`)
			c.Want(`*3["master", :0, *0[]]`, "ROLE")
			c.Want("-"+string(resp.ErrNoCluster), "CLUSTER", "SLOTS")
			c.WantText(fmt.Sprintf(" addr=%s laddr=%s ", c.Conn.LocalAddr(), p.StandaloneAddr()), "CLIENT INFO")
			info := string(c.Do("INFO").Text)
			if strings.Contains(info, "127.0.0.1") || !strings.Contains(info, "cluster_enabled:0") {
				t.Error(info)
			}
		}
	})
	t.Run("clients meet", func(t *testing.T) {
		a, b := atStandalone(t, followers[0]), atStandalone(t, followers[1])
		b.Want(":7", "EVALSHA", string(a.Do("SCRIPT", "LOAD", "return 7").Text), "0")
		id := string(a.Do("CLIENT", "ID").Text)
		a.Send("BLPOP", "none", "0")
		awaitBlocked(t, b, 1)
		b.Want(":1", "CLIENT", "UNBLOCK", id)
		kit.Equal(t, "reply", a.Read().String(), "*-1")
		a.Do("SUBSCRIBE", "news")
		b.Want(":1", "PUBLISH", "news", "m")
	})
	t.Run("half-closed", func(t *testing.T) {
		c := atStandalone(t, followers[0])
		c.Pipeline(kit.Words("SET", "k", "v"), kit.Words("GET", "k"))
		kit.Equal(t, "error", c.Conn.(*net.TCPConn).CloseWrite(), nil)
		kit.Equal(t, "replies", kit.Joined(c.Read(), c.Read()), `+OK "v"`)
		c.WantHangUp()
	})
	t.Run("a pipeline larger than all buffers", func(t *testing.T) { echoMuch(t, atStandalone(t, followers[0])) })
	t.Run("a stalled subscriber meets the leader's limit", func(t *testing.T) {
		stalled, c := atStandalone(t, followers[0]), atStandalone(t, followers[0])
		c.Want("+OK", "CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0")
		stalled.Do("SUBSCRIBE", "flood")
		for n := 0; c.Do("PUBLISH", "flood", strings.Repeat("m", 100_000)).String() == ":1"; n++ {
			if n == 1000 {
				t.Fatal("the relay takes all")
			}
		}
		_ = stalled.Conn.SetDeadline(time.Now().Add(kit.Patience))
		kit.Must[int64](t)(io.Copy(io.Discard, stalled.Conn))
	})
	t.Run("followers serve shard channels", func(t *testing.T) {
		c := followers[0].Client()
		c.WantText("MOVED", "SPUBLISH orders m")
		c.Want(`*3["ssubscribe", "orders", :1]`, "SSUBSCRIBE", "orders")
		leader.Client().RunLines("PUBLISH orders other", "SPUBLISH orders m")
		kit.Equal(t, "message", c.Read().String(), `*3["smessage", "orders", "m"]`)
	})
	for _, p := range followers {
		p.Eventually("cluster_relayed_clients:0", "INFO", "cluster")
	}
}

// echoMuch writes 12 MB before it reads.
func echoMuch(t *testing.T, c *kit.Client) {
	text := func(i int) string { return strings.Repeat(strconv.Itoa(100+i), 40_000) }
	for i := range 100 {
		c.Send("ECHO", text(i))
	}
	for i := range 100 {
		if string(c.Read().Text) != text(i) {
			t.Fatalf("reply %d differs", i)
		}
	}
}

func TestStandalonePortWithShards(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	trio := kit.StartStandaloneTrio(t, kit.Binary, append(kit.PatientNodes(), "--cluster-shards", "3")...)
	keys := []string{"b", "c", "a"} // one in each shard
	c := atStandalone(t, trio.Nodes[0])
	for i, key := range keys {
		other := atStandalone(t, trio.Nodes[i])
		other.Want("+OK", "SET", key, "0")
		c.Want(fmt.Sprint(":", i+1), "DBSIZE")
		c.Want(`"0"`, "GET", key)
		other.Do("SSUBSCRIBE", key)
		c.Want(":1", "SPUBLISH", key, "m")
	}
	c.WantText("cannot run this on all shards", "FLUSHALL")
	c.WantText("cannot run this on all shards", "REPLICAOF NO ONE")
	c.WantText("CROSSSLOT", "MGET a b")
	c.RunLines("HELLO 3", "CLIENT TRACKING ON")
	c.WantText("use a cluster client", "GET a")

	for _, p := range trio.Nodes {
		var counters []*counter
		for i, key := range keys {
			counters = append(counters, startCounter(t, trio.Nodes[i], key))
		}
		p.Restart()
		for _, counter := range counters {
			_ = counter.conn.CloseWrite()
			answered := counter.wait()
			if stored := storedCount(t, p, counter.key); stored < answered {
				t.Errorf("%d was answered, but %s is %d", answered, counter.key, stored)
			}
		}
	}
}

func TestStandalonePortOfOneServer(t *testing.T) {
	p := kit.StartTCP(t, kit.Binary, "--standalone-port", kit.FreePort(t), "--cluster-compat", "yes")
	c := atStandalone(t, p)
	c.Want("+OK", "SET", "k", "v")
	kit.Equal(t, "mode", kit.InfoField(c, "server", "redis_mode"), "standalone")
	p.Client().Want(`"v"`, "GET", "k")
}
