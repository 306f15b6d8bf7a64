package tools

import (
	"net"
	"strconv"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// driveConsole runs a phase of node/console.js on the console at web.
func driveConsole(t *testing.T, web string, writer *kit.Process, phase ...string) {
	t.Helper()
	cmd := kit.Command(t, kit.NeedNodeClients(t), append([]string{"../node/console.js", "http://" + web, writer.Addr}, phase...)...)
	cmd.Env = append(cmd.Environ(), "CHROMIUM="+kit.Tool(t, "chromium"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// withConsole restarts a server with a console, and returns the console's address.
func withConsole(p *kit.Process) string {
	web := kit.FreeAddr(p.T)
	_, port, _ := net.SplitHostPort(web)
	p.Restart("--http-port", port)
	return web
}

// TestConsole presses every button of a single server's console in Chromium.
func TestConsole(t *testing.T) {
	suite.Long(t, "it starts a browser")
	t.Parallel()
	p := kit.StartTCP(t, kit.PlainBinary)
	web := withConsole(p)
	p.Eventually("+OK", "CONFIG", "SET", "requirepass", "secret")
	driveConsole(t, web, p, "single")
}

// TestConsoleInCluster uses the console of a follower while the leader dies.
func TestConsoleInCluster(t *testing.T) {
	suite.VeryLong(t, "TestConsole uses the same pages on one server")
	t.Parallel()
	c := kit.StartTrio(t, kit.PlainBinary)
	web := withConsole(c.Follower())
	c.Whole()
	leader := c.Leader()
	for _, p := range c.Nodes {
		if v := p.Client().Do("CONFIG", "SET", "requirepass", "secret"); v.Err() != nil {
			t.Fatal(v)
		}
	}
	driveConsole(t, web, leader, "cluster", strconv.Itoa(leader.Cmd.Process.Pid))
}
