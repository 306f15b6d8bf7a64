package integration

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// visible checks that a policy is in force in three shards: the leader of each, which is one of
// nodes, must report the policy's VISIBILITY at once. Each node must also list the policy.
func visible(t *testing.T, nodes []*process, want string) {
	t.Helper()
	var clients []*client
	for _, p := range nodes {
		c := newClient(t, p.dial())
		defer func() { _ = c.conn.Close() }()
		if got := c.do("XPOLICY", "LIST").String(); !strings.Contains(got, `"VISIBILITY", "`+want+`"`) {
			t.Errorf("a node lists %s, want VISIBILITY %s", got, want)
		}
		clients = append(clients, c)
	}
	for _, key := range []string{"b", "c", "foo"} { // one in each shard
		got := "-MOVED"
		for i, deadline := 0, time.Now().Add(patience); strings.HasPrefix(got, "-MOVED") && time.Now().Before(deadline); i++ {
			got = clients[i%len(clients)].do("XPOLICY", "EXPLAIN", key, "g").String()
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
	c := startNodes(t, binary, "--cluster-shards", "3")
	c.nodes[0].eventually("+OK", "CLUSTER", "REBALANCE")
	c.spread(3)
	set := func(p *process, visibility string) {
		t.Helper()
		p.client().want("+OK", "XPOLICY", "SET", "queues", "MATCH", "*", "VISIBILITY", visibility)
	}
	c.nodes[1].eventually("+OK", "XPOLICY", "SET", "queues", "MATCH", "*", "VISIBILITY", "10s") // the feature level of a new cluster rises soon
	visible(t, c.nodes, "10s")

	c.nodes[1].kill()
	others := []*process{c.nodes[0], c.nodes[2]}
	set(c.nodes[2], "20s")
	visible(t, others, "20s")
	c.nodes[1].restart()
	c.nodes[1].eventually("cluster_state:ok", "CLUSTER", "INFO")
	visible(t, c.nodes, "20s")

	file := filepath.Join(suite.ShortDir(t), "all.backup")
	if code, out := runStreamd(t, "cluster", "backup", file, "--addr", c.nodes[0].addr); code != 0 {
		t.Fatalf("backup: code %d, %s", code, out)
	}
	again := startRestored(t, file, "--cluster")
	again.eventually("cluster_state:ok", "CLUSTER", "INFO")
	visible(t, []*process{again}, "20s")
	set(again, "30s")
	visible(t, []*process{again}, "30s")

	for _, p := range c.nodes {
		if code := p.stop(); code != 0 {
			t.Errorf("exit code %d\n%s", code, p.log)
		}
	}
	for _, p := range c.nodes {
		p.start()
	}
	for _, p := range c.nodes {
		p.eventually("cluster_state:ok", "CLUSTER", "INFO")
	}
	visible(t, c.nodes, "20s")
	c.nodes[0].client().want(":1", "XPOLICY", "DEL", "queues")
	c.nodes[1].client().want("*0[]", "XPOLICY", "LIST")
	c.sameAll()
}
