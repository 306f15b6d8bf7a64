package executor

import (
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/shard"
)

// maxUnadmitted is how much may arrive while producers have to wait for the disk. So a trickle of
// delayed entries stays on time beside a flood of additions.
const maxUnadmitted = 1 << 20

// maxLoading bounds the blocks that are being loaded for the arrivals in all streams. One stream
// counts for half of it at most, so that it cannot hold up the others.
const maxLoading = 4 << 20

// withheldMS is the time after which withheld entries are asked for again.
const withheldMS = 20

// arrivals is the back pressure on delayed entries that fall due on disk. Unlike those in memory,
// they take new memory and disk space as they arrive.
type arrivals struct {
	pressure   *backPressure
	unadmitted int64 // bytes that have arrived since the spiller last admitted some
	loading    int64 // sum of dueLoad.counted
}

// arrived counts entries that have left their bundles.
func (a *arrivals) arrived(bytes int64) {
	a.unadmitted += bytes
	a.pressure.spill.Arrived(bytes)
}

// refuses reports whether producers are refused for lack of room.
func (a *arrivals) refuses(sh *shard.Shard, db int) bool {
	p := a.pressure
	return p.memory.MemoryRefuses(sh.Machine, db) != nil || p.spill.Stage() >= room.Full
}

// count notes the size of the blocks that l has, or waits for. l may be nil.
func (a *arrivals) count(l *dueLoad, bytes int64) {
	if l != nil {
		bytes = min(bytes, maxLoading/2)
		a.loading += bytes - l.counted
		l.counted = bytes
	}
}

// withholding says why the due entries of a stream stay on disk for now.
type withholding uint8

const (
	notWithheld     withholding = iota
	withheldForDisk             // there will be room once some bundles are written, or some loads have ended
	withheldForRoom             // memory or disk space is short, and perhaps only clients can make room
)

// ask is called before the timed work of a stream that has such entries. It also returns how many
// of the given steps the work may take. l is the stream's load, or nil.
func (a *arrivals) ask(sh *shard.Shard, db int, key []byte, l *dueLoad, steps int) (withholding, int) {
	if a.loading >= maxLoading && (l == nil || l.counted == 0) {
		return withheldForDisk, steps
	}
	p := a.pressure
	full := p.memory.MemoryRefuses(sh.Machine, db) != nil
	roomComes := full && p.spill.MakeRoom()
	if roomComes {
		p.sooner()
	} else if p.admitEntries(int(a.unadmitted)) {
		a.unadmitted = 0
	}
	if a.unadmitted >= maxUnadmitted {
		return withheldForDisk, steps
	}
	o := sh.Machine.StreamAt(db, key)
	noSpace := !p.spill.TakesArrivals(sh)
	if o == nil || !full && !noSpace {
		return notWithheld, steps
	}
	// A nearly empty stream gets entries even at the limit, because only its workers may make room.
	// It gets few if they have to stay in memory, because there may be many such streams.
	if o.Stream.ResidentBytes() < machine.MinBundleBytes {
		if !p.spill.Spills() || p.spill.Full() || noSpace {
			steps = min(steps, minCatchUp)
		}
		return notWithheld, steps
	}
	if roomComes && !noSpace {
		return withheldForDisk, steps
	}
	return withheldForRoom, steps
}

// putOff lets a stream rest after an op that has withheld entries, unless the op has left other
// work. It reports whether it did. Any change of the stream ends the rest.
func putOff(sh *shard.Shard, db int, key []byte, nowMS int64) bool {
	o := sh.Machine.StreamAt(db, key)
	if !streams.DueOnDisk(o, nowMS) {
		return false
	}
	if _, behind := streams.BehindMS(o, nowMS); behind {
		return false
	}
	sh.Machine.Reschedule(o, nowMS+withheldMS)
	return true
}

// delayedDiskBytes returns the size of the delayed entries that a key has on disk.
func delayedDiskBytes(sh *shard.Shard, db int, key []byte) int64 {
	if o := sh.Machine.StreamAt(db, key); o != nil {
		return o.Stream.DelayedDiskBytes()
	}
	return 0
}
