package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// bundleOpBytes is more than an op about bundles takes in a frame, unless its key is very long.
const bundleOpBytes = 64 << 10

// MayBundle reports whether this node may log ops that make or rewrite bundles. They change no
// data, so a shard that follows a source logs them too.
func (s *Shard) MayBundle() bool { return s.Logged() && s.MayRewrite() }

// MayRewrite is MayBundle for a purge, which a server without a log needs too.
func (s *Shard) MayRewrite() bool {
	return s.Leads() && s.Level >= machine.BundleLevel && !s.Held && s.Writable() == nil &&
		!s.Halted() && (!s.ShortOfRoom() || s.Fits(bundleOpBytes) == nil)
}

// ProposeBundle proposes an op that makes or rewrites a bundle. Its key does not count as changed.
func (s *Shard) ProposeBundle(op *machine.Op, nowMS int64) {
	changed := s.Changed
	s.Changed = nil
	defer func() { s.Changed = changed }()
	s.Propose(op, nil, nowMS)
}

// KnowsBundles reports whether the machine and the pins in the store together name all bundles that
// the shard needs. It is false before Join, and while another state is being built.
func (s *Shard) KnowsBundles() bool {
	return s.building == 0 && (s.joining == nil || s.joining.joined.Load() != nil)
}

// A replay may create as many bytes of unwritten bundles as the cache has, within these bounds.
const minUnwritten, maxUnwritten = 2 << 20, 32 << 20

// AwaitWriter blocks while too many bundles wait to be written. It does not wait for a disk that
// fails, because only later ops can free space. store may be nil.
func AwaitWriter(store *bundles.Store) {
	if store != nil && store.PendingBytes() > minUnwritten && store.WriteError() == nil {
		limit := min(max(store.CacheBytes(), minUnwritten), maxUnwritten)
		_ = store.WaitBelow(context.Background(), limit) // the store logs an error, and tries again
	}
}

// PaceReplica makes a replica wait for the garbage collector and the writer of bundles. It runs
// without the lock. If the disk fails, it returns a journal.LackError, because the leader continues
// and the unwritten bundles would fill the memory.
func (s *Shard) PaceReplica() error {
	collector.Await()
	AwaitWriter(s.bundles)
	if s.bundles == nil || s.bundles.PendingBytes() <= maxUnwritten {
		return nil
	}
	if err := s.bundles.WaitBelow(context.Background(), maxUnwritten); err != nil {
		return &journal.LackError{Cause: fmt.Errorf("bundles cannot be written: %w", err)}
	}
	return nil
}

// replicaState is a state that a Raft group builds. A damaged bundle is not fatal for it.
type replicaState struct {
	state
	shard *Shard
}

// Commit implements journal.State.
func (s replicaState) Commit(ops []byte) error {
	if err := s.shard.PaceReplica(); err != nil {
		return err
	}
	return asLack(bundles.Catch(func() error { return machine.ReplayIf(s.machine, ops, s.shard.RoomToReplay) }))
}

// asLack turns the error for a damaged bundle into a journal.LackError.
func asLack(err error) error {
	if damage, ok := errors.AsType[*bundles.DamageError](err); ok {
		return &journal.LackError{Bundle: damage.Name, Cause: err}
	}
	return err
}

// ReplaySource returns the Source for a machine that replays a log. It blocks on reads, and while
// the writer is behind. Replay under bundles.Catch.
func ReplaySource(store *bundles.Store) stream.Source { return replaySource{store.Source(), store} }

type replaySource struct {
	stream.Source
	store *bundles.Store
}

func (r replaySource) Keep(b *stream.Bundle) {
	r.store.Keep(b)
	AwaitWriter(r.store)
}

// Excerpt implements stream.ExcerptSource.
func (r replaySource) Excerpt(d *stream.Directory, n int, id stream.ID) *stream.Block {
	return r.store.Excerpt(d, n, id)
}

// forReplay gives m the ReplaySource, and returns m.
func (s *Shard) forReplay(m *machine.Machine) *machine.Machine {
	if s.bundles != nil {
		m.UseBundles(ReplaySource(s.bundles))
	}
	return m
}

// BundleHold pins the files that a snapshot names, so that no sweep deletes them. The zero value
// pins none.
type BundleHold struct {
	names   []stream.BundleName
	release func()
}

// Take pins the named bundles, unless h pins some already. store may be nil.
func (h *BundleHold) Take(store *bundles.Store, names []stream.BundleName) {
	if store != nil && h.release == nil && len(names) > 0 {
		h.names, h.release = names, store.Hold(names)
	}
}

// await blocks until the bundles are durable.
func (h *BundleHold) await(store *bundles.Store) error {
	if len(h.names) == 0 {
		return nil
	}
	return store.Wait(context.Background(), slices.Values(h.names))
}

func (h *BundleHold) end() {
	if h.release != nil {
		h.release()
	}
	*h = BundleHold{}
}
