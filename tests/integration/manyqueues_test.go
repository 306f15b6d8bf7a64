package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

var backlogMiB = flag.Int("backlog", 5<<10, "MiB of messages in TestManyQueuesLargerThanMemory")

const (
	backlogQueues = 1000
	backlogKeys   = 97 // of each queue
	// The filter passes over one message in filteredEvery, and one in retriedEvery fails once.
	filteredEvery, retriedEvery = 10, 251
)

// TestManyQueuesLargerThanMemory fills queues with keys, filters and retries while their workers
// are away, kills the servers, and drains the queues.
func TestManyQueuesLargerThanMemory(t *testing.T) {
	suite.VeryLong(t, "writes gigabytes")
	flags := []string{"--maxmemory", "256mb", "--stream-memory", "auto"}
	t.Run("server", func(t *testing.T) {
		p := startTCP(t, binary, flags...)
		fillKillAndDrain(t, []*process{p}, func() *process { return p })
	})
	t.Run("cluster", func(t *testing.T) {
		c := startTrio(t, binary, flags...)
		fillKillAndDrain(t, c.nodes, func() *process { c.whole(); return c.leader() })
		c.same()
	})
}

func fillKillAndDrain(t *testing.T, nodes []*process, leader func() *process) {
	length := *backlogMiB << 20 / 500 / backlogQueues
	checkMemory := func(after string) {
		for _, p := range nodes {
			peakMiB, c := p.status("VmHWM")>>10, p.client()
			t.Logf("%s: peak %d MiB, CPU %v, %d bundles, %d reads", after, peakMiB, p.cpu(),
				c.number("disk", "disk_bundles"), c.number("disk", "disk_reads"))
			if peakMiB > 512 {
				t.Errorf("the %s took %d MiB", after, peakMiB)
			}
		}
	}
	fillQueues(leader().client(), length)
	checkMemory("fill")
	for _, p := range nodes {
		p.kill()
	}
	for _, p := range nodes {
		p.start()
	}
	c, workers := leader().client(), make([]queueWorker, backlogQueues)
	for left, progress := backlogQueues*(length-length/filteredEvery), time.Now(); left > 0; {
		for q := range workers {
			if done := workers[q].work(c, backlogQueue(q)); done > 0 {
				left, progress = left-done, time.Now()
			}
		}
		if time.Since(progress) > time.Minute {
			t.Fatalf("%d messages are not delivered", left)
		}
	}
	checkMemory("drain")
}

func backlogQueue(q int) string { return "queue:" + strconv.Itoa(q) }

// fillQueues adds the messages 1-0 to length-0 to all queues in turn.
func fillQueues(c *client, length int) {
	noise := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text, commands := fmt.Sprintf("%x", noise), make([][]string, backlogQueues)
	c.runLines("XPOLICY SET queues MATCH queue:* DELETEACKED yes KEYFIELD k KEYORDER yes VISIBILITY 1h BACKOFF 1ms")
	for q := range commands {
		commands[q] = []string{"XGROUP", "CREATE", backlogQueue(q), "g", "0", "MKSTREAM", "FILTER", `.type != "t0"`}
	}
	c.runTogether(commands)
	for n := 1; n <= length; n++ {
		id, key, kind := strconv.Itoa(n), strconv.Itoa(n%backlogKeys), "t"+strconv.Itoa(n%filteredEvery)
		for q := range commands {
			commands[q] = []string{"XADD", backlogQueue(q), id, "k", key, "type", kind, "text", text[(n+q)*490%len(noise):][:490]}
		}
		c.runTogether(commands)
	}
}

// runTogether sends commands in one write. None of them may fail.
func (c *client) runTogether(commands [][]string) {
	c.pipeline(commands...)
	for _, words := range commands {
		if err := c.read().Err(); err != nil {
			c.t.Fatalf("%q: %v", words[:3], err)
		}
	}
}

// queueWorker has, for each key, the number of the last message that it has finished or failed.
type queueWorker struct{ finished, failed [backlogKeys]int }

// work reads some messages, checks that each is the next of its key, and returns how many it has
// finished.
func (w *queueWorker) work(c *client, queue string) int {
	reply := c.do("XREADGROUP", "GROUP", "g", "c", "COUNT", "100", "STREAMS", queue, ">")
	if err := reply.Err(); err != nil {
		c.t.Fatal(err)
	}
	var entries []resp.Value
	if len(reply.Elems) > 0 {
		entries = reply.Elems[0].Elems[1].Elems
	}
	var finished []string
	before := w.finished
	for _, e := range entries {
		id := string(e.Elems[0].Text)
		n, _ := strconv.Atoi(strings.TrimSuffix(id, "-0"))
		key, previous := n%backlogKeys, n-backlogKeys
		if previous%filteredEvery == 0 {
			previous -= backlogKeys
		}
		switch {
		case n%filteredEvery == 0 || before[key] != max(previous, 0):
			c.t.Fatalf("%s delivers %s after %d-0 of its key", queue, id, before[key])
		case n%retriedEvery == 0 && w.failed[key] != n:
			w.failed[key] = n
			c.want(":1", "XNACK", queue, "g", "FAIL", "IDS", "1", id)
		default:
			w.finished[key], finished = n, append(finished, id)
		}
	}
	if len(finished) > 0 {
		c.want(":"+strconv.Itoa(len(finished)), append([]string{"XACK", queue, "g"}, finished...)...)
	}
	return len(finished)
}
