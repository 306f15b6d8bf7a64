package room

import "time"

const (
	// arrivingFor is how long an addition counts as arriving. Its growth shows at a later measurement.
	arrivingFor = time.Second
	// Finished entries of up to 1/slightShare of the margin stay, because they would make no room.
	slightShare = 16
	// While the reserve is in use, additions pay 1/surchargeShare more, until it is free again.
	surchargeShare = 8
	// A logged byte costs catchUpRate more for each margin by which the data has outgrown its
	// ceiling. That happens if old entries compress better than new ones.
	catchUpRate = 4
	// lastingFor is how long that must last. A deleted bundle counts until the next sweep.
	lastingFor = 2 * time.Second
	// From one Review to the next, paid additions take at most 1/paceShare of the headroom.
	paceShare = 16
	// nodeLogRoom is the most that the snapshot of a node insists on leaving free, plus a small segment.
	nodeLogRoom = 20 << 20
	// maxArrearsRate bounds the arrears for a logged byte: it takes room in the log, in the next
	// snapshot, and in segments that were allocated for it.
	maxArrearsRate = 3
)

// Outlook is a measurement of a node's disk for a Payment.
type Outlook struct {
	Files Files
	Disk  Disk
	State int64 // size of all shards in memory
	Data  int64 // State plus the bundles that are in use

	Unwritten int64 // bundles that Disk does not show yet

	// Outgrown reports whether the disk stays Tight even after the next snapshots.
	Outgrown bool
	// PeersCrowded reports whether a shard needs a node for its majority that is crowded.
	PeersCrowded bool
}

// Crowded reports whether the disk takes additions if they are paid for, and only then.
func (o *Outlook) Crowded() bool { return o.Outgrown && o.fits() }

func (o *Outlook) fits() bool { return o.lack() == 0 && o.Disk.Stage() < Overfull }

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
	if d.Lenient {
		return d.Margin / 4
	}
	return max(d.Margin/4, min(d.Snapshot/2+d.Margin/8, nodeLogRoom))
}

// headroom returns how much may be written until the disk is Overfull, or no snapshot fits.
func (o *Outlook) headroom() int64 {
	d := &o.Disk
	return d.Free - o.Unwritten - max(d.Snapshot+o.logRoom(), min(d.Floor(), d.DefaultReserve)/2)
}

func (o *Outlook) margin() int64 { return max(min(o.Disk.Margin, o.Disk.Reserve, o.Data), 1) }

// Payment decides how many bytes of finished entries go early for the disk. They go only to pay for
// additions: once the data must not grow, it stays at the size that it has then. A start, or the
// files of another program, can bring that moment about, but never lower the size.
type Payment struct {
	Outlook Outlook // the last measurement

	added     bool          // an addition has arrived since the last Review
	addsUntil time.Duration // uptime until which additions count as arriving
	logBytes  int64         // at the last Review

	pace     int64 // bytes of additions from one Review to the next; 0: no limit
	admitted int64 // of these

	ceiling int64     // for Outlook.Data
	due     int64     // negative if a deletion was rounded up
	lasting recentMin // of the growth above the ceiling
	solvent bool      // there are finished entries to pay with

	fitUsable int64 // Files.Usable when the next snapshot last fitted
	unfitLog  int64 // bytes logged since then
}

// Arrives notes a command, even if it is then refused.
func (p *Payment) Arrives(w Work) {
	if w.OnDisk(Overfull) == Stops {
		p.added = true
	}
}

// Due returns how many bytes of finished entries should go.
func (p *Payment) Due() int64 { return max(p.due, 0) }

// Paid counts finished entries that have gone.
func (p *Payment) Paid(bytes int64) {
	if p.due > 0 {
		p.due -= bytes
	}
}

// Covers reports whether additions are paid for, so that they may use the reserve like Results.
func (p *Payment) Covers() bool { return p.solvent && p.Outlook.fits() }

// Brakes reports whether additions have to call Admit.
func (p *Payment) Brakes() bool { return p.pace > 0 }

// Admit reports whether an addition may run now. Otherwise it waits for the next Review, because
// the room of deleted entries comes free only with a snapshot.
func (p *Payment) Admit(bytes int) bool {
	if p.admitted >= p.pace {
		return false
	}
	p.admitted += int64(bytes)
	return true
}

// Review works out what is due after a measurement. saving says that a snapshot is being written.
// hasFinished reports whether KEEP could delete more than so many bytes.
func (p *Payment) Review(uptime time.Duration, saving bool, hasFinished func(bytes int64) bool) {
	o := &p.Outlook
	logged := max(o.Files.Log-p.logBytes, p.admitted) // a snapshot may have shortened the log
	p.logBytes = o.Files.Log
	if p.added {
		p.added = false
		p.addsUntil = uptime + arrivingFor
	}
	adding := uptime < p.addsUntil
	slight := o.margin() / slightShare
	arrears := p.arrears(logged)
	frozen := o.Outgrown || o.PeersCrowded
	p.solvent = (frozen || o.Disk.Stage() >= Tight) && hasFinished(slight)
	p.setPace()
	switch {
	case adding && !saving && arrears > 0 && hasFinished(max(arrears, slight)):
		p.due = arrears
		p.ceiling = min(p.ceiling, o.Data-arrears)
	case !frozen || !p.solvent || p.ceiling == 0:
		p.due = 0
		p.ceiling = o.Data
		p.lasting = recentMin{}
	case adding && o.fits():
		p.charge(logged, uptime)
	default:
		p.due = min(p.due, 0)
	}
}

func (p *Payment) setPace() {
	o := &p.Outlook
	p.admitted = 0
	p.pace = 0
	if p.solvent && o.fits() {
		p.pace = max(o.headroom(), o.Disk.Margin/16) / paceShare
	}
}

// charge makes the growth of the data due, as far as so many logged bytes account for it.
func (p *Payment) charge(logged int64, uptime time.Duration) {
	o := &p.Outlook
	if o.Disk.Below(o.Disk.Reserve) || o.Disk.PeersFull {
		p.ceiling -= logged / surchargeShare
	}
	growth := max(o.Data-p.ceiling, 0)
	lasting := p.lasting.add(growth, uptime)
	rate := 1 + catchUpRate*min(float64(lasting)/float64(o.margin()), 2)
	p.due = min(p.due+int64(rate*float64(logged)), growth)
}

// arrears returns how many bytes have to go until the next snapshot fits, if the writes of this
// process have taken its room. Nothing pays for a backlog until workers have finished it.
func (p *Payment) arrears(logged int64) int64 {
	o := &p.Outlook
	lack, usable := o.lack(), o.Files.Usable()
	if lack == 0 || p.fitUsable == 0 {
		p.fitUsable = usable + lack
		p.unfitLog = 0
		return 0
	}
	p.unfitLog += logged
	bytes := lack + o.State - o.Files.Next // the estimate falls only once the state is below it
	if o.Files.Bundles > 0 || usable < p.fitUsable-o.Disk.Margin || bytes > maxArrearsRate*p.unfitLog {
		return 0
	}
	return bytes
}

// recentMin is the least of the values of one or two periods of lastingFor.
type recentMin struct {
	former, current int64
	endsAt          time.Duration
}

func (r *recentMin) add(value int64, uptime time.Duration) (least int64) {
	if uptime >= r.endsAt {
		*r = recentMin{former: r.current, current: value, endsAt: uptime + lastingFor}
	}
	r.current = min(r.current, value)
	return min(r.former, r.current)
}
