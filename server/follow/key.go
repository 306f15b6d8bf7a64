package follow

import (
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/machine"
)

// keyOp fills in op so that it adds a key of a snapshot, or a part of a key. Most keys are short
// strings, for which the op of SET is the quickest.
func keyOp(op *machine.Op, p *rdb.Part) {
	op.Reset()
	op.DB, op.Key, op.N[machine.DeadlineMS] = p.DB, p.Key, p.DeadlineMS
	if text, ok := rdb.TextOf(p.Payload); ok {
		op.Kind, op.Args = machine.Set, append(op.Args, text)
		return
	}
	op.Kind, op.Args, op.N[machine.RestoreIdleS] = machine.Restore, append(op.Args, p.Payload), max(p.IdleS, 0)
	if op.Flags = machine.RestoreReplace; p.Joins {
		op.Flags = machine.RestoreJoin
	}
}
