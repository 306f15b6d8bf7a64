package executor

import (
	"context"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// applyWithin bounds one wait for a follower to apply its entries. A read waits twice at most: for
// the wait that is under way when it arrives, and for its own.
const applyWithin = 500 * time.Millisecond

// followerReads delays a read at a follower until the entries that arrived before it are applied. A
// replica of Redis applies a write before it acknowledges it, and clients rely on that after WAIT.
// A follower acknowledges first, and applies when it learns of the commit.
type followerReads struct {
	node  *session.Node
	tasks *tasks

	awaited map[int]bool // shards for which await runs
	// overdue maps a shard to the index of an entry that was not applied in time. Reads do not wait
	// until that entry is applied.
	overdue map[int]uint64
}

// mustWait parks a read until this follower has applied the entries that it received before the
// read. It reports whether it parked the read.
func (f *followerReads) mustWait(c *call) bool {
	s, at := c.s, c.shard.At
	if f.node.Logs == nil || s.InProcess || !touchesData(s, c.spec) || s.Multi && c.spec.Step != command.StepExec {
		return false
	}
	received, applied := f.node.Logs.Progress(at)
	if applied >= min(f.overdue[at], received) {
		delete(f.overdue, at)
	}
	if applied >= s.ReadTarget(at, received) || f.overdue[at] != 0 {
		return false
	}
	if !f.awaited[at] {
		f.awaited[at] = true
		f.tasks.workers.Go(func() { f.await(at, received) })
	}
	s.FollowerReads.Waiting = true
	f.tasks.waitForTick(c)
	return true
}

// await resumes the reads when an entry is applied or overdue. The caller does not hold the lock.
func (f *followerReads) await(at int, index uint64) {
	ctx, cancel := context.WithTimeout(f.tasks.workers.Context(), applyWithin)
	defer cancel()
	err := f.node.Logs.AwaitApplied(ctx, at, index)
	f.tasks.host.Lock()
	defer f.tasks.host.Unlock()
	delete(f.awaited, at)
	if err != nil {
		f.overdue[at] = index
	}
	if !f.tasks.host.Stopping() {
		f.tasks.resumeAll()
	}
}
