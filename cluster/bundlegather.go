package cluster

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
)

const (
	// fetchers is how many bundles of a shard are fetched at a time.
	fetchers = 4
	// gatherPoll is how long the answer to callGather waits for the end of the pass.
	gatherPoll = 250 * time.Millisecond
	// gatherSilence is the timeout after which either side ends a pass if it has not heard from the
	// other.
	gatherSilence = 10 * time.Second
)

// gatherRequest is the request of callGather. The leader repeats it until the pass is over.
type gatherRequest struct {
	Group uint16 `json:"group"`
	Index uint64 `json:"index"` // index of the snapshot
	Pass  uint64 `json:"pass"`  // random
}

// gatherProgress is the response to a gatherRequest.
type gatherProgress struct {
	Lacked int64  `json:"lacked,omitempty"` // bundles that the follower lacked when the pass began
	Done   bool   `json:"done,omitempty"`
	Failed string `json:"failed,omitempty"`
}

// gatherPass is one pass over the bundles of a snapshot, on the follower.
type gatherPass struct {
	gatherRequest
	leader  string
	began   time.Time
	cancel  context.CancelFunc
	silence *time.Timer // calls cancel
	done    chan struct{}
	err     error // set before done is closed

	lacked, fetched, bytes atomic.Int64
}

// takeGather answers callGather.
func (n *Node) takeGather(ctx context.Context, from string, payload []byte) ([]byte, error) {
	var q gatherRequest
	if err := json.Unmarshal(payload, &q); err != nil {
		return nil, err
	}
	if n.group(q.Group) == nil || n.bundled[q.Group] == nil {
		return nil, peer.ErrNoGroup
	}
	s := n.bundled[q.Group]
	// Raft knows of no other leader while it installs a snapshot. So this check keeps the bundles
	// of that snapshot pinned.
	if _, leader := s.group.Raft().LeaderWithID(); string(leader) != from {
		return nil, fmt.Errorf("node %s is not known here as the leader of group %d", from, q.Group)
	}
	g := s.gatheringFor(from, q)
	var answer gatherProgress
	select {
	case <-g.done:
		answer.Done = g.err == nil
		if !answer.Done {
			answer.Failed = g.err.Error()
		}
	case <-time.After(gatherPoll):
	case <-ctx.Done():
	}
	answer.Lacked = g.lacked.Load()
	return json.Marshal(answer)
}

// gatheringFor returns the pass that a leader asks about. A new pass replaces the previous one.
func (s *bundledShard) gatheringFor(leader string, q gatherRequest) *gatherPass {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.gathering
	if before != nil && before.gatherRequest == q {
		before.silence.Reset(gatherSilence)
		return before
	}
	ctx, cancel := context.WithCancel(s.node.ctx)
	g := &gatherPass{
		gatherRequest: q, leader: leader, began: time.Now(),
		cancel: cancel, silence: time.AfterFunc(gatherSilence, cancel), done: make(chan struct{}),
	}
	s.gathering = g
	s.node.running.Go(func() {
		defer close(g.done)
		defer cancel()
		if before != nil {
			before.cancel()
			<-before.done
		}
		g.err = s.gather(ctx, g)
	})
	return g
}

// gather makes the bundles of a leader's snapshot durable on this node.
func (s *bundledShard) gather(ctx context.Context, g *gatherPass) error {
	n := s.node
	var list []byte
	f := n.newFetcher()
	err := f.fetch(ctx, g.leader, binary.LittleEndian.AppendUint64(nil, g.Pass), func(r io.Reader) (err error) {
		list, err = io.ReadAll(r)
		return err
	})
	f.close()
	if err != nil {
		return fmt.Errorf("fetch the list of bundles: %w", err)
	}
	names, err := s.pinIncoming(g.Index, list)
	if err != nil {
		return err
	}
	lacking := slices.DeleteFunc(slices.Clone(names), s.files.Has)
	g.lacked.Store(int64(len(lacking)))
	if len(lacking) > 0 {
		began := time.Now()
		n.logger.Info("fetching the bundles of a snapshot", "group", s.id, "lacking", len(lacking), "of", len(names))
		err = s.evictor.fetch(ctx, g, lacking)
		n.logger.Info("fetched bundles", "group", s.id, "bundles", g.fetched.Load(), "bytes", g.bytes.Load(),
			"took", time.Since(began).Round(time.Millisecond))
	}
	if err != nil {
		return err
	}
	return s.files.Wait(ctx, slices.Values(names)) // this node may still be writing some of its own
}

