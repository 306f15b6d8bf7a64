package spill

import (
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

// delayedBytes returns the memory of a shard's delayed entries, if they may move to disk.
func (s *Spiller) delayedBytes(sh *shard.Shard) int64 {
	if s.movesDelayed(sh) {
		return sh.Machine.MovableDelayedBytes()
	}
	return 0
}

func (s *Spiller) movesDelayed(sh *shard.Shard) bool {
	return sh.Level >= machine.DelayedBundleLevel && (s.options.Settings.StreamMemory() != 0 || s.rules.eager)
}

// horizon returns the lowest id of the delayed entries that are not due soon.
func (s *Spiller) horizon() stream.ID {
	ms := s.host.NowMS()
	if !s.budget.exhausted {
		ms += s.rules.dueSoon.Milliseconds()
	}
	return stream.ID{MS: uint64(ms)}
}

// hasDelayedBundle reports whether enough of a stream's delayed entries are above the horizon.
func (r *rules) hasDelayedBundle(l *machine.LargeStream, horizon stream.ID, minBytes int64) bool {
	enough := max(min(l.DelayedBytes, r.bundleBytes)/4, minBytes/2)
	if r.eager {
		enough = 1
	}
	return l.Stream.MovableDelayedBytesFrom(horizon, 4*enough) >= enough
}

// nextDelayed returns the id at which the next bundle of delayed entries begins. Bundles sweep
// upwards over the due times again and again. So those of one sweep do not overlap, and together
// have about twice the entries that fit into the memory.
func (r *rules) nextDelayed(l *machine.LargeStream, horizon stream.ID) stream.ID {
	if horizon.Less(l.DelayedUpTo) && l.Stream.MovableDelayedBytesFrom(horizon, 2*r.bundleBytes) > r.bundleBytes &&
		l.Stream.MovableDelayedBytesFrom(l.DelayedUpTo, r.bundleBytes) >= r.bundleBytes/4 {
		return l.DelayedUpTo
	}
	return horizon
}

// bundleDelayed makes a bundle of the delayed entries of a chosen stream, and returns its size.
func (s *Spiller) bundleDelayed(sh *shard.Shard, c choice, o *machine.Object) int64 {
	op, before := &s.op, o.Stream.DelayedDiskBytes()
	op.Reset()
	op.Kind = machine.StreamBundle
	op.Flags = machine.BundleDelayed
	op.DB = c.db
	op.Key = []byte(c.key)
	op.N[machine.BundleMostBytes] = s.rules.bundleBytes
	op.IDs = append(op.IDs, s.rules.nextDelayed(o.Large(), s.horizon()))
	sh.ProposeBundle(op, s.host.NowMS())
	s.scan.wanted = true
	if o = sh.Machine.StreamAt(c.db, op.Key); o == nil {
		return 0
	}
	return o.Stream.DelayedDiskBytes() - before
}
