package capacity

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// absence is a cluster whose history has outgrown its disks.
type absence struct{ *keptQueue }

const absencePause = 40 * time.Millisecond

func TestAbsentNodeCatchesUpOnItsDisk(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	a := absence{startKeptQueue(t, kit.PlainBinary, diskSetup{nodes: 3, bundles: true}, 400)}
	a.passJobs(400, absencePause)

	t.Log("all bundles of a node become obsolete, and it returns under load")
	a.rejoin(a.miss(300))
	a.passJobs(100, absencePause)
	a.Same()

	t.Log("a node is killed while it awaits a snapshot, and so is its leader")
	p := a.miss(150)
	a.leaveAwaiting(p)
	a.toolsSayAwaiting(p)
	a.passJobs(50, absencePause)
	added, _ := a.count()
	leader := a.Leader()
	a.rejoin(p)
	p.InLog("fetching the bundles")
	a.kill(leader)
	after, _ := a.count()
	kit.Equal(t, "added jobs", after, added)
	a.rejoin(leader)
	a.Same()

	t.Log("a directory that has awaited a snapshot is sound afterwards")
	p = a.miss(150)
	a.leaveAwaiting(p)
	a.rejoin(p)
	a.Same()
	a.kill(p)
	kit.WantRun(t, 0, `(?s)group 1, a shard: .*no damage`, "check", "--deep", dirOnSmallDisk(p))

	t.Log("the workers are away too, until the disks refuse")
	for before := a.refused; a.refused < before+20*keptPerMiB; {
		a.addJobs()
		kit.Pause(t.Context(), absencePause)
	}
	a.rejoin(p)
	a.Same()
}

func TestAbsentNodeWithoutBundlesCatchesUp(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	a := absence{startKeptQueue(t, kit.PlainBinary, diskSetup{nodes: 3}, 400)}
	a.passJobs(300, absencePause)
	for _, mib := range []int{138, 300} {
		a.rejoin(a.miss(mib))
		a.Same()
	}
}

func (a absence) kill(p *kit.Process) {
	p.Kill()
	a.Nodes = kit.Without(a.Nodes, p)
	a.connect()
}

func (a absence) rejoin(p *kit.Process) {
	p.Start()
	a.Nodes = append(a.Nodes, p)
}

// miss kills a follower, and passes so many MiB without it.
func (a absence) miss(mib int) *kit.Process {
	p := a.Follower()
	a.kill(p)
	a.passJobs(mib, absencePause)
	return p
}

// leaveAwaiting runs a node with a reserve that leaves no room for any bundle, and kills it once it
// has given up its own. The cluster is backed up meanwhile.
func (a absence) leaveAwaiting(p *kit.Process) {
	args := p.Args
	p.Args = slices.Concat([]string{"--stream-disk-reserve", "10gb"}, args)
	p.Start()
	p.InLog("no room for both old and new bundles")
	kit.WantRun(a.T, 0, "", "backup", filepath.Join(a.T.TempDir(), "backup"), "--addr", p.Addr)
	kit.Until(a.T, "the old bundles are deleted", func() bool {
		free, size, _ := aof.DiskSpace(dirOnSmallDisk(p))
		return free > size*2/5
	})
	p.Kill()
	p.Args = args
}

func (a absence) toolsSayAwaiting(p *kit.Process) {
	dir := dirOnSmallDisk(p)
	kit.WantRun(a.T, 0, `(?s)a shard that awaits a snapshot.*no damage`, "check", "--deep", dir)
	accept := kit.WantRun(a.T, 0, `(?s)awaits a snapshot.*--accept (\S+)`, "cluster", "salvage", dir)[1]
	kit.WantRun(a.T, 1, "awaits a snapshot", "cluster", "salvage", dir, "--accept", accept, "--to", a.T.TempDir())
}
