package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Errors of commands on several databases, of which a cluster with several shards has one.
const (
	errMoveMode resp.Error = "ERR MOVE is not allowed in cluster mode"
	errSwapMode resp.Error = "ERR SWAPDB is not allowed in cluster mode"
	errCopyMode resp.Error = "ERR Copying to another database is not allowed in cluster mode"
)

// Slot returns the cluster slot of the first key of a command with args, or of its first shard channel; -1 if they show none.
// cross tells that another key is in another slot.
func (s *Spec) Slot(args [][]byte) (slot int, cross bool) {
	if s.OneKey() { // most commands, most of the time
		if at := s.Keys[0].Index; at < len(args) {
			return machine.Slot(args[at]), false
		}
	}
	slot = -1
	for i := range s.Keys {
		ks := &s.Keys[i]
		first, end, err := ks.span(args)
		if err != nil {
			return -1, false
		}
		for at := first; at < end; at += ks.Step {
			switch other := machine.Slot(args[at]); {
			case slot < 0:
				slot = other
			case slot != other:
				cross = true
			}
		}
	}
	return slot, cross
}

// OneKey tells that the command always has a single key, at the same place.
func (s *Spec) OneKey() bool {
	return len(s.Keys) == 1 && s.Keys[0].Last == 0 && s.Keys[0].Keyword == "" && !s.Keys[0].Counted
}

// ClusterRefuses returns why a cluster with several shards does not carry out op; err is why it could not be read, as far as it was.
func ClusterRefuses(op *machine.Op, err error) error {
	switch {
	case op.Kind == machine.Move:
		return errMoveMode
	case op.Kind == machine.SwapDB:
		return errSwapMode
	case op.Kind == machine.Copy && err == nil && op.N[machine.TargetDB] > 0:
		return errCopyMode
	case err == nil && (op.Kind == machine.Sort || op.Kind == machine.SortRO):
		return sortAcrossSlots(op)
	case err == nil && op.Kind == machine.Restore && op.Flags&machine.WholeStream != 0:
		return slotsOfWhole(op)
	case err == nil && op.Kind == machine.XTotalSet:
		return slotOfResults(op)
	case err == nil && op.Err == nil:
		return slotOfDeadLetters(op)
	}
	return err
}
