package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/exports"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/clusterclock"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
)

const (
	metaGroup  = store.MembersGroup
	shardGroup = store.FirstShard
	slotCount  = 16384
	// metaCommits is how many times later than in a shard followers may learn what is committed in the meta group: nobody reads from its
	// followers, and telling them costs a message each time, whether there is news or not.
	metaCommits = 4
)

// WaitsForData is what a node waits for that reads what it has, see NodeOptions.Waiting.
const WaitsForData = "its data directory to be read"

// NodeOptions are what a Node is made of. A directory with an identity is opened whatever is said of beginnings; an empty one wants
// one of Bootstrap, Join and Peers, or is invited by another node.
type NodeOptions struct {
	Dir string
	FS  aof.FS // nil: the operating system's
	// SegmentBytes is the size of the log's files, as in aof.Options.
	SegmentBytes int64
	// Synced is called after each sync of the log, as in aof.Options.
	Synced func()
	// Calm is never called.
	//
	// Deprecated: it has no effect.
	Calm         func() bool
	Name         string // a label, may be empty; with TLS it is the name in the certificate, which no other member has
	Listener     net.Listener
	Dial         func(ctx context.Context, address string) (net.Conn, error)
	Advertise    string // host:port where other nodes find this one
	Client       ClientAddress
	SentinelPort int // where this node answers as a Sentinel, 0: nowhere
	TLS          *peer.TLS
	Insecure     bool // plain connections, which anybody can make who reaches the port
	Timing       group.Timing
	Replicas     int // of each shard in a new cluster, 0: 3
	Shards       int // of a new cluster, 0: 1
	// Level is the feature level that this node tells, 0: FeatureLevel. Tests have nodes of several levels.
	Level int
	// Clock is compared with those of the other nodes. The shards should take their time from it.
	// nil: the system's clock.
	Clock *clusterclock.Clock

	// Zone names the nodes that may fail together with this one. It may be empty.
	Zone string
	// LeaderZone returns the zone whose nodes should lead the shards; nil or "": any. It counts if
	// most members name the same one. It must not wait.
	LeaderZone func() string
	// RepairAfter returns how long a node may be down before others get its replicas; nil or 0:
	// for ever. It must not wait.
	RepairAfter func() time.Duration

	// Bundles is nil if the shards have no bundles.
	Bundles *BundleOptions
	// MemoryExhausted reports whether the process would be killed for so many more bytes, even after
	// collecting its garbage. It may be nil.
	MemoryExhausted func(bytes int64) bool
	// Splits is nil if the shards cannot be split. It needs Bundles.
	Splits *SplitOptions
	// Purge is nil if the node cannot purge. It needs Bundles.
	Purge PurgePhases

	// Bootstrap begins a new cluster of this node alone.
	Bootstrap bool
	// Join are addresses of nodes of a cluster that shall take this one.
	Join []string
	// Peers are the first nodes of a cluster by name, the same on all of them: Name is one of them. The first by name begins the
	// cluster, once it has reached all others and none belongs to one.
	Peers map[string]string

	// Hosts is called once, as soon as it is known how many shards the cluster has, and returns them.
	Hosts func(shards int) []journal.Host
	// Settled is called when the fate of more of a shard became known, Changed when View has changed, Fresh when this node's
	// replica of a shard has all that was committed at a time. They must not wait; those but Hosts may be nil.
	Settled func()
	Changed func()
	Fresh   func(shard int, at time.Time)
	// FreshEvery is how often Fresh is wanted, with pauses of 250 ms at least; nil: once a second.
	FreshEvery func() time.Duration
	// Policies returns those that this node's replica of a shard has in force and that are committed there. It must not wait; nil: there are none.
	Policies func(shard int) policy.List
	// Libraries is like Policies, for the libraries of functions.
	Libraries func(shard int) library.Set
	// Told is called with what another node told all (Node.Tell), on any goroutine; what one node told comes in order. May be nil.
	Told func(b []byte)
	// Users is told, before the data of the shards is read, which users the cluster had when this node ran last; it must not wait, and may be nil.
	Users func(facts.Users)
	// Configured is nil if the node has no users of its own.
	Configured ConfiguredUsers
	// Waiting is told, before OpenNode returns, what the node with this id waits for. It must not wait, and may be nil.
	Waiting func(id, what string)
	// Fatal ends the process: this node is not to be trusted any more, or was removed (a *RemovedError). If it returns, the node does
	// nothing more and is to be closed.
	Fatal  func(error)
	Logger *slog.Logger
}

