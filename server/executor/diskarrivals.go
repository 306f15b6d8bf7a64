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

// withheldMS is the time after which withheld entries are asked for again. It grows by a millisecond
// for every withheldPerMS streams that wait, up to duePause, because each attempt copies its stream.
const withheldMS, withheldPerMS = 20, 5

// arrivals is the back pressure on delayed entries that fall due on disk. Unlike those in memory,
// they take new memory and disk space as they arrive.
type arrivals struct {
	pressure   *backPressure
	unadmitted int64 // bytes that have arrived since the spiller last admitted some
	loads      dueLoads
}

// arrived counts entries that have left their bundles.
func (a *arrivals) arrived(bytes int64) {
	a.unadmitted += bytes
	a.pressure.spill.Arrived(bytes)
}

// refuses reports whether producers are refused for lack of room.
func (a *arrivals) refuses(sh *shard.Shard, db int) bool {
	p := a.pressure
	return p.memory.MemoryRefuses(sh.Machine, db) != nil || p.space.Stage() >= room.Full
}

// withholding says why the due entries of a stream stay on disk for now.
type withholding uint8

const (
	notWithheld     withholding = iota
	withheldForDisk             // there will be room once some bundles are written
	withheldForRoom             // memory or disk space is short, and perhaps only clients can make room
)

// ask is called before the timed work of a stream that has such entries. It also returns how many
// of the given steps the work may take. awaited says that a worker has asked for entries.
func (a *arrivals) ask(sh *shard.Shard, db int, key []byte, awaited bool, steps int) (withholding, int) {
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
	// Thousands of them would still take the last memory, so that is left to those with workers.
	if o.Stream.ResidentBytes() < machine.MinBundleBytes && (awaited || !p.memory.Critical()) {
		if !p.spill.Spills() || p.space.Full() || noSpace {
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
// work. It reports whether it did. Any change of the stream ends the rest. waiting is the number of
// streams whose timed work waits.
func putOff(sh *shard.Shard, db int, key []byte, waiting int, nowMS int64) bool {
	o := sh.Machine.StreamAt(db, key)
	if !streams.DueOnDisk(o, nowMS) {
		return false
	}
	if _, behind := streams.BehindMS(o, nowMS); behind {
		return false
	}
	sh.Machine.Reschedule(o, nowMS+min(withheldMS+int64(waiting/withheldPerMS), duePause.Milliseconds()))
	return true
}

// delayedDiskBytes returns the size of the delayed entries that a key has on disk.
func delayedDiskBytes(sh *shard.Shard, db int, key []byte) int64 {
	if o := sh.Machine.StreamAt(db, key); o != nil {
		return o.Stream.DelayedDiskBytes()
	}
	return 0
}
