//go:build linux

package torture

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/suite"
)

// start runs a program on the host until the test ends.
func (h *host) start(t *testing.T, args ...string) *suite.Process {
	return suite.Start(t, exec.CommandContext(t.Context(), "ip", append([]string{"netns", "exec", h.space}, args...)...))
}

// awaitText waits until read returns a text that has want so many times.
func (g *greyCluster) awaitText(want string, times int, read func() string) {
	g.t.Helper()
	g.until(suite.Timeout, func() error {
		if text := read(); strings.Count(text, want) < times {
			return fmt.Errorf("%q is not %d times in %q", want, times, text)
		}
		return nil
	})
}

func (g *greyCluster) awaitReply(n *node, want string, times int, words ...string) {
	g.t.Helper()
	g.awaitText(want, times, func() string {
		text, _ := g.ask(n, words...)
		return text
	})
}

// clientsLeave cuts a node off from its peers. It shows them with the flag `failed` in the end.
func (g *greyCluster) clientsLeave(t *testing.T, n *node, failed string) {
	clients := g.fabric.client.start(t, "node", "../integration/node/cutoff.js", n.ip, clientPort)
	g.awaitText("connected", 1, clients.Log.String)
	others := slices.DeleteFunc(slices.Clone(g.nodes), func(o *node) bool { return o == n })
	g.must(g.fabric.rules(between([]*node{n}, others)))
	g.awaitReply(n, ","+failed+" ", len(others), "CLUSTER", "NODES")
	g.must(clients.Process.Signal(syscall.SIGUSR2))
	g.awaitText("all have written", 1, clients.Log.String)
}

func needsIORedis(t *testing.T) {
	needs(t, "ip", "nft", "node")
	if _, err := os.Stat("../integration/node/node_modules"); err != nil {
		suite.Missing(t, "the node clients are not installed: cd tests/integration/node && npm ci")
	}
}

// ioredis forgets the nodes that a slot map leaves out.
func TestClientsLeaveANodeThatIsCutOff(t *testing.T) {
	suite.VeryLong(t, "it waits for failure detection in three clusters")
	needsIORedis(t)
	program, err := streamd()
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		shards int
		leads  bool
	}{{1, true}, {1, false}, {3, true}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			c := newCluster(t, program, plan{nodes: 3, disk: plain, flags: []string{"--cluster-shards", strconv.Itoa(tt.shards)}})
			at := slices.IndexFunc(c.nodes, func(n *node) bool { return (n == c.leader.Load()) == tt.leads })
			g := &greyCluster{cluster: c}
			g.clientsLeave(t, c.nodes[at], "fail")
		})
	}
}

func TestClientsLeaveARedisThatIsCutOff(t *testing.T) {
	suite.VeryLong(t, "it only checks the scene")
	needsIORedis(t)
	needs(t, "redis-server", "redis-cli")
	f := newFabric(t, 6)
	g := &greyCluster{cluster: &cluster{t: t, fabric: f, dialer: &history.Dialer{Dial: f.client.dial, Timeout: suite.Timeout}}}
	for _, h := range f.hosts {
		h.start(t, "redis-server", "--port", clientPort, "--dir", t.TempDir(), "--protected-mode", "no",
			"--cluster-enabled", "yes", "--cluster-node-timeout", "3000", "--repl-diskless-sync-delay", "0")
		g.nodes = append(g.nodes, &node{host: h})
		g.awaitReply(&node{host: h}, "PONG", 1, "PING")
	}
	create := append([]string{"redis-cli", "--cluster-yes", "--cluster-replicas", "1", "--cluster", "create"}, addrs(g.nodes)...)
	g.must(f.client.start(t, create...).Wait())
	g.awaitReply(g.nodes[0], "state=online", 1, "INFO", "replication")
	g.clientsLeave(t, g.nodes[0], "fail?")
}
