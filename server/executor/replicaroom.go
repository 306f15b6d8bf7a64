package executor

import (
	"io"
	"runtime"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/machine"
)

// A replica cannot refuse what its leader has committed. If memory runs out, it first gives up an
// old state that it is replacing. After that it reports a lack, and its group frees the state.
// Neither changes anything on disk.

var errReplicaFull = &journal.LackError{Cause: journal.ErrNoMemory}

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
	runtime.GC()
	return true
}

func (s *growingState) mayGrow() bool { return !s.replica.ex.memory.Exhausted() || s.freeOld() }

// Commit implements journal.State.
func (s *growingState) Commit(ops []byte) error {
	if !s.mayGrow() {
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
	r.stopped = r.stopped || !r.state.mayGrow()
	if r.stopped {
		return 0, errReplicaFull
	}
	return r.from.Read(p)
}
