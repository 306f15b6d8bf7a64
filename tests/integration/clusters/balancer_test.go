package clusters

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// A health check that ends at the leader would mark all nodes down.
func TestLongScriptClosesNoBalancedClient(t *testing.T) {
	suite.Long(t, "a script runs for five seconds")
	t.Parallel()
	trio := kit.StartStandaloneTrio(t, kit.Binary, append(kit.PatientNodes(), "--busy-reply-threshold", "5000")...)
	addr := trio.Balance()
	var clients []*kit.Client
	for range 2 * len(trio.Nodes) {
		c := kit.ClientAt(t, addr)
		c.Want("+PONG", "PING")
		clients = append(clients, c)
	}
	if v := clients[0].Do("EVAL", "while true do end", "0"); v.Err() == nil {
		t.Errorf("the script has ended with %s", v)
	}
	for _, c := range clients {
		c.Want("+OK", "SET", "k", "v")
	}
}
