package executor

import (
	"errors"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
)

// replay applies a frame. If it returns coldread.ErrNotLoaded, it has changed nothing, because readers
// must not see half of a transaction. The caller then loads *job without the lock.
func (r replica) replay(ops []byte, job **coldread.Job) (err error) {
	ex, m := r.ex, r.sh.Machine
	if ex.disk.reader == nil {
		return r.sh.Replay(ops)
	}
	if !m.HasBundles() || m.FrameNeedsNothing(ops) {
		// The frame may make the first bundle, and then read it.
		ex.disk.reader.Run(nil, nil, func() { err = r.sh.Replay(ops) })
		return err
	}
	if *job == nil {
		*job = ex.disk.newJob()
	}
	j := *job
	var failure *coldread.Failure
	switch lack := ex.attempt(j, r.sh, nil, func() { err = r.sh.Replay(ops) }); {
	case errors.As(lack, &failure):
		return &journal.LackError{Bundle: failure.Name, Cause: failure.Err}
	case lack == nil:
		j.Forget()
		return err
	}
	if op := m.Replayed(); op.Kind == machine.StreamRewrite {
		_ = ex.disk.reader.Try(j, nil, func() { m.AskForBundles(op) }) // the Job lacks parts in any case
	} else {
		ex.askForIDs(j, r.sh, op)
	}
	return coldread.ErrNotLoaded
}
