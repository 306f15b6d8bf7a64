package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// queryXGroupDue lists the entries of a group that are to be delivered again, ordered by due time.
// Each has its id, last consumer, number of deliveries, and the ms until it is due.
func queryXGroupDue(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	nowMS := m.AsOfMS()
	o, g, err := readGroup(m, op)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	left, room := g.NumRetries(), math.MaxInt
	if op.N[machine.ShowCount] > 0 {
		left = min(left, op.N[machine.ShowCount])
	}
	w.Array(int(left))
	if set, image := steadyGroups(o, w, left); image {
		g, room = set.Get(op.Group), w.Room()
	}
	rest := dueRest{g.Dues(), left, nowMS, nil}
	if op.WithErrors {
		rest.errorsOf = g
	}
	if rest.Append(w, room) {
		later := rest // a copy, so that short replies need nothing from the heap
		w.PutOff(&later)
	}
	return 0
}

// appendDue writes an entry that is to be delivered again. errorsOf is its group with WITHERRORS.
func appendDue(w *resp.Writer, p groups.Pending, nowMS int64, errorsOf *groups.Group) {
	w.Array(rowLength(4, errorsOf != nil))
	appendID(w, p.ID)
	w.Bulk(ownerName(p))
	w.Int(p.Count)
	if p.Stuck != 0 {
		w.Int(-1) // stuck until a stream can take its dead letter
	} else {
		w.Int(max(p.SinceMS-nowMS, 0))
	}
	if errorsOf != nil {
		w.Bulk(ErrorSummary([]byte(errorsOf.LastError(p.ID))))
	}
}
