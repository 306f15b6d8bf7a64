package backups

import (
	"testing"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestHistoryGoesOnThroughUpgrade has nodes of release 0.4.0 and of today write one history.
func TestHistoryGoesOnThroughUpgrade(t *testing.T) {
	suite.VeryLong(t, "TestOlderNodesCanReadAllHeads tests the rule")
	old, u := kit.Must[string](t)(kit.ReleasePrograms["0.4.0"]()), newUploads(t)
	c := kit.StartNodes(t, old, u.settings("--cluster-shards", "6", "--cluster-forward", "yes")...)
	step := func() {
		c.Replicated(6)
		kit.Until(t, "the leaders are spread", func() bool {
			code, _ := kit.RunStreamd(t, "cluster", "rebalance", "--addr", c.Nodes[0].Addr)
			return code == 0
		})
		for _, p := range c.Nodes {
			u.await(p)
			p.Eventually(":", "INCR", p.Addr)
		}
		c.SameAll()
		replica := c.Nodes[0].Client()
		replica.Want("+OK", "READONLY") // for the digest of all shards
		u.digests[nextMS()] = string(replica.Do("DEBUG", "DIGEST").Text)
		u.await(c.Nodes[0])
	}
	for _, p := range c.Nodes {
		step()
		p.StopCleanly()
		p.StartWith(kit.PlainBinary)
	}
	kit.Until(t, "the level rises", func() bool { return c.Nodes[0].ClusterStatus(t).Level == cluster.FeatureLevel })
	step()
	c.KillAll()
	step()
	c.Nodes[1].Eventually("no object", "XBACKUP", "REPAIR")
	u.check(1)
	kit.WantRun(t, 0, "no damage", "backup", "verify", u.dir)
}
