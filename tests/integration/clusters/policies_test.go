package clusters

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// visible checks that a policy is in force in three shards: the leader of each, which is one of
// nodes, must report the policy's VISIBILITY at once. Each node must also list the policy.
func visible(t *testing.T, nodes []*kit.Process, want string) {
	t.Helper()
	var clients []*kit.Client
	for _, p := range nodes {
		c := kit.NewClient(t, p.Dial())
		defer func() { _ = c.Conn.Close() }()
		if got := c.Do("XPOLICY", "LIST").String(); !strings.Contains(got, `"VISIBILITY", "`+want+`"`) {
			t.Errorf("a node lists %s, want VISIBILITY %s", got, want)
		}
		clients = append(clients, c)
	}
	for _, key := range []string{"b", "c", "foo"} { // one in each shard
		got := "-MOVED"
		for i, deadline := 0, time.Now().Add(kit.Patience); strings.HasPrefix(got, "-MOVED") && time.Now().Before(deadline); i++ {
			got = clients[i%len(clients)].Do("XPOLICY", "EXPLAIN", key, "g").String()
		}
		if !strings.Contains(got, `["VISIBILITY", "`+want+`", "policy queues"]`) {
			t.Errorf("%s has %s, want VISIBILITY %s", key, got, want)
		}
	}
}

// TestClusterPolicies: a policy that is set through one node is in force in all shards at the next
// command, whichever node crashes or was down, and also in a cluster that is made from a backup.
func TestClusterPolicies(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := kit.StartNodes(t, kit.Binary, "--cluster-shards", "3")
	c.Nodes[0].Eventually("+OK", "CLUSTER", "REBALANCE")
	c.Spread(3)
	set := func(p *kit.Process, visibility string) {
		t.Helper()
		p.Client().Want("+OK", "XPOLICY", "SET", "queues", "MATCH", "*", "VISIBILITY", visibility)
	}
	// the feature level of a new cluster rises soon
	c.Nodes[1].Eventually("+OK", "XPOLICY", "SET", "queues", "MATCH", "*", "VISIBILITY", "10s")
	visible(t, c.Nodes, "10s")

	c.Nodes[1].Kill()
	others := []*kit.Process{c.Nodes[0], c.Nodes[2]}
	set(c.Nodes[2], "20s")
	visible(t, others, "20s")
	c.Nodes[1].Restart()
	c.Nodes[1].Eventually("cluster_state:ok", "CLUSTER", "INFO")
	visible(t, c.Nodes, "20s")

	file := filepath.Join(suite.ShortDir(t), "all.backup")
	if code, out := kit.RunStreamd(t, "cluster", "backup", file, "--addr", c.Nodes[0].Addr); code != 0 {
		t.Fatalf("backup: code %d, %s", code, out)
	}
	again := kit.StartRestored(t, file, "--cluster")
	again.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	visible(t, []*kit.Process{again}, "20s")
	set(again, "30s")
	visible(t, []*kit.Process{again}, "30s")

	for _, p := range c.Nodes {
		if code := p.Stop(); code != 0 {
			t.Errorf("exit code %d\n%s", code, p.Log)
		}
	}
	for _, p := range c.Nodes {
		p.Start()
	}
	for _, p := range c.Nodes {
		p.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	}
	visible(t, c.Nodes, "20s")
	c.Nodes[0].Client().Want(":1", "XPOLICY", "DEL", "queues")
	c.Nodes[1].Client().Want("*0[]", "XPOLICY", "LIST")
	c.SameAll()
}
