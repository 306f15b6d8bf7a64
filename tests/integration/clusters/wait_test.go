package clusters

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestClusterWait: WAIT for all replicas waits for all, and does not count one that cannot have the write; what the leader tells operators
// says the same.
func TestClusterWait(t *testing.T) {
	t.Parallel()
	t.Run("killed", func(t *testing.T) {
		waitWithout(t, func(p *kit.Process) func() {
			p.Kill()
			return func() { p.Restart() }
		})
	})
	t.Run("stopped", func(t *testing.T) {
		suite.Long(t, "a user who suspends and continues the tests would continue the follower too")
		waitWithout(t, suspend)
	})
}

// suspend returns when the process stands still.
func suspend(p *kit.Process) (resume func()) {
	signal := func(s syscall.Signal) {
		if err := p.Cmd.Process.Signal(s); err != nil {
			p.T.Fatal(err)
		}
	}
	signal(syscall.SIGSTOP)
	kit.Until(p.T, "the process stands still", func() bool { // its threads run on until one takes the signal
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(p.Cmd.Process.Pid, &status, syscall.WUNTRACED|syscall.WNOHANG, nil)
		return err == nil && pid > 0
	})
	return func() { signal(syscall.SIGCONT) }
}

// waitWithout checks WAIT before, while and after a fault keeps a follower away.
func waitWithout(t *testing.T, fault func(*kit.Process) (end func())) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	leader := c.Leader()
	client := leader.Client()
	client.Want("+OK", "SET", "k", "1")
	client.Want(":2", "WAIT", "2", "0")
	client.Want("*2[:1, :2]", "WAITAOF", "1", "2", "0")
	client.Want(":2", "WAIT", "3", "20")

	endFault := fault(c.Follower())
	other := leader.Client()
	other.Want(":1", "STRLEN", "k")
	client.Want("+OK", "SET", "k", "2")
	client.Want(":1", "WAIT", "2", "100")
	client.Want(":1", "WAIT", "1", "0")
	client.Want("*2[:1, :1]", "WAITAOF", "1", "2", "100")
	kit.Until(t, "a follower that falls behind in INFO", func() bool {
		lags := 0
		for _, fields := range readInfoLines(client, "cluster").replicas() {
			if fields["lag"] != "0" && fields["lag_ms"] != "0" && fields["votes"] == "1" {
				lags++
			}
		}
		return lags == 1
	})
	client.Send("WAIT", "2", "0")
	kit.Until(t, "a waiter", func() bool {
		return strings.Contains(string(other.Do("INFO", "clients").Text), "blocked_clients:1\r\n")
	})
	endFault()
	if v := client.Read(); v.String() != ":2" {
		t.Errorf("WAIT for a follower that went on answers %s", v)
	}
	kit.Until(t, "nobody behind", func() bool {
		for _, fields := range readInfoLines(client, "cluster").replicas() {
			if fields["lag"] != "0" {
				return false
			}
		}
		return true
	})
}

// infoLines are the values of INFO by their names.
type infoLines map[string]string

// readInfoLines asks for a section of INFO.
func readInfoLines(c *kit.Client, section string) infoLines {
	lines := infoLines{}
	for _, line := range strings.Split(string(c.Do("INFO", section).Text), "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			lines[name] = value
		}
	}
	return lines
}

// replicas are the fields of the other replicas of shard 0, as the leader's INFO cluster has them.
func (lines infoLines) replicas() (list []infoLines) {
	for i := 0; lines[fmt.Sprintf("cluster_shard0_replica%d_node", i)] != ""; i++ {
		list = append(list, lines.of(fmt.Sprintf("cluster_shard0_replica%d_", i)))
	}
	return list
}

// of are the lines whose names begin in a way, without that.
func (lines infoLines) of(prefix string) infoLines {
	part := infoLines{}
	for name, value := range lines {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			part[rest] = value
		}
	}
	return part
}

