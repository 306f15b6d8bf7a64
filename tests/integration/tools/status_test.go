package tools

import (
	"regexp"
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
		"XADD q * f v", "XREADGROUP GROUP g c NOACK STREAMS q >", "XADD q * f v",
		"XGROUP CREATE jobs g 0 MKSTREAM RETRY yes", "XADD jobs MAXLEN 0 * f v")
	c.LeadElsewhere(leader)
	for _, p := range c.Nodes {
		for _, addr := range []string{p.Addr, p.StandaloneAddr()} {
			kit.Until(t, "status names the deletion at "+addr, func() bool {
				code, out := kit.RunStreamd(t, "status", "--check", "--addr", addr)
				return code == 0 && strings.Contains(out, " 1 finished entry deleted early") &&
					strings.Contains(out, " 1 job trimmed unread")
			})
			kit.WantRun(t, 0, "deleted-early", "queues", "--addr", addr)
		}
	}
}

func TestManualsMonitorSeesTroubles(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	user := regexp.MustCompile("ACL SETUSER monitor .*").FindString(kit.ReadText(t, "../../../docs/monitoring.md"))
	const job, group = "XADD q 1500000000000 f v", "XGROUP CREATE q g 0"
	single := kit.StartTCP(t, kit.Binary)
	single.Client().RunLines(user, "SELECT 3", job, group)
	c := kit.StartStandaloneTrio(t, kit.Binary)
	c.Leader().Eventually("+OK", strings.Fields(user)...)
	c.Leader().Client().RunLines(job, group)
	addrs := []string{single.Addr}
	for _, p := range c.Nodes {
		addrs = append(addrs, p.Addr, p.StandaloneAddr())
	}
	for _, addr := range addrs {
		for tool, want := range map[string]string{"ping": "PONG", "queues": "no-consumers,late", "status": "  1 queue needs a look"} {
			kit.Until(t, tool+" at "+addr+" says "+want, func() bool {
				code, out := kit.RunStreamd(t, tool, "--addr", addr, "--user=monitor", "--password=secret")
				return code == 0 && strings.Contains(out, want)
			})
		}
	}
}
