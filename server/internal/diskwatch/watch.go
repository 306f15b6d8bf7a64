// Package diskwatch measures the disk of a node. It keeps the reserve, and begins the snapshots that
// free the log.
package diskwatch

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// ErrReserve is the reply, while disk space is short, to the commands that maxmemory would refuse.
const ErrReserve resp.Error = "OOM command not allowed when free disk space < 'stream-disk-reserve'." + oom.Quote

// Host is the server whose disk is watched.
type Host interface {
	Shards() []*shard.Shard
	Age() time.Duration
	StateBytes() int64
	// PeersLackRoom reports whether no majority of the nodes of sh is above its disk reserve.
	PeersLackRoom(sh *shard.Shard) bool
	// PeersCrowded reports whether sh has a majority with room only if its data does not grow.
	PeersCrowded(sh *shard.Shard) bool
}

// Options are what a Watch is built from.
type Options struct {
	Store      *bundles.Store
	Settings   *settings.Settings
	Logger     *slog.Logger
	Saving     func() <-chan struct{}       // identifies the snapshot that is being written; nil: none
	StartEarly func() bool                  // begins one, and reports whether it has
	FreeSpace  func() (free int64, ok bool) // of the data directory; nil: unknown
	Tight      func(bool)                   // is told whether room.OldLog has to go; may be nil
	Replicated bool                         // the server is a node of a cluster
}

// Watch has the result of the last check of the disk. The host's lock guards it, except for Own and
// the methods that only read it.
type Watch struct {
	Payment room.Payment

	host      Host
	options   Options
	own       atomic.Pointer[room.Disk]
	stage     room.Stage
	bundled   bool  // the node has bundles
	excess    int64 // see room.Files.Excess
	dataBytes int64 // size of the state and the bundles when the stage became room.Full
	turnover  turnover
}

// New returns a Watch, which restricts nothing until the first Check.
func New(host Host, o Options) *Watch {
	w := &Watch{host: host, options: o}
	w.own.Store(&room.Disk{})
	return w
}

// Own returns this node's disk, without regard to other nodes.
func (w *Watch) Own() room.Disk { return *w.own.Load() }

// Reserve returns the size of the reserve, 0 if none is kept.
func (w *Watch) Reserve() int64 {
	if !w.Own().Guarded {
		return 0
	}
	return w.Own().Floor()
}

// Full reports whether this node has less free disk space than its reserve.
func (w *Watch) Full() bool { return w.Own().Below(w.Reserve()) }

// Scarce is like Full, for half of the reserve.
func (w *Watch) Scarce() bool { return w.Own().Below(w.Reserve() / 2) }

// NearReserve reports whether this node's disk is at least room.Crowded.
func (w *Watch) NearReserve() bool { return w.Own().Stage() >= room.Crowded }

// TakesBundles reports whether the disks of a shard have room for another bundle.
func (w *Watch) TakesBundles(sh *shard.Shard) bool {
	return w.stage < room.Overfull || !w.atReserve(sh)
}

// diskBudget returns the budget of these files with stream-disk-reserve.
func (w *Watch) diskBudget(files *room.Files, hasBundles bool) room.Disk {
	d := files.Disk()
	if n := w.options.Settings.StreamDiskReserve(); n != settings.Auto {
		d.Reserve = n
	}
	if !hasBundles {
		d.Reserve = min(d.Reserve, d.DefaultReserve) // a larger setting is meant for bundles
		d.Lenient = !w.options.Replicated
	}
	return d
}

func (w *Watch) atReserve(sh *shard.Shard) bool { return w.Full() || w.host.PeersLackRoom(sh) }

// Stage returns the stage of this node's disk, or of those that a shard needs for its majority.
func (w *Watch) Stage() room.Stage { return w.stage }

// LendsToRecords reports whether room.Records may use a part of the reserve. A single server has
// none to spare, and with bundles the backlog is in streams.
func (w *Watch) LendsToRecords() bool { return w.options.Replicated && !w.bundled }

// Check compares the free disk space with the reserve. unused is the size of the bundles that the next
// snapshots free.
func (w *Watch) Check(hasBundles bool, unused int64) {
	files, known := w.measureFiles()
	disk := w.diskBudget(&files, hasBundles)
	if disk.Lenient && disk.Free < disk.Reserve {
		disk.Jobs = w.countJobs()
	}
	percentage, _ := w.options.Settings.AutoRewrite()
	logged := w.host.Shards()[0].Logged()
	disk.Guarded = known && (hasBundles || w.options.Replicated || logged && percentage != 0 && files.WorthGuarding())
	was := w.Full()
	w.own.Store(new(disk))
	w.bundled = hasBundles
	w.excess = files.Excess()
	switch full := w.Full(); {
	case full && !was:
		w.options.Logger.Warn("free disk space is below stream-disk-reserve: "+
			"commands that add data are refused; trim streams or enlarge the disk",
			"free", disk.Free, "reserve", disk.Floor())
	case was && !full:
		w.options.Logger.Info("stream-disk-reserve no longer refuses commands", "free", disk.Free, "reserve", disk.Floor())
	}
	data := w.host.StateBytes() + w.options.Store.Stats().FileBytes
	if w.stage < room.Full {
		w.dataBytes = data
	}
	disk.PeersFull = slices.ContainsFunc(w.host.Shards(), w.host.PeersLackRoom)
	disk.Grown = data - w.dataBytes
	w.stage = disk.Stage()
	outlook := w.outlook(files, disk, unused)
	w.Payment.Outlook = outlook
	if w.options.Tight != nil { // the old log must not stay beside a snapshot that has grown, either
		w.options.Tight(room.OldLog.OnDisk(w.Own().Stage()) == room.Stops || outlook.Later.Below(outlook.Later.Reserve+files.Log))
	}
}

// outlook completes a measurement for room.Payment.
func (w *Watch) outlook(files room.Files, disk room.Disk, unused int64) room.Outlook {
	after := files.AfterSnapshots(min(unused, files.Bundles))
	then := w.diskBudget(&after, w.bundled)
	then.Guarded = disk.Guarded
	if !then.Lenient {
		then.Free -= min(then.Margin, then.Reserve) / 2 // some log and unused bundles outlast a snapshot
	}
	state, unwritten := w.host.StateBytes(), w.options.Store.PendingBytes()
	return room.Outlook{
		Files: files, Disk: disk, Later: then, State: state, Data: state + after.Bundles + unwritten, Unwritten: unwritten,
		LaterRoom:    after.Free - then.Reserve,
		PeersCrowded: slices.ContainsFunc(w.host.Shards(), w.host.PeersCrowded),
	}
}

// MayRefuse is the part of Refuses that every addition pays for.
func (w *Watch) MayRefuse(behind bool) bool { return w.stage >= room.Full || behind }

// Refuses returns the error for commands that add data to m, nil if the disks take it. behind says
// that additions wait for bundles.
func (w *Watch) Refuses(m *machine.Machine, behind bool) error {
	if !w.MayRefuse(behind) {
		return nil
	}
	for _, sh := range w.host.Shards() {
		if sh.Machine == m && w.atReserve(sh) && !w.paidFor(sh) {
			return ErrReserve
		}
	}
	if err := w.options.Store.WriteError(); err != nil && behind {
		return resp.Error("MISCONF stream-memory is used up, and bundles cannot be written: " + err.Error()).Safe()
	}
	return nil
}

// paidFor reports whether finished entries pay for the additions to a shard that is at the reserve.
func (w *Watch) paidFor(sh *shard.Shard) bool {
	return w.Payment.Covers() && (!w.host.PeersLackRoom(sh) || w.host.PeersCrowded(sh))
}
