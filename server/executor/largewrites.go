package executor

import (
	"errors"
	"slices"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// The arguments of a write are copied into a value, into the open frame, and in a cluster once more
// into the entry that Raft keeps. Large ones ask for those copies first.

// largeWrite is the size of arguments from which a write asks.
const largeWrite = 1 << 20

// followerCopies is how often a write may be in a follower's memory: as received, as read from the
// log, as a value, and as the old value that a snapshot retains.
const followerCopies = 4

// admitLarge returns an error if the log or the memory has no room for a write with large arguments,
// or errAwaitsResults. The arguments take cost bytes.
func admitLarge(ex *Executor, c *call, cost int, away bool) error {
	switch {
	case cost > c.shard.MaxCommand():
		return errTooLarge
	case away, c.s.Multi:
		return nil
	case c.s.Task.Prepares():
		return roomAfterStaging(ex, c)
	}
	size, copies := textBytes(c.args), 0
	if c.spec.Flags&command.DenyOOM != 0 && !keepsInput(c) {
		copies++
	}
	mostlyOneText := slices.ContainsFunc(c.args, func(arg []byte) bool { return 2*len(arg) > size })
	if ex.replicated || c.shard.Logged() && !mostlyOneText { // else see mustStage
		copies++
	}
	return roomForCopies(ex, c, size, copies)
}

// roomAfterStaging asks again for the copies that mustStage has not made, because other commands have
// run meanwhile.
func roomAfterStaging(ex *Executor, c *call) error {
	if t := ex.tasks.bySession[c.s]; t.busy || !c.shard.CopiesStaged(t.prepared.staged) {
		return nil
	}
	return roomForCopies(ex, c, textBytes(c.args), 1)
}

// textBytes returns about the size of one copy of the arguments.
func textBytes(args [][]byte) int {
	size := 8 * len(args)
	for _, arg := range args {
		size += len(arg)
	}
	return size
}

// keepsInput reports whether the buffer of a command's request becomes its value.
func keepsInput(c *call) bool {
	if c.spec.Parse == nil || c.spec.Session != nil {
		return false
	}
	var op machine.Op
	_, err := c.spec.Parse(c.args, &op)
	return err == nil && ownsInput(c.s.Input, &op)
}

// ownsInput reports whether op may keep an input buffer of that size.
func ownsInput(inputBytes int, op *machine.Op) bool {
	return inputBytes > 0 && op.Kind.Has(machine.KeepsInput) && len(op.Args) > 0 && 2*len(op.Args[0]) > inputBytes
}

// roomToWrite is admitLarge for a command of a script, which cannot wait.
func (r *runningScript) roomToWrite(spec *command.Spec, args [][]byte) error {
	size := textBytes(args)
	r.c.spec = spec
	err := roomForCopies(r.ex, r.c, size, unstagedCopies(r.c, spec.Flags))
	if err != nil || r.c.shard.FrameBytes() > largeWrite { // a larger frame is copied as it grows, see Run.LogBytes
		return err
	}
	r.c.shard.Expect(size + 2*largeWrite)
	r.grantedLog = r.c.shard.FrameBytes() + size + largeWrite
	r.run.MaxHeapBytes = r.ex.memory.OwnBudget().WithLog(r.run.MaxHeapBytes, int64(size))
	return nil
}

// unstagedCopies returns how often a single server copies the arguments in a transaction or script.
func unstagedCopies(c *call, flags command.Flags) (copies int) {
	if flags&command.DenyOOM != 0 {
		copies++
	}
	if c.shard.Logged() {
		copies++
	}
	return copies
}

// roomForCopies asks for so many copies of a text, and for those of replication.
func roomForCopies(ex *Executor, c *call, text, copies int) error {
	if ex.replicated {
		copies++
	}
	size := int64(copies) * int64(text)
	if size == 0 {
		return nil
	}
	return ex.pressure.askToWrite(c.spec, c.shard.Machine, size, followerCopies*int64(text), !c.s.Scripted)
}

// snapshotRetry is long, because each attempt estimates the transaction and collects garbage.
const snapshotRetry = 500 * time.Millisecond

// turnAwayLarge lets a command wait whose error says so, and refuses it otherwise.
func turnAwayLarge(ex *Executor, c *call, err error) Outcome {
	if err == errAwaitsResults {
		return ex.pressure.awaitResults(c)
	}
	if errors.Is(err, errAwaitsSnapshot) {
		ex.tasks.waitUntil(c, ex.uptime+snapshotRetry)
		return Again
	}
	ex.reject(c.s, c.spec, err)
	return Done
}
