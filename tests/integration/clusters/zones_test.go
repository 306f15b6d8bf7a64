package clusters

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// zonedCluster has the nodes n0, n1, …; node i is in zone i modulo 3.
type zonedCluster struct {
	t     *testing.T
	nodes []*kit.Process
	peer  string // of n0
}

// scale changes the number of nodes as an orchestrator does.
func (c *zonedCluster) scale(n int) {
	for i := len(c.nodes) - 1; i >= n; i-- {
		c.nodes[0].Operate(fmt.Sprint("remove n", i), 0, "is removed")
		c.nodes[i].Kill()
		c.nodes = c.nodes[:i]
	}
	for i := len(c.nodes); i < n; i++ {
		args, peer := kit.NodeSettings(c.t, "--cluster-name", fmt.Sprint("n", i), "--cluster-zone", fmt.Sprint("eu.", i%3),
			"--cluster-forward", "yes", "--timing", "slow", "--shards", "8")
		if i == 0 {
			c.peer, args = peer, append(args, "--bootstrap")
		} else {
			args = append(args, "--join", c.peer)
		}
		c.nodes = append(c.nodes, kit.StartTCP(c.t, kit.PlainBinary, args...))
	}
	c.ready(c.nodes...)
	c.nodes[0].Operate("rebalance", 0, "spread evenly")
}

func (c *zonedCluster) ready(nodes ...*kit.Process) {
	for _, p := range nodes {
		kit.Until(c.t, "the node is ready", func() bool {
			return p.ClusterStatus(c.t).State == "ok" && kit.Command(c.t, kit.PlainBinary, "ping", "--addr", p.Addr).Run() == nil
		})
	}
}

// shards returns the shards in which each node votes, by its name.
func (c *zonedCluster) shards() map[string]string {
	status, shards := c.nodes[0].ClusterStatus(c.t), map[string]string{}
	for _, n := range status.Nodes {
		for _, sh := range status.Shards {
			for _, r := range sh.Replicas {
				if r.Node == n.ID && r.Votes {
					shards[n.Name] += fmt.Sprint(sh.Number)
				}
			}
		}
	}
	return shards
}

// loseEachZone checks that all shards and the meta group go on without any one zone.
func (c *zonedCluster) loseEachZone(s *shop) {
	kit.Until(c.t, "each node has four replicas", func() bool {
		return !slices.ContainsFunc(slices.Collect(maps.Values(c.shards())), func(shards string) bool { return len(shards) != 4 })
	})
	for zone := range 3 {
		c.nodes[zone].Kill()
		c.nodes[zone+3].Kill()
		c.t.Logf("errors of clients without zone %d: %v", zone, s.progress())
		c.nodes[(zone+1)%3].Eventually("+OK", "XPOLICY", "SET", "other", "MATCH", "other", "MAXLEN", fmt.Sprint(zone+1))
		c.nodes[zone].Restart()
		c.nodes[zone+3].Restart()
		c.ready(c.nodes...)
	}
}

// TestZones loses each zone of six nodes under load, after each way to change the cluster.
func TestZones(t *testing.T) {
	suite.VeryLong(t, "it restarts nodes dozens of times")
	c := &zonedCluster{t: t}
	c.scale(3)
	s := openShop(t, c.nodes[0], c.nodes[1].Addr)
	c.scale(6)
	c.loseEachZone(s)

	for _, drain := range []bool{false, true} {
		before := c.shards()
		for i, p := range c.nodes {
			if drain {
				p.Operate(fmt.Sprint("drain n", i), 0, "is drained")
			}
			p.Stop()
			p.Restart()
			c.ready(p)
		}
		if after := c.shards(); !drain && !maps.Equal(before, after) {
			t.Errorf("a rolling restart has changed %v to %v", before, after)
		}
		c.loseEachZone(s)
	}

	c.scale(3)
	c.scale(6)
	c.loseEachZone(s)

	for _, p := range c.nodes {
		p.Client().Want("+OK", "CONFIG", "SET", "cluster-repair-after", "5s")
	}
	c.nodes[5].Kill()
	kit.Until(t, "n2 has the replicas of n5", func() bool { return len(c.shards()["n2"]) == 8 })
	c.nodes[2].Kill()
	c.nodes[0].Operate("rebalance", 1, "node n2 is down")
	s.progress()
	s.audit()
}
