package executor

import (
	"errors"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/shard"
)

// replay applies a frame. If it returns coldread.ErrNotLoaded, it has changed nothing, because
// readers must not see half of a transaction. The caller then loads *job without the lock.
func (d *diskReads) replay(sh *shard.Shard, ops []byte, job **coldread.Job) (err error) {
	m := sh.Machine
	if d.reader == nil {
		return sh.Replay(ops)
	}
	if !m.HasBundles() || m.FrameNeedsNothing(ops) {
		// The frame may make the first bundle, and then read it.
		d.reader.Run(nil, nil, func() { err = sh.Replay(ops) })
		return err
	}
	if *job == nil {
		*job = d.newJob()
	}
	j := *job
	var failure *coldread.Failure
	switch lack := d.attempt(j, sh, nil, func() { err = sh.Replay(ops) }); {
	case errors.As(lack, &failure):
		return &journal.LackError{Bundle: failure.Name, Cause: failure.Err}
	case lack == nil:
		j.Forget()
		return err
	}
	if op := m.Replayed(); opSteps[op.Kind].wholeBundles {
		// The error does not matter: the Job has already missed a block.
		_ = d.reader.Try(j, nil, func() { m.AskForBundles(op) })
	} else {
		d.requestIDs(j, sh, op)
	}
	j.ProbeFrame(m, ops, func(work func()) {
		u := d.beginAttempt(sh, nil)
		work()
		d.endAttempt(&u, true)
	})
	return coldread.ErrNotLoaded
}
