package capacity

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// nodeLoad is the part of a memoryLoad that only a cluster in cgroups has.
type nodeLoad struct {
	Returning  bool // a follower misses the bad deployment, and returns by a snapshot
	LargeNodes int  // so many nodes have twice the memory, and one of them leads
	SmallDisks bool // each disk is twice as large as the memory
}

func drawNodeLoad(seed uint64) nodeLoad {
	r := rand.New(rand.NewPCG(seed, 7))
	return nodeLoad{Returning: r.IntN(2) == 0, LargeNodes: drawFrom(r, 0, 1, 1, 2), SmallDisks: r.IntN(3) == 0}
}

// prepareNodes restarts the nodes with the drawn memory and disks.
func (m *memoryRun) prepareNodes(nodes []*kit.Process) {
	if m.LargeNodes == 0 && !m.SmallDisks {
		return
	}
	for i, p := range nodes {
		p.Kill()
		if m.SmallDisks {
			moveToSmallDisk(p, 2*m.limitBytes)
		}
		if i < m.LargeNodes {
			p.Path = memoryLimit{bytes: 2 * m.limitBytes}.inCgroup(p.T)
		}
		p.Start()
	}
	kit.Until(nodes[0].T, "the first node leads", func() bool {
		nodes[0].Client().Do("CLUSTER", "FAILOVER")
		return m.leader() == nodes[0]
	})
	m.Client = nodes[0].Client()
}

// moveToSmallDisk gives a stopped server a file system of its own. A tmpfs would count as memory.
func moveToSmallDisk(p *kit.Process, sizeBytes int) {
	image, dir := filepath.Join(p.T.TempDir(), "image"), suite.ShortDir(p.T)
	p.T.Cleanup(func() { kit.Unmount(dir) })
	for _, words := range [][]string{
		{"mkfs.ext4", "-q", "-m0", image, fmt.Sprint(sizeBytes>>10, "k")},
		{"mount", "-o", "loop", image, dir},
		{"cp", "-a", p.GivenDir(), filepath.Join(dir, "data")},
	} {
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			kit.Missing(p.T, fmt.Sprintf("a small disk: %s: %v: %s", words[0], err, out))
		}
	}
	p.Args[slices.Index(p.Args, "--dir")+1] = filepath.Join(dir, "data")
}

// withoutFollower runs f while a follower is down. The others then write snapshots.
func (m *memoryRun) withoutFollower(nodes []*kit.Process, f func()) {
	whole := m.leader
	away := kit.Without(nodes, whole())[1]
	kit.Rewrite(away.T, away.Client()) // so that it starts with all of its old state
	away.Kill()
	rest := &kit.Trio{T: away.T, Nodes: kit.Without(nodes, away)}
	m.leader = rest.Leader
	f()
	for _, p := range rest.Nodes {
		kit.Rewrite(p.T, p.Client())
	}
	away.Start()
	m.leader = whole
	if m.LargeNodes < 2 {
		m.awaitReplica(away)
	}
}

// outrunTrail logs more entries than the nodes keep for a follower. It works on a full server.
func (m *memoryRun) outrunTrail() {
	for i := range group.TrailEntries {
		m.mustRun("XPOLICY SET filler MATCH none MAXDELIVER %d", 1+i%2)
	}
}

// awaitReplica waits until a node has applied all that the leader has now.
func (m *memoryRun) awaitReplica(p *kit.Process) {
	want, c := m.Number("replication", "master_repl_offset"), p.Client()
	kit.Until(p.T, "the follower catches up", func() bool { return c.Number("replication", "master_repl_offset") >= want })
}

// passJobs adds and finishes so many bytes of jobs in a queue with the settings of the README.
func (m *memoryRun) passJobs(bytes int) {
	var adds [][]string
	for n := range m.batch() {
		adds = append(adds, m.addition(n, strings.Repeat("m", m.MessageBytes)))
	}
	for ; bytes > 0; bytes -= len(adds) * m.MessageBytes {
		m.runTogether(adds)
		m.work("queue:0", "g", "ACK")
	}
}

// startQueue starts servers with the queue of passJobs.
func (l memoryLimit) startQueue(t *testing.T, load nodeLoad) ([]*kit.Process, *memoryRun) {
	nodes, c := l.start(t)
	m := &memoryRun{memoryLoad: memoryLoad{Queues: 1, MessageBytes: 2000, nodeLoad: load}, leaderClient: c, limitBytes: l.bytes}
	m.prepareNodes(nodes)
	m.mustRun("XGROUP CREATE queue:0 g 0 MKSTREAM RETRY yes")
	m.mustRun("XCFGSET queue:0 KEEP 1d")
	return nodes, m
}

func TestNoNodeEndsAnother(t *testing.T) {
	suite.VeryLong(t, "fills real memory")
	l := memoryLimit{bytes: 256 << 20, cgroup: true, cluster: true}
	t.Run("returning follower", func(t *testing.T) {
		nodes, m := l.startQueue(t, nodeLoad{})
		m.passJobs(200 << 20)
		m.withoutFollower(nodes, func() { m.passJobs(200 << 20) })
		m.check(nodes, "its return")
		(&kit.Trio{T: t, Nodes: nodes}).Same()
	})
	t.Run("large leader", func(t *testing.T) {
		nodes, m := l.startQueue(t, nodeLoad{LargeNodes: 1})
		m.passJobs(400 << 20)
		m.check(nodes, "all jobs")
		(&kit.Trio{T: t, Nodes: nodes}).Same()
	})
	t.Run("small follower", func(t *testing.T) {
		nodes, m := l.startQueue(t, nodeLoad{LargeNodes: 2})
		m.passJobs(400 << 20)
		m.check(nodes, "all jobs")
		nodes[0].ToolSays(0, "less memory", "status")
		nodes[2].Restart()
		m.passJobs(20 << 20)
		m.check(nodes, "its restart")
		m.mustRun("XTRIM queue:0 MAXLEN 10")
		m.awaitReplica(nodes[2])
		(&kit.Trio{T: t, Nodes: nodes}).Same()
	})
}
