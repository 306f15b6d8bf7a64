package integration

import (
	"testing"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/tests/suite"
)

// TestHistoryGoesOnThroughUpgrade has nodes of release 0.4.0 and of today write one history.
func TestHistoryGoesOnThroughUpgrade(t *testing.T) {
	suite.VeryLong(t, "TestOlderNodesCanReadAllHeads tests the rule")
	old, u := must[string](t)(releasePrograms["0.4.0"]()), newUploads(t)
	c := upgrade{trio: startNodes(t, old, u.settings("--cluster-shards", "6", "--cluster-forward", "yes")...)}
	step := func() {
		c.replicated(6)
		until(t, "the leaders are spread", func() bool {
			code, _ := runStreamd(t, "cluster", "rebalance", "--addr", c.nodes[0].addr)
			return code == 0
		})
		for _, p := range c.nodes {
			u.await(p)
			p.eventually(":", "INCR", p.addr)
		}
		c.sameAll()
		replica := c.nodes[0].client()
		replica.want("+OK", "READONLY") // for the digest of all shards
		u.digests[nextMS()] = string(replica.do("DEBUG", "DIGEST").Text)
		u.await(c.nodes[0])
	}
	for _, p := range c.nodes {
		step()
		c.stop(p)
		c.startWith(p, plainBinary)
	}
	until(t, "the level rises", func() bool { return c.nodes[0].clusterStatus(t).Level == cluster.FeatureLevel })
	step()
	c.killAll()
	step()
	c.nodes[1].eventually("no object", "XBACKUP", "REPAIR")
	u.check(1)
	wantRun(t, 0, "no damage", "backup", "verify", u.dir)
}
