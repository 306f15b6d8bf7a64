package room

import "time"

const (
	// maxArrearsRate bounds what a logged byte makes a snapshot lack: it takes room in the log, in
	// that snapshot, and in segments that were allocated for it.
	maxArrearsRate = 3
	// A volume is dedicated if at most 1/foreignShare of it is not usable, besides spareSegmentBytes.
	// That allows for the blocks that are reserved for root.
	foreignShare      = 8
	spareSegmentBytes = 8 << 20
	// maxSegmentsBytes is about the most that the log allocates in advance.
	maxSegmentsBytes = 256 << 20
)

// arrears is what a backlog owes that has taken the room of the next snapshot. Nothing can pay for a
// backlog until workers have finished it.
type arrears struct {
	fitUsable int64 // Files.Usable when the next snapshot last fitted
	unfitLog  int64 // bytes logged since then

	steady    recentMin // of Files.Usable, which a snapshot makes inexact
	maxUsable int64     // of steady
}

// follow notes a measurement.
func (a *arrears) follow(o *Outlook, logged int64, uptime time.Duration) {
	usable := o.Files.Usable()
	if o.Saving {
		a.steady = recentMin{}
	}
	a.maxUsable = max(a.maxUsable, a.steady.add(usable, uptime))
	a.unfitLog += logged
	if lack := o.lack(); lack == 0 || a.fitUsable == 0 {
		a.fitUsable = usable + lack
		a.unfitLog = 0
	}
}

// bytes returns how much has to go until the next snapshot fits. It is 0 unless the server's own
// writes have taken that room: this process has seen them, or nothing else is on a blocked disk.
func (a *arrears) bytes(o *Outlook, payer Payer) int64 {
	d, usable := &o.Disk, o.Files.Usable()
	lack := int64(0)
	if o.Files.Bundles == 0 && o.lack() > 0 && !o.Saving {
		// The estimate of the snapshot falls only once the state is below it.
		lack = o.lack() + o.State - o.Files.Next
	}
	if o.blocked() && a.dedicated(usable, payer.VolumeBytes()) {
		if o.Files.Bundles > 0 && d.Below(d.Snapshot) {
			return 0 // only a snapshot frees bundles
		}
		// A deleted byte counts twice: in the last snapshot, and in the reserve for the next.
		excess := (min(o.Later.Reserve, o.Later.DefaultReserve) - o.Later.Free) / 2
		return max(withLeeway(o, lack), excess)
	}
	limit := maxArrearsRate * a.unfitLog
	if usable < a.fitUsable-d.Margin || lack > limit {
		return 0
	}
	return min(withLeeway(o, lack), limit)
}

// withLeeway adds room for the log that is written until the snapshot begins.
func withLeeway(o *Outlook, lack int64) int64 {
	if lack == 0 {
		return 0
	}
	return lack + min(max(o.Disk.Margin/4, spareSegmentBytes/2), o.Disk.Free/4)
}

// dedicated reports whether next to nothing else is on the volume, and nothing else has grown there.
// The size of the volume does not tell the latter: on ZFS, the files of others shrink it.
func (a *arrears) dedicated(usable, volume int64) bool {
	segments := min(volume/16, maxSegmentsBytes) + spareSegmentBytes
	return volume > 0 && volume-usable <= volume/foreignShare+spareSegmentBytes && a.maxUsable-usable <= segments
}
