package executor

import (
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
)

// maxUnadmitted is how much may arrive while producers have to wait for the disk. So a trickle of
// delayed entries stays on time beside a flood of additions.
const maxUnadmitted = 1 << 20

// arrivals is the back pressure on delayed entries that fall due on disk. Unlike those in memory,
// they take new memory as they arrive.
type arrivals struct {
	pressure   *backPressure
	unadmitted int64 // bytes that have arrived since the spiller last admitted some
}

// withholding says why the due entries of a stream stay on disk for now.
type withholding uint8

const (
	notWithheld withholding = iota
	withheldForWriter
	withheldForMemory
)

// ask is called before the timed work of a stream that has such entries.
func (a *arrivals) ask(sh *shard.Shard, db int, key []byte) withholding {
	p := a.pressure
	if p.admitEntries(int(a.unadmitted)) {
		a.unadmitted = 0
	}
	if a.unadmitted >= maxUnadmitted {
		return withheldForWriter
	}
	// A nearly empty stream gets entries even at the limit, because only its workers may free memory.
	if sh.Machine.StreamAt(db, key).Stream.ResidentBytes() < machine.MinBundleBytes ||
		p.memory.MemoryRefuses(sh.Machine, db) == nil {
		return notWithheld
	}
	p.spill.MakeRoom()
	p.sooner()
	return withheldForMemory
}

// delayedDiskBytes returns the size of the delayed entries that a key has on disk.
func delayedDiskBytes(sh *shard.Shard, db int, key []byte) int64 {
	if o := sh.Machine.StreamAt(db, key); o != nil {
		return o.Stream.DelayedDiskBytes()
	}
	return 0
}
