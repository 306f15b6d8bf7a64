package clients

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const (
	spreadKeys = 60
	getScript  = "return redis.call('get', KEYS[1])"
	getLibrary = "#!lua name=l\nredis.register_function('get', function(k) return redis.call('get', k[1]) end)"
)

// threeLeaders returns three nodes that each lead a shard.
func threeLeaders(t *testing.T) []*kit.Process {
	c := kit.StartNodes(t, kit.Binary, append(kit.PatientNodes(), "--cluster-shards", "3")...)
	c.Replicated(3)
	c.Nodes[0].Eventually("+OK", "CLUSTER", "REBALANCE")
	c.Spread(3)
	c.AwaitReady()
	return c.Nodes
}

// threeRedisPrimaries is threeLeaders for Redis.
func threeRedisPrimaries(t *testing.T) []*kit.Process {
	suite.VeryLong(t, "it only checks the scene")
	create := []string{"--cluster-yes", "--cluster", "create"}
	var nodes []*kit.Process
	for range 3 {
		p := kit.StartFromFile(t, kit.Tool(t, "redis-server"), "cluster-enabled yes\ncluster-port "+kit.FreePort(t))
		nodes = append(nodes, p)
		create = append(create, p.Addr)
	}
	kit.RunTool(t, "", kit.Tool(t, "redis-cli"), create...)
	for _, p := range nodes {
		p.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	}
	return nodes
}

func TestClientsActOnAllPrimaries(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	kit.NeedPythonRedis(t)
	node := kit.NeedNodeClients(t)
	for name, start := range map[string]func(*testing.T) []*kit.Process{"streamd": threeLeaders, "Redis": threeRedisPrimaries} {
		t.Run(name, func(t *testing.T) {
			addr := start(t)[0].Addr
			host, port, _ := net.SplitHostPort(addr)
			for _, run := range [][3]string{
				{"old redis-py", kit.DebianPython, "../python/primaries.py"},
				{"new redis-py", cmp.Or(os.Getenv("NEW_PYTHON"), kit.DebianPython), "../python/primaries.py"},
				{"Node", node, "../node/primaries.js"},
			} {
				t.Run(run[0], func(t *testing.T) { kit.RunTool(t, "", run[1], run[2], host, port) })
			}
			t.Run("go-redis", func(t *testing.T) { goRedisOnPrimaries(t, addr) })
			t.Run("rueidis", func(t *testing.T) { rueidisOnPrimaries(t, addr) })
		})
	}
}

func TestNodeClientsLeaveAFailedLeader(t *testing.T) {
	suite.VeryLong(t, "it waits for a failover")
	t.Parallel()
	node := kit.NeedNodeClients(t)
	for _, client := range []string{"node-redis", "useReplicas", "nameless", "scaleReads"} {
		t.Run(client, func(t *testing.T) {
			nodes := threeLeaders(t)
			host, port, _ := net.SplitHostPort(nodes[0].Addr)
			defer nodes[1].Kill()
			kit.RunTool(t, "", node, "../node/deadleader.js", host, port, fmt.Sprint(nodes[1].Cmd.Process.Pid), client)
		})
	}
}

func goRedisOnPrimaries(t *testing.T, addr string) {
	ctx := t.Context()
	connect := func(readOnly bool) *redis.ClusterClient {
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}, ReadOnly: readOnly, ReadTimeout: kit.ReplyTimeout})
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	client, reader := connect(false), connect(true)
	onAll := func(act func(*redis.Client) error) {
		t.Helper()
		kit.Equal(t, "the error", client.ForEachMaster(ctx, func(_ context.Context, c *redis.Client) error { return act(c) }), nil)
	}
	client.ScriptFlush(ctx)
	sha := client.ScriptLoad(ctx, getScript).Val()
	onAll(func(c *redis.Client) error { return c.FunctionLoadReplace(ctx, getLibrary).Err() })
	for n := range spreadKeys {
		key := fmt.Sprint("key", n)
		client.Set(ctx, key, key, 0)
		kit.Equal[any](t, "the script's result", client.EvalSha(ctx, sha, []string{key}).Val(), key)
		kit.Equal[any](t, "the function's result", client.FCall(ctx, "get", []string{key}).Val(), key)
		kit.Until(t, "a replica has "+key, func() bool { return reader.Get(ctx, key).Val() == key })
	}
	var scanned atomic.Int64
	onAll(func(c *redis.Client) error {
		keys := c.Scan(ctx, 0, "", 0).Iterator()
		for keys.Next(ctx) {
			scanned.Add(1)
		}
		return keys.Err()
	})
	kit.Equal(t, "scanned keys", scanned.Load(), spreadKeys)
	kit.Equal(t, "DBSIZE", client.DBSize(ctx).Val(), spreadKeys)
	onAll(func(c *redis.Client) error { return c.FlushAll(ctx).Err() })
	kit.Equal(t, "DBSIZE", client.DBSize(ctx).Val(), 0)
}

func rueidisOnPrimaries(t *testing.T, addr string) {
	ctx := t.Context()
	client := kit.Must[rueidis.Client](t)(rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{addr}}))
	defer client.Close()
	var calls []rueidis.LuaExec
	for n := range spreadKeys {
		calls = append(calls, rueidis.LuaExec{Keys: []string{fmt.Sprint("key", n)}})
	}
	for _, result := range rueidis.NewLuaScript("return redis.call('incr', KEYS[1])").ExecMulti(ctx, client, calls...) {
		kit.Equal(t, "the script's result", kit.Must[int64](t)(result.AsInt64()), 1)
	}
	for _, want := range []int{spreadKeys, 0} {
		found := 0
		for _, node := range client.Nodes() {
			found += len(kit.Must[[]string](t)(node.Do(ctx, node.B().Keys().Pattern("*").Build()).AsStrSlice()))
			kit.Equal(t, "the error", node.Do(ctx, node.B().Flushall().Build()).Error(), nil)
		}
		kit.Equal(t, "keys", found, want)
	}
}
