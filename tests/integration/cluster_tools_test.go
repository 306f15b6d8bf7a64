package integration

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

const ioredisKills = 2

// TestNodeClusterKills kills the leader under ioredis, which checks by itself what it was told.
func TestNodeClusterKills(t *testing.T) {
	suite.Long(t, "go-redis goes through the same in TestGoRedisClusterKills")
	t.Parallel()
	node := needNodeClients(t)
	c := startTrio(t, binary)
	args := []string{"node/ioredis-cluster.js"}
	for _, p := range c.nodes {
		args = append(args, p.addr)
	}
	cmd := command(t, node, args...)
	stderr := &suite.Log{}
	cmd.Stderr = stderr
	in, out := must[io.WriteCloser](t)(cmd.StdinPipe()), must[io.ReadCloser](t)(cmd.StdoutPipe())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	ask := func(what string) (writes, all time.Duration) {
		t.Helper()
		if _, err := fmt.Fprintln(in, what); err != nil || !lines.Scan() {
			t.Fatalf("%s: no answer (%v)\n%s", what, err, stderr)
		}
		var first, last int
		if _, err := fmt.Sscanf(lines.Text(), what+" %d %d", &first, &last); err != nil {
			t.Fatalf("%s: %q\n%s", what, lines.Text(), stderr)
		}
		return time.Duration(first) * time.Millisecond, time.Duration(last) * time.Millisecond
	}
	for i := range ioredisKills {
		ask("busy")
		p := c.leader()
		p.kill()
		writes, all := ask("killed")
		t.Logf("kill %d: writes again after %v, all clients after %v", i+1, writes, all)
		if writes > writesAgain {
			t.Errorf("kill %d: no write was answered for %v", i+1, writes)
		}
		p.restart()
		c.whole()
	}
	_ = in.Close()
	for lines.Scan() {
		t.Log(lines.Text())
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v\n%s", err, stderr)
	}
	c.same()
}

// TestRedisCLICluster sends redis-cli to each node, before and after the leader's death.
func TestRedisCLICluster(t *testing.T) {
	suite.Long(t, "go-redis goes through the same in TestGoRedisClusterKills")
	t.Parallel()
	cli := tool(t, "redis-cli")
	c := startTrio(t, binary)
	t.Cleanup(func() {
		if t.Failed() {
			c.logs()
		}
	})
	port := func(p *process) string {
		_, port, _ := net.SplitHostPort(p.addr)
		return port
	}
	run := func(p *process, args ...string) string {
		t.Helper()
		return runTool(t, "", cli, append([]string{"-p", port(p)}, args...)...)
	}
	// Whoever leads may change on a busy machine: what is refused meanwhile is asked again.
	eventually := func(p *process, want string, args ...string) {
		t.Helper()
		got := ""
		until(t, strings.Join(args, " "), func() bool {
			got = run(p, args...)
			return !strings.HasPrefix(got, "CLUSTERDOWN ") && !strings.HasPrefix(got, "TRYAGAIN ")
		})
		equal(t, strings.Join(args, " "), got, want)
	}
	checkAll := func(round string) {
		t.Helper()
		for i, p := range c.nodes {
			key := fmt.Sprint(round, i)
			eventually(p, "1-1\n", "-c", "XADD", key, "1-1", "a", "b")
			eventually(p, "1\n", "-c", "-3", "XLEN", key)
			until(t, "a redirected pipe", func() bool {
				leads := c.leader() == p
				piped := runTool(t, "SET n"+key+" x\nGET n"+key+"\n", cli, "-c", "-p", port(p))
				return strings.HasSuffix(piped, "OK\nx\n") && strings.Contains(piped, "-> Redirected to slot [") != leads
			})
			until(t, "MOVED from all but the leader", func() bool {
				leader := c.leader()
				moved := regexp.MustCompile(`^MOVED \d+ ` + regexp.QuoteMeta(leader.addr) + `\n`).MatchString(run(p, "GET", "n"+key))
				return moved == (p != leader)
			})
			checkTopology(t, cli, p)
		}
	}
	checkAll("whole")
	x := openTerminal(t, cli, "-c", "-p", port(c.leader()))
	x.shows("> ")
	dead := c.leader()
	dead.kill()
	c.nodes = without(c.nodes, dead)
	c.leader()
	// Both survivors know: the others no longer send anybody to the dead.
	until(t, "redirects to the new leader", func() bool {
		for _, p := range c.nodes {
			if run(p, "-c", "GET", "nwhole0") != "x\n" {
				return false
			}
		}
		return true
	})
	for _, p := range c.nodes {
		eventually(p, "1\n", "-c", "INCR", "n"+port(p))
	}
	c.nodes = append(c.nodes, dead)
	dead.restart()
	c.whole()
	// The terminal was connected to the dead, and goes on with the one that leads now.
	x.typeIn("get nwhole0\r")
	x.shows("not connected> ")
	x.typeIn("get nwhole0\r")
	x.shows("\n\"x\"\n127.0.0.1:") // with the next prompt, before which typed text is lost
	x.typeIn("quit\r")
	x.ends()
	checkAll("again")
	c.same()
}

func without(nodes []*process, dead *process) []*process {
	var rest []*process
	for _, p := range nodes {
		if p != dead {
			rest = append(rest, p)
		}
	}
	return rest
}

// checkTopology sees the cluster through one of its nodes, as redis-cli does.
func checkTopology(t *testing.T, cli string, p *process) {
	t.Helper()
	for _, test := range []struct {
		words []string
		want  []string
	}{
		{[]string{"check", p.addr}, []string{" in 1 masters.", "[OK] All nodes agree about slots configuration.",
			"[OK] All 16384 slots covered.", "2 additional replica(s)"}},
		{[]string{"info", p.addr}, []string{"16384 slots | 2 slaves.", " in 1 masters."}},
		{[]string{"call", p.addr, "PING"}, []string{": PONG\n"}},
	} {
		args := append([]string{"--cluster"}, test.words...)
		until(t, strings.Join(args, " "), func() bool {
			out, err := command(t, cli, args...).CombinedOutput()
			for _, want := range test.want {
				if err != nil || !strings.Contains(string(out), want) {
					return false
				}
			}
			return test.words[0] != "call" || strings.Count(string(out), ": PONG\n") == 3
		})
	}
}
