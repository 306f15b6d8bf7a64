package streams

import (
	"fmt"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// An XACKADD is the XADD of its result, with three more Args and one more id in front: the stream,
// the group, the consumer and the entry to acknowledge. RECEIPT follows that id.

// ackArgs is the number of those Args.
const ackArgs = 3

// ackAddRow makes the row of XACKADD from the row of XADD.
func ackAddRow(row machine.OpSpec) machine.OpSpec {
	row.Name, row.Since, row.Apply, row.Words = "XACKADD", 3, applyXAckAdd, wordsXAckAdd
	row.Fits = func(op *machine.Op) bool {
		if len(op.Args) < ackArgs || len(op.IDs) == 0 || op.Flags&machine.AddReceipt != 0 && len(op.IDs) < 3 {
			return false
		}
		add := resultOf(op)
		return fitsXAdd(&add)
	}
	row.Long = machine.LongSpec{} // Args has more than the entry
	row.Fields.Key = "destination"
	row.Fields.Args = "key, group, consumer, then " + row.Fields.Args
	row.Fields.IDs = "the entry to acknowledge, then RECEIPT if given, then " + row.Fields.IDs
	row.Flags5 = append([]machine.OpFlag{{machine.AddReceipt, "RECEIPT"}}, row.Flags5...)
	return row
}

// resultOf returns the XADD of an XACKADD.
func resultOf(op *machine.Op) machine.Op {
	add := *op
	add.Kind, add.Args, add.IDs = machine.XAdd, op.Args[ackArgs:], op.IDs[1:]
	if op.Flags&machine.AddReceipt != 0 {
		add.Flags, add.IDs = add.Flags&^machine.AddReceipt, add.IDs[1:]
	}
	return add
}

// receiptOf returns the RECEIPT of an XACKADD that has one.
func receiptOf(op *machine.Op) groups.Receipt {
	return groups.Receipt{AtMS: int64(op.IDs[1].MS), Serial: int64(op.IDs[1].Seq)}
}

func wordsXAckAdd(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Args[:ackArgs]...)
	w.IDs(op.IDs[0])
	w.Bytes(op.Key)
	if op.Flags&machine.AddReceipt != 0 {
		w.Bytes([]byte("RECEIPT"), receiptOf(op).Append(nil))
	}
	add := resultOf(op)
	wordsEntry(&add, w)
}

// applyXAckAdd adds the result and acknowledges the entry, or does neither.
func applyXAckAdd(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	key, group, consumer, id := op.Args[0], op.Args[1], op.Args[2], op.IDs[0]
	o, g, err := lookupGroup(m, op.DB, key, group)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case g == nil:
		return machine.Refuse(w, noGroup(key, group))
	case !leased(g, consumer, id, op.ClockMS()),
		op.Flags&machine.AddReceipt != 0 && op.Known > 0 && receiptOf(op) != g.Receipt(id):
		w.Null()
		return 0
	case op.Flags&machine.AddNoMkStream != 0 && !m.Has(op.DB, op.Key): // null would say that the entry was lost
		return machine.Refuse(w, resp.Error(fmt.Sprintf("ERR '%.128s' does not exist, and NOMKSTREAM forbids making it", op.Key)).Safe())
	}
	at := &scratchOf(m).resultOp
	*at = resultOf(op)
	acknowledge := func() {
		at.Kind, at.AtMS = machine.XAck, op.ClockMS()
		l := lifeIn(m, at, key, o, changeGroup(m, o, group))
		l.timings().settling(l.g, id, machine.DeliveryAck, at.AtMS)
		l.acknowledge(id)
		at.Kind, at.AtMS = machine.XAdd, op.AtMS
	}
	first := string(key) == string(op.Key) && fitsAfterAck(m, at, o, g, id) && at.UseLevel4()
	at.HasRoom = first
	if first {
		acknowledge()
	}
	res := applyXAdd(m, at, w)
	if !first && res&machine.Refused == 0 {
		acknowledge()
	}
	op.Flags, *at = at.Flags|op.Flags&machine.AddReceipt, machine.Op{}
	return res
}

// fitsAfterAck reports whether the XADD `add` hits a limit of o now, but is sure to append its
// entry once g has acknowledged the entry id. In that case the acknowledgement comes first, to free
// room.
func fitsAfterAck(m *machine.Machine, add *machine.Op, o *machine.Object, g *groups.Group, id stream.ID) bool {
	r := o.Rules
	if r == nil || r.MaxLen == 0 && r.MaxBytes == 0 && add.Flags&machine.TrimMaxLen == 0 {
		return false
	}
	var a addition
	if a.read(o, r, add) != nil || a.keeps || a.dueMS > add.ClockMS() {
		return false
	}
	if _, err := nextID(o.Stream, add); err != nil || !storable(add.Args) {
		return false
	}
	return lacksRoom(o, add.Args, a.replacedID()) == "" ||
		id != a.replacedID() && goesWithAck(m, add, o, g, id) && lacksRoom(o, add.Args, a.replacedID(), id) == ""
}

// goesWithAck reports whether the entry id is removed from o when g acknowledges it.
func goesWithAck(m *machine.Machine, op *machine.Op, o *machine.Object, g *groups.Group, id stream.ID) bool {
	return o.Stream.IsExpired(id) && !o.Groups.PendingBesides(g, id) ||
		goesWhenFinished(o, id) && finishes(o, g, id) && (letterKeptUntil(m, o, id) <= op.ClockMS() || !op.UseLevel7())
}

// finishes reports whether no group needs the entry id once g has acknowledged it.
func finishes(o *machine.Object, g *groups.Group, id stream.ID) bool {
	return !g.Unread(id) && !o.Groups.NeedsBesides(g, id, disregards(o))
}

// leased reports whether the entry id was last delivered to a consumer, and that delivery has not
// failed yet.
func leased(g *groups.Group, consumer []byte, id stream.ID, nowMS int64) bool {
	p, pending := g.Get(id)
	return pending && isHeld(&p) && string(p.Owner.Name()) == string(consumer) && running(g, &p, nowMS)
}

// running reports whether the VISIBILITY of the delivered entry p is not over yet.
func running(g *groups.Group, p *groups.Pending, nowMS int64) bool {
	r := g.Rules()
	return r == nil || r.VisibilityMS == 0 || nowMS < g.HeldSince(p.SinceMS)+r.VisibilityMS
}
