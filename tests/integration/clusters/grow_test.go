package clusters

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// growTo lets nodes join until there are n, and waits until each knows that all are members.
func growTo(c *kit.Trio, n int, path string, settings ...string) {
	c.T.Helper()
	peer := kit.LocalAddr(c.Nodes[0].ClusterStatus(c.T).Nodes[0].PeerPort)
	for len(c.Nodes) < n {
		args, _ := kit.NodeSettings(c.T, "--join", peer)
		c.Nodes = append(c.Nodes, kit.StartTCP(c.T, path, append(args, settings...)...))
	}
	for _, p := range c.Nodes {
		kit.Until(c.T, "all nodes are members", func() bool {
			status, members := p.ClusterStatus(c.T), 0
			for _, node := range status.Nodes {
				if node.State == "member" && node.Health == "online" {
					members++
				}
			}
			return members == n && status.State == "ok"
		})
	}
}

// TestGrowth follows docs/grow.md from a single server to six nodes with eight shards, while an
// application works.
func TestGrowth(t *testing.T) {
	suite.Long(t, "it starts six nodes")
	t.Parallel()
	first := kit.StartTCP(t, kit.PlainBinary)
	first.Client().Want("+OK", "XGROUP", "CREATE", "mail", "senders", "0", "MKSTREAM", "MAXDELIVER", "3", "DLQ", "failures")
	s := openShop(t, first)
	after := func(step string) { t.Logf("errors of clients during %s: %v", step, s.progress()) }
	after("the time as a single server")

	settings := append(kit.PatientNodes(), "--cluster-forward", "yes")
	first.Stop()
	first.Adopt(settings...)
	after("the restart")
	c := &kit.Trio{T: t, Nodes: []*kit.Process{first}}
	growTo(c, 3, kit.PlainBinary, settings...)
	c.Whole()

	other := c.Nodes[2]
	first.Eventually("*2", "MGET", "a", "b")
	other.Operate("split 1 --yes", 1, "slot rules are off")
	other.Operate("split --check", 1, "mget a b")
	other.Operate("slot-rules on", 1, "the DLQ of group 'senders' of 'mail' is in another slot")
	first.Eventually("+OK", "XGROUP", "CFGSET", "mail", "senders", "DLQ", "{*}:dead")
	other.Operate("split --check", 0, "no obstacles")
	other.Operate("slot-rules on", 0, "slot rules are on")
	after("the preparation")

	other.Operate("split 1", 1, "nothing was changed")
	other.Operate("split 1 --yes", 0, "shard 2 serves the slots 8192-16383")
	other.Operate("split 1 --slots 8192-16383", 0, "already form shard 2")
	other.Operate("split --shards 8 --yes", 0, "shard 8 serves")
	other.Operate("slot-rules off", 1, "")
	after("the splits")

	growTo(c, 6, kit.PlainBinary, settings...)
	kit.Until(t, "each node has four copies", func() bool {
		other.Operate("rebalance", 0, "")
		copies, most := map[string]int{}, 0
		for _, sh := range other.ClusterStatus(t).Shards {
			for _, r := range sh.Replicas {
				copies[r.Node]++
				most = max(most, copies[r.Node])
			}
		}
		return most == 4
	})
	other.Operate("nodes", 0, "")
	after("the rebalance")
	other.Operate("split --slots 1024-1024 --yes", 0, "shard 9 serves") // the first partition
	other.Operate("split --check", 0, "no obstacles")
	after("the split of one slot")
	s.audit()
}

// TestClientsThroughSplits has go-redis, redis-py and ioredis count in four slots, and block in
// each, while one shard becomes four. The programs handle no errors.
func TestClientsThroughSplits(t *testing.T) {
	suite.Long(t, "it starts two clusters")
	t.Parallel()
	kit.NeedPythonRedis(t)
	node := kit.NeedNodeClients(t)
	for mode, forward := range map[string]string{"cluster": "no", "plain": "yes"} {
		t.Run(mode, func(t *testing.T) {
			c := kit.StartTrio(t, kit.PlainBinary, append(kit.PatientNodes(), "--cluster-forward", forward)...)
			p := c.Leader() // it will hand shards over
			leader := p.Client()
			var keys []string
			for _, key := range leader.Do("XPARTITIONS", "end", "4").Elems {
				keys = append(keys, string(key.Text))
			}
			var programs sync.WaitGroup
			t.Cleanup(programs.Wait)
			host, port, _ := net.SplitHostPort(p.Addr)
			for program, script := range map[string]string{kit.DebianPython: "../python/split.py", node: "../node/split.js"} {
				cmd := kit.Command(t, program, append([]string{script, mode, host, port}, keys...)...)
				programs.Go(func() {
					if out, err := cmd.CombinedOutput(); err != nil {
						t.Errorf("%s: %v\n%s", script, err, out)
					}
				})
			}
			var client redis.UniversalClient
			if mode == "plain" {
				client = redis.NewClient(&redis.Options{Addr: p.Addr, ReadTimeout: kit.ReplyTimeout})
			} else {
				client = redis.NewClusterClient(&redis.ClusterOptions{
					Addrs:        []string{p.Addr},
					ReadTimeout:  kit.ReplyTimeout,
					PoolSize:     16,
					MaxRedirects: 16,
				})
			}
			defer func() { _ = client.Close() }()
			for _, key := range keys {
				programs.Go(func() { countUntilEntry(t, client, key) })
			}
			kit.Until(t, "all readers are blocked", func() bool { return leader.Number("clients", "blocked_clients") >= 3*len(keys) })
			p.Operate("slot-rules on", 0, "")
			p.Operate("split --shards 4 --yes", 0, "shard 4 serves")
			t.Run("rebalance", func(t *testing.T) {
				suite.VeryLong(t, "a handover on a busy machine may take so long that readers get UNBLOCKED")
				if code, out := kit.RunStreamd(t, "cluster", "rebalance", "--addr", p.Addr); code != 0 {
					t.Error(out)
				}
			})
			for _, key := range keys {
				if err := client.XAdd(t.Context(), &redis.XAddArgs{Stream: key, Values: []string{"the", "end"}}).Err(); err != nil {
					t.Fatal(err)
				}
			}
			programs.Wait()
		})
	}
}

// countUntilEntry counts in the slot of a stream until a blocked read of that stream returns.
func countUntilEntry(t *testing.T, client redis.UniversalClient, key string) {
	read := make(chan error, 1)
	go func() {
		read <- client.XRead(t.Context(), &redis.XReadArgs{Streams: []string{key, "0"}, Block: 2 * kit.Patience}).Err()
	}()
	for n, last := int64(1), false; !last; n++ {
		<-time.After(10 * time.Millisecond)
		last = len(read) > 0
		if got, err := client.Incr(t.Context(), key+":go").Result(); got != n {
			t.Errorf("go-redis, %s: %d, want %d: %v", key, got, n, err)
			break
		}
	}
	if err := <-read; err != nil {
		t.Errorf("go-redis, blocked on %s: %v", key, err)
	}
}
