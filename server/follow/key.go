package follow

import (
	"crypto/rand"
	"strconv"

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
	op.Flags = machine.RestoreReplace
	if p.Joins {
		op.Flags = machine.RestoreJoin
	} else if rdb.IsWhole(p.Payload) {
		op.Flags |= machine.WholeStream
	}
}

// placeRest completes a large stream from a streamd, whose entries have already arrived under its
// key.
func (a *Applier) placeRest(p *rdb.Part, nowMS int64) {
	entries, rest := []byte(rand.Text()), []byte(rand.Text())
	left := a.Left.Count
	a.Command(p.DB, [][]byte{[]byte("RENAME"), p.Key, entries}, nowMS)
	a.Command(p.DB, [][]byte{[]byte("SET"), rest, p.Rest}, nowMS)
	a.Command(p.DB, [][]byte{[]byte("XIMPORT"), []byte("PLACE"), p.Key, entries, rest, strconv.AppendInt(nil, p.DeadlineMS, 10)}, nowMS)
	if a.Left.Count > left {
		a.Command(p.DB, [][]byte{[]byte("DEL"), entries, rest}, nowMS)
	}
}
