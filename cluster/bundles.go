package cluster

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
)

// Each replica writes its own bundles as it applies the log. A snapshot only names them, so they
// travel outside Raft:
//
//	bundlesend.go    a leader has a follower gather a snapshot's bundles, then sends the snapshot
//	bundlegather.go  the follower's side of that
//	bundleevict.go   a follower whose disk has no room for both its old bundles and the new ones
//	bundlefetch.go   one file from any node that has it, also to replace a damaged one
//	bundlelack.go    a replica that cannot apply an entry for want of a bundle
//	bundlepace.go    a follower that is slower than its leader
//	bundleroom.go    memory and disk space of a shard's nodes

// BundleOptions connect a node to the bundles of its shards. Only Tight may be nil.
type BundleOptions struct {
	Store *bundles.Store
	// Named reads the names of the bundles that a shard's state needs from the head of that state.
	Named func(state io.Reader) ([]bundles.Name, error)
	// Full reports whether the free disk space is below the reserve, and Scarce whether it is below
	// half of the reserve. They must not block.
	Full, Scarce func() bool
	// Tight reports whether the disk has no room to keep the log for other nodes. It must not block.
	Tight func() bool
	// Crowded reports whether the disk takes additions only if as much data goes. It must not block.
	Crowded func() bool
}

// bundledShard manages the bundles of one shard on this node.
type bundledShard struct {
	node      *Node
	id        uint16
	files     *bundles.Store
	group     *group.Group
	log       *store.GroupLog
	snapshots *store.Snapshots
	transport *peer.Transport
	evictor   evictor

	moved    atomic.Uint64 // index of the note store.Moved, 0 without one
	unhealed int64         // Node.unhealed at the last tendDamage; owned by exchangeAll

	emptied    atomic.Uint64 // result of extent after the last release
	asks       atomic.Bool   // an unborn replica asks for a snapshot
	wanted     atomic.Uint64 // index of the snapshot that awaitMemory has last asked for
	orphaned   time.Time     // when it began to wait for its parent; owned by exchangeAll
	complained time.Time     // when saveAfterSplit last logged a failure

	tidying, trimming, saving, recovering, yielding atomic.Bool // see chore

	pinLock  chan struct{}                 // semaphore for changes of durable, incoming and their notes
	durable  atomic.Pointer[pinnedBundles] // bundles of the newest snapshot
	incoming atomic.Pointer[pinnedBundles] // bundles of a snapshot that a leader is about to send, or nil

	mu        sync.Mutex          // guards the fields below
	gathering *gatherPass         // the newest pass of a leader, nil before the first
	transfers map[string]*catchUp // on a leader, by follower
}

// pinnedBundles keeps the bundles of a snapshot from being deleted. It is immutable.
type pinnedBundles struct {
	index   uint64 // index of the snapshot
	names   []bundles.Name
	release func()
}

// open reads the shard's notes, and opens its group.
func (s *bundledShard) open(o group.Options) (*group.Group, error) {
	n := s.node
	s.files, s.pinLock, s.transfers = n.options.Bundles.Store, make(chan struct{}, 1), map[string]*catchUp{}
	s.evictor.shard = s
	moved, _, err := store.Moved.Load(n.options.FS, n.options.Dir, s.id)
	if err != nil {
		return nil, err
	}
	s.moved.Store(moved)
	s.loadIncoming()
	if err := s.pinDurable(); err != nil {
		return nil, err
	}
	s.snapshots.AfterCommit(s.pinDurable)
	o.Peers, o.Released, o.Unloaded = bundlesFirst{s.transport, s}, s.released, o.Unloaded || s.released(s.snapshotIndex())
	if s.group, err = group.Open(o); err != nil {
		return nil, err
	}
	s.transport.UseFollower(&throttledFollower{Group: s.group, shard: s})
	n.bundled[s.id] = s
	return s.group, nil
}

func (s *bundledShard) snapshotIndex() uint64 {
	index, _ := s.log.SnapshotEnd()
	return index
}

// released reports whether the bundles of the snapshot at index were released.
func (s *bundledShard) released(index uint64) bool { return index > 0 && index <= s.moved.Load() }

// snapshotBundles returns the index of the newest snapshot, and the bundles that it keeps.
func (s *bundledShard) snapshotBundles() (index uint64, names []bundles.Name, err error) {
	meta, r, err := s.snapshots.ReadNewest()
	if err != nil || meta == nil {
		return 0, nil, err
	}
	defer func() { _ = r.Close() }() // it was only read
	if s.released(meta.Index) {
		return meta.Index, nil, nil
	}
	if _, err = store.ReadPosition(r); err == nil {
		names, err = s.node.options.Bundles.Named(r)
	}
	if err != nil {
		return 0, nil, fmt.Errorf("snapshot %s: %w", meta.ID, err)
	}
	return meta.Index, names, nil
}

