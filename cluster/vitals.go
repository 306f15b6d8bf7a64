package cluster

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/aligned"
)

const (
	// sampleEvery is how often a node measures itself, and windowSamples how many samples it keeps.
	sampleEvery   = time.Second
	windowSamples = 15

	// A blocked node has recovered when it can send a large entry's worth of bytes to a majority.
	netProbeBytes  = 512 << 10
	netProbeWithin = 3 * time.Second
	netProbeEvery  = 15 * time.Second
)

// vitals are what a node reports of its own disk and network.
type vitals struct {
	Sync      latency       `json:"sync,omitzero"`
	RoundTrip latency       `json:"trip,omitzero"`       // to the nearer half of the other nodes
	DiskWait  time.Duration `json:"diskWait,omitempty"`  // of the write or sync under way
	DiskLost  time.Duration `json:"diskLost,omitempty"`  // see hangs
	Blocked   bool          `json:"blocked,omitempty"`   // see facts.Blocked
	Probation bool          `json:"probation,omitempty"` // it was impaired lately
}

// latency sums up a window. A node's Median is compared with its peers' High, which rises earlier
// and falls later. So nobody seems slow when all slow down or recover at about the same time.
type latency struct {
	Median time.Duration `json:"median,omitempty"` // 0: too few samples
	High   time.Duration `json:"high"`             // the upper quartile; 0: no samples
}

// window has the newest samples of a latency, the oldest first.
type window []time.Duration

func (w *window) add(d time.Duration) {
	*w = append((*w)[max(len(*w)+1-windowSamples, 0):], max(d, 1))
}

func (w window) latency() (l latency) {
	sorted := slices.Sorted(slices.Values(w))
	if len(w) > 0 {
		l.High = sorted[len(w)*3/4]
	}
	if len(w) > windowSamples/2 {
		l.Median = sorted[len(w)-1-windowSamples/2] // missing samples count as fast
	}
	return l
}

// hangs has the time that each recent sample has lost to the disk, the oldest first. The median of
// the syncs misses a disk that is fast between its hangs.
type hangs [facts.HangWindow / sampleEvery]time.Duration

// add takes a sample of the wait that is under way. A wait counts once it exceeds a second, and
// until it is a stall. So one hang alone stays below facts.HangLimit.
func (h *hangs) add(waiting time.Duration) {
	var lost time.Duration
	switch {
	case waiting <= sampleEvery || waiting >= stalledAfter:
	case waiting <= 2*sampleEvery: // the sample before has not counted it
		lost = waiting
	default:
		lost = sampleEvery
	}
	copy(h[:], h[1:])
	h[len(h)-1] = lost
}

func (h *hangs) total() (lost time.Duration) {
	for _, d := range h {
		lost += d
	}
	return lost
}

// monitor measures the vitals of this node.
type monitor struct {
	node                    *Node
	probingDisk, probingNet atomic.Bool

	mu           sync.Mutex // guards the fields below; no other lock is taken while it is held
	current      vitals
	syncs, trips window
	hangs        hangs
	counted      aof.TimingStats // the log's syncs at the last sample
	probation    probation
}

func (m *monitor) vitals() vitals {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

// run samples the vitals, and gives up the leaderships in which this node cannot commit. It never
// waits for the disk or the network.
func (m *monitor) run() {
	n := m.node
	dog := watchdog{node: n}
	for n.pause(aligned.Pause(sampleEvery)) {
		if m.sample() && m.probingDisk.CompareAndSwap(false, true) {
			n.running.Go(m.probeDisk)
		}
		dog.check()
		if m.vitals().Blocked && m.probingNet.CompareAndSwap(false, true) {
			n.running.Go(m.probeNet)
		}
	}
}

// sample updates the vitals. It reports whether the disk was slow and is idle, so that only a probe
// can show its recovery.
func (m *monitor) sample() (probe bool) {
	n := m.node
	syncs, waiting := n.logs.Syncs(), n.logs.Waiting()
	trips := n.watch.roundTrips()
	impaired := n.View().worst(n.identity.NodeID).Grade.Impaired()
	m.mu.Lock()
	defer m.mu.Unlock()
	switch count := syncs.Count - m.counted.Count; {
	case count > 0:
		m.syncs.add((syncs.Total - m.counted.Total) / time.Duration(count))
	case waiting >= facts.SlowSync:
		m.syncs.add(waiting)
	case len(m.syncs) > 0:
		probe = max(m.current.Sync.High, m.syncs[len(m.syncs)-1]) >= facts.SlowSync
	}
	m.counted = syncs
	m.hangs.add(waiting)
	if len(trips) > 0 {
		m.trips.add(trips[(len(trips)-1)/2])
	}
	if impaired || waiting >= stalledAfter || m.current.Blocked {
		m.probation.fault(time.Now())
	}
	m.current.Sync = m.syncs.latency()
	m.current.RoundTrip = m.trips.latency()
	m.current.DiskWait = waiting
	m.current.DiskLost = m.hangs.total()
	m.current.Probation = m.probation.lasts(time.Now())
	return probe
}

// probeDisk times the sync of a file without a name. A failure gives no sample.
func (m *monitor) probeDisk() {
	defer m.probingDisk.Store(false)
	fs, path := m.node.options.FS, filepath.Join(m.node.options.Dir, "probe.tmp")
	f, err := fs.Create(path)
	_ = fs.Remove(path) // also one that a crash has left
	if err != nil {
		return
	}
	began := time.Now()
	_, err = f.WriteAt([]byte{1}, 0)
	if errors.Join(err, f.Sync(), f.Close()) != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.syncs.add(time.Since(began))
}

func (m *monitor) setBlocked(blocked bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.current.Blocked = blocked
}

// probeNet ends Blocked if large calls reach a majority. A call to an address has a connection of
// its own, so a probe that hangs delays nothing else.
func (m *monitor) probeNet() {
	defer m.probingNet.Store(false)
	n := m.node
	if !n.pause(netProbeEvery) {
		return
	}
	padding := strings.Repeat(" ", netProbeBytes)
	nodes := n.View().Nodes
	missing := len(nodes) / 2
	for i := 0; i < len(nodes) && missing > 0; i++ {
		if nodes[i].ID == n.identity.NodeID {
			continue
		}
		ctx, cancel := context.WithTimeout(n.ctx, netProbeWithin)
		answer, err := ask[greeting](ctx, n, nodes[i].Peer, callHello, padding)
		cancel()
		if err == nil && answer.Node == nodes[i].ID {
			missing--
		}
	}
	if missing == 0 {
		m.setBlocked(false)
		n.logger.Info("large messages reach the other nodes again, so this node may lead again")
	}
}
