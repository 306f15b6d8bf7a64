package capacity

import (
	"fmt"
	"math/rand/v2"
	"regexp"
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

// TestHolesAreReported follows the advice of the finding.
func TestHolesAreReported(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	nodes, c := memoryLimit{bytes: 512 << 20, cgroup: true}.start(t)
	makeHoles(c, 256<<20)
	jobs := slices.Repeat([][]string{{"RPUSH", "jobs", strings.Repeat("v", holesJobBytes)}}, 20)
	kit.Until(t, "the finding", func() bool {
		c.runTogether(jobs)
		return strings.Contains(c.Do("INFO", "checks").String(), "fragmented")
	})

	length := c.Do("LLEN", "jobs").String()
	saveInBackground(t, c.Client)
	nodes[0].Kill()
	nodes[0].Start()
	nodes[0].Eventually(length, "LLEN", "jobs")
	c.Client = nodes[0].Client()
	for range 200 {
		c.runTogether(jobs)
	}
	if checks := c.Do("INFO", "checks").String(); strings.Contains(checks, "fragmented") {
		t.Errorf("after the restart: %s", checks)
	}
}

// TestAdviceForHolesSparesUnreadJobs trims as the finding says, while a second group has read nothing.
func TestAdviceForHolesSparesUnreadJobs(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	c := queueAmongHoles(t, 160_000, "forever")
	c.RunLines("XGROUP CREATE jobs slow 0")
	var checks string
	kit.Until(t, "the finding", func() bool {
		addAndFinish(t, c, 20)
		checks = c.Do("INFO", "checks").String()
		return strings.Contains(checks, "fragmented")
	})

	advised := regexp.MustCompile("`XTRIM key MAXLEN n([^`]*)`").FindStringSubmatch(checks)
	if advised == nil {
		t.Fatalf("no advice to trim: %s", checks)
	}
	trim := "XTRIM jobs MAXLEN 1000" + advised[1]
	length := c.Do("XLEN", "jobs").String()
	c.RunLines(trim)
	if left := c.Do("XLEN", "jobs").String(); left != length {
		t.Errorf("%s of %s unread jobs are left", left, length)
	}

	c.RunLines("XGROUP SETID jobs slow $", trim)
	kit.Until(t, "the end of the finding", func() bool {
		return !strings.Contains(c.Do("INFO", "checks").String(), "fragmented")
	})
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
}
