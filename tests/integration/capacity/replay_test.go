package capacity

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestLongLogStaysOnDisk lets nodes apply a log that is much larger than their data. Two nodes find
// it on their disks after a restart, and the third gets it from the leader.
func TestLongLogStaysOnDisk(t *testing.T) {
	suite.Long(t, "writes 200 MB on each of three nodes")
	t.Parallel()
	const logBytes, messageBytes, batch, maxPeakMiB = 200 << 20, 200, 2000, 150
	c := kit.StartTrio(t, kit.PlainBinary, "--auto-aof-rewrite-percentage", "0", "--cluster-timing", "slow")
	leader := c.Leader()
	absent := c.Follower()
	absent.Kill()
	producer := &leaderClient{Client: leader.Client(), leader: func() *kit.Process { return leader }}
	add := kit.Words("XADD", "s", "MAXLEN", "100", "*", "text", strings.Repeat("m", messageBytes))
	for range logBytes / messageBytes / batch {
		producer.runTogether(slices.Repeat([][]string{add}, batch))
	}
	want := producer.Do("XRANGE", "s", "-", "+").String()

	for _, p := range c.Nodes {
		if p != absent {
			p.Kill()
		}
	}
	for _, p := range c.Nodes {
		p.Start()
	}
	c.Whole()
	for i, p := range c.Nodes {
		reader := p.Client()
		reader.Want("+OK", "READONLY")
		kit.Until(t, "the node has applied the log", func() bool {
			return reader.Do("XRANGE", "s", "-", "+").String() == want
		})
		peakMiB := p.Status("VmHWM") >> 10
		t.Logf("node %d took %d MiB", i, peakMiB)
		if peakMiB > maxPeakMiB {
			t.Errorf("node %d took more than %d MiB", i, maxPeakMiB)
		}
	}
}