// TestClusterFigures: every node tells of its replica and of the others, INFO and CLUSTER STATUS the same.
func TestClusterFigures(t *testing.T) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	leader := c.Leader()
	writer := leader.Client()
	for i := range 1200 { // more than there are between two checks of the replicas
		writer.Want(":"+strconv.Itoa(i+1), "INCR", "n")
	}
	linked(c)
	positive := func(fields infoLines, names ...string) {
		t.Helper()
		for _, name := range names {
			if n, err := strconv.ParseInt(fields[name], 10, 64); err != nil || n <= 0 {
				t.Errorf("%s is %q among %v", name, fields[name], fields)
			}
		}
	}
	for _, p := range c.Nodes {
		client := p.Client()
		kit.Until(t, "everything applied", func() bool {
			return readInfoLines(client, "cluster")["cluster_shard0_applied"] == readInfoLines(writer, "cluster")["cluster_shard0_applied"]
		})
		lines := readInfoLines(client, "cluster")
		shard := lines.of("cluster_shard0_")
		positive(shard, "group", "term", "commit", "applied", "last_index", "checks_count", "checks_last_index")
		positive(lines.of("cluster_log_"), "bytes", "syncs", "usec")
		for _, peer := range []string{"cluster_peer0_", "cluster_peer1_"} {
			positive(lines.of(peer), "connected", "connections", "rtt_usec")
		}
		if p == leader {
			positive(shard, "writes_entries", "writes_bytes", "changes_elections_won")
			for _, r := range lines.replicas() {
				positive(r, "synced", "votes")
			}
			if n := len(lines.replicas()); n != 2 {
				t.Errorf("%d replicas", n)
			}
		} else if shard["writes_entries"] != "0" || shard["leader_silent_ms"] == "-1" {
			t.Errorf("a follower tells of %v", shard)
		}
		var status struct {
			Shards []struct {
				Here struct{ State, Checks map[string]any }
			}
			Nodes []struct{ Link map[string]any }
			Log   map[string]any
		}
		if err := json.Unmarshal(client.Do("CLUSTER", "STATUS").Text, &status); err != nil {
			t.Fatal(err)
		}
		if status.Shards[0].Here.State["term"] == nil || status.Shards[0].Here.Checks["count"] == nil || status.Log["syncs"] == nil {
			t.Errorf("CLUSTER STATUS lacks figures: %+v", status)
		}
		links := client.Do("CLUSTER", "LINKS")
		if len(links.Elems) < 4 {
			t.Errorf("%d links with two nodes", len(links.Elems))
		}
		info := string(client.Do("CLUSTER", "INFO").Text)
		for _, want := range []string{"cluster_stats_messages_ping_sent:", "cluster_stats_messages_pong_received:", "cluster_stats_messages_append-"} {
			if !strings.Contains(info, want) {
				t.Errorf("%s is not in %s", want, info)
			}
		}
		if strings.Contains(info, "cluster_my_epoch:0") {
			t.Errorf("a node of a whole cluster has no epoch: %s", info)
		}
	}
	followers := kit.Without(c.Nodes, leader)
	if err := followers[0].Client().Do("WAIT", "1", "0").Err(); err == nil || !strings.Contains(err.Error(), "replica instances") {
		t.Errorf("WAIT on a follower: %v", err)
	}
}

// TestClusterFiguresOfClients: go-redis understands what it asks of a cluster, and waits for all replicas of its own write.
func TestClusterFiguresOfClients(t *testing.T) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	ctx := t.Context()
	rdb := redis.NewClient(&redis.Options{Addr: c.Leader().Addr, PoolSize: 1}) // WAIT is about a connection
	defer rdb.Close()
	if err := rdb.Set(ctx, "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	if n, err := rdb.Wait(ctx, 2, 10*time.Second).Result(); n != 2 || err != nil {
		t.Errorf("WAIT: %d, %v", n, err)
	}
	if v, err := rdb.Do(ctx, "WAITAOF", 1, 2, 10000).Int64Slice(); err != nil || !slices.Equal(v, []int64{1, 2}) {
		t.Errorf("WAITAOF: %v, %v", v, err)
	}
	kit.Until(t, "links", func() bool {
		links, err := rdb.ClusterLinks(ctx).Result()
		if err != nil {
			t.Fatal(err)
		}
		to := 0
		for _, l := range links {
			if l.Direction == "to" && len(l.Node) == 40 && l.CreateTime > 0 && l.Events == "rw" {
				to++
			}
		}
		return to >= 6 // entries, heartbeats and calls, to two nodes
	})
	shards, err := rdb.ClusterShards(ctx).Result()
	if err != nil || len(shards) != 1 || len(shards[0].Nodes) != 3 || shards[0].Nodes[0].Health != "online" || shards[0].Nodes[0].ReplicationOffset == 0 {
		t.Errorf("CLUSTER SHARDS: %+v, %v", shards, err)
	}
	if v, err := rdb.Do(ctx, "ROLE").Slice(); err != nil || len(v) != 3 || len(v[2].([]any)) != 2 {
		t.Errorf("ROLE: %v, %v", v, err)
	}
}

// linked waits until each node has had an answer from both others. A cluster can be whole before
// its followers reach each other.
func linked(c *kit.Trio) {
	c.T.Helper()
	for _, p := range c.Nodes {
		client := p.Client()
		for _, peer := range []string{"cluster_peer0_", "cluster_peer1_"} {
			kit.Until(c.T, "the nodes reach each other", func() bool {
				link := readInfoLines(client, "cluster").of(peer)
				return link["connected"] == "1" && link["rtt_usec"] != "0"
			})
		}
	}
}
