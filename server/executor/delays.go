package executor

import "github.com/streamd/streamd/server/command"

// delays is a set of features that can make an admitted command wait at the gate. They are asked in
// the order of their bits.
type delays uint16

const (
	delayFollower delays = 1 << iota // entries that this follower has yet to apply
	delayShed                        // spare data that has to make room
	delaySpill                       // bundles that are not written yet
	delayTimed                       // timed work on the command's keys
	delayDisk                        // blocks that are being loaded
	delaySieve                       // readers with filters that lag behind the client
	delaySnapshot                    // a snapshot that the client outruns
	delayPayment                     // disk space that finished entries have yet to free
	delayStage                       // large arguments that go to the log's file first
	delayWhole                       // replicas that a read of all shards needs up to date
)

// activeDelays returns the features that may delay a command; mostly there are none. It reads the
// state of each feature and stores nothing, so no feature has a flag to keep up to date. Every
// command pays for it: a condition here only compares fields.
func (ex *Executor) activeDelays(c *call, cost int) (active delays) {
	if ex.replicated && !c.shard.Leads() {
		active |= delayFollower
	}
	if ex.shedding.active {
		active |= delayShed
	}
	if ex.spill.Active() {
		active |= delaySpill
	}
	if c.shard.Machine.MayHaveDueWork(c.s.DB, ex.nowMS) {
		active |= delayTimed
	}
	if c.s.Task.Loads() || len(ex.disk.due) > 0 {
		active |= delayDisk
	}
	if len(ex.sieves.behind) > 0 {
		active |= delaySieve
	}
	if ex.memory.Brakes() || ex.memory.NearFull() {
		active |= delaySnapshot
	}
	if ex.space.Payment.Brakes() {
		active |= delayPayment
	}
	if cost >= stagedCommand {
		active |= delayStage
	}
	if c.s.Standalone && ex.several() {
		active |= delayWhole
	}
	return active
}

// delayed asks the active features in turn, and reports whether one has parked the command.
func (ex *Executor) delayed(c *call, cost int, active delays) (waits bool) {
	for active != 0 && !waits {
		first := active & -active
		switch first {
		case delayFollower:
			waits = (c.placed || !ex.several()) && ex.reads.mustWait(c)
		case delayShed:
			ex.shedding.beforeCommand(cost)
		case delaySpill:
			waits = ex.pressure.awaitsSpill(c, cost)
		case delayTimed:
			waits = ex.timed.mustCatchUp(c)
		case delayDisk:
			waits = ex.disk.mustWait(c)
		case delaySieve:
			waits = ex.sieves.outrunsReaders(c)
		case delaySnapshot:
			waits = ex.pressure.awaitsSnapshot(c, cost)
		case delayPayment:
			waits = ex.pressure.awaitsPayment(c, cost)
		case delayStage:
			waits = c.spec.Flags&command.Write != 0 && ex.mustStage(c)
		case delayWhole:
			waits = ex.wholeReads.mustWait(c)
		}
		// A feature may activate a later one: timed work can start a load, for example.
		active = ex.activeDelays(c, cost) &^ (first<<1 - 1)
	}
	return waits
}
