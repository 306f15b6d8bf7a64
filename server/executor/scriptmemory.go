package executor

import (
	"time"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/script"
)

// errScriptGrows answers a script that was undone at its end.
const errScriptGrows resp.Error = "OOM the script was undone, because it adds data while the process takes nearly all " +
	"memory of its container or machine." + oom.Quote

// errScriptInExec answers a script that was undone to save the process. It does not invite a retry,
// because other commands of the transaction have run.
const errScriptInExec resp.Error = "OOM the script was undone, because its transaction has taken all memory: " +
	"use smaller transactions."

// scriptGrowth notes what a script adds to keys and values. Once a script has written, maxmemory no
// longer refuses its commands, so only their sum can be judged.
type scriptGrowth struct {
	before  int64 // bytes of the shard
	role    room.Role
	removed bool // the script has deleted something, such as a lock
	unfit   bool // the watchdog has found the process full
}

// note counts a write of the script. Its first command on a list or a group decides its role.
func (g *scriptGrowth) note(c *call) {
	if g.role != room.NoJob {
		return
	}
	work, cats := c.spec.Work, c.spec.Cats
	switch {
	case work == room.Acks, work == room.Results, work == room.Deletions && c.op.Kind == machine.ListRemove:
		g.role = room.FinishesJob
	case work == room.Moves, work == room.Deliveries, work == room.Deletions && cats&command.CatList != 0:
		g.role = room.TakesJob
		if g.removed {
			g.role = room.FinishesJob
		}
	case work == room.Deletions && cats&command.CatSortedSet == 0: // as due jobs leave one
		g.removed = true
	}
}

// The bounds move with each measurement of the heap. So once a job could not be finished, workers
// pause unless the data is well below them.
const (
	// finishPause keeps out the script with which the worker then marks that job as failed.
	finishPause = time.Second
	// takePause is how long jobs must fit again before one is taken.
	takePause = 20 * time.Second
)

// execSpareBytes is what the scripts of a transaction may store and reply besides its queued bytes,
// even in a full process. A reply leaves several times its size as garbage, so more can kill that.
const execSpareBytes = 512 << 10

// scriptBounds judges what scripts add to the data.
type scriptBounds struct {
	memory    *memwatch.Watch
	clock     *batchClock
	growth    scriptGrowth                 // of the running script
	resumesAt [room.NumRoles]time.Duration // uptime at which its pause ends

	// All scripts of a transaction are judged by the memory at its beginning.
	sampled    bool
	refusal    error // for their first writes
	exceeded   [room.NumRoles]bool
	dataBytes  int64 // of the shard
	queueBytes int
	grantedLog int   // see runningScript
	spareBytes int64 // what its scripts may still add and reply in a full process
}

// sample begins a transaction that may have scripts.
func (b *scriptBounds) sample(c *call) {
	b.sampled = true
	b.refusal = b.memory.MemoryRefuses(c.shard.Machine, c.s.DB)
	b.dataBytes = c.shard.Machine.SizeBytes()
	b.queueBytes = 0
	b.grantedLog = 0
	b.spareBytes = int64(c.s.QueueBytes) + execSpareBytes
	if c.s.QueueBytes >= largeWrite { // execRoom has asked for its copies
		b.queueBytes = c.s.QueueBytes
		b.grantedLog = c.shard.FrameBytes() + c.s.QueueBytes
	}
	for role := range room.NumRoles {
		b.exceeded[role] = b.refusal != nil && b.memory.Used() > memwatch.ScriptDataBytes(b.memory, role)
	}
}

// begin sets the allowance of a script. What its transaction has taken does not count against that.
func (b *scriptBounds) begin(r *runningScript) {
	b.growth = scriptGrowth{}
	r.run.MaxBytes, r.run.MaxHeapBytes = b.memory.ScriptRoom()
	r.grantedLog = 0
	if b.sampled && r.run.MaxHeapBytes > 0 {
		r.grantedLog = b.grantedLog
		logBytes := max(b.grantedLog, 2*r.c.shard.FrameBytes())
		r.run.MaxHeapBytes += max(r.c.shard.Machine.SizeBytes()-b.dataBytes, 0) + int64(b.queueBytes+logBytes)
	}
}

// fits implements script.Run.Fits.
func (b *scriptBounds) fits(bytes int64) bool {
	granted := b.memory.Ask(room.Copies, bytes) == room.Granted
	b.growth.unfit = b.growth.unfit || !granted
	return granted
}

// undoes returns the error for a finished script that has to be undone, or else nil. Its reply has
// so many bytes.
func (b *scriptBounds) undoes(c *call, replied int) error {
	grown := max(c.shard.Machine.SizeBytes()-b.growth.before, 0)
	switch {
	case grown > 0 && b.exceeds(b.growth.role, grown):
		return errScriptGrows
	case b.sampled && !b.takes(grown+int64(replied)):
		return errScriptInExec
	}
	return nil
}

// takes reports whether the transaction may take more memory. It may always store what it has
// queued, or a process that others have filled would leave it half done.
func (b *scriptBounds) takes(bytes int64) bool {
	b.spareBytes -= bytes
	granted := b.memory.Ask(room.Buffers, bytes) == room.Granted // also collects the scripts' garbage
	return granted || b.spareBytes >= 0
}

func (b *scriptBounds) exceeds(role room.Role, grown int64) bool {
	if b.sampled {
		return b.exceeded[role]
	}
	if role == room.NoJob && b.growth.unfit { // among holes, the data is below every bound
		return true
	}
	used := b.memory.Used()
	if memwatch.BelowScriptBounds(b.memory, used) {
		return false
	}
	excess := used - memwatch.ScriptDataBytes(b.memory, role)
	now, overshoot := b.clock.uptime, room.OvershootBytes(b.memory.Budget().Limit)
	switch {
	case role == room.FinishesJob && excess > grown:
		b.resumesAt[room.FinishesJob] = now + finishPause
		b.resumesAt[room.TakesJob] = now + takePause
	case role == room.TakesJob && excess > 0 && now < b.resumesAt[role]:
		b.resumesAt[role] = now + takePause
	}
	switch {
	case now < b.resumesAt[role]:
		return excess > -overshoot
	case role == room.FinishesJob:
		return excess > overshoot
	}
	return excess > 0
}

// shrinkScripts drops the scripts that came with EVAL, if they stand in the way of writes.
func shrinkScripts(scripts *script.Engine, memory *memwatch.Watch) {
	b := memory.OwnBudget()
	b.MaxMemory = 0 // scripts do not count for it
	if b.Stage(memory.Used()) >= room.Tight {
		scripts.Shrink()
	}
}
