package executor

import (
	"io"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/need"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// A replica cannot refuse what its leader has committed. If memory runs out, it first gives up an
// old state that it is replacing. After that it reports a lack, and its group frees the state.
// Neither changes anything on disk.

var errReplicaFull = &journal.LackError{Cause: journal.ErrNoMemory}

// roomToReplay returns errReplicaFull unless the result of a committed op fits.
func roomToReplay(ex *Executor, m *machine.Machine, op *machine.Op) error {
	if !need.Grows(op.Kind) || op.Draft != nil || op.DB >= m.Databases() {
		return nil
	}
	size := need.Request{Machine: m, Op: op, NowMS: op.AtMS, Whole: true}.Bytes()
	if size >= room.MinAskedBytes && ex.memory.Ask(room.Committed, size) == room.Refused {
		return errReplicaFull
	}
	return nil
}

// roomToForesee is roomToReplay for the draft of a frame's first op.
func (r replica) roomToForesee(ops []byte) error {
	var op machine.Op
	if _, err := machine.DecodeOp(ops, &op); err != nil {
		return err
	}
	r.ex.Lock()
	defer r.ex.Unlock()
	return roomToReplay(r.ex, r.sh.Machine, &op)
}

// build returns the state that load makes. The old state is served meanwhile if both fit. The new
// one is expected to be as large.
func (r replica) build(load func(journal.State) error) (*machine.Machine, error) {
	if load == nil {
		return r.sh.Build(nil)
	}
	return r.sh.Build(func(into journal.State) error {
		s := &growingState{SplitState: into.(journal.SplitState), replica: r}
		r.ex.Lock()
		size := int(r.sh.Machine.SizeBytes())
		s.besideOld = size > 0 && !r.sh.Absent()
		r.ex.Unlock()
		if r.ex.memory.Reserve(size) {
			defer r.ex.memory.Release(size)
		} else {
			s.freeOld()
		}
		return load(s)
	})
}

// growingState is a state under construction that asks for memory at each step.
type growingState struct {
	journal.SplitState
	replica   replica
	besideOld bool
}

// freeOld frees the state that is served, and reports whether there was one.
func (s *growingState) freeOld() bool {
	if !s.besideOld {
		return false
	}
	s.besideOld = false
	s.replica.ex.logger.Info("two states of the shard do not fit into memory: it serves no reads here until the new one is loaded",
		"shard", s.replica.sh.At+1)
	_ = s.replica.Restore(nil) // only a load can fail
	collector.Collect()
	return true
}

func (s *growingState) mayGrow(bytes int) bool {
	return s.replica.ex.memory.Ask(room.Committed, int64(bytes)) == room.Granted || s.freeOld()
}

// Commit implements journal.State.
func (s *growingState) Commit(ops []byte) error {
	if !s.mayGrow(len(ops)) {
		return errReplicaFull
	}
	return s.SplitState.Commit(ops)
}

// Restore implements journal.State.
func (s *growingState) Restore(r io.Reader) error {
	in := &growthReader{from: r, state: s}
	err := s.SplitState.Restore(in)
	if in.stopped { // a decoder may have taken that for damage
		return errReplicaFull
	}
	return err
}

// growthReader reads a snapshot while its state may grow.
type growthReader struct {
	from    io.Reader
	state   *growingState
	stopped bool
}

// Read implements io.Reader.
func (r *growthReader) Read(p []byte) (int, error) {
	r.stopped = r.stopped || !r.state.mayGrow(len(p))
	if r.stopped {
		return 0, errReplicaFull
	}
	return r.from.Read(p)
}
