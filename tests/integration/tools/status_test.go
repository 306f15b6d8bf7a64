package tools

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestEveryNodeNamesEarlyDeletions(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	c := kit.StartStandaloneTrio(t, kit.Binary)
	leader := c.Leader()
	leader.Client().RunLines("XGROUP CREATE q g 0 MKSTREAM", "XCFGSET q KEEP 1d MAXLEN 1 OVERFLOW REJECT",
		"XADD q * f v", "XREADGROUP GROUP g c NOACK STREAMS q >", "XADD q * f v")
	c.LeadElsewhere(leader)
	for _, p := range c.Nodes {
		for _, addr := range []string{p.Addr, p.StandaloneAddr()} {
			kit.Until(t, "status names the deletion at "+addr, func() bool {
				code, out := kit.RunStreamd(t, "status", "--check", "--addr", addr)
				return code == 0 && strings.Contains(out, " 1 finished entry deleted early")
			})
			kit.WantRun(t, 0, "deleted-early", "queues", "--addr", addr)
		}
	}
}
