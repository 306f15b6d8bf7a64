package room

// The most that a snapshot insists on leaving free, plus a small segment of the log.
const (
	lenientLogRoom = 6 << 20
	nodeLogRoom    = 20 << 20
)

// Outlook is a measurement of a node's disk for a Payment.
type Outlook struct {
	Files Files
	Disk  Disk
	Later Disk  // after the next snapshots
	State int64 // size of all shards in memory
	Data  int64 // State plus the bundles that are in use

	LaterRoom int64 // free above the reserve, if the next snapshots free all that they can
	Unwritten int64 // bundles that Disk does not show yet
	Saving    bool  // a snapshot is being written

	// PeersCrowded reports whether a shard needs a node for its majority that is crowded.
	PeersCrowded bool
}

// Outgrown reports whether the disk stays Tight even after the next snapshots.
func (o *Outlook) Outgrown() bool { return o.Later.Reserve > 0 && o.Later.Stage() >= Tight }

// Crowded reports whether the disk takes additions if they are paid for, and only then.
func (o *Outlook) Crowded() bool { return o.Outgrown() && o.fits() }

// LastingRoom adds what the next snapshots free to the bytes that are free above the reserve now.
// It adds at most a margin, because a backup or a failure may keep the log.
func (o *Outlook) LastingRoom(nowBytes int64) int64 {
	return max(nowBytes, min(o.LaterRoom, nowBytes+o.Disk.Margin))
}

func (o *Outlook) fits() bool { return o.lack() == 0 && o.Disk.Stage() < Overfull }

// blocked reports whether this disk is Full, and even paid additions are refused.
func (o *Outlook) blocked() bool {
	return o.Disk.Below(o.Disk.Floor()) && (!o.fits() || o.Disk.PeersFull && !o.PeersCrowded)
}

// lack returns how many bytes are missing for the next snapshot, and for some log beside it.
func (o *Outlook) lack() int64 {
	d := &o.Disk
	if !d.Guarded || d.Reserve == 0 {
		return 0
	}
	return max(d.Snapshot+min(o.logRoom(), d.Free/2)-d.Free, 0)
}

// logRoom returns the space that a snapshot leaves to the log.
func (o *Outlook) logRoom() int64 {
	d := &o.Disk
	most := int64(nodeLogRoom)
	if d.Lenient {
		most = lenientLogRoom
	}
	return max(d.Margin/4, min(d.Snapshot/2+d.Margin/8, most))
}

// SnapshotRoom returns the size of a snapshot that fits on a Lenient disk, beside some log.
func SnapshotRoom(freeBytes, volumeBytes int64) int64 {
	full := Files{Snapshots: volumeBytes} // has the largest margin
	o := Outlook{Disk: Disk{Lenient: true, Snapshot: freeBytes, Margin: full.Disk().Margin}}
	return freeBytes - min(o.logRoom(), freeBytes/2)
}

// headroom returns how much may be written until the disk is Overfull, or no snapshot fits.
func (o *Outlook) headroom() int64 {
	d := &o.Disk
	return d.Free - o.Unwritten - max(d.Snapshot+o.logRoom(), min(d.Floor(), d.DefaultReserve)/2)
}

func (o *Outlook) margin() int64 { return max(min(o.Disk.Margin, o.Disk.Reserve, o.Data), 1) }
