package streams

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Only a node knows which of its files are damaged. So the executor lists the parts in the op: for
// each part an id in its bundle, and the number of the block, or a negative number for the whole
// bundle. The parts with delayed entries come last.

var damagedDropRow = machine.OpSpec{
	Name: "XDAMAGED DROP", Apply: applyXDamagedDrop, Since: machine.BundleLevel,
	What:    "The entries in some parts of bundles are deleted, and count as lost.",
	Fits:    func(op *machine.Op) bool { return len(op.IDs) == len(op.Numbers) },
	Fields:  machine.OpFields{Key: "key", IDs: "an id in the bundle of each part", Numbers: "its block, -1 for all"},
	Fields7: machine.OpFields{N0: "how many of the last parts have delayed entries"},
}

// damagedPart is a part that an op lists, with its live entries.
type damagedPart struct {
	at          int // index in the op's lists
	first, last stream.ID
	entries     int64
	delayed     []stream.ID // the ids of the entries, if they are delayed
}

// damagedParts returns the stream of op, and the parts that still have entries. It reads no block.
func damagedParts(m *machine.Machine, op *machine.Op) (o *machine.Object, parts []damagedPart, err error) {
	if o, err = lookupStream(m, op.DB, op.Key); o == nil {
		return nil, nil, err
	}
	for i, id := range op.IDs {
		if int64(len(op.IDs)-i) <= op.N[machine.DamagedDelayedParts] {
			if b, ok := o.Stream.DelayedBundleOf(id); ok {
				if p := partOfBundle(o.Stream, b, op.Numbers[i]); p.entries > 0 {
					p.at = i
					p.delayed = b.DelayedIDs(p.first, p.last)
					parts = append(parts, p)
				}
			}
			continue
		}
		for b := range o.Stream.Bundles(id) {
			if p := partOfBundle(o.Stream, b, op.Numbers[i]); p.entries > 0 && !id.Less(b.First) {
				p.at = i
				parts = append(parts, p)
			}
			break
		}
	}
	return o, parts, nil
}

func partOfBundle(s *stream.Stream, b stream.BundleInfo, n int64) damagedPart {
	if n < 0 {
		return damagedPart{first: b.First, last: b.Last, entries: b.Entries}
	}
	for block := range b.Blocks(s.Source().Directory(b.Name), stream.MinID) {
		if int64(block.N) == n {
			return damagedPart{first: block.First, last: block.Last, entries: block.Entries}
		}
	}
	return damagedPart{}
}

func queryXDamagedList(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, parts, err := damagedParts(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(parts))
	for _, p := range parts {
		w.Array(4)
		w.BulkString(p.first.String())
		w.BulkString(p.last.String())
		w.Int(p.entries)
		w.Bulk(op.Args[p.at])
	}
	return 0
}

// applyXDamagedDrop deletes entries as XDEL does: pending ones stay in their groups.
func applyXDamagedDrop(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, parts, err := damagedParts(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	lost := int64(0)
	for _, p := range parts {
		m.WillChange(o)
		if p.delayed != nil {
			lost += cancelDamaged(m, o, p.delayed)
			continue
		}
		lost += o.Stream.DropBundled(p.first, p.last)
		o.Groups.GoneRange(p.first, p.last)
		if h := o.Stream.History(); h != nil {
			h.Append(&stream.Record{MS: m.AtMS(), Event: stream.TrimmedRange, ID: p.first, LastID: p.last})
		}
	}
	w.Int(lost)
	if lost == 0 {
		return 0
	}
	o.Stream.Counters().Lost += lost
	m.Event(op.DB, 't', "xdel", op.Key)
	m.Changed(op.DB, op.Key, machine.Dirty|machine.Ready)
	return machine.Changed
}

func cancelDamaged(m *machine.Machine, o *machine.Object, ids []stream.ID) (cancelled int64) {
	for _, id := range ids {
		if o.Stream.CancelDelayed(id) {
			note(m, o, stream.Deleted, id)
			cancelled++
		}
	}
	return cancelled
}

// AddResult adds the result of a logged XACKADD whose acknowledged entry was lost in a repair. It
// reports whether the stream has accepted the result.
func AddResult(m *machine.Machine, op *machine.Op) bool {
	add := resultOf(op)
	return m.Apply(&add, nil)&machine.Refused == 0
}
