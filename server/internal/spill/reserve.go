package spill

import (
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// ErrReserve is the reply, while disk space is short, to the commands that maxmemory would refuse.
const ErrReserve resp.Error = "OOM command not allowed when free disk space < 'stream-disk-reserve'." + oom.Quote

// reserve is the result of the last check of the free disk space.
type reserve struct {
	full   atomic.Bool // less than the reserve is free
	scarce atomic.Bool // less than half of it is free
	near   atomic.Bool // the disk of this node is at least room.Crowded
	bytes  atomic.Int64

	stage     room.Stage
	own       room.Disk // without regard to other nodes
	bundled   bool      // the node has bundles
	excess    int64     // see room.Files.Excess
	dataBytes int64     // size of the state and the bundles when the stage became room.Full
	unseen    int64     // bytes of unwritten bundles at the check, and of arrivals and merges since
	starved   bool      // delayed entries have waited for disk space since the last scan began
}

// Full reports whether this node has less free disk space than its reserve. Any goroutine may
// call it.
func (s *Spiller) Full() bool { return s.reserve.full.Load() }

// Scarce is like Full, for half of the reserve.
func (s *Spiller) Scarce() bool { return s.reserve.scarce.Load() }

// NearReserve reports whether this node's disk is at least room.Crowded. Any goroutine may call it.
func (s *Spiller) NearReserve() bool { return s.reserve.near.Load() }

// Reserve returns the size of the reserve, 0 if none is kept. Any goroutine may call it.
func (s *Spiller) Reserve() int64 { return s.reserve.bytes.Load() }

// roomToRewrite reports whether the disk has room for a rewrite. Rewrites may use a part of the
// reserve, because they free more than they write.
func (s *Spiller) roomToRewrite() bool { return !s.Scarce() }

// Arrived counts delayed entries that have left their bundles. They take disk space a second time
// until those files can go.
func (s *Spiller) Arrived(bytes int64) { s.reserve.unseen += bytes }

// TakesArrivals reports whether the disks of a shard have room for more such entries.
func (s *Spiller) TakesArrivals(sh *shard.Shard) bool {
	r := &s.reserve
	takes := r.own.TakesArrivals(r.unseen) && (r.stage < room.Overfull || !s.atReserve(sh))
	r.starved = r.starved || !takes
	return takes
}

// roomToMerge reports whether a merge leaves room for the snapshot that frees its old files.
func (s *Spiller) roomToMerge() bool {
	disk := s.reserve.own
	disk.Free -= s.reserve.unseen
	return disk.Stage() < room.Overfull
}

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

// diskBudget returns the budget of these files with stream-disk-reserve.
func (s *Spiller) diskBudget(files *room.Files, hasBundles bool) room.Disk {
	d := files.Disk()
	if n := s.options.Settings.StreamDiskReserve(); n != settings.Auto {
		d.Reserve = n
	}
	if !hasBundles {
		d.Reserve = min(d.Reserve, d.DefaultReserve) // a larger setting is meant for bundles
		d.Lenient = !s.options.Replicated
	}
	return d
}

func (s *Spiller) atReserve(sh *shard.Shard) bool { return s.Full() || s.host.PeersLackRoom(sh) }

// paidFor reports whether finished entries pay for the additions to a shard that is at the reserve.
func (s *Spiller) paidFor(sh *shard.Shard) bool {
	return s.options.Payment.Covers() && (!s.host.PeersLackRoom(sh) || s.host.PeersCrowded(sh))
}

// Stage returns the stage of this node's disk, or of those that a shard needs for its majority.
func (s *Spiller) Stage() room.Stage { return s.reserve.stage }

// LendsToRecords reports whether room.Records may use a part of the reserve. A single server has
// none to spare, and with bundles the backlog is in streams.
func (s *Spiller) LendsToRecords() bool { return s.options.Replicated && !s.reserve.bundled }

// checkReserve compares the free disk space with the reserve.
func (s *Spiller) checkReserve(hasBundles bool) {
	files, known := s.measureFiles()
	disk := s.diskBudget(&files, hasBundles)
	if disk.Lenient && disk.Free < disk.Reserve {
		disk.Jobs = s.countJobs()
	}
	percentage, _ := s.options.Settings.AutoRewrite()
	logged := s.host.Shards()[0].Logged()
	disk.Guarded = known && (hasBundles || s.options.Replicated || logged && percentage != 0 && files.WorthGuarding())
	s.reserve.bundled = hasBundles
	if disk.Guarded {
		s.reserve.bytes.Store(disk.Floor())
		s.reserve.excess = files.Excess()
	} else {
		s.reserve.bytes.Store(0)
		s.reserve.excess = 0
	}
	s.reserve.own = disk
	s.reserve.unseen = s.store.PendingBytes()
	free, wanted := disk.Free, disk.Floor()
	full := disk.Below(wanted)
	s.reserve.near.Store(disk.Stage() >= room.Crowded)
	s.reserve.scarce.Store(disk.Below(wanted / 2))
	switch was := s.reserve.full.Swap(full); {
	case full && !was:
		s.options.Logger.Warn("free disk space is below stream-disk-reserve: "+
			"commands that add data are refused; trim streams or enlarge the disk",
			"free", free, "reserve", wanted)
	case was && !full:
		s.options.Logger.Info("stream-disk-reserve no longer refuses commands", "free", free, "reserve", wanted)
	}
	r, data := &s.reserve, s.host.StateBytes()+s.store.Stats().FileBytes
	if r.stage < room.Full {
		r.dataBytes = data
	}
	disk.PeersFull = slices.ContainsFunc(s.host.Shards(), s.host.PeersLackRoom)
	disk.Grown = data - r.dataBytes
	r.stage = disk.Stage()
	outlook := s.outlook(files, disk)
	s.options.Payment.Outlook = outlook
	if s.options.Tight != nil { // the old log must not stay beside a snapshot that has grown, either
		s.options.Tight(room.OldLog.OnDisk(r.own.Stage()) == room.Stops || outlook.Later.Below(outlook.Later.Reserve+files.Log))
	}
	if r.stage >= room.Full {
		s.options.Memory.AlsoRefuse(s.refuses)
	} else {
		s.options.Memory.AlsoRefuse(nil)
	}
}

// outlook completes a measurement for room.Payment.
func (s *Spiller) outlook(files room.Files, disk room.Disk) room.Outlook {
	after := files.AfterSnapshots(min(s.sweeps.reclaimable, files.Bundles))
	then := s.diskBudget(&after, s.reserve.bundled)
	then.Guarded = disk.Guarded
	if !then.Lenient {
		then.Free -= min(then.Margin, then.Reserve) / 2 // some log and unused bundles outlast a snapshot
	}
	state, unwritten := s.host.StateBytes(), s.store.PendingBytes()
	return room.Outlook{
		Files: files, Disk: disk, Later: then, State: state, Data: state + after.Bundles + unwritten, Unwritten: unwritten,
		PeersCrowded: slices.ContainsFunc(s.host.Shards(), s.host.PeersCrowded),
	}
}

// refuses returns the error for commands that add data to m, nil if the disks have room.
func (s *Spiller) refuses(m *machine.Machine) error {
	for _, sh := range s.host.Shards() {
		if sh.Machine == m && s.atReserve(sh) && !s.paidFor(sh) {
			return ErrReserve
		}
	}
	if err := s.store.WriteError(); err != nil && s.budget.behind {
		return resp.Error("MISCONF stream-memory is used up, and bundles cannot be written: " + err.Error()).Safe()
	}
	return nil
}
