package simulation

import (
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/streamd/streamd/aof/bundles"
)

// A connection begins with a greeting, which has its class at this offset.
const classAt, classFiles = 5, 5

// countedConn counts the bytes that arrive, if it is a connection for files.
type countedConn struct {
	net.Conn
	fetched  *atomic.Int64
	greeting sync.Once
	files    atomic.Bool
}

func (c *countedConn) Write(b []byte) (int, error) {
	c.greeting.Do(func() { c.files.Store(len(b) > classAt && b[classAt] == classFiles) })
	return c.Conn.Write(b)
}

func (c *countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.files.Load() {
		c.fetched.Add(int64(n))
	}
	return n, err
}

func (n *node) freeSpace() (free int64, ok bool) {
	if n.full.Load() {
		return 0, true
	}
	return 1 << 40, true
}

func (p *process) scarce() bool {
	limit := p.n.maxBundles.Load()
	return p.ex.DiskScarce() || limit > 0 && p.bundles.Stats().Bundles >= limit
}

// bundleFiles returns the paths of the node's bundles, sorted.
func (n *node) bundleFiles() (paths []string) {
	dir := filepath.Join(dataDir, bundles.Folder)
	entries, _ := n.fs.ReadDir(dir) // the folder comes with the first bundle
	for _, e := range entries {
		if strings.HasSuffix(e.Name, ".bundle") {
			paths = append(paths, filepath.Join(dir, e.Name))
		}
	}
	return paths
}

// flip changes one bit in the last block of a bundle.
func (n *node) flip(path string) {
	if b := slices.Clone(n.fs.ReadFile(path)); len(b) > 0 {
		b[len(b)-1] ^= 1
		n.fs.WriteFile(path, b)
	}
}

// rot damages some bundles of the last node. The others have good copies, so the loss of another
// disk loses nothing.
func (m *Nemesis) rot() {
	n := m.c.nodes[len(m.c.nodes)-1]
	rnd := rand.New(rand.NewPCG(m.rnd.Uint64(), 0)) // the number of files must not decide the faults
	for _, path := range n.bundleFiles() {
		if rnd.IntN(16) == 0 {
			n.flip(path)
		}
	}
}
