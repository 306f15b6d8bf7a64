package clients

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const ioredisKills = 2

// TestNodeClusterKills kills the leader under ioredis, which checks by itself what it was told.
func TestNodeClusterKills(t *testing.T) {
	suite.Long(t, "go-redis goes through the same in TestGoRedisClusterKills")
	t.Parallel()
	node := kit.NeedNodeClients(t)
	c := kit.StartTrio(t, kit.Binary)
	args := []string{"../node/ioredis-cluster.js"}
	for _, p := range c.Nodes {
		args = append(args, p.Addr)
	}
	cmd := kit.Command(t, node, args...)
	stderr := &suite.Log{}
	cmd.Stderr = stderr
	in, out := kit.Must[io.WriteCloser](t)(cmd.StdinPipe()), kit.Must[io.ReadCloser](t)(cmd.StdoutPipe())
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
		p := c.Leader()
		p.Kill()
		writes, all := ask("killed")
		t.Logf("kill %d: writes again after %v, all clients after %v", i+1, writes, all)
		if writes > kit.WritesAgain {
			t.Errorf("kill %d: no write was answered for %v", i+1, writes)
		}
		p.Restart()
		c.Whole()
	}
	_ = in.Close()
	for lines.Scan() {
		t.Log(lines.Text())
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v\n%s", err, stderr)
	}
	c.Same()
}

// TestRedisCLICluster sends redis-cli to each node, before and after the leader's death.
func TestRedisCLICluster(t *testing.T) {
	suite.Long(t, "go-redis goes through the same in TestGoRedisClusterKills")
	t.Parallel()
	cli := kit.Tool(t, "redis-cli")
	c := kit.StartTrio(t, kit.Binary)
	port := func(p *kit.Process) string {
		_, port, _ := net.SplitHostPort(p.Addr)
		return port
	}
	run := func(p *kit.Process, args ...string) string {
		t.Helper()
		return kit.RunTool(t, "", cli, append([]string{"-p", port(p)}, args...)...)
	}
	// Whoever leads may change on a busy machine: what is refused meanwhile is asked again.
	eventually := func(p *kit.Process, want string, args ...string) {
		t.Helper()
		got := ""
		kit.Until(t, strings.Join(args, " "), func() bool {
			got = run(p, args...)
			return !strings.HasPrefix(got, "CLUSTERDOWN ") && !strings.HasPrefix(got, "TRYAGAIN ")
		})
		kit.Equal(t, strings.Join(args, " "), got, want)
	}
	checkAll := func(round string) {
		t.Helper()
		for i, p := range c.Nodes {
			key := fmt.Sprint(round, i)
			eventually(p, "1-1\n", "-c", "XADD", key, "1-1", "a", "b")
			eventually(p, "1\n", "-c", "-3", "XLEN", key)
			kit.Until(t, "a redirected pipe", func() bool {
				leads := c.Leader() == p
				piped := kit.RunTool(t, "SET n"+key+" x\nGET n"+key+"\n", cli, "-c", "-p", port(p))
				return strings.HasSuffix(piped, "OK\nx\n") && strings.Contains(piped, "-> Redirected to slot [") != leads
			})
			kit.Until(t, "MOVED from all but the leader", func() bool {
				leader := c.Leader()
				moved := regexp.MustCompile(`^MOVED \d+ ` + regexp.QuoteMeta(leader.Addr) + `\n`).MatchString(run(p, "GET", "n"+key))
				return moved == (p != leader)
			})
			checkTopology(t, cli, p)
		}
	}
	checkAll("whole")
	x := kit.OpenTerminal(t, cli, "-c", "-p", port(c.Leader()))
	x.Shows("> ")
	dead := c.Leader()
	dead.Kill()
	c.Nodes = kit.Without(c.Nodes, dead)
	c.Leader()
	// Both survivors know: the others no longer send anybody to the dead.
	kit.Until(t, "redirects to the new leader", func() bool {
		for _, p := range c.Nodes {
			if run(p, "-c", "GET", "nwhole0") != "x\n" {
				return false
			}
		}
		return true
	})
	for _, p := range c.Nodes {
		eventually(p, "1\n", "-c", "INCR", "n"+port(p))
	}
	c.Nodes = append(c.Nodes, dead)
	dead.Restart()
	c.Whole()
	// The terminal was connected to the dead, and goes on with the one that leads now.
	x.TypeIn("get nwhole0\r")
	x.Shows("not connected> ")
	x.TypeIn("get nwhole0\r")
	x.Shows("\n\"x\"\n127.0.0.1:") // with the next prompt, before which typed text is lost
	x.TypeIn("quit\r")
	x.Ends()
	checkAll("again")
	c.Same()
}

// checkTopology sees the cluster through one of its nodes, as redis-cli does.
func checkTopology(t *testing.T, cli string, p *kit.Process) {
	t.Helper()
	for _, test := range []struct {
		words []string
		want  []string
	}{
		{[]string{"check", p.Addr}, []string{" in 1 masters.", "[OK] All nodes agree about slots configuration.",
			"[OK] All 16384 slots covered.", "2 additional replica(s)"}},
		{[]string{"info", p.Addr}, []string{"16384 slots | 2 slaves.", " in 1 masters."}},
		{[]string{"call", p.Addr, "PING"}, []string{": PONG\n"}},
	} {
		args := append([]string{"--cluster"}, test.words...)
		kit.Until(t, strings.Join(args, " "), func() bool {
			out, err := kit.Command(t, cli, args...).CombinedOutput()
			for _, want := range test.want {
				if err != nil || !strings.Contains(string(out), want) {
					return false
				}
			}
			return test.words[0] != "call" || strings.Count(string(out), ": PONG\n") == 3
		})
	}
}
