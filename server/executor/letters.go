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
	ex.pressure.shortenFailure(c.shard.Machine, &c.op)
	return nil
}

func boundFailureOfPiece(ex *Executor, p *piecewise, op *machine.Op) error {
	ex.pressure.shortenFailure(p.shard.Machine, op)
	return nil
}

// The errors of a group stay whole within 1/wholeShare of memwatch's ErrorRoom, and keep their
// first lines within twice as much. minWholeBytes and minLineBytes come on top.
const (
	wholeShare    = 8
	minWholeBytes = 16 << 10
	minLineBytes  = 128 << 10
)

// shortenFailure keeps the errors of a group within their budget: it cuts the ERROR of op to its
// first line, or removes it. A backlog of small messages could otherwise grow a hundredfold by
// their stack traces.
func (b *backPressure) shortenFailure(m *machine.Machine, op *machine.Op) {
	if op.Flags&machine.NackError == 0 {
		return
	}
	if b.refuses(m, op.DB) != nil {
		op.SetFailure(streams.ErrorSummary(op.Failure()))
	}
	budget := b.memory.Budget()
	_, g := streams.GroupAt(m, op.DB, op.Key, op.Group)
	if budget.DataBytes() == 0 || g == nil {
		return
	}
	wholeBytes := budget.ErrorBytes(b.memory.Used()) / wholeShare
	lineBytes := 2 * wholeBytes
	if !b.memory.Critical() {
		wholeBytes += minWholeBytes
		lineBytes += minLineBytes
	}
	if streams.ErrorFits(g, op, wholeBytes) {
		return
	}
	op.SetFailure(streams.ErrorSummary(op.Failure()))
	if !streams.ErrorFits(g, op, lineBytes) {
		op.SetFailure(nil)
	}
	m.Observer.Trouble(op.Key, "the errors of its pending entries take too much memory, so new ones are cut or left out")
}
