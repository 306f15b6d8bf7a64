package capacity

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// addUntilRefused repeats a command with a new word in place of each #, and a value at its end.
func addUntilRefused(c *leaderClient, command string, valueBytes int) {
	c.mayLackMemory = true
	value := strings.Repeat("v", valueBytes)
	for n := 0; ; {
		var batch [][]string
		for range 20 {
			n++
			batch = append(batch, append(strings.Fields(strings.ReplaceAll(command, "#", strconv.Itoa(n))), value))
		}
		if slices.ContainsFunc(c.runTogether(batch), func(v resp.Value) bool { return v.Err() != nil }) {
			return
		}
	}
}

// TestRecordsLeaveRoomForOtherWorkers: beside a backlog in lists, records must not take the memory
// that the workers of streams and the next start need.
func TestRecordsLeaveRoomForOtherWorkers(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	nodes, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
	addMegabytes(c, 30, "LPUSH celery")
	addUntilRefused(c, "HSET record:# field", 1000)
	keys := c.Do("DBSIZE").String()
	nodes[0].Kill()
	nodes[0].Start()
	nodes[0].Eventually(keys, "DBSIZE")
	nodes[0].Client().Want("+OK", "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
}

func TestMaxmemoryRefusesRecords(t *testing.T) {
	t.Parallel()
	_, c := memoryLimit{bytes: 4 << 20}.start(t)
	addUntilRefused(c, "LPUSH celery", 1000)
	c.WantText("OOM", "HSET unacked tag job")
}
