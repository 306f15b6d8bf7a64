package executor

import (
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// permitCorrect returns an error if the user may not write to the stream that a dead letter came
// from.
func permitCorrect(ex *Executor, c *call) error {
	return ex.permissions.permitTargets(c.s, c.spec, c.shard, &c.op)
}

func boundFailure(ex *Executor, c *call) error {
	ex.shortenFailure(c.shard.Machine, &c.op)
	return nil
}

func boundFailureOfPiece(ex *Executor, p *piecewise, op *machine.Op) error {
	ex.shortenFailure(p.shard.Machine, op)
	return nil
}

// shortenFailure cuts the ERROR of an XNACK to its first line if memory is full. Workers must go on
// then, and a backlog of small messages could grow a hundredfold by their stack traces.
func (ex *Executor) shortenFailure(m *machine.Machine, op *machine.Op) {
	if op.Flags&machine.NackError != 0 && ex.memory.Refuses(m, op.DB) != nil {
		op.SetFailure(streams.ErrorLine(op.Failure()))
	}
}
