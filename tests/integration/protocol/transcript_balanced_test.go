package protocol

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// differsWhenBalanced matches the commands to which standalone-port answers as a node does.
// docs/one-address.md lists them. The transactions in question have WAIT or ACL SETUSER.
var differsWhenBalanced = regexp.MustCompile(`^(DEBUG RELOAD|SAVE|WAIT|EXEC)`)

// ownClusterCommand matches the subcommands of CLUSTER that work at standalone-port.
var ownClusterCommand = regexp.MustCompile(`^CLUSTER (STATUS|BACKUP|DRAIN|REBALANCE|SNAPSHOT|TRANSFER|SLOTRULES|SPLIT|STRAYS|RECOVER)`)

// TestTranscriptBalanced plays the transcripts of a single server through HAProxy, which spreads the
// clients of each over the standalone ports of three nodes.
func TestTranscriptBalanced(t *testing.T) {
	suite.VeryLong(t, "a busy machine could change the order in which the clients' requests arrive")
	suite.NeedProc(t)
	c := kit.StartStandaloneTrio(t, kit.Binary, kit.PatientNodes()...)
	addr := c.BalanceUnchecked()
	path := []string{addr}
	for _, p := range c.Nodes {
		path = append(path, p.Addr, p.StandaloneAddr())
	}
	playAll(t, stage{dial: func() *kit.Client { return kit.ClientAt(t, addr) }, balanced: path})
	c.Same()
}

// awaitPassage waits until no request and no hang-up is on its way through the balancer.
func (p *player) awaitPassage() {
	if p.st.balanced == nil {
		return
	}
	ports := map[string]bool{}
	for _, addr := range p.st.balanced {
		ports[fmt.Sprintf("0100007F:%04X", kit.Must[int](p.t)(strconv.Atoi(kit.PortIn(addr))))] = true
	}
	calm := 0
	kit.Until(p.t, "the sockets are read", func() bool {
		calm++
		for line := range strings.Lines(kit.ReadText(p.t, "/proc/net/tcp")) {
			if columns := strings.Fields(line); ports[columns[1]] && !strings.HasSuffix(columns[4], ":00000000") {
				calm = 0
			}
		}
		return calm == 2 // a proxy may have been between its read and its write
	})
}
