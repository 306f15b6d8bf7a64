package capacity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// runTransaction returns the reply to EXEC, and how many of its commands have failed.
func runTransaction(c *leaderClient, commands [][]string) (reply resp.Value, failed int) {
	c.Want("+OK", "MULTI")
	for batch := range slices.Chunk(commands, 500) {
		c.runTogether(batch)
	}
	reply = c.Do("EXEC")
	for _, v := range reply.Elems {
		if v.Err() != nil {
			failed++
		}
	}
	return reply, failed
}

// restartWithSameKeys kills a server, and starts it in the same container.
func restartWithSameKeys(node *kit.Process, keys string) {
	node.Kill()
	node.Start()
	node.Eventually(keys, "DBSIZE")
}

func TestLargeFlowsAreWhole(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	for _, children := range []int{30, 200, 500, 1500} {
		t.Run(strconv.Itoa(children), func(t *testing.T) {
			nodes, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
			c.mayLackMemory = true
			payload := strings.Repeat("v", 20_000)
			flows := 0
			for ; ; flows++ {
				var flow [][]string
				for n := range children {
					flow = append(flow, []string{"EVAL", "redis.call('HSET', KEYS[1], 'f', ARGV[1])", "1", fmt.Sprint(flows, ":", n), payload})
				}
				if reply, failed := runTransaction(c, flow); reply.Err() != nil || failed > 0 {
					break
				}
			}
			kit.Equal(t, "a third of the container is used", flows*children*len(payload) > 256<<20/3, true)
			restartWithSameKeys(nodes[0], fmt.Sprint(":", flows*children))
		})
	}
}

func TestBatchesAreAnsweredWhole(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	for _, b := range []struct {
		add, commands          string
		mib, valueBytes, times int
		mayAbort               bool
	}{
		{"HSET # f", "HGETALL #,DEL #", 512, 4096, 16_000, false},
		{"SET #", "GET #,DEL #", 128, 3000, 16_000, false},
		{"SET #", "GETEX # EX 1000", 128, 1000, 60_000, true},
		{"HSET h #", "HGET h #,HDEL h #", 128, 1000, 40_000, true},
	} {
		t.Run(b.commands, func(t *testing.T) {
			_, c := memoryLimit{bytes: b.mib << 20, cgroup: true}.start(t)
			addUntilRefused(c, b.add, b.valueBytes)
			var batch [][]string
			for n := range b.times {
				for command := range strings.SplitSeq(b.commands, ",") {
					batch = append(batch, strings.Fields(strings.ReplaceAll(command, "#", strconv.Itoa(n+1))))
				}
			}
			c.Do("BGSAVE") // a snapshot keeps what the batch deletes
			reply, failed := runTransaction(c, batch)
			if failed > 0 || reply.Err() != nil && !b.mayAbort {
				t.Errorf("%d commands have failed, and EXEC with %v", failed, reply.Err())
			}
		})
	}
}

// TestServersStartAfterTheLastFinishedJob: scripts that finish jobs fill a server further than
// anything else does.
func TestServersStartAfterTheLastFinishedJob(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	const finish = "redis.call('LREM', 'active', 1, 'x') redis.call('HSET', KEYS[1], 'f', ARGV[1])"
	for _, l := range []memoryLimit{{64 << 20, true, false}, {160 << 20, true, false}, {256 << 20, true, false}, {256 << 20, true, true}} {
		t.Run(fmt.Sprint(l.bytes>>20, " MiB, cluster ", l.cluster), func(t *testing.T) {
			nodes, c := l.start(t)
			addUntilRefused(c, "HSET job:# f", 50_000)
			addUntilRefused(c, "EVALSHA "+string(c.Do("SCRIPT", "LOAD", finish).Text)+" 1 result:#", 5000)
			keys := c.Do("DBSIZE").String()
			t.Log(keys, "keys")
			for _, node := range nodes {
				node.Kill()
				node.Start()
				c.leader().Eventually(keys, "DBSIZE")
			}
		})
	}
}
