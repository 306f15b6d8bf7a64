package clients

import (
	"os"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// startBalanced returns the address of HAProxy before the standalone ports of three nodes. A busy
// machine causes no election there, which would close the connections.
func startBalanced(t *testing.T) string {
	t.Helper()
	return kit.StartStandaloneTrio(t, kit.PlainBinary, kit.PatientNodes()...).Balance()
}

// TestBalancedBullMQ is TestBullMQ through a balancer, where a queue must count all its workers.
func TestBalancedBullMQ(t *testing.T) {
	suite.Long(t, "it starts programs in other languages")
	t.Parallel()
	kit.RunTool(t, "", kit.NeedNodeClients(t), "../node/bullmq.js", startBalanced(t))
}

// needSuiteModules checks that the packages in ../node/suites are installed, and returns the path
// of node.
func needSuiteModules(t *testing.T) string {
	t.Helper()
	suite.VeryLong(t, "CI does not install its packages")
	if _, err := os.Stat("../node/suites/node_modules"); err != nil {
		kit.Missing(t, "Socket.IO and glide are not installed: cd tests/integration/node/suites && npm ci")
	}
	return kit.Tool(t, "node")
}

// TestBalancedSocketIO: the adapters count the subscribers of a channel to learn how many servers
// must answer a request.
func TestBalancedSocketIO(t *testing.T) {
	node := needSuiteModules(t)
	t.Parallel()
	for _, adapter := range []string{"streams", "streams-sharded", "redis", "redis-sharded"} {
		t.Run(adapter, func(t *testing.T) {
			kit.RunTool(t, "", node, "../node/suites/socketio.js", startBalanced(t), adapter)
		})
	}
}

// TestBalancedGlide: the plain client of valkey-glide connects only to a master.
func TestBalancedGlide(t *testing.T) {
	node := needSuiteModules(t)
	t.Parallel()
	kit.RunTool(t, "", node, "../node/suites/glide.js", startBalanced(t))
}
