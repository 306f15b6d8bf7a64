package room

import (
	"math"
	"time"
)

const (
	// arrivingFor is how long an addition counts as arriving. Its growth shows at a later measurement.
	arrivingFor = time.Second
	// Finished entries of up to 1/slightShare of the margin stay, because they would make no room.
	slightShare = 16
	// Once additions have used the reserve, they pay 1/surchargeShare more: see reviewSurcharge.
	surchargeShare = 8
	// The price of a logged byte doubles so many times while the data outgrows its ceiling by a
	// margin. That happens if old entries compress better than new ones.
	priceDoublings = 6
	// lastingFor is how long that must last. A deleted bundle counts until the next sweep.
	lastingFor = 2 * time.Second
	// From one Review to the next, paid additions take at most 1/paceShare of the headroom.
	paceShare = 16
	// settlingFor is how long paid arrears get to show in the measurements.
	settlingFor = 3 * time.Second
	// patience is how long additions wait before the reserve refuses them. Clients give up soon after.
	patience = 2 * time.Second
)

// Payer is the node of a Payment.
type Payer interface {
	// HasFinished reports whether KEEP could delete more than so many bytes.
	HasFinished(bytes int64) bool
	// VolumeBytes returns the size of the file system, 0 if it is unknown.
	VolumeBytes() int64
}

// Payment decides how many bytes of finished entries go early for the disk. They go only to pay for
// additions: once the data must not grow, it stays at the size that it has then. A start, or the
// files of another program, can bring that moment about, but never lower the size.
type Payment struct {
	Outlook Outlook // the last measurement

	added     bool          // an addition has arrived since the last Review
	addsUntil time.Duration // uptime until which additions count as arriving
	logBytes  int64         // at the last Review

	pace      int64         // bytes of additions from one Review to the next; 0: no limit
	admitted  int64         // of these
	refusesAt time.Duration // uptime at which the patience ends; 0: no addition has needed it

	ceiling int64     // for Outlook.Data; 0: none yet
	due     int64     // negative if a deletion was rounded up
	lasting recentMin // of the growth above the ceiling
	solvent bool      // there are finished entries to pay with

	surcharged bool // additions lower the ceiling

	arrears   arrears
	settlesAt time.Duration // uptime until which arrears are being paid
}

// Arrives notes a command, even if it is then refused.
func (p *Payment) Arrives(w Work) {
	if !p.added && w.OnDisk(Overfull) == Stops {
		p.added = true
	}
}

// Forgive lets the data keep the size that it has at the next Review.
func (p *Payment) Forgive() { p.ceiling = 0 }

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

// Defers reports whether an addition that the reserve refuses should try again, because a snapshot
// or finished entries may be about to make room.
func (p *Payment) Defers(uptime time.Duration) bool {
	if p.solvent && p.refusesAt == 0 {
		p.refusesAt = uptime + patience
	}
	return uptime < p.refusesAt
}

// Review works out what is due after a measurement. saving says that a snapshot is being written.
func (p *Payment) Review(uptime time.Duration, saving bool, payer Payer) {
	o := &p.Outlook
	logged := max(o.Files.Log-p.logBytes, p.admitted) // a snapshot may have shortened the log
	p.logBytes = o.Files.Log
	if p.added {
		p.added = false
		p.addsUntil = uptime + arrivingFor
	}
	adding := uptime < p.addsUntil
	slight := o.margin() / slightShare
	o.Saving = saving
	p.arrears.follow(o, logged, uptime)
	owed := int64(0)
	if adding && uptime >= p.settlesAt {
		owed = p.arrears.bytes(o, payer)
	}
	frozen := o.Outgrown() || o.PeersCrowded
	p.solvent = (frozen || o.Disk.Stage() >= Tight) && payer.HasFinished(slight)
	// Other writes may pass while some are refused, so those that wait get their answer first.
	if !p.solvent || p.admitted > 0 && uptime >= p.refusesAt+patience/4 {
		p.refusesAt = 0
	}
	p.setPace()
	p.reviewSurcharge(adding, frozen)
	switch {
	case owed > 0 && payer.HasFinished(max(owed, slight)):
		p.due = owed
		p.ceiling = min(p.ceiling, o.Data-owed)
		p.settlesAt = uptime + settlingFor
	case p.due > 0 && uptime < p.settlesAt:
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

// reviewSurcharge begins the surcharge at the reserve, and ends it when the data may grow again. An
// earlier end would leave the disk so near the reserve that its finding stays. A Lenient disk needs
// no such slack, because its finding begins well within the reserve.
func (p *Payment) reviewSurcharge(adding, frozen bool) {
	switch d := &p.Outlook.Disk; {
	case adding && (d.Below(d.Reserve) || d.PeersFull):
		p.surcharged = true
	case !frozen || d.Lenient:
		p.surcharged = false
	}
}

// charge makes the growth of the data due, as far as so many logged bytes account for it.
func (p *Payment) charge(logged int64, uptime time.Duration) {
	o := &p.Outlook
	if p.surcharged {
		p.ceiling -= logged / surchargeShare
	}
	growth := max(o.Data-p.ceiling, 0)
	lasting := p.lasting.add(growth, uptime)
	price := math.Exp2(priceDoublings * min(float64(lasting)/float64(o.margin()), 1))
	p.due = min(p.due+int64(price*float64(logged)), growth)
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
