package capacity

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var backlogMiB = flag.Int("backlog", 5<<10, "MiB of messages in TestManyQueuesLargerThanMemory")

const (
	backlogQueues = 1000
	backlogKeys   = 97 // of each queue
	// The filter passes over one message in filteredEvery, and one in retriedEvery fails once.
	filteredEvery, retriedEvery = 10, 251
	// Clients turn to the next queue after so many commands. With one, the run takes twice the CPU,
	// because the state of each queue has left the processor's cache by its next turn.
	addsInTurn, readsInTurn = 20, 5
	workersAtOnce           = 20
)

// TestManyQueuesLargerThanMemory fills queues with keys, filters and retries while their workers
// are away, kills the servers, and drains the queues.
func TestManyQueuesLargerThanMemory(t *testing.T) {
	suite.VeryLong(t, "writes gigabytes")
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // replies are much garbage on a small heap
	flags := []string{"--stream-memory", "auto"}
	program, flags := inCgroupOrMaxmemory(t, kit.Binary, 512<<20, flags)
	t.Run("server", func(t *testing.T) {
		p := kit.StartTCP(t, program, flags...)
		fillKillAndDrain(t, []*kit.Process{p}, func() *kit.Process { return p })
	})
	t.Run("cluster", func(t *testing.T) {
		c := kit.StartTrio(t, program, append(flags, "--cluster-timing", "slow")...)
		fillKillAndDrain(t, c.Nodes, func() *kit.Process { c.Whole(); return c.Leader() })
		c.Same()
	})
}

// inCgroupOrMaxmemory returns a program and flags that keep a server within the limit. Half of it
// as maxmemory stands in where the machine has no cgroup.
func inCgroupOrMaxmemory(t *testing.T, program string, limitBytes int, flags []string) (string, []string) {
	containers, err := kit.NewContainers(t, program, limitBytes)
	if err != nil {
		t.Logf("maxmemory stands in for a cgroup: %v", err)
		return program, append(flags, "--maxmemory", strconv.Itoa(limitBytes/2))
	}
	return containers.Program, flags
}

func fillKillAndDrain(t *testing.T, nodes []*kit.Process, leader func() *kit.Process) {
	length := *backlogMiB << 20 / 500 / backlogQueues
	checkMemory := func(after string) {
		for _, p := range nodes {
			peakMiB, c := p.Status("VmHWM")>>10, p.Client()
			t.Logf("%s: peak %d MiB, CPU %v, %d bundles, %d reads", after, peakMiB, p.CPU(),
				c.Number("disk", "disk_bundles"), c.Number("disk", "disk_reads"))
			if peakMiB > 512 {
				t.Errorf("the %s took %d MiB", after, peakMiB)
			}
		}
	}
	fillQueues(&leaderClient{Client: leader().Client(), leader: leader}, length)
	checkMemory("fill")
	for _, p := range nodes {
		p.Kill()
	}
	for _, p := range nodes {
		p.Start()
	}
	c, workers := &leaderClient{Client: leader().Client(), leader: leader}, make([]*queueWorker, backlogQueues)
	for q := range workers {
		workers[q] = &queueWorker{queue: backlogQueue(q)}
	}
	for left, progress := backlogQueues*(length-length/filteredEvery), time.Now(); left > 0; {
		for some := range slices.Chunk(workers, workersAtOnce) {
			for range readsInTurn {
				if done := workTogether(c, some); done > 0 {
					left, progress = left-done, time.Now()
				}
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
func fillQueues(c *leaderClient, length int) {
	noise := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text, commands := fmt.Sprintf("%x", noise), make([][]string, backlogQueues)
	c.RunLines("XPOLICY SET queues MATCH queue:* DELETEACKED yes KEYFIELD k KEYORDER yes VISIBILITY 1h BACKOFF 1ms")
	for q := range commands {
		commands[q] = []string{"XGROUP", "CREATE", backlogQueue(q), "g", "0", "MKSTREAM", "FILTER", `.type != "t0"`}
	}
	c.runTogether(commands)
	commands = commands[:0]
	for first := 1; first <= length; first += addsInTurn {
		for q := range backlogQueues {
			for n := first; n < first+addsInTurn && n <= length; n++ {
				commands = append(commands, []string{"XADD", backlogQueue(q), strconv.Itoa(n),
					"k", strconv.Itoa(n % backlogKeys), "type", "t" + strconv.Itoa(n%filteredEvery),
					"text", text[(n+q)*490%len(noise):][:490]})
			}
			if len(commands) >= 4000 || q == backlogQueues-1 {
				c.runTogether(commands)
				commands = commands[:0]
			}
		}
	}
}

// leaderClient follows the leader, because a busy machine may cause an election in so long a run.
type leaderClient struct {
	*kit.Client
	leader func() *kit.Process
	// mayLackMemory makes OOM an ordinary reply.
	mayLackMemory bool
}

// runTogether sends commands in one write, and returns their replies. It repeats those that an
// election has refused. No other may fail.
func (c *leaderClient) runTogether(commands [][]string) []resp.Value {
	c.Pipeline(commands...)
	replies := make([]resp.Value, len(commands))
	var refused []int
	var again [][]string
	for i, words := range commands {
		replies[i] = c.Read()
		if replies[i].Err() == nil {
			continue
		}
		code, _, _ := strings.Cut(string(replies[i].Text), " ")
		if code == "OOM" && c.mayLackMemory {
			continue
		}
		if code != "TRYAGAIN" && code != "CLUSTERDOWN" && code != "MOVED" {
			c.T.Fatalf("%q: %s", words[:3], replies[i])
		}
		refused, again = append(refused, i), append(again, words)
	}
	if again != nil {
		c.T.Logf("repeating %d commands: %s", len(again), replies[refused[0]])
		c.Client = c.leader().Client()
		for i, reply := range c.runTogether(again) {
			replies[refused[i]] = reply
		}
	}
	return replies
}

// workTogether lets each worker read once, and returns how many messages they have finished.
func workTogether(c *leaderClient, workers []*queueWorker) (finished int) {
	var reads, answers [][]string
	for _, w := range workers {
		reads = append(reads, kit.Words("XREADGROUP", "GROUP", "g", "c", "COUNT", "100", "STREAMS", w.queue, ">"))
	}
	for i, reply := range c.runTogether(reads) {
		answers = append(answers, workers[i].work(c.T, reply)...)
	}
	for i, reply := range c.runTogether(answers) {
		want := 1
		if answers[i][0] == "XACK" {
			want = len(answers[i]) - 3
			finished += want
		}
		if got, _ := reply.Int(); got != int64(want) {
			c.T.Fatalf("%q: %s, want %d", answers[i][:3], reply, want)
		}
	}
	return finished
}

// queueWorker has, for each key, the number of the last message that it has finished or failed.
type queueWorker struct {
	queue            string
	finished, failed [backlogKeys]int
}

// work checks that each message of a reply is the next of its key. It returns the commands that
// acknowledge or fail them.
func (w *queueWorker) work(t testing.TB, reply resp.Value) (answers [][]string) {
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
			t.Fatalf("%s delivers %s after %d-0 of its key", w.queue, id, before[key])
		case n%retriedEvery == 0 && w.failed[key] != n:
			w.failed[key] = n
			answers = append(answers, kit.Words("XNACK", w.queue, "g", "FAIL", "IDS", "1", id))
		default:
			w.finished[key], finished = n, append(finished, id)
		}
	}
	if len(finished) > 0 {
		answers = append(answers, append(kit.Words("XACK", w.queue, "g"), finished...))
	}
	return answers
}
