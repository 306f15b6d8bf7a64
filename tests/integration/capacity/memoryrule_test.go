package capacity

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// The rule of the memory limit: nothing that a worker or a timer does gets the server killed. A
// server restarts in the memory that it ran in. Workers can always drain it, and then it takes
// writes again.

// memoryLimit describes the servers of a run.
type memoryLimit struct {
	bytes           int
	cgroup, cluster bool // without a cgroup, the limit is maxmemory
}

// inCgroup returns a program that runs the server within the limit.
func (l memoryLimit) inCgroup(t *testing.T) string {
	return kit.NeedContainers(t, kit.PlainBinary, l.bytes).Program
}

// start returns the servers, and a client of their leader.
func (l memoryLimit) start(t *testing.T, flags ...string) ([]*kit.Process, *leaderClient) {
	program := kit.PlainBinary
	if l.cgroup {
		program = l.inCgroup(t)
	} else {
		flags = append(flags, "--maxmemory", strconv.Itoa(l.bytes))
	}
	var nodes []*kit.Process
	leader := func() *kit.Process { return nodes[0] }
	if l.cluster {
		c := kit.StartTrio(t, program, append(flags, "--cluster-timing", "slow")...)
		nodes = c.Nodes
		leader = func() *kit.Process {
			c.Whole()
			return c.Leader()
		}
	} else {
		nodes = append(nodes, kit.StartTCP(t, program, flags...))
	}
	return nodes, &leaderClient{Client: leader().Client(), leader: leader}
}

func TestMemoryRule(t *testing.T) {
	suite.Long(t, "the tests of the executor have each case")
	t.Parallel()
	memoryLimit{bytes: 6 << 20}.trySeeds(t, suite.Scale(0, 5, 60))
}

func TestMemoryRuleInCgroup(t *testing.T) {
	suite.VeryLong(t, "each seed fills real memory")
	t.Run("server", func(t *testing.T) {
		memoryLimit{bytes: 128 << 20, cgroup: true}.trySeeds(t, 24)
	})
	t.Run("cluster", func(t *testing.T) {
		memoryLimit{bytes: 256 << 20, cgroup: true, cluster: true}.trySeeds(t, 6)
	})
	// Tokens and pending entries are small objects, which make collections slow.
	for _, saved := range []bool{false, true} {
		t.Run(fmt.Sprint("small objects, saved ", saved), func(t *testing.T) {
			memoryLimit{bytes: 256 << 20, cgroup: true}.try(t, memoryLoad{
				Queues: 1, Groups: 1, MessageBytes: 500, Retention: "KEEP 1d", Outcome: "FATAL",
				ErrorBytes: 20, Tokens: true, OnDisk: true, Saved: saved,
			})
		})
	}
}

func (l memoryLimit) trySeeds(t *testing.T, count int) {
	seeds := []uint64{1675, 2536, 15295} // nothing but letters, errors and tokens; each fails 0.5.0
	pinned, first := len(seeds), suite.Seed(t)
	for i := range uint64(count) {
		seeds = append(seeds, first+i)
	}
	for i, seed := range seeds {
		load := drawMemoryLoad(seed)
		if l.cluster && i >= pinned {
			load.nodeLoad = drawNodeLoad(seed)
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { l.try(t, load) })
	}
}

func (l memoryLimit) try(t *testing.T, load memoryLoad) {
	t.Logf("%+v", load)
	flags := []string{"--stream-idmp-duration", strconv.Itoa(2 + l.bytes>>24)}
	if load.OnDisk {
		flags = append(flags, "--stream-memory", "auto")
	}
	nodes, c := l.start(t, flags...)
	c.mayLackMemory = true
	m := &memoryRun{memoryLoad: load, leaderClient: c, limitBytes: l.bytes}
	m.prepareNodes(nodes)
	m.fill()
	m.check(nodes, "the producers")
	roomy := c.Number("memory", "used_memory") < l.bytes/4 && m.Queues*m.Groups == 1 && !m.Schedule && !m.Total
	if m.Returning {
		m.withoutFollower(nodes, func() {
			m.deployBadly()
			m.outrunTrail()
		})
	} else {
		m.deployBadly()
	}
	if roomy && m.Outcome == "FAIL" { // the errors of one group must not stop other streams
		m.mustRun("XADD other * f v")
	}
	m.check(nodes, "the bad deployment")
	m.restart(t, nodes, load.Saved)
	m.check(nodes, "the restart")

	for queue := range m.groups {
		kit.Until(t, "the last bad deliveries time out", func() bool {
			m.mustRun("XPENDING %s g0", queue) // at the stage critical, timed work waits for a client
			return strings.Count(m.run("XQUEUES MATCH %s", queue).String(), `"held", :0,`) == m.Groups
		})
	}
	m.mustRun("XPOLICY DEL 1-bad")
	m.mustRun("XTOTAL DEL queue:0 sums")
	m.mustRun("DEL ticks sums")
	if m.Retention == "DELETEACKED no" {
		m.mustRun("XPOLICY SET 1-cure MATCH queue:* DELETEACKED yes")
	}
	for left := m.drainSome(); left > 0; {
		before := left
		kit.Until(t, fmt.Sprint("workers finish some of ", left, " deliveries"), func() bool {
			left = m.drainSome()
			return left < before
		})
	}
	if m.MessageBytes > 2048 && m.Queues*spareBlockBytes > l.bytes {
		m.restart(t, nodes, true) // the manual's cure for the spare blocks of drained queues
	}
	kit.Until(t, "the server takes writes again", func() bool {
		return m.run("SETRANGE ballast %d x", l.bytes/32).Err() == nil && m.run("XADD other * f v").Err() == nil
	})
	m.check(nodes, "the good deployment")
}

