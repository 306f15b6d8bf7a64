package shard

import (
	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// largeArgument is the size at or above which an argument is written ahead, and not copied to the
// open frame.
const largeArgument = 1 << 20

// Staged is an op whose large arguments are written to the log's next file before its command is
// carried out.
type Staged struct{ frame *aof.Staged }

// Drop removes the file of an op that is not needed. It may be called for nil, and after the op was
// used.
func (s *Staged) Drop() {
	if s != nil && s.frame != nil {
		s.frame.Drop()
		s.frame = nil
	}
}

// Stage prepares to write the large arguments of op ahead of its command. The returned function run
// does the writing without the lock, and returns nil if it fails. The arguments must not change
// before run has returned. Stage returns nil if there is nothing to write ahead, or if the shard
// has no log or is replicated.
func (s *Shard) Stage(op *machine.Op, nowMS int64) (run func() *Staged) {
	if _, can := s.journal.(stager); !can || s.log == nil {
		return nil
	}
	op.Stamp(s.Stamp(op.Kind, nowMS), nowMS, s.Level)
	frame, log := splitFrame(op), s.log
	if len(frame.Large) == 0 {
		return nil
	}
	return func() *Staged {
		ahead, err := log.Stage(frame)
		if err != nil {
			return nil // the log reports the reason when the command is carried out
		}
		return &Staged{ahead}
	}
}

// stager is a journal that accepts frames whose large texts are written already.
type stager interface {
	AppendStaged(s *aof.Staged, f aof.SplitFrame) (index uint64, ok bool, err error)
}

func splitFrame(op *machine.Op) (f aof.SplitFrame) {
	f.Frame = machine.AppendOpWithout(make([]byte, aof.HeaderSize, 256), op, largeArgument, func(at int, arg []byte) {
		f.Large = append(f.Large, aof.LargeText{At: at, Text: arg})
	})
	return f
}

// CopiesStaged reports whether ProposeStaged has to copy the op's arguments into the open frame after all.
func (s *Shard) CopiesStaged(staged *Staged) bool {
	return s.journal != nil && (staged == nil || s.FrameBytes() == 0 && !staged.frame.Fits())
}

// ProposeStaged proposes an op that was staged. The op gets a frame of its own, and its large
// arguments are not written again, unless the op has changed since.
func (s *Shard) ProposeStaged(op *machine.Op, staged *Staged, w *resp.Writer, nowMS int64) machine.Result {
	if staged == nil || s.together {
		return s.Propose(op, w, nowMS)
	}
	_ = s.Commit() // an error is logged, and counted in failures
	s.staged = staged
	defer func() { s.staged = nil }()
	return s.Propose(op, w, nowMS)
}

// appendStaged appends op with its staged arguments, and reports whether that was possible.
func (s *Shard) appendStaged(op *machine.Op) bool {
	frame := s.staged.frame
	s.staged.frame = nil
	_, ok, err := s.journal.(stager).AppendStaged(frame, splitFrame(op))
	if ok {
		s.noteAppended(err)
	}
	return ok
}
