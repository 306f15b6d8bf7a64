package streams

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

func queryXLen(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := readStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	w.Int(o.Stream.Len())
	return 0
}

func queryXRange(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Filter != nil {
		return querySearch(m, op, w)
	}
	o, err := readStream(m, op.DB, op.Key)
	count := op.N[machine.ReadCount]
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case o == nil:
		w.Array(0)
		return 0
	case count == 0:
		w.NullArray()
		return 0
	}
	var c stream.Cursor
	if op.Flags&machine.RangeReverse != 0 {
		c = o.Stream.ScanReverse(op.IDs[0], op.IDs[1])
	} else {
		c.Start(o.Stream, op.IDs[0], op.IDs[1])
	}
	appendEntries(w, &c, count)
	return 0
}

// appendEntries writes up to count entries (negative: all) as an array. Where it becomes large, the rest is put off.
func appendEntries(w *resp.Writer, c *stream.Cursor, count int64) {
	mark, n := w.BeginLike(count), int64(0)
	for n != count && c.Next() {
		appendEntry(w, c)
		n++
		if w.Full() || keepsBlock(w, c) {
			n += putOffEntries(w, c, count-n)
			break
		}
	}
	w.End(mark, int(n))
}

// queryXRead writes nothing and returns Empty when no key can be served.
func queryXRead(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Filter != nil {
		return querySearch(m, op, w)
	}
	if err := checkXRead(m, op); err != nil {
		return machine.Refuse(w, err)
	}
	if len(op.Args) > 1 && m.MayAbort() {
		defer wantRead(m, op)
	}
	room := newAllowance(op)
	start := w.Len()
	top, served := w.Begin(), 0
	for i, key := range op.Args {
		if !room.nextKey() {
			break
		}
		s, from := unreadFrom(m, op, i)
		if s == nil {
			continue
		}
		var c stream.Cursor
		c.Start(s, from, s.LastEntryID())
		before := w.Len()
		head, n := beginKey(w, key, room.left()), 0
		for room.more() && c.Next() && room.admitEntry(&c, 0) {
			n++
			if room.bySize {
				appendDelivered(w, &c, &entryForm{}, 0, 0)
				continue
			}
			appendEntry(w, &c)
			if w.Full() || keepsBlock(w, &c) {
				n += int(room.grant(putOffEntries(w, &c, room.left())))
				break
			}
		}
		if n == 0 {
			w.Rewind(before)
			continue
		}
		w.End(head, n)
		served++
	}
	if served == 0 {
		w.Rewind(start)
		return machine.Empty
	}
	endKeys(w, top, served)
	return 0
}

// checkXRead returns the error of the first key that has one.
func checkXRead(m *machine.Machine, op *machine.Op) error {
	for i, key := range op.Args {
		if _, err := readStream(m, op.DB, key); err != nil {
			return err
		}
		if op.Err != nil && i == op.ErrAt {
			return op.Err
		}
	}
	return op.Err
}

// unreadFrom returns the stream at key i of op, and the id from which XREAD has to answer. The
// stream is nil if there is nothing to answer.
func unreadFrom(m *machine.Machine, op *machine.Op, i int) (s *stream.Stream, from stream.ID) {
	o, err := lookupStream(m, op.DB, op.Args[i])
	if err != nil || o == nil || o.Stream.Len() == 0 {
		return nil, from
	}
	last, after := o.Stream.LastEntryID(), op.IDs[i]
	switch mark := markOf(op, i); {
	case mark == '+':
		return o.Stream, last
	case mark == '$' || !after.Less(last):
		return nil, from
	}
	from, _ = after.Next()
	return o.Stream, from
}

// markOf returns the mark that stands for the id of key i, or 0.
func markOf(op *machine.Op, i int) byte {
	if i < len(op.Marks) {
		return op.Marks[i]
	}
	return 0
}
