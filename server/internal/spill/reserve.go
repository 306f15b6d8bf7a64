package spill

import (
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// ErrReserve is the reply, while disk space is short, to the commands that maxmemory would refuse.
const ErrReserve resp.Error = "OOM command not allowed when free disk space < 'stream-disk-reserve'." + oom.Quote

// autoReserve returns the default reserve. usable is the free space plus the server's own files,
// which is less than the volume if others share it.
func autoReserve(usable, snapshots int64) int64 { return min(1<<30+2*snapshots, usable/8+snapshots) }

// reserve is the result of the last check of the free disk space.
type reserve struct {
	full   atomic.Bool // less than the reserve is free
	scarce atomic.Bool // less than half of it is free
	bytes  atomic.Int64

	// After the reserve is reached, workers may still add their results until half of it is spent.
	// The growth of the data counts too, because a leader does not know the free space of its
	// followers.
	reached   bool  // on this node, or on nodes that a shard needs for its majority
	dataBytes int64 // size of the state and the bundles when the reserve was reached
	spent     bool

	near bool // less than twice the reserve is free
}

// Full reports whether this node has bundles, and less free disk space than its reserve. Any
// goroutine may call it.
func (s *Spiller) Full() bool { return s.reserve.full.Load() }

// Scarce is like Full, for half of the reserve.
func (s *Spiller) Scarce() bool { return s.reserve.scarce.Load() }

// Reserve returns the size of the reserve, 0 without bundles. Any goroutine may call it.
func (s *Spiller) Reserve() int64 { return s.reserve.bytes.Load() }

// roomToRewrite reports whether the disk has room for a rewrite. Rewrites may use a part of the
// reserve, because they free more than they write.
func (s *Spiller) roomToRewrite() bool { return !s.Scarce() }

func (s *Spiller) freeSpace() (free int64, ok bool) {
	if s.options.FreeSpace == nil {
		return 0, false
	}
	return s.options.FreeSpace()
}

func (s *Spiller) snapshotBytes() (n int64) {
	for _, sh := range s.host.Shards() {
		n += sh.SnapshotBytes()
	}
	return n
}

// reserveBytes returns the reserve in force, and the default one.
func (s *Spiller) reserveBytes(free int64) (wanted, auto int64) {
	snapshots := s.snapshotBytes()
	auto = autoReserve(free+s.store.Stats().FileBytes+s.host.Shards()[0].LogBytes()+snapshots, snapshots)
	if n := s.options.Settings.StreamDiskReserve(); n != settings.Auto {
		return n, auto
	}
	return auto, auto
}

func (s *Spiller) atReserve(sh *shard.Shard) bool { return s.Full() || s.host.PeersLackRoom(sh) }

// WantedBytes returns how many bytes of bundles should go, so that the reserve refuses no write.
func (s *Spiller) WantedBytes() int64 {
	if !s.reserve.near && !s.reserve.reached {
		return 0
	}
	return max(s.Reserve(), s.store.Stats().FileBytes/16)
}

// ReserveSpent reports whether the results of workers get ErrReserve too.
func (s *Spiller) ReserveSpent() bool { return s.reserve.spent }

// checkReserve compares the free disk space with the reserve.
func (s *Spiller) checkReserve(hasBundles bool) {
	free, known := s.freeSpace()
	wanted, auto := s.reserveBytes(free)
	if hasBundles {
		s.reserve.bytes.Store(wanted)
	} else {
		s.reserve.bytes.Store(0)
	}
	full := hasBundles && known && free < wanted
	s.reserve.near = hasBundles && known && free/2 < wanted
	s.reserve.scarce.Store(full && free < wanted/2)
	switch was := s.reserve.full.Swap(full); {
	case full && !was:
		s.options.Logger.Warn("free disk space is below stream-disk-reserve: "+
			"commands that add data are refused; trim streams or enlarge the disk",
			"free", free, "reserve", wanted)
	case was && !full:
		s.options.Logger.Info("stream-disk-reserve no longer refuses commands", "free", free, "reserve", wanted)
	}
	r, data := &s.reserve, s.host.StateBytes()+s.store.Stats().FileBytes
	if !r.reached {
		r.dataBytes = data
	}
	r.reached = slices.ContainsFunc(s.host.Shards(), s.atReserve)
	r.spent = full && free < min(wanted, auto)/2 || r.reached && data-r.dataBytes > wanted/2
	if r.reached {
		s.options.Memory.AlsoRefuse(s.refuses)
	} else {
		s.options.Memory.AlsoRefuse(nil)
	}
}

// refuses returns the error for commands that add data to m, nil if the disks have room.
func (s *Spiller) refuses(m *machine.Machine) error {
	for _, sh := range s.host.Shards() {
		if sh.Machine == m && s.atReserve(sh) {
			return ErrReserve
		}
	}
	if err := s.store.WriteError(); err != nil && s.budget.behind {
		return resp.Error("MISCONF stream-memory is used up, and bundles cannot be written: " + err.Error()).Safe()
	}
	return nil
}