func (o *NodeOptions) fill() error {
	if o.FS == nil {
		o.FS = aof.OS()
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Clock == nil {
		o.Clock = clusterclock.New(nil)
	}
	if o.Replicas == 0 {
		o.Replicas = 3
	}
	if o.Shards == 0 {
		o.Shards = 1
	}
	if o.Level == 0 {
		o.Level = FeatureLevel
	}
	if o.Timing.Election == 0 {
		o.Timing = group.DefaultTiming()
	}
	for _, f := range []*func(){&o.Settled, &o.Changed} {
		if *f == nil {
			*f = func() {}
		}
	}
	if o.LeaderZone == nil {
		o.LeaderZone = func() string { return "" }
	}
	if o.Waiting == nil {
		o.Waiting = func(string, string) {}
	}
	if o.Users == nil {
		o.Users = func(facts.Users) {}
	}
	if o.Libraries == nil {
		o.Libraries = func(int) library.Set { return library.Set{} }
	}
	if o.Policies == nil {
		o.Policies = func(int) policy.List { return policy.List{} }
	}
	if o.Fresh == nil {
		o.Fresh = func(int, time.Time) {}
	}
	if o.FreshEvery == nil {
		o.FreshEvery = func() time.Duration { return time.Second }
	}
	if err := o.takeName(); err != nil {
		return err
	}
	ways := 0
	for _, given := range []bool{o.Bootstrap, len(o.Join) > 0, len(o.Peers) > 0} {
		if given {
			ways++
		}
	}
	_, named := o.Peers[o.Name]
	switch {
	case o.Listener == nil || o.Dial == nil || o.Hosts == nil || o.Fatal == nil:
		return errors.New("a node needs a listener, a way to dial, a shard, and to be told how to end")
	case o.TLS == nil && !o.Insecure:
		return errors.New("nodes need certificates to know each other; without them anybody who reaches the port can change the data, " +
			"which --insecure-peers allows")
	case o.Replicas < 1 || o.Replicas > maxReplicas:
		return fmt.Errorf("%d replicas, 1 to %d are possible", o.Replicas, maxReplicas)
	case o.Shards < 1 || o.Shards > store.MaxShards:
		return fmt.Errorf("%d shards, 1 to %d are possible", o.Shards, store.MaxShards)
	case o.Splits != nil && o.Bundles == nil:
		return errors.New("splits need bundles")
	case ways > 1:
		return errors.New("bootstrap, join and peers are different ways to begin: give one")
	case len(o.Peers) > 0 && !named:
		return fmt.Errorf("the peers do not include this node, %q", o.Name)
	}
	m := Member{ID: "x", Name: o.Name, Peer: o.Advertise, Client: o.Client, Zone: o.Zone}
	return m.check()
}

// Node is a member of a cluster: its groups, and what it knows of the others. See doc.go, Nodes.
type Node struct {
	options     NodeOptions
	logger      *slog.Logger
	identity    store.Identity
	net         *peer.Net
	logs        *store.NodeLog
	host        *metaHost
	shards      atomic.Int32                                     // how many the cluster has, 0: not known yet
	groups      [1 + store.MaxShards]atomic.Pointer[group.Group] // nil until opened
	reconcilers [1 + store.MaxShards]*memberReconciler           // those of the groups that there are run
	founded     atomic.Pointer[time.Time]                        // when this process began the cluster; nil: it did not
	raising     atomic.Bool                                      // the feature level is being raised
	tlsPort     atomic.Int32                                     // of options.Client, which may change
	correcting  atomic.Bool                                      // the cluster is being told what this node's addresses are
	started     atomic.Bool                                      // a member with all its groups: it takes what others send
	current     atomic.Bool                                      // it has learned what was decided while it did not run
	former      facts.Users                                      // as this node knew them when it started; openGroups'
	firstUsers  []string                                         // of a restored directory; openGroups'
	pending     atomic.Bool                                      // a restored node has not yet passed checkFounder
	strangers   atomic.Bool                                      // nodes came that this one does not know: others may
	acquainting atomic.Bool                                      // they are being asked
	book        addressBook
	placed      placed // as this node knew when it started; openGroups'
	watch       watch
	monitor     monitor
	leaders     leaderBalancer
	failover    fastFailover
	broadcasts  broadcasts
	exchange    chan struct{} // kicked when others should hear of this node at once
	view        atomic.Pointer[View]
	report      atomic.Pointer[facts.Report]
	publishing  sync.Mutex  // held while a view is made, so that the newest stays
	tidying     atomic.Bool // a snapshot of the meta group is being written
	tidied      int64       // size of the log when the last was; exchangeAll's
	exports     exports.Table
	unhealed    atomic.Int64 // number of damaged bundles when one was last asked for in vain
	invited     chan string  // addresses of nodes that this one is asked to join

	openedAt    time.Time
	capacity    atomic.Pointer[facts.Room] // see SetRoom
	formerNodes []Member                   // the members according to this node's disk; openGroups'

	// By group. An element is set before that of groups, and may be read once the group is open.
	bundled   [1 + store.MaxShards]*bundledShard    // nil without NodeOptions.Bundles
	outrun    sync.Map                              // a set of replicaKey, see gaveUpOn
	splitters [1 + store.MaxShards]journal.Splitter // nil if the host is none
	splits    splitDriver

	ctx       context.Context // ends with Close or the first fatal error
	cancel    context.CancelFunc
	failure   store.Failure
	running   sync.WaitGroup
	closeOnce sync.Once
	closeErr  error
}

// OpenNode returns once the node belongs to a cluster, or ctx ends. It does not wait for the cluster to have a leader.
//
// Until then nobody has the node or one of its groups, and other nodes are refused. Nor does it do anything by itself before Start: who
// opens it can give the groups (Groups) to their hosts first.
func OpenNode(ctx context.Context, o NodeOptions) (*Node, error) {
	if err := o.fill(); err != nil {
		if o.Listener != nil {
			_ = o.Listener.Close()
		}
		return nil, err
	}
	n := &Node{options: o, logger: o.Logger, exchange: make(chan struct{}, 1), invited: make(chan string, 16)}
	n.openedAt = time.Now()
	n.SetRoom(facts.Room{})
	n.SetTLSPort(o.Client.TLSPort)
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.failure = store.NewFailure(func(err error) {
		n.cancel()
		o.Fatal(err)
	})
	n.host = newMetaHost(n.options.Level, n.learned)
	n.watch.init(n.options.Timing.Election)
	n.monitor.node = n
	n.leaders.node = n
	n.failover.init()
	n.splits.init(n)
	n.broadcasts.init()
	n.book.init(o.Peers)
	for id := range n.reconcilers {
		n.reconcilers[id] = &memberReconciler{node: n, group: uint16(id), kick: make(chan struct{}, 1)}
	}
	stop := context.AfterFunc(ctx, n.cancel)
	err := n.open()
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		if n.net == nil {
			_ = o.Listener.Close()
		}
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

func (n *Node) open() error {
	o := &n.options
	identity, err := store.LoadIdentity(o.FS, o.Dir)
	switch {
	case errors.Is(err, store.ErrNoIdentity) && o.Bootstrap:
		if identity, err = n.found(store.NewNodeID()); err != nil {
			return err
		}
	case errors.Is(err, store.ErrNoIdentity):
		identity = store.Identity{NodeID: store.NewNodeID()}
	case err != nil:
		return err
	case o.Bootstrap:
		n.logger.Warn("cluster-bootstrap is still given, though this node has a cluster: should its data be lost, the next start would begin another one")
	}
	n.identity = identity
	n.pending.Store(identity.NodeID == identity.ClusterID && !identity.Begun && len(n.seeds()) > 0)
	n.options.Waiting(identity.NodeID, WaitsForData)
	n.publish()
	if err := n.openNet(); err != nil {
		return err
	}
	if n.identity.ClusterID == "" {
		if err := n.discover(); err != nil {
			return err
		}
	}
	n.shards.Store(int32(n.identity.Shards + n.identity.Added))
	n.logger = n.logger.With("self", n.identity.NodeID)
	if err := n.openGroups(); err != nil {
		return err
	}
	return nil
}

// Start has the node take part in its cluster. It is called once.
func (n *Node) Start() {
	if b := n.options.Bundles; b != nil {
		b.Store.SetHealer(n.heal)
	}
	for id := range n.ids() {
		n.groups[id].Load().Start()
	}
	n.started.Store(true)
	n.running.Go(n.exchangeAll)
	n.running.Go(n.watchLeaders)
	n.running.Go(n.monitor.run)
	n.running.Go(n.arrive)
	n.running.Go(n.catchUpWithMeta)
	for id := range n.ids() {
		n.running.Go(n.reconcilers[id].run)
	}
	n.running.Go(n.splits.run)
	n.learned()
}

// ids are the numbers of the groups: that of the members, and those of the shards once it is known how many there are.
func (n *Node) ids() int { return 1 + int(n.shards.Load()) }

// found makes this node the first of a new cluster, which has its id: so a node knows for ever that it is the one to begin the
// groups, should it crash before it has.
func (n *Node) found(id string) (store.Identity, error) {
	identity := store.Identity{NodeID: id, ClusterID: id, Shards: n.options.Shards}
	if err := store.WriteIdentity(n.options.FS, n.options.Dir, identity); err != nil {
		return store.Identity{}, err
	}
	n.logger.Info("a new cluster begins with this node", "cluster", id)
	return identity, nil
}

func (n *Node) openNet() (err error) {
	o := &n.options
	n.net, err = peer.NewNet(peer.Options{
		NodeID: n.identity.NodeID, ClusterID: n.identity.ClusterID, Listener: o.Listener, Dial: o.Dial, TLS: o.TLS, Vouch: n.vouch,
		Resolve: n.resolve, Refuse: n.refuse, PeerDown: func(string) { kick(n.failover.kick) }, HealthCall: callStatus, Logger: o.Logger,
		// An idle leader has no other contacts, so each longer pause lets a shorter stall depose it.
		Limits:   peer.Limits{HeartbeatDelay: o.Timing.Election / 6, HandoverTimeout: o.Timing.Election},
		OpenFile: n.openFile,
		Reported: n.watch.reported,
	})
	if err != nil {
		return err
	}
	n.net.HandleOpen(callHello, n.hello)
	n.net.HandleOpen(callInvite, n.takeInvitation)
	n.net.HandleOpen(callJoin, n.onceStarted(n.takeJoin))
	n.net.HandleOpen(callStatus, n.onceStarted(n.takeStatus))
	n.net.Handle(callCommit, n.onceStarted(n.takeCommit))
	n.net.Handle(callFresh, n.onceStarted(n.takeFresh))
	n.net.Handle(callNotes, n.onceStarted(n.takeBroadcast))
	n.net.Handle(callMeta, n.onceStarted(n.takeRequest))
	n.net.Handle(callTransfer, n.onceStarted(n.takeTransfer))
	n.net.Handle(callAbsence, n.onceStarted(n.takeAbsence))
	n.net.Handle(callGather, n.onceStarted(n.takeGather))
	n.net.Handle(callSplit, n.onceStarted(n.takeSplit))
	purges := &purger{node: n, runs: map[purgeQuestion]chan purgeAnswer{}}
	n.net.Handle(callPurge, n.onceStarted(purges.take))
	if o.TLS != nil {
		n.net.HandleOpen(callMembers, n.onceStarted(n.takeMembers))
	}
	n.running.Go(func() {
		if err := n.net.Serve(); err != nil {
			n.fatal(err)
		}
	})
	return nil
}

// onceStarted refuses a call while this node is not wholly open.
func (n *Node) onceStarted(answer peer.Handler) peer.Handler {
	return func(ctx context.Context, from string, payload []byte) ([]byte, error) {
		if !n.started.Load() {
			return nil, errors.New("this node is not in a cluster yet itself")
		}
		return answer(ctx, from, payload)
	}
}

// openGroups opens what the directory holds, or begins it.
func (n *Node) openGroups() (err error) {
	o := &n.options
	var report aof.Report
	n.logs, report, err = store.OpenNodeLog(aof.Options{
		Dir: store.LogDir(o.Dir), FS: o.FS, SegmentBytes: o.SegmentBytes, Logger: o.Logger, Synced: o.Synced,
	}, n.fatal)
	if err != nil {
		return err
	}
	if o.MemoryExhausted != nil {
		n.logs.BeforeLargeRead = func(bytes int64) { o.MemoryExhausted(bytes) } // it collects garbage
	}
	if err := store.RemoveLeftovers(o.FS, o.Dir); err != nil {
		return err
	}
	if cut := report.Cut; cut != nil {
		n.logger.Warn("the log ended in the middle of a write, which was cut off: nobody was told that it was done", "file", cut.File)
	}
	first := n.identity.NodeID == n.identity.ClusterID
	if !first {
		fresh, err := store.HoldsNothing(o.FS, o.Dir, n.logs, n.identity.Shards, n.fatal)
		if err != nil {
			return err
		}
		if fresh {
			if err := n.beAdmitted(); err != nil {
				return err
			}
		}
	}
	begin := first && !n.identity.Begun
	if n.placed, err = n.readMetaLog(); err != nil {
		return err
	}
	if err := n.loadFirstUsers(); err != nil {
		return err
	}
	n.options.Users(n.former)
	if first && len(n.book.everybody()) <= 1 {
		if err := n.checkFounder(); err != nil {
			return err
		}
	}
	n.pending.Store(false)
	if err := n.checkName(); err != nil {
		return err
	}
	for i, host := range o.Hosts(int(n.shards.Load())) {
		if err := n.openGroup(uint16(shardGroup+i), host, o.Settled, begin); err != nil {
			return err
		}
	}
	if err := n.openGroup(metaGroup, n.host, n.host.wake, begin); err != nil || n.identity.Begun {
		return err
	}
	begun := n.identity // which is being read
	begun.Begun = true
	return begun.Save(o.FS, o.Dir)
}

func (n *Node) openGroup(id uint16, host journal.Host, settled func(), begin bool) error {
	o := &n.options
	dir := store.GroupDir(o.Dir, id)
	stable, err := store.OpenStable(o.FS, dir, n.fatal)
	if err != nil {
		return err
	}
	snapshots, err := store.OpenSnapshots(o.FS, dir, n.fatal)
	if err != nil {
		return err
	}
	log := n.logs.Group(id)
	if begin {
		if err := store.BeginGroup(raft.ServerID(n.identity.NodeID), log, stable, snapshots); err != nil {
			return fmt.Errorf("begin group %d: %w", id, err)
		}
	}
	log.Behind(snapshots, group.TrailEntries)
	if id == metaGroup {
		log.Behind(snapshots, 0) // the state is tiny: it is sent instead
	}
	if err := store.Reconcile(log, stable, snapshots); err != nil {
		return err
	}
	transport := n.net.NewTransport(id)
	timing := o.Timing
	if id == metaGroup {
		timing.Commit *= metaCommits
	}
	transport.UseLog(log)
	options := group.Options{
		Node: raft.ServerID(n.identity.NodeID), Logs: log, Stable: stable, Snapshots: snapshots, Peers: transport, Timing: timing,
		Host: host, Settled: settled, Fatal: n.fatal, Logger: n.logger.With("group", id), Small: id == metaGroup,
		Unloaded: n.placed.elsewhere(id, n.identity.NodeID), LeanLogs: log.Lean(),
	}
	if id != metaGroup {
		options.ClockChecked = o.Clock.Checked
		n.splitters[id], _ = host.(journal.Splitter)
		options.Host, options.Splitter, options.Family = heardHost{host, n.learned}, n.splitters[id], family{n}
	}
	if int(id) > n.identity.Shards {
		options.Child = int(id) - shardGroup
	}
	open := group.Open
	if o.Bundles != nil && id != metaGroup {
		open = (&bundledShard{node: n, id: id, log: log, snapshots: snapshots, transport: transport}).open
	}
	g, err := open(options)
	if err != nil {
		_ = transport.Close()
		return fmt.Errorf("group %d: %w", id, err)
	}
	n.groups[id].Store(g)
	if id == metaGroup {
		n.host.opened(g)
	}
	return nil
}

// refuse says why a request of Raft is not taken: a group without state votes for nobody, and takes nothing before the cluster has admitted this node.
func (n *Node) refuse(id uint16, from string, kind peer.RPCKind) error {
	g := n.group(id)
	if g == nil || !n.started.Load() {
		return peer.ErrNoGroup
	}
	if lack := g.Lack(); lack != nil && kind == peer.RPCTimeoutNow {
		return fmt.Errorf("node %s cannot lead group %d: %w", n.identity.NodeID, id, lack)
	}
	switch kind {
	case peer.RPCRequestVote, peer.RPCRequestPreVote, peer.RPCTimeoutNow:
		if g.Raft().LastIndex() == 0 {
			return fmt.Errorf("node %s has nothing of group %d and no vote in it", n.identity.NodeID, id)
		}
	}
	if kind == peer.RPCTimeoutNow && from != n.identity.NodeID {
		g.ExpectHandover()
	}
	return nil
}

// group returns a group, nil if it is not open or there is none of that number.
func (n *Node) group(id uint16) *group.Group {
	if int(id) >= len(n.groups) {
		return nil
	}
	return n.groups[id].Load()
}

// ID is this node's.
func (n *Node) ID() string { return n.identity.NodeID }

// ClusterID is the cluster's.
func (n *Node) ClusterID() string { return n.identity.ClusterID }

// Shard is the group of the first shard, also while this node has no replica of it; Group that of any, nil if there is none.
func (n *Node) Shard() *group.Group { return n.group(shardGroup) }

// Group returns that of a number, nil if it is not open or there is none.
func (n *Node) Group(id uint16) *group.Group { return n.group(id) }

// Groups are those of the shards, in the order of NodeOptions.Hosts.
func (n *Node) Groups() (list []journal.Group) {
	for id := shardGroup; id < n.ids(); id++ {
		list = append(list, n.group(uint16(id)))
	}
	return list
}

// Err says why the node has ended, or returns nil.
func (n *Node) Err() error { return n.failure.Seen() }

// fatal ends the node with the first error.
func (n *Node) fatal(err error) { _ = n.failure.Set(err) }

// Close hands leaderships over if there is somebody to take them, and ends everything. It may be called twice.
func (n *Node) Close() error {
	n.closeOnce.Do(func() {
		n.Retire()
		n.cancel()
		n.splits.opening <- struct{}{}
		n.exports.Close()
		if n.net != nil {
			// First the transports, so that no group waits for answers of nodes that are gone.
			n.closeErr = n.net.Close()
		}
		for id := range n.groups {
			if g := n.groups[id].Load(); g != nil {
				n.closeErr = errors.Join(n.closeErr, g.Close())
			}
		}
		n.broadcasts.close()
		n.running.Wait()
		if n.logs != nil {
			n.closeErr = errors.Join(n.closeErr, n.logs.Close())
		}
	})
	return n.closeErr
}