// spareBlockBytes is what a drained queue of entries above 2 KiB can keep.
const spareBlockBytes = 512 << 10

// restart kills all servers, and starts them again. saved says that they write a snapshot first.
func (m *memoryRun) restart(t *testing.T, nodes []*kit.Process, saved bool) {
	for _, p := range nodes {
		if saved {
			kit.Rewrite(t, p.Client())
		}
	}
	for _, p := range nodes {
		p.Kill()
	}
	for _, p := range nodes {
		p.Start()
	}
	m.Client = m.leader().Client()
}

// pendingBytes is about the memory of a pending entry that has a key of its own, a time for its
// retry and a short error: see docs/reference/storage.md.
const pendingBytes = 300

// dueBytes is what delayed entries can add while they move to bundles, if many fall due at once.
const dueBytes = 1536 << 10

// check fails if a server is gone, or far above maxmemory. Workers go on at that limit, so their
// pending entries come on top.
func (m *memoryRun) check(nodes []*kit.Process, after string) {
	pending := 0
	for queue, group := range m.groups {
		n, _ := m.run("XPENDING %s %s", queue, group).Elems[0].Int()
		pending += int(n)
	}
	allowed := max(m.limitBytes*3/2, m.limitBytes*5/4+pending*pendingBytes)
	if m.OnDisk && m.Delays {
		allowed += dueBytes
	}
	if m.LargeNodes > 1 {
		allowed *= 2
	}
	for _, p := range nodes {
		used := p.Client().Number("memory", "used_memory")
		m.T.Logf("after %s: %d MiB of data, the process had up to %d MiB", after, used>>20, p.Status("VmHWM")>>10)
		if used > allowed {
			m.T.Fatalf("the data takes %d bytes with %d pending entries, want at most %d", used, pending, allowed)
		}
	}
}

// TestQueueOutlastsItsMemory passes twenty times the memory through a queue with the settings of
// the README. No add may be refused.
func TestQueueOutlastsItsMemory(t *testing.T) {
	suite.Long(t, "TestSpareDataMakesRoom does so in the executor")
	for name, l := range map[string]memoryLimit{
		"maxmemory": {bytes: 4 << 20},
		"cgroup":    {bytes: 128 << 20, cgroup: true},
		"cluster":   {bytes: 256 << 20, cgroup: true, cluster: true},
	} {
		t.Run(name, func(t *testing.T) {
			if l.cgroup {
				suite.VeryLong(t, "writes gigabytes")
			}
			nodes, m := l.startQueue(t, nodeLoad{})
			m.passJobs(20 * l.bytes)
			m.check(nodes, "all jobs")
		})
	}
}

func TestScriptFailsBeforeTheProcess(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	for _, mib := range []int{128, 1024} {
		_, c := memoryLimit{bytes: mib << 20, cgroup: true}.start(t, "--busy-reply-threshold", "60000")
		for _, code := range []string{
			"local t = {} for i = 1, 1e9 do t[i] = i end",
			"local t = {} for i = 1, 1e9 do t['k' .. i] = {} end",
			"local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1e6) end",
			"local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1e5) end",
			"local s = 'x' while true do s = s .. s end",
			"return ('x'):rep(5e8)",
			"for i = 1, 1e9 do redis.call('XADD', 's', '*', 'f', ('x'):rep(1000)) end",
			"for i = 1, 1e9 do redis.call('XADD', 's', '*', 'f', ('x'):rep(2e6)) end",
		} {
			for _, call := range [][]string{{"EVAL", code, "0"}, {"FUNCTION", "LOAD", "#!lua name=a\n" + code}} {
				if reply := c.Do(call...); reply.Err() == nil {
					t.Errorf("%q in %d MiB: %.100s", call, mib, reply)
				}
			}
			c.Want(":0", "DBSIZE")
		}
		c.Want(":1", "EVAL", "for i = 1, 2000 do local garbage = ('x'):rep(1e6) end return 1", "0")
	}
}

func TestRedriveTakesWaitingLetters(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	c.Play(`
XGROUP CREATE s g 0 MKSTREAM RETRY yes
XADD s 1-0 f letter
XADD s 2-0 f waiting
XREADGROUP GROUP g w STREAMS s >
XNACK s g FATAL IDS 1 1-0
CONFIG SET maxmemory 1
XNACK s g FATAL IDS 1 2-0`, "")
	p.ToolSays(0, "did not search 1 dead letter waiting in group g", "redrive", "s", "--text", "waiting")
	p.ToolSays(0, "would send back 2 dead", "redrive", "s", "--dry-run")
	p.ToolSays(0, "sent back 2 dead", "redrive", "s")
	if got := c.Do("XREADGROUP", "GROUP", "g", "w", "STREAMS", "s", ">"); len(got.Elems[0].Elems[1].Elems) != 2 {
		t.Errorf("the group delivers %s", got)
	}
	c.Play("XGROUP CFGSET s g VISIBILITY 0\nXNACK s g FATAL IDS 1 2-0", "")
	p.ToolSays(1, "1 dead letter of group g stayed", "redrive", "s")
}
