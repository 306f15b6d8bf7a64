package capacity

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const cachedBytes, holesJobBytes = 2000, 10_000

// onCache runs a command for each of these keys of a cache. None may be refused.
func onCache(c *leaderClient, keys []int, command string, args ...string) {
	c.mayLackMemory = false
	for chunk := range slices.Chunk(keys, 100) {
		var batch [][]string
		for _, n := range chunk {
			batch = append(batch, append([]string{command, fmt.Sprint("cache:", n)}, args...))
		}
		c.runTogether(batch)
	}
}

// makeHoles caches so many bytes, and deletes a random 70 % of the keys, which it returns.
func makeHoles(c *leaderClient, bytes int) []int {
	keys := rand.New(rand.NewPCG(1, 1)).Perm(bytes / cachedBytes)
	onCache(c, slices.Sorted(slices.Values(keys)), "SET", strings.Repeat("v", cachedBytes))
	deleted := keys[:len(keys)*70/100]
	onCache(c, deleted, "DEL")
	return deleted
}

func saveInBackground(t *testing.T, c *kit.Client) {
	kit.Until(t, "a snapshot begins", func() bool { return c.Do("BGSAVE").Err() == nil })
	kit.Until(t, "the snapshot ends", func() bool {
		return strings.Contains(string(c.Do("INFO", "persistence").Text), "rdb_bgsave_in_progress:0")
	})
}

func TestHolesRefuseProducersFirst(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	for _, l := range []memoryLimit{{128 << 20, true, false}, {512 << 20, true, false}, {256 << 20, true, true}} {
		t.Run(fmt.Sprint(l.bytes>>20, " MiB, cluster ", l.cluster), func(t *testing.T) {
			nodes, c := l.start(t)
			deleted := makeHoles(c, l.bytes/2)
			addUntilRefused(c, "RPUSH jobs", holesJobBytes)
			c.WantText("fragmented", "INFO checks")
			for n := range 1000 {
				c.Want("+OK", "WATCH", fmt.Sprint("watched:", n))
			}
			c.Want("+OK", "UNWATCH")
			c.Want(":100", "EVAL", "return #redis.call('LRANGE', 'jobs', 0, 99)", "1", "jobs")

			c.Want("+OK", "LTRIM", "jobs", "0", "0")
			kit.Until(t, "a drained server takes writes", func() bool { return c.Do("RPUSH", "jobs", "v").Err() == nil })
			addUntilRefused(c, "RPUSH jobs", holesJobBytes)
			jobs := c.Do("LLEN", "jobs").String()
			for _, saves := range []bool{false, true} {
				for _, node := range nodes {
					if saves {
						saveInBackground(t, node.Client())
					}
					node.Kill()
					node.Start()
					c.leader().Eventually(jobs, "LLEN", "jobs")
				}
			}
			cured := &leaderClient{Client: c.leader().Client(), leader: c.leader}
			onCache(cured, deleted[:l.bytes/10/holesJobBytes], "SET", strings.Repeat("v", holesJobBytes))
		})
	}
}

// Each job is replaced by the next one, as in Celery's chains.
func TestChainsGoOnBesideRefusedProducers(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
	makeHoles(c, 128<<20)
	addUntilRefused(c, "RPUSH jobs", holesJobBytes)
	c.WantText("fragmented", "INFO checks")
	c.mayLackMemory = false
	for n := range 5000 {
		c.runTogether([][]string{
			{"LPOP", "jobs"},
			{"SET", fmt.Sprint("result:", n), "done"},
			{"RPUSH", "jobs", strings.Repeat("w", holesJobBytes)},
		})
	}
}

func TestCacheRefillsItsHoles(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t, "--auto-aof-rewrite-percentage", "0")
	deleted := makeHoles(c, 175<<20)
	for range 3 {
		onCache(c, deleted, "SET", strings.Repeat("w", cachedBytes))
		onCache(c, deleted, "DEL")
	}
}

func TestEntriesLeaveAFragmentedMemory(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t, "--stream-memory", "128mb")
	makeHoles(c, 175<<20)
	job := []string{"XADD", "jobs", "MAXLEN", "1000000", "*", "f", strings.Repeat("v", holesJobBytes)}
	for range 1500 {
		c.runTogether(slices.Repeat([][]string{job}, 20))
	}
	c.Want(":30000", "XLEN", "jobs")
}

// queueAmongHoles caches so many keys in 256 MiB, deletes three quarters, and creates a queue.
func queueAmongHoles(t *testing.T, cached int, keep string) *leaderClient {
	_, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
	keys := rand.New(rand.NewPCG(1, 1)).Perm(cached)
	onCache(c, slices.Sorted(slices.Values(keys)), "SET", strings.Repeat("v", 1000))
	onCache(c, keys[:len(keys)*3/4], "DEL")
	c.RunLines("XGROUP CREATE jobs g 0 MKSTREAM", "XCFGSET jobs KEEP "+keep)
	return c
}

func addAndFinish(t *testing.T, c *leaderClient, jobs int) {
	job := strings.Repeat("v", holesJobBytes)
	for range jobs {
		var id string
		kit.Until(t, "the queue takes a job", func() bool {
			reply := c.Do("XADD", "jobs", "*", "f", job)
			id = string(reply.Text)
			return reply.Err() == nil
		})
		c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
		c.Want(":1", "XACK", "jobs", "g", id)
	}
}

// The history reaches the size at which KEEP gives way only with 94 % of the pages occupied.
func TestDrainedQueueAmongHolesTakesJobs(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	addAndFinish(t, queueAmongHoles(t, 145_000, "1d"), 12_000)
}

// Neither a cap that lies just beyond full pages stops a queue, nor the results of its jobs.
func TestCappedQueueAmongHolesTakesJobs(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	c := queueAmongHoles(t, 160_000, "forever")
	job := strings.Repeat("v", holesJobBytes)
	for n := range 14_000 {
		id := fmt.Sprint(n+1, "-0")
		c.Want(strconv.Quote(id), "XADD", "jobs", "MAXLEN", "~", "7000", id, "f", job)
		c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
		c.Want("+OK", "SET", fmt.Sprint("result:", n%100), job)
		c.Want(":1", "XACK", "jobs", "g", id)
	}
	c.WantText("fragmented", "INFO checks")
}

// That size would not fit into the container. The test follows the advice of the finding.
func TestHistoryAmongHolesIsReported(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	c := queueAmongHoles(t, 175_000, "1d")
	added := 0
	for !strings.Contains(c.Do("INFO", "checks").String(), "keep fewer finished jobs") {
		addAndFinish(t, c, 100)
		added += 100
	}
	c.Want(fmt.Sprint(":", added), "XLEN", "jobs")
	c.RunLines("XCFGSET jobs KEEP 1s")
	addAndFinish(t, c, added)
}

func TestBacklogAmongHolesLeavesTheHistory(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	_, c := memoryLimit{bytes: 512 << 20, cgroup: true}.start(t)
	c.RunLines("XGROUP CREATE jobs g 0 MKSTREAM", "XCFGSET jobs KEEP 1d")
	addAndFinish(t, c, 1000) // too few for the stage crowded to delete
	makeHoles(c, 280<<20)
	addUntilRefused(c, "RPUSH backlog", holesJobBytes)
	c.WantText("fragmented", "INFO checks")
	c.Want(":1000", "XLEN", "jobs")
}
