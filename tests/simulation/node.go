package simulation

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/internal/clusterclock"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/executortest"
	"github.com/streamd/streamd/tests/history"
)

const (
	dataDir      = "/data"
	segmentBytes = 256 << 10 // small, so that logs of minutes have many
)

// node is one machine of a simulated cluster: files that outlive the process, and the process.
type node struct {
	c    *Cluster
	name string
	host *nettest.Host
	fs   *crashfs.FS
	skew atomic.Int64 // of its clock, in nanoseconds
	zone string
	// leaderZone holds its cluster-leader-zone, a string.
	leaderZone atomic.Value
	// first tells that the cluster begins with it.
	first bool
	// full makes its disk report no free space.
	full atomic.Bool
	// maxBundles is the number of bundles from which it has no room to fetch more; 0: no limit.
	maxBundles atomic.Int64
	// fetched counts the bytes that it has received as files.
	fetched atomic.Int64

	mu    sync.Mutex // guards p
	p     *process   // nil while it is down
	lives int
}

// process is one life of a node.
type process struct {
	n       *node
	life    int
	node    *session.Node
	ex      *executor.Executor
	bundles *bundles.Store
	member  *cluster.Node
	group   *group.Group
	changed chan struct{}
	closing chan struct{}
	woken   chan struct{}
	running sync.WaitGroup
	died    sync.Once
	dead    atomic.Bool // killed: nothing it does gets out

	// Guarded by the executor's lock.
	conns   []*conn
	dirty   []*conn
	resumed []*conn
}

// start begins a life of the node on the files that are there.
func (n *node) start() error {
	n.lives++
	p := &process{n: n, life: n.lives, changed: make(chan struct{}, 1), closing: make(chan struct{}), woken: make(chan struct{}, 1)}
	if err := p.open(); err != nil {
		return fmt.Errorf("%s, life %d: %w", n.name, n.lives, err)
	}
	n.mu.Lock()
	n.p = p
	n.mu.Unlock()
	p.running.Go(p.run)
	return nil
}

// fatal is the end of a process that must not go on.
func (p *process) fatal(err error) {
	if !p.dying() {
		p.n.c.fatal(p, err)
	}
}

func (p *process) dying() bool {
	select {
	case <-p.closing:
		return true
	default:
		return false
	}
}

func (p *process) now() time.Time { return time.Now().Add(time.Duration(p.n.skew.Load())) }

func (n *node) setClock(ahead time.Duration) { n.skew.Store(int64(ahead)) }

func (p *process) open() error {
	st, _, err := settings.Load("", nil, []settings.Pair{{Name: "enable-debug-command", Value: "yes"}})
	if err != nil {
		return err
	}
	st.SetTinyBundles(p.n.c.tiny)
	p.bundles = bundles.New(p.n.fs, dataDir, bundles.Options{CacheBytes: 1 << 20, Log: p.n.c.logger(p.n.name)})
	m := machine.New(1)
	m.IndexSlots()
	p.node = session.NewNode(m, st)
	clock := clusterclock.New(p.now)
	p.ex = executortest.New(executor.Options{
		Node: p.node, Logger: slog.New(slog.NewTextHandler(stallWatch{p.n.c.t}, nil)), ClusterClock: clock,
		Replicated: true, Sooner: p.wake, SharedHeap: true,
		Bundles: p.bundles, FreeSpace: p.n.freeSpace,
	})
	listener, err := p.n.host.Listen(peerPort)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	p.member, err = cluster.OpenNode(ctx, cluster.NodeOptions{
		Dir: dataDir, FS: p.n.fs, SegmentBytes: segmentBytes, Name: p.n.name, Listener: listener,
		Dial:      p.dial,
		Advertise: p.n.name + ":" + peerPort, Client: cluster.ClientAddress{IP: p.n.name, Port: 1}, Insecure: true,
		Bootstrap: p.n.first, Join: p.n.others(), Shards: p.n.c.shards,
		Zone: p.n.zone, RepairAfter: func() time.Duration { return p.n.c.repairAfter },
		LeaderZone: func() string {
			zone, _ := p.n.leaderZone.Load().(string)
			return zone
		},
		Hosts: func(shards int) (hosts []journal.Host) {
			if err := p.bundles.Load(); err != nil {
				p.fatal(err)
			}
			p.ex.Split(shards)
			for at := range shards {
				hosts = append(hosts, p.host(at))
			}
			return hosts
		},
		Settled: func() {
			p.ex.MoreSettled()
			p.wake()
		},
		Changed: func() {
			select {
			case p.changed <- struct{}{}:
			default: // it will look anyway
			}
		},
		Fresh:   func(shard int, at time.Time) { p.node.SetFresh(shard, at.UnixMilli()) },
		Bundles: &cluster.BundleOptions{Store: p.bundles, Named: machine.SnapshotBundles, Full: p.ex.DiskFull, Scarce: p.scarce},
		Splits:  p.splitOptions(), Policies: p.ex.Policies,
		Clock: clock, Fatal: p.fatal, Logger: p.n.c.logger(p.n.name),
	})
	if err != nil {
		p.ex.Close()
		p.bundles.Close()
		return err
	}
	p.group = p.member.Shard()
	p.ex.Join(p.member.Groups()...)
	p.member.Start()
	return nil
}

