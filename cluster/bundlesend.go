package cluster

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/peer"
)

// Before a leader sends a snapshot, the follower fetches the bundles that it lacks: that is a pass.
// A long pass outlasts the log, so its snapshot is not sent. Raft then tries a newer one, whose
// pass fetches only the bundles that were made meanwhile. From the last pass on, the leader keeps
// its log until the follower has caught up. It does so for a snapshot without bundles too.
const (
	// fewBundles is the number of missing bundles up to which a pass counts as the last one.
	fewBundles = 64
	// keepFor is how long the log is kept for a follower that makes no progress.
	keepFor = 30 * time.Second
)

var (
	errOutdated     = errors.New("a newer snapshot has replaced this one")
	errTransferRuns = errors.New("another snapshot is on its way to this node")
)

// catchUp is a leader's record of a follower that catches up. bundledShard.mu guards it.
type catchUp struct {
	busy   bool           // a pass or a snapshot is under way
	pass   uint64         // see gatherRequest
	names  []bundles.Name // bundles of that pass; nil when it is over
	lacked int64          // bundles that the previous complete pass had to fetch; 0: none
	keep   uint64         // the log is kept from this entry on; 0: not at all
	goal   uint64         // the log's last entry at the previous check
	active time.Time      // time of the last progress
	warned time.Time      // when a failure was last logged
}

// lastPass reports whether the log should be kept during a pass: if the pass is short, or if passes
// have stopped getting much shorter.
func lastPass(lacked, before int64) bool {
	return lacked <= fewBundles || before > 0 && lacked > before*3/4
}

// bundlesFirst is a transport that sends a snapshot only after its bundles.
type bundlesFirst struct {
	*peer.Transport
	shard *bundledShard
}

// InstallSnapshot implements raft.Transport. Raft calls it on its replication goroutine for the
// follower, and sends heartbeats on another one.
func (b bundlesFirst) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	s := b.shard
	snapshot := s.durable.Load()
	index, names := snapshot.index, snapshot.names
	switch {
	case index != args.LastLogIndex:
		return errOutdated
	case s.released(index):
		return group.ErrReleased
	}
	t := s.beginTransfer(string(id))
	if t == nil {
		return errTransferRuns
	}
	defer s.endTransfer(t)
	if len(names) == 0 {
		// The transport reads only once it has a connection, so no log is kept for a dead node.
		keep := sync.OnceFunc(func() { s.change(func() { t.keep = index }) })
		err := b.Transport.InstallSnapshot(id, target, args, resp, watchedReader{data, func() error {
			keep()
			return s.stillKept(t)
		}})
		if err != nil {
			s.change(func() { t.keep = 0 })
		}
		return err
	}
	if err := s.pass(t, id, args.Term, index, names); err != nil {
		return err
	}
	s.change(func() { t.keep = index })
	if first, _ := s.log.FirstIndex(); index < first && index != s.snapshotIndex() {
		s.change(func() { t.keep = 0 })
		return errOutdated
	}
	return b.Transport.InstallSnapshot(id, target, args, resp, watchedReader{data, func() error { return s.stillKept(t) }})
}

// watchedReader calls a function before each read, and fails with its error.
type watchedReader struct {
	io.Reader
	before func() error
}

