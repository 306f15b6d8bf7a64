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

// TestCeleryDrainsFullProcess sends what a worker of Celery sends, while producers keep a server full.
func TestCeleryDrainsFullProcess(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	nodes, producer := memoryLimit{bytes: 128 << 20, cgroup: true}.start(t)
	addUntilRefused(producer, "LPUSH celery", 54000)
	nodes[0].Client().Want(`*3["psubscribe", "/0.celery.pidbox", :1]`, "PSUBSCRIBE", "/0.celery.pidbox")
	c := nodes[0].Client()
	c.Want(":1", "SADD", "_kombu.binding.celery", "celery")
	for n := 0; c.Do("LLEN", "celery").String() != ":0"; n++ {
		job := c.Do("RPOP", "celery").Text
		if n < 100 {
			addUntilRefused(producer, "LPUSH celery", 54000)
		}
		c.Want("+OK", "MULTI")
		c.Want("+QUEUED", "ZADD", "unacked_index", "1", "tag")
		c.Want("+QUEUED", "HSET", "unacked", "tag", string(job))
		c.Want("*2[:1, :1]", "EXEC")
		c.Want(":2", "DEL", "unacked_index", "unacked")
	}
}

// TestRecordsStopAtTheirLimits: only a backlog in lists lets them pass the stage full, never
// maxmemory, and the server starts with all that they have added.
func TestRecordsStopAtTheirLimits(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	for name, c := range map[string]struct {
		cgroup        bool
		listMegabytes int
		critical      bool
	}{
		"no backlog": {cgroup: true},
		"backlog":    {cgroup: true, listMegabytes: 30, critical: true},
		"maxmemory":  {listMegabytes: 30},
	} {
		t.Run(name, func(t *testing.T) {
			nodes, client := memoryLimit{bytes: 128 << 20, cgroup: c.cgroup}.start(t)
			addMegabytes(client, c.listMegabytes, "LPUSH celery")
			addUntilRefused(client, "SET record:#", 1000)
			info := client.Do("INFO", "memory").String()
			if strings.Contains(info, "memory_stage:critical") != c.critical {
				t.Errorf("SET was refused at %s", info)
			}
			keys := client.Do("DBSIZE").String()
			nodes[0].Kill()
			nodes[0].Start()
			nodes[0].Eventually(keys, "DBSIZE")
		})
	}
}