// dial connects to another node, unless the process is dead: what is left of it speaks to nobody.
func (p *process) dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := p.n.host.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	if p.dead.Load() {
		_ = c.Close()
		return nil, errDown
	}
	return &countedConn{Conn: c, fetched: &p.n.fetched}, nil
}

// others are the addresses where the node finds its cluster, none for the one that begins it.
func (n *node) others() (list []string) {
	for _, o := range n.c.nodes {
		if o != n && !n.first {
			list = append(list, o.name+":"+peerPort)
		}
	}
	return list
}

// run is what an event loop does beside carrying out what clients send.
func (p *process) run() {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-p.woken:
			p.round(func() {})
		case <-p.changed:
			p.watch()
		case <-ticker.C:
			p.round(p.ex.Tick)
		case <-p.closing:
			return
		}
	}
}

func (p *process) wake() {
	select {
	case p.woken <- struct{}{}:
	default: // it will look anyway
	}
}

// round is one of a loop.
func (p *process) round(do func()) {
	p.ex.Lock()
	p.ex.InRound(true) // or who waited would have its answer before what that tells of is settled
	p.ex.BeginBatch()
	do()
	for len(p.resumed) > 0 {
		c := p.resumed[0]
		p.resumed = p.resumed[1:]
		c.execute()
	}
	p.ex.EndBatch()
	seen := 0
	index, _ := p.ex.EndRound(&seen)
	for _, c := range p.dirty {
		c.take(index)
	}
	p.dirty = p.dirty[:0]
	for _, c := range p.conns {
		c.release(p.ex.Settled)
	}
	p.ex.InRound(false)
	p.ex.Unlock()
}

// watch publishes who leads.
func (p *process) watch() {
	v := p.member.View()
	t := session.Topology{Healthy: len(v.Shards) > 0, Epoch: v.Epoch, Split: v.Split, Policies: v.Policies}
	place := map[string]int{}
	for i, n := range v.Nodes {
		if place[n.ID] = i; n.ID == v.Self {
			t.Self = i
		}
		t.Nodes = append(t.Nodes, session.ClusterNode{ID: session.ClusterID(n.ID), IP: n.Client.IP, Port: n.Client.Port, Contact: n.Contact})
	}
	for _, sh := range v.Shards {
		c := session.ClusterShard{ID: session.ClusterID("shard"), Slots: sh.Slots, Leader: -1, Term: sh.Term, Lost: !sh.Quorum}
		c.Crowd, c.NoRoom = v.Crowd(&sh), v.LacksRoom(&sh)
		if at, ok := place[sh.Leader]; ok {
			c.Leader = at
		}
		for _, r := range sh.Replicas {
			c.Replicas = append(c.Replicas, session.Replica{Node: place[r.Node]})
		}
		t.Shards = append(t.Shards, c)
	}
	topology, err := session.NewTopology(t)
	if err != nil {
		panic(err)
	}
	p.round(func() { p.ex.SetTopology(topology) })
}

// down ends the life of the node, as a kill does, or as a loss of power if rnd is not nil: then any part of what was not synced is lost.
func (n *node) down(rnd *rand.Rand) {
	n.mu.Lock()
	p := n.p
	n.p = nil
	n.mu.Unlock()
	if p == nil {
		return
	}
	// In this order: what anybody was told of is in the files that are left. The old process ends on files of its own, for Raft takes
	// a disk that fails for a reason to end the whole process.
	p.died.Do(func() { close(p.closing) })
	p.hangUp()
	p.dead.Store(true)
	n.host.Kill()
	if rnd != nil {
		n.fs = n.fs.Branch(rnd)
	} else {
		n.fs = n.fs.Fork()
	}
	p.close()
}

// stop ends the life of the node in order.
func (n *node) stop() {
	n.mu.Lock()
	p := n.p
	n.p = nil
	n.mu.Unlock()
	if p == nil {
		return
	}
	p.died.Do(func() { close(p.closing) })
	p.close()
	p.hangUp()
	n.fs = n.fs.Killed()
}

// client makes a client of the node as it lives now.
func (n *node) client() (*executor.Client, error) {
	p := n.life()
	if p == nil {
		return nil, fmt.Errorf("%w: %w", history.ErrNotSent, errDown)
	}
	c := p.ex.NewClient(executor.ClientOptions{Local: true})
	if p.dying() { // hangUp may have come before it
		c.Close()
		return nil, fmt.Errorf("%w: %w", history.ErrNotSent, errDown)
	}
	return c, nil
}

// hangUp ends all connections of a process that is dying.
func (p *process) hangUp() {
	p.ex.Lock()
	defer p.ex.Unlock()
	for _, s := range p.node.Clients.All() {
		p.node.Kill(s, "")
	}
}

func (p *process) close() {
	_ = p.member.Close()
	p.running.Wait()
	p.ex.Close()
	p.bundles.Close()
}

// life returns the running process, nil if there is none.
func (n *node) life() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.p
}

var errDown = fmt.Errorf("the node is down: %w", io.EOF)
