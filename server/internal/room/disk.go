package room

// DefaultReserve returns the default of stream-disk-reserve. usable is the free space plus the
// server's own files, which is less than the volume if others share it.
func DefaultReserve(usable, snapshots int64) int64 {
	return min(1<<30+2*snapshots, usable/8+snapshots)
}

// Disk has the measurements of the disk of a node, in bytes.
type Disk struct {
	Guarded        bool // Free is known, and the reserve applies to this node
	Free           int64
	Reserve        int64 // in force
	DefaultReserve int64

	// PeersFull reports whether a shard needs a node for its majority whose disk is Full.
	PeersFull bool
	// Grown is how much the data has grown since the stage became Full. It stands in for the free
	// space of the followers, which a leader does not know.
	Grown int64
}

// Below reports whether less than so many bytes are free.
func (d Disk) Below(bytes int64) bool { return d.Guarded && d.Free < bytes }

// Stage returns the stage of the disk. Only the log knows of Critical: it has then come to the end
// of its last segment, and gets no room for another.
func (d Disk) Stage() Stage {
	full := d.Below(d.Reserve) || d.PeersFull
	switch {
	case d.Below(min(d.Reserve, d.DefaultReserve) / 2), full && d.Grown > d.Reserve/2:
		return Overfull
	case full:
		return Full
	case d.Guarded && d.Free/2 < d.Reserve:
		return Crowded
	}
	return Ample
}
