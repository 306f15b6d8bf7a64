package room

// minGuardedBytes is the size of its files from which a single server without bundles keeps a
// reserve. Below it, the disk is filled by others, and the log's own refusal does no harm.
const minGuardedBytes = 16 << 20

// Files has the sizes of a node's files and of its free disk space, in bytes. Files that wait for
// deletion, and unused parts of segments, count as those of another program.
type Files struct {
	Free    int64
	Log     int64 // with the entries that are kept for other nodes
	Bundles int64

	Snapshots int64 // of all shards
	Next      int64 // estimate of their next snapshots
	growth    int64 // of the snapshots that will be larger
	overlap   int64 // the most that exists twice while a snapshot replaces another
	largest   int64 // of the next snapshots
}

// AddShard counts a shard by the sizes of its snapshot and of its state in memory. Log must be set.
// Small keys take much less space in a snapshot than in memory, so the log also bounds the growth.
// Entries that come from bundles are in no log; least is a size that the next snapshot has anyway.
func (f *Files) AddShard(snapshot, state, least int64) {
	kept := min(state, snapshot)
	growth := min(state-kept, max(f.Log-f.growth, least-kept, 0))
	f.Snapshots += snapshot
	f.Next += kept + growth
	f.growth += growth
	f.overlap = max(f.overlap, kept)
	f.largest = max(f.largest, kept+growth)
}

// Usable returns the free space plus the node's own files, which is less than the volume if others
// share it.
func (f *Files) Usable() int64 { return f.Free + f.Log + f.Bundles + f.Snapshots }

// WorthGuarding reports whether a single server without bundles keeps a reserve.
func (f *Files) WorthGuarding() bool { return f.Log+f.Snapshots >= minGuardedBytes }

// Disk returns the budget with the default of stream-disk-reserve. Shards write their snapshots one
// after the other.
func (f *Files) Disk() Disk {
	d := Disk{Free: f.Free, Snapshot: f.growth + f.overlap, Margin: min(f.Usable()/8, 1<<30+f.Snapshots)}
	d.DefaultReserve = d.Snapshot + d.Margin
	d.Reserve = d.DefaultReserve
	return d
}

// Excess returns by how much the data exceeds a third of the space, which leaves too little for a
// snapshot, the next one and a log of their size.
func (f *Files) Excess() int64 { return max(f.Next-(f.Usable()-f.Bundles)/3, 0) }

// AfterSnapshots returns the files once the next snapshots have freed the log, and so many bytes of
// unused bundles.
func (f *Files) AfterSnapshots(unused int64) Files {
	after := Files{Bundles: f.Bundles - unused, Snapshots: f.Next, Next: f.Next, overlap: f.largest, largest: f.largest}
	after.Free = f.Usable() - after.Usable()
	return after
}

// Disk has the measurements of the disk of a node, in bytes.
type Disk struct {
	Guarded        bool // Free is known, and the reserve applies to this node
	Free           int64
	Reserve        int64 // in force
	DefaultReserve int64
	Snapshot       int64 // the part of DefaultReserve for the next snapshots
	Margin         int64 // the part for what is logged until they are complete

	// Lenient is set for a single server without bundles. A snapshot that does not fit only leaves its
	// log long, so a backlog may take that part of the reserve.
	Lenient bool
	// Jobs is how many elements workers may have to take from a Lenient disk until a snapshot fits.
	Jobs int64

	// PeersFull reports whether a shard needs a node for its majority whose disk is Full.
	PeersFull bool
	// Grown is how much the data has grown since the stage became Full. It stands in for the free
	// space of the followers, which a leader does not know.
	Grown int64
}

// Below reports whether less than so many bytes are free.
func (d Disk) Below(bytes int64) bool { return d.Guarded && d.Free < bytes }

const (
	// maxLenientMargin bounds the part of the Margin that a Lenient disk keeps.
	maxLenientMargin = 1 << 30
	// jobLogBytes is about what a worker logs to take a job and to finish it.
	jobLogBytes = 128
)

// Floor returns the free space below which additions are refused.
func (d Disk) Floor() int64 {
	if d.Lenient {
		return min(d.Reserve, min(d.Margin/2, maxLenientMargin)+d.Jobs*jobLogBytes)
	}
	return d.Reserve
}

// Stage returns the stage of the disk. Only the log knows of Critical: it has then come to the end
// of its last segment, and gets no room for another.
func (d Disk) Stage() Stage {
	floor := d.Floor()
	full := d.Below(floor) || d.PeersFull
	switch {
	case d.Below(min(floor, d.DefaultReserve) / 2), full && d.Grown > floor/2,
		!d.Lenient && floor >= d.DefaultReserve && d.Below(d.Snapshot+d.Margin/4):
		return Overfull
	case full:
		return Full
	case d.Guarded && d.Free-d.Reserve < min(d.Margin, d.Reserve):
		return Tight
	case d.Guarded && d.Free/2 < d.Reserve:
		return Crowded
	}
	return Ample
}

// TakesArrivals reports whether delayed entries may leave their bundles after so many bytes that Free
// does not show yet. They stop before rewrites and the next snapshot do, which free their old files.
func (d Disk) TakesArrivals(unseen int64) bool {
	floor := min(d.Floor(), d.DefaultReserve)
	return floor == 0 || !d.Below(floor-min(d.Margin, floor)/4+unseen)
}

// SnapshotDue reports whether a snapshot should begin early to free space. changed is how many
// bytes were logged or deleted since the last one began.
func (d Disk) SnapshotDue(changed int64) bool {
	if d.Lenient && d.Below(d.Snapshot) {
		return false // it would take the room of workers until it fails
	}
	stage := d.Stage()
	return OldLog.OnDisk(stage) == Stops && changed > d.Margin/2 || stage >= Full && changed > d.Margin/4
}
