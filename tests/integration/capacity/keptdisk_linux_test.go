package capacity

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

const (
	keptEntryBytes = 8 << 10
	keptPerMiB     = 1 << 20 / keptEntryBytes
)

// diskSetup is a kind of installation.
type diskSetup struct {
	name    string
	nodes   int
	bundles bool
}

var diskSetups = []diskSetup{
	{"server", 1, false},
	{"server with bundles", 1, true},
	{"cluster", 3, false},
	{"cluster with bundles", 3, true},
}

// keptQueue is the stream "jobs" with KEEP 30d, on servers that each have a file system.
type keptQueue struct {
	*kit.Trio
	client  *kit.Client
	noise   *rand.ChaCha8
	refused int // additions
}

func startKeptQueue(t *testing.T, program string, setup diskSetup, diskMiB int) *keptQueue {
	q := &keptQueue{Trio: &kit.Trio{T: t}, noise: rand.NewChaCha8([32]byte{})}
	begin := []string{"--cluster-bootstrap", "yes"}
	for i := range setup.nodes {
		var args []string
		if setup.nodes > 1 {
			var peer string
			args, peer = kit.NodeSettings(t, slices.Concat(begin, kit.PatientNodes())...)
			if i == 0 {
				begin = []string{"--cluster-join", peer}
			}
		}
		if setup.bundles {
			args = append(args, "--stream-memory", "64mb")
		}
		q.Nodes = append(q.Nodes, kit.StartTCP(t, program, append(args, "--dir", smallDisk(t, diskMiB))...))
	}
	t.Cleanup(func() {
		if t.Failed() {
			q.Logs()
		}
	})
	if setup.nodes > 1 {
		q.Whole()
	}
	q.connect()
	q.do("XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
	q.do("XCFGSET", "jobs", "KEEP", "30d")
	return q
}

func (q *keptQueue) connect() {
	if q.client != nil {
		_ = q.client.Conn.Close()
	}
	q.client = q.Leader().Client()
}

// do repeats a command until it succeeds, because a leader whose disk fills up hands over.
func (q *keptQueue) do(words ...string) (v resp.Value) {
	kit.Until(q.T, words[0]+" succeeds", func() bool {
		v = q.client.Do(words...)
		if v.Err() != nil {
			q.connect()
		}
		return v.Err() == nil
	})
	return v
}

// add tries to add a MiB that does not compress. Each value follows the given words.
func (q *keptQueue) add(words ...string) {
	value := make([]byte, keptEntryBytes)
	var commands [][]string
	for range keptPerMiB {
		_, _ = q.noise.Read(value)
		commands = append(commands, append(slices.Clone(words), string(value)))
	}
	q.client.Pipeline(commands...)
	before := q.refused
	for range commands {
		if q.client.Read().Err() != nil {
			q.refused++
		}
	}
	if q.refused > before {
		q.connect()
	}
}

func (q *keptQueue) addJobs() { q.add("XADD", "jobs", "*", "f") }

// finishJobs delivers all jobs, which then need no acknowledgement.
func (q *keptQueue) finishJobs() {
	for more := true; more; {
		more = len(q.do("XREADGROUP", "GROUP", "g", "w", "COUNT", "1000", "NOACK", "STREAMS", "jobs", ">").Elems) > 0
	}
}

// passJobs adds and finishes so many MiB, with a pause after each.
func (q *keptQueue) passJobs(mib int, pause time.Duration) {
	for range mib {
		q.addJobs()
		q.finishJobs()
		kit.Pause(q.T.Context(), pause)
	}
}

// count returns how many jobs were ever added, and how many of them are gone.
func (q *keptQueue) count() (added, gone int64) {
	info := q.do("XINFO", "STREAM", "jobs")
	added = kit.InfoNumber(info, "entries-added")
	return added, added - kit.InfoNumber(info, "length")
}

func resizeDisk(p *kit.Process, bytes int64) {
	kit.Equal(p.T, "error", kit.MountMemory(filepath.Dir(dirOnSmallDisk(p)), strconv.FormatInt(bytes, 10), true), nil)
}

func neighbourFile(p *kit.Process) string { return dirOnSmallDisk(p) + ".other" }

// crowdOut writes a large file of another program, until so many MiB are free at most. It measures
// as it goes, because the server begins a snapshot meanwhile.
func crowdOut(p *kit.Process, leftMiB int64) {
	const leastFileMiB, leastFreeMiB = 56, 5
	file := kit.Must[*os.File](p.T)(os.Create(neighbourFile(p)))
	defer func() { _ = file.Close() }()
	mib := make([]byte, 1<<20)
	for written := 0; ; written++ {
		free, _, _ := aof.DiskSpace(dirOnSmallDisk(p))
		if free>>20 <= leastFreeMiB || free>>20 <= leftMiB && written >= leastFileMiB {
			return
		}
		if _, err := file.Write(mib); err != nil {
			kit.Equal(p.T, "the disk is full", errors.Is(err, syscall.ENOSPC), true)
			return
		}
	}
}
