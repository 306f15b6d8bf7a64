package integration

import (
	"net"
	"strconv"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// driveConsole runs a phase of node/console.js on the console at web.
func driveConsole(t *testing.T, web string, writer *process, phase ...string) {
	t.Helper()
	cmd := command(t, needNodeClients(t), append([]string{"node/console.js", "http://" + web, writer.addr}, phase...)...)
	cmd.Env = append(cmd.Environ(), "CHROMIUM="+tool(t, "chromium"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// withConsole restarts a server with a console, and returns the console's address.
func (p *process) withConsole() string {
	web := freeAddr(p.t)
	_, port, _ := net.SplitHostPort(web)
	p.restart("--http-port", port)
	return web
}

// TestConsole presses every button of a single server's console in Chromium.
func TestConsole(t *testing.T) {
	suite.Long(t, "it starts a browser")
	t.Parallel()
	p := startTCP(t, plainBinary)
	web := p.withConsole()
	p.eventually("+OK", "CONFIG", "SET", "requirepass", "secret")
	driveConsole(t, web, p, "single")
}

// TestConsoleInCluster uses the console of a follower while the leader dies.
func TestConsoleInCluster(t *testing.T) {
	suite.VeryLong(t, "TestConsole uses the same pages on one server")
	t.Parallel()
	c := startTrio(t, plainBinary)
	web := c.follower().withConsole()
	c.whole()
	leader := c.leader()
	for _, p := range c.nodes {
		if v := p.client().do("CONFIG", "SET", "requirepass", "secret"); v.Err() != nil {
			t.Fatal(v)
		}
	}
	driveConsole(t, web, leader, "cluster", strconv.Itoa(leader.cmd.Process.Pid))
}
