package capacity

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// addMegabytes sends a command a thousand times for each megabyte, with a value at its end.
func addMegabytes(c *leaderClient, megabytes int, command string) {
	words := append(strings.Fields(command), strings.Repeat("v", 1000))
	for range 10 * megabytes {
		c.runTogether(slices.Repeat([][]string{words}, 100))
	}
}

func TestSmallContainerTakesABacklog(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	nodes, c := memoryLimit{bytes: 128 << 20, cgroup: true}.start(t)
	for c.Number("memory", "used_memory") < 91<<20 {
		addMegabytes(c, 1, "LPUSH celery")
	}
	length := c.Do("LLEN", "celery").String()
	nodes[0].Kill()
	nodes[0].Start()
	nodes[0].Eventually(length, "LLEN", "celery")
}

func TestScriptMovesDataBesideABacklog(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t, "--busy-reply-threshold", "60000")
	addMegabytes(c, 103, "XADD backlog * f")
	addMegabytes(c, 16, "XADD from * f")
	c.Want(":1", "EVAL", `for _, e in ipairs(redis.call('XRANGE', 'from', '-', '+')) do
		redis.call('XADD', 'to', e[1], unpack(e[2]))
	end
	return redis.call('DEL', 'from')`, "0")
	addMegabytes(c, 30, "XADD backlog * f")
}

func TestReadingScriptsForceNoCollections(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	t.Setenv("GODEBUG", "gctrace=1")
	nodes, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t, "--busy-reply-threshold", "60000")
	addMegabytes(c, 145, "XADD s * f")
	forced := func() int { return strings.Count(nodes[0].Log.String(), "(forced)") }
	before := forced()
	for range 60 {
		c.Want("$-1", "EVAL", "for i = 1, 100 do redis.call('XRANGE', 's', '-', '+', 'COUNT', 100) for j = 1, 1e4 do end end", "0")
	}
	if n := forced() - before; n > 4 {
		t.Errorf("%d collections were forced", n)
	}
}

func TestWritesFollowALargeScript(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t, "--busy-reply-threshold", "60000", "--appendonly", "no", "--save", "")
	addMegabytes(c, 160, "XADD backlog * f")
	for range 10 {
		c.Want(":1", "EVAL", `local t = {}
			for i = 1, 30000 do t[i] = ('x'):rep(1000) .. i end
			for i = 1, 100000 do local garbage = ('x'):rep(1000) .. i end
			return 1`, "0")
		addMegabytes(c, 1, "XADD backlog * f")
	}
}

func TestScriptPushesALargeArgument(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	push := []string{"EVAL", "return redis.call('RPUSH', 'q', ARGV[1])", "0", strings.Repeat("v", 30<<20)}
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t, "--busy-reply-threshold", "60000")
	c.Want(":1", push...)
	addMegabytes(c, 90, "XADD backlog * f")
	if reply := c.Do(push...); reply.Err() == nil {
		t.Errorf("beside 120 MiB: %s", reply)
	}
	c.Want(":1", "LLEN", "q")
}

func TestHighGoMemLimitEndsNoServer(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	t.Setenv("GOMEMLIMIT", "4GiB")
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
	addMegabytes(c, 150, "XADD backlog * f")
	addMegabytes(c, 400, "XADD passing MAXLEN 1000 * f")
}
