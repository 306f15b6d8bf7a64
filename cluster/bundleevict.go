package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// A follower's snapshot pins its bundles until the leader's snapshot replaces it. If the disk has
// no room for both, the follower evicts its own:
//
//  1. It frees its state, and so has a group.Lack. Its term, vote and log stay.
//  2. It durably notes that its snapshot is released. The note is store.Moved, so that older
//     programs build no state from that snapshot either.
//  3. It unpins that snapshot's bundles. The next sweep deletes those that have no other pin, such
//     as that of the incoming snapshot, another shard or a backup.
//
// Any newer snapshot ends the wait, because a snapshot is stored only after its bundles. The next
// leader may have an older one than the awaited one.

// sweepWithin is how long a pass waits for the sweep that follows an eviction.
const sweepWithin = 5 * time.Second

// evictor frees the obsolete bundles of a replica that has no room to catch up.
type evictor struct {
	shard *bundledShard
	runs  atomic.Bool // see bundledShard.chore
}

func lacksSpace(err error) bool {
	return errors.Is(err, errNoRoom) || errors.Is(err, journal.ErrNoSpace) ||
		errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// fetch fetches the missing bundles of a pass, and evicts the replica's own if room runs out.
func (e *evictor) fetch(ctx context.Context, g *gatherPass, lacking []bundles.Name) error {
	s := e.shard
	err := s.fetchAll(ctx, g, lacking)
	if !lacksSpace(err) {
		return err
	}
	evicted, obstacle := e.evict(g.leader, g.Index)
	if obstacle != nil {
		return fmt.Errorf("%w; its old bundles stay: %w", err, obstacle)
	}
	for began := time.Now(); evicted && lacksSpace(err) && time.Since(began) < sweepWithin && s.node.pause(gatherPoll); {
		lacking = slices.DeleteFunc(lacking, s.files.Has)
		err = s.fetchAll(ctx, g, lacking)
	}
	return err
}

// SnapshotFailed makes room for the leader's next attempt, if the snapshot's own file did not fit.
// It does not wait.
func (f *throttledFollower) SnapshotFailed(leader string, index uint64, err error) {
	s := f.shard
	if !lacksSpace(err) {
		return
	}
	s.chore(&s.evictor.runs, func() {
		if _, current := f.Raft().LeaderWithID(); string(current) != leader {
			return
		}
		s.dropIncoming(index-1, false) // a snapshot without bundles has no pass to replace them
		if _, obstacle := s.evictor.evict(leader, index); obstacle != nil {
			s.node.logger.Debug("old bundles cannot make room for a snapshot", "group", s.id, "error", obstacle)
		}
	})
}

// evict gives up the replica's snapshot for the leader's, whose index is awaited. It reports
// whether it did. The error says what keeps the obsolete bundles, if there are any.
func (e *evictor) evict(leader string, awaited uint64) (evicted bool, err error) {
	s := e.shard
	own := s.durable.Load()
	obsolete := e.obsoleteBytes(own)
	if own.index >= awaited || obsolete == 0 {
		return false, nil
	}
	if err := e.obstacle(leader, awaited); err != nil {
		return false, err
	}
	s.group.Suspend(group.ErrReleased)
	s.group.IfUnloaded(func(uint64) { evicted, err = e.unpin(own, awaited) })
	if evicted {
		s.node.logger.Warn("the disk has no room for both old and new bundles: this replica deletes the old ones, "+
			"and neither serves nor leads until it has the leader's snapshot", "group", s.id, "snapshot", awaited, "bytes", obsolete)
	}
	return evicted, err
}

// obsoleteBytes returns the size of the bundles in own that the incoming snapshot does not name.
func (e *evictor) obsoleteBytes(own *pinnedBundles) (bytes int64) {
	needed := map[bundles.Name]bool{}
	if in := e.shard.incoming.Load(); in != nil {
		for _, name := range in.names {
			needed[name] = true
		}
	}
	for _, name := range own.names {
		if !needed[name] {
			bytes += e.shard.files.FileBytes(name)
		}
	}
	return bytes
}

// obstacle returns an error if another replica may depend on this one's snapshot. The leader does
// not: this node keeps all bundles that the leader's snapshot names.
func (e *evictor) obstacle(leader string, awaited uint64) error {
	s, n := e.shard, e.shard.node
	state := n.host.committed.Load()
	placed := state.shard(s.id)
	if placed == nil || !n.livenessKnown(state) {
		return errors.New("it has not heard of all nodes yet")
	}
	for _, child := range n.bundledShards() {
		if child.group.Unsaved() && child.group.Applied() > 0 {
			return fmt.Errorf("shard %d has no snapshot since its split", child.id)
		}
	}
	confirmed := s.group.Raft().LastIndex() >= awaited
	for _, id := range placed.Replicas {
		damaged := n.alive(id) && n.watch.said(id).Damaged
		if id != leader && id != n.identity.NodeID && mayNeedOldBundles(s.reportedBy(id), damaged, confirmed, awaited) {
			return fmt.Errorf("node %s has no sound copy of the shard either", id)
		}
	}
	return nil
}

// mayNeedOldBundles reports whether another follower's condition forbids an eviction. A follower
// that is down has the zero state. If this node has confirmed the awaited snapshot's entries, it
// may have their only copy besides the leader's. Otherwise a majority has stored them without it.
func mayNeedOldBundles(other groupState, damaged, confirmed bool, awaited uint64) bool {
	current := other.Applied > 0 && other.Commit >= awaited
	return !current && (damaged || other.Needs > 0 || confirmed)
}

// unpin releases the snapshot own, and reports false if another has replaced it. After an error the
// note may be on the disk or not. Both are safe, because no bundle is deleted.
func (e *evictor) unpin(own *pinnedBundles, awaited uint64) (bool, error) {
	s, o := e.shard, &e.shard.node.options
	s.pinLock <- struct{}{}
	defer func() { <-s.pinLock }()
	if s.durable.Load() != own || s.released(own.index) {
		return false, nil
	}
	body := binary.LittleEndian.AppendUint64(nil, awaited)
	if err := store.Moved.Save(o.FS, o.Dir, s.id, own.index, body); err != nil {
		return false, err
	}
	s.moved.Store(own.index)
	s.replacePin(&s.durable, own.index, nil)
	return true, nil
}

// noted reports whether the note store.Moved is that of an eviction.
func (e *evictor) noted() bool {
	o := &e.shard.node.options
	_, awaited, _ := store.Moved.Load(o.FS, o.Dir, e.shard.id)
	return len(awaited) > 0
}