func (r watchedReader) Read(p []byte) (int, error) {
	if err := r.before(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// change calls f with mu held, and tells the log which entries the transfers need now.
func (s *bundledShard) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	var keep uint64
	for _, t := range s.transfers {
		if t.keep > 0 && (keep == 0 || t.keep < keep) {
			keep = t.keep
		}
	}
	s.log.Keep(keep)
}

// beginTransfer marks the record of a follower as busy. It returns nil if it is busy already.
func (s *bundledShard) beginTransfer(id string) *catchUp {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.transfers[id] == nil {
		s.transfers[id] = &catchUp{}
	}
	t := s.transfers[id]
	if t.busy {
		return nil
	}
	t.busy = true
	return t
}

func (s *bundledShard) endTransfer(t *catchUp) {
	s.change(func() { t.busy, t.names, t.active = false, nil, time.Now() })
}

func (s *bundledShard) namesOfPass(pass uint64) []bundles.Name {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.transfers {
		if t.pass == pass {
			return t.names
		}
	}
	return nil
}

// pass has a follower fetch the bundles of the newest snapshot, whose index is given. It returns
// nil once the follower has them all.
func (s *bundledShard) pass(t *catchUp, id raft.ServerID, term, index uint64, names []bundles.Name) error {
	// Wait for a node that is down, without pinning anything. An error would make Raft back off
	// longer and longer.
	for began := time.Now(); !s.node.alive(string(id)); {
		if time.Since(began) > keepFor && s.snapshotIndex() != index || !s.transport.Replicates(id, term) || !s.node.pause(requestAgain) {
			return peer.ErrTimeout
		}
	}
	defer s.files.Hold(names)()
	if s.snapshotIndex() != index {
		return errOutdated // its bundles may have been deleted before they were pinned
	}
	q := gatherRequest{Group: s.id, Index: index, Pass: rand.Uint64()}
	s.change(func() { t.pass, t.names, t.keep = q.Pass, names, index })
	err := s.awaitPass(t, id, term, q)
	if err == nil {
		return nil
	}
	var warn bool
	s.change(func() {
		t.keep = 0
		warn = time.Since(t.warned) > time.Minute
		if warn {
			t.warned = time.Now()
		}
	})
	if warn && s.node.ctx.Err() == nil && s.transport.Replicates(id, term) {
		s.node.logger.Warn("a node cannot fetch the bundles of a snapshot yet", "group", s.id, "node", string(id), "error", err)
	}
	return err
}

// awaitPass asks the follower until its pass is over.
func (s *bundledShard) awaitPass(t *catchUp, id raft.ServerID, term uint64, q gatherRequest) error {
	n := s.node
	for heard := time.Now(); s.transport.Replicates(id, term); {
		ctx, cancel := context.WithTimeout(n.ctx, answerWithin)
		progress, err := ask[gatherProgress](ctx, n, string(id), callGather, q)
		cancel()
		switch {
		case err != nil:
			if time.Since(heard) > gatherSilence || !n.pause(requestAgain) {
				return err
			}
		case progress.Failed != "":
			return errors.New(progress.Failed)
		case progress.Done:
			s.change(func() { t.lacked = progress.Lacked })
			return nil
		default:
			heard = time.Now()
			s.change(func() {
				if !lastPass(progress.Lacked, t.lacked) {
					t.keep = 0
				}
			})
		}
	}
	return raft.ErrNotLeader
}

// pause waits, and reports whether the node still runs.
func (n *Node) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-n.ctx.Done():
		return false
	}
}

// tendTransfers moves the kept part of the log along with the followers that catch up, and drops it
// when they have caught up or make no progress. A tight disk keeps no log before the snapshot.
func (s *bundledShard) tendTransfers() {
	tight := s.diskTight()
	trail := int64(0)
	if tight {
		trail = tightTrailBytes / int64(len(s.node.bundledShards()))
	}
	s.log.LimitTrail(trail)
	freed := false
	s.change(func() {
		for id, t := range s.transfers {
			if tight && t.keep > 0 && t.keep < s.durable.Load().index {
				s.giveUp(id, t)
			}
			synced := s.group.SyncedBy(raft.ServerID(id))
			caughtUp := t.goal > 0 && synced >= t.goal
			if caughtUp { // also after a transfer that was given up
				s.node.outrun.Delete(replicaKey{s.id, id})
			}
			switch {
			case t.busy:
			case t.keep > 0 && caughtUp, time.Since(t.active) > keepFor:
				delete(s.transfers, id)
				s.node.outrun.Delete(replicaKey{s.id, id})
				freed = true
			case t.keep > 0 && synced > t.keep:
				t.keep, t.active = synced, time.Now()
			}
			t.goal = s.group.Raft().LastIndex()
		}
	})
	if tight || freed && s.group.Leads() {
		// An idle shard would keep the entries until its next snapshot. A failure ends the node.
		s.chore(&s.trimming, func() {
			_ = s.log.DeleteRange(1, min(s.group.Status().SnapshotIndex, s.group.Raft().AppliedIndex()))
		})
	}
}