// fetchAll fetches bundles on several connections, until the first error.
func (s *bundledShard) fetchAll(ctx context.Context, g *gatherPass, names []bundles.Name) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var taken atomic.Int64
	var all sync.WaitGroup
	for range min(fetchers, len(names)) {
		all.Go(func() {
			f := s.node.newFetcher()
			defer f.close()
			for i := taken.Add(1) - 1; i < int64(len(names)) && ctx.Err() == nil; i = taken.Add(1) - 1 {
				if err := s.fetchOne(ctx, g, f, names[i]); err != nil {
					fail(fmt.Errorf("bundle %s: %w", names[i], err))
				}
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// fetchOne fetches a bundle from the leader, or else from any node. If no live node has the bundle,
// it counts as damaged here too, and the pass goes on. The majority may need this replica, even to
// drop the damaged entries.
func (s *bundledShard) fetchOne(ctx context.Context, g *gatherPass, f fetcher, name bundles.Name) error {
	// A transfer may use a part of the reserve, because the leader may have filled its own disk up to it.
	if s.node.options.Bundles.Scarce() {
		return errNoRoom
	}
	if err := s.node.diskReady(); err != nil {
		return err
	}
	err := f.from(ctx, g.leader, name)
	// A node that has just started may not have heard yet of the member with a good copy.
	for n := s.node; errors.Is(err, peer.ErrNoFile); {
		state := n.host.committed.Load()
		last := state.find(n.identity.NodeID) != nil && n.livenessKnown(state) || time.Since(g.began) > healWithin
		if err = f.fromAny(ctx, name); last || !errors.Is(err, peer.ErrNoFile) || ctx.Err() != nil || !n.pause(requestAgain) {
			break
		}
	}
	if errors.Is(err, peer.ErrNoFile) {
		return nil
	}
	if err == nil {
		g.fetched.Add(1)
		g.bytes.Add(s.files.FileBytes(name))
	}
	return err
}

// pinIncoming pins the bundles of the next snapshot instead of those of an earlier pass.
func (s *bundledShard) pinIncoming(index uint64, list []byte) ([]bundles.Name, error) {
	names, err := splitNames(list)
	if err != nil {
		return nil, err
	}
	s.pinLock <- struct{}{}
	defer func() { <-s.pinLock }()
	s.replacePin(&s.incoming, index, names)
	o := &s.node.options
	return names, store.Incoming.Save(o.FS, o.Dir, s.id, index, list)
}

// loadIncoming pins the bundles of a transfer that a restart has interrupted.
func (s *bundledShard) loadIncoming() {
	n := s.node
	index, list, err := store.Incoming.Load(n.options.FS, n.options.Dir, s.id)
	var names []bundles.Name
	if err == nil {
		names, err = splitNames(list)
	}
	if err != nil {
		n.logger.Warn("an interrupted transfer of bundles may have to start over", "group", s.id, "error", err)
		store.Incoming.Remove(n.options.FS, n.options.Dir, s.id)
	} else if index > 0 {
		s.replacePin(&s.incoming, index, names)
	}
}

// dropIncoming unpins the incoming bundles if the snapshot at index has outdated them, or if the
// shard has moved away.
func (s *bundledShard) dropIncoming(index uint64, away bool) {
	s.pinLock <- struct{}{}
	defer func() { <-s.pinLock }()
	// A leader that has just added this node may ask before the node hears that it has the shard.
	away = away && time.Since(s.group.Raft().LastContact()) > gatherSilence
	if in := s.incoming.Load(); in != nil && (away || in.index <= index) {
		store.Incoming.Remove(s.node.options.FS, s.node.options.Dir, s.id)
		s.incoming.Store(nil)
		in.release()
	}
}