// pinDurable pins the bundles of the newest snapshot instead of those of the one before. Until
// now they were pinned by the snapshot's image, or as incoming.
func (s *bundledShard) pinDurable() error {
	s.pinLock <- struct{}{}
	defer func() { <-s.pinLock }()
	index, names, err := s.snapshotBundles()
	if err != nil {
		return err
	}
	s.replacePin(&s.durable, index, names)
	s.files.Expect(slices.Values(names))
	return nil
}

// replacePin pins the given bundles, and unpins those that the same field pinned before.
func (s *bundledShard) replacePin(place *atomic.Pointer[pinnedBundles], index uint64, names []bundles.Name) {
	if old := place.Swap(&pinnedBundles{index, names, s.files.Hold(names)}); old != nil {
		old.release()
	}
}

// bundledShards returns the bundledShard of each open shard.
func (n *Node) bundledShards() []*bundledShard {
	if n.options.Bundles == nil {
		return nil
	}
	return n.bundled[shardGroup:n.ids()]
}

// tendBundles starts the work that is due. exchangeAll calls it, so it must not wait.
func (n *Node) tendBundles() {
	for _, s := range n.bundledShards() {
		s.tendSplit()
		s.tendDamage()
		s.tendLack()
		s.tendTransfers()
		away := s.away()
		if s.incoming.Load() != nil || away && s.hasData() || !away && s.moved.Load() > 0 {
			s.chore(&s.tidying, func() { s.tidy(away) })
		}
	}
}

// chore runs do on a goroutine, unless the previous chore with that flag still runs.
func (s *bundledShard) chore(runs *atomic.Bool, do func()) {
	if runs.CompareAndSwap(false, true) {
		s.node.running.Go(func() {
			defer runs.Store(false)
			do()
		})
	}
}

// away reports whether the shard has been moved off this node. A leader reports its members only
// between membership changes, so a reported removal is committed.
func (s *bundledShard) away() bool {
	n, self := s.node, s.node.identity.NodeID
	p := n.host.committed.Load().shard(s.id)
	if p == nil || !n.current.Load() || slices.Contains(p.Replicas, self) {
		return false
	}
	servers := n.serversOf(s.id)
	return len(servers) > 0 && !slices.ContainsFunc(servers, func(sv server) bool { return sv.ID == self })
}

// tidy releases the bundles and notes that the shard no longer needs.
func (s *bundledShard) tidy(away bool) {
	o, index := &s.node.options, s.durable.Load().index
	s.pinLock <- struct{}{} // an eviction may be replacing the note
	if moved := s.moved.Load(); moved > 0 && index > moved {
		store.Moved.Remove(o.FS, o.Dir, s.id)
		s.moved.Store(0)
	}
	<-s.pinLock
	s.dropIncoming(index, away)
	if away && s.hasData() && !s.damagedElsewhere() {
		s.group.IfUnloaded(s.release)
	}
}

// damagedElsewhere reports whether one of the shard's nodes looks for a bundle. This node may have
// the last good copy.
func (s *bundledShard) damagedElsewhere() bool {
	return slices.ContainsFunc(s.node.serversOf(s.id), func(sv server) bool { return s.node.watch.said(sv.ID).Damaged })
}

// extent returns a number that changes whenever the replica gets an entry or a snapshot.
func (s *bundledShard) extent() uint64 { return s.group.Raft().LastIndex() + s.snapshotIndex() }

// hasData reports whether release may free something. It returns false below splitLevel, because
// older programs could not open the directory after a release.
func (s *bundledShard) hasData() bool {
	return s.extent() != s.emptied.Load() && s.node.host.committed.Load().Level >= splitLevel
}

// release gives up the bundles, the state and the committed entries of a shard that has moved away.
// The note comes first: after a restart, the node must not take the snapshot for complete.
func (s *bundledShard) release(committed uint64) {
	n, snapshot := s.node, s.durable.Load()
	index := max(snapshot.index, committed, s.moved.Load())
	if !s.away() || index == 0 {
		return
	}
	if index > s.moved.Load() || s.evictor.noted() {
		if err := store.Moved.Save(n.options.FS, n.options.Dir, s.id, index, nil); err != nil {
			n.fatal(fmt.Errorf("group %d: %w", s.id, err)) // the note may be on the disk or not
			return
		}
		s.moved.Store(index)
		n.logger.Info("the shard has moved away, so its data is deleted here", "group", s.id, "bundles", len(snapshot.names))
	}
	// A disk failure stops the node. Any other error means that there is a newer snapshot.
	if s.log.Hollow(index) == nil {
		s.emptied.Store(s.extent())
	}
}
