package streams

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// XREADGROUP WITHRECEIPTS gives each delivery a receipt. XDELIVERY and XACKADD RECEIPT act only on
// the delivery whose receipt they name.
//
// Only the node that orders the log compares receipts, and it logs a stale one as zeros. So an
// acknowledgement also replays after ops were salvaged or skipped, when reads get other receipts.

// newReceipt returns the receipt of all deliveries of op. The count of ops outlives any group or
// key. The time tells ops apart if a crash has lost the end of the log, or a key has changed
// shards.
func newReceipt(m *machine.Machine, op *machine.Op) groups.Receipt {
	return groups.Receipt{AtMS: op.AtMS, Serial: int64(m.Ops()) + 1}
}

// issue assigns a receipt to the entry id, which was just delivered, if the reader has asked for
// receipts.
func (d *delivery) issue(id stream.ID) {
	if d.form.hasReceipt() {
		d.g.SetReceipt(id, d.form.receipt)
	}
}

var deliveryRow = machine.OpSpec{
	Name: "XDELIVERY", Since: 5, Apply: applyXDelivery, Words: wordsXDelivery,
	Fits: func(op *machine.Op) bool {
		return someIDs(op) && len(op.Numbers) == 2*len(op.IDs) && len(op.Failure()) <= groups.MaxErrorBytes &&
			uint64(op.N[machine.NackMode]) < uint64(len(DeliveryModes)) && op.N[machine.NackRetryCount] == -1
	},
	Fields: machine.OpFields{
		Key:      "key",
		Group:    "group",
		Consumer: "ERROR",
		IDs:      "ids",
		N0:       "0 SILENT, 1 FAIL, 2 FATAL, 3 ACK, 4 EXTEND",
		N1:       "-1",
		N2:       "DELAY in ms",
		Numbers:  "for each id, the two numbers of its receipt (zeros if it was stale)",
	},
	Flags:   append([]machine.OpFlag{{machine.NackDelay, "DELAY"}, {machine.NackError, "ERROR"}}, strictFlag...),
	Fields6: roomField,
	Long:    machine.LongSpec{Pieces: &machine.PieceSpec{Many: manyIDs, Next: nextReceipts, Took: machine.TookList, Answer: answerEach(0)}},
}

// DeliveryModes has the word for each value of machine.NackMode.
var DeliveryModes = [...]string{
	machine.NackSilent: "SILENT", machine.NackFail: "FAIL", machine.NackFatal: "FATAL",
	machine.DeliveryAck: "ACK", machine.DeliveryExtend: "EXTEND",
}

// receiptAt returns the receipt of the i-th id of an XDELIVERY.
func receiptAt(op *machine.Op, i int) groups.Receipt {
	numbers := op.Numbers[2*i:]
	return groups.Receipt{AtMS: numbers[machine.ReceiptAtMS], Serial: numbers[machine.ReceiptSerial]}
}

func nextReceipts(p *machine.Pieces, m *machine.Machine, nowMS int64) bool {
	first := p.At
	more := nextIDs(p, m, nowMS)
	p.Piece.Numbers = p.Whole().Numbers[2*first : 2*p.At]
	return more
}

func wordsXDelivery(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Group)
	w.Add(DeliveryModes[op.N[machine.NackMode]])
	w.Option("IDS", int64(len(op.IDs)), -1)
	for i, id := range op.IDs {
		w.IDs(id)
		w.Bytes(receiptAt(op, i).Append(nil))
	}
	wordsFailure(op, w)
}

func applyXDelivery(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := lookupGroup(m, op.DB, op.Key, op.Group)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case g == nil:
		w.Array(len(op.IDs))
		for range op.IDs {
			w.Int(0)
		}
		return 0
	case op.Flags&machine.NackDelay != 0 && !hasVisibility(g.Rules()):
		return machine.Refuse(w, errNackDelay)
	}
	g = changeGroup(m, o, op.Group)
	l, mode, failure, changed := lifeIn(m, op, op.Key, o, g), op.N[machine.NackMode], string(op.Failure()), false
	timings := l.timings()
	w.Array(len(op.IDs))
	for i, id := range op.IDs {
		p, pending := g.Get(id)
		r := receiptAt(op, i)
		if !pending || r.Serial < 1 || op.Known > 0 && (r != g.Receipt(id) || !running(g, &p, op.AtMS)) {
			clear(op.Numbers[2*i : 2*i+2])
			w.Int(0)
			continue
		}
		if timings != nil && mode != machine.DeliveryExtend {
			timings.Working.add(op.AtMS - r.AtMS)
			timings.outcomes.add(mode, 1)
		}
		switch {
		case mode == machine.DeliveryAck:
			l.acknowledge(id)
		case mode != machine.DeliveryExtend:
			l.nack(p, failure)
		case isHeld(&p):
			g.See(p.Owner, op.AtMS)
			g.Extend(p, r, op.AtMS)
		}
		changed = true
		w.Int(1)
	}
	if !changed {
		return 0
	}
	asked(m, o, g)
	if mode == machine.DeliveryExtend {
		return machine.Changed | machine.Quiet
	}
	if mode != machine.DeliveryAck {
		l.announceRetry()
		m.Changed(op.DB, op.Key, machine.Ready)
	}
	return machine.Changed
}

// StripReceipts turns an op from a log into one with the same effect on a server that has issued
// other receipts. It returns false for a heartbeat, which has no such form.
func StripReceipts(op *machine.Op) bool {
	if op.Kind == machine.XAckAdd && op.Flags&machine.AddReceipt != 0 {
		op.Flags, op.IDs = op.Flags&^machine.AddReceipt, slices.Delete(op.IDs, 1, 2)
	}
	if op.Kind != machine.XDelivery {
		return true
	}
	var ids []stream.ID
	for i, id := range op.IDs {
		if receiptAt(op, i).Serial > 0 {
			ids = append(ids, id)
		}
	}
	switch op.N[machine.NackMode] {
	case machine.DeliveryExtend:
		return false
	case machine.DeliveryAck:
		op.Kind, op.N = machine.XAck, [4]int64{}
	default:
		op.Kind = machine.XNack
	}
	op.IDs, op.Numbers = ids, nil
	return true
}
