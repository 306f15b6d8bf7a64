package list

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

func limitOf(m *machine.Machine) Limit { return Limit(m.Limits().ListSize) }

// willChangeEnd is Machine.WillChange for an op that changes one end of a list. The op either
// removes one element, whose text is `off`, or adds n elements. Scripts often use queues this way,
// and undoing such a change costs less than copying the list.
func willChangeEnd(m *machine.Machine, o *machine.Object, left bool, n int, off []byte) {
	if !m.NeedsUndo(o) {
		m.WillChange(o)
		return
	}
	limit, encoding, off := limitOf(m), o.Items.Encoding(), bytes.Clone(off)
	m.WillChangeWithUndo(o, func(o *machine.Object) {
		l := o.Items.(*List)
		if off != nil {
			l.Push(limit, left, off)
		} else {
			l.Drop(limit, left, n)
		}
		l.SetEncoding(encoding)
	})
}

// toPush returns the list at key, ready to get n texts at one end. If o is nil it creates the list.
func toPush(m *machine.Machine, db int, key []byte, o *machine.Object, l *List, left bool, n int) *List {
	if o == nil {
		l = New()
		m.Create(db, key, machine.TypeList, l)
	} else {
		willChangeEnd(m, o, left, n, nil)
	}
	return l
}

// pushed records the change and raises the event after an op has added elements at one end of a
// list.
func pushed(m *machine.Machine, db int, key []byte, left bool) {
	m.Changed(db, key, machine.Dirty|machine.Ready)
	if left {
		m.Event(db, 'l', "lpush", key)
	} else {
		m.Event(db, 'l', "rpush", key)
	}
}

// popped raises the event after an op has removed elements from one end of o. It deletes the list
// if it is empty.
func popped(m *machine.Machine, db int, key []byte, o *machine.Object, left bool) {
	if left {
		m.Event(db, 'l', "lpop", key)
	} else {
		m.Event(db, 'l', "rpop", key)
	}
	m.Shrunk(db, key, o)
}

func applyPush(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ItemsAt[*List](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil && op.Flags&machine.PushXX != 0 {
		w.Int(0)
		return 0
	}
	left := op.Flags&machine.ListLeft != 0
	l = toPush(m, op.DB, op.Key, o, l, left, len(op.Args))
	if made := machine.MadeItems[*List](op); made != nil {
		l.Join(left, made)
	} else {
		l.Push(limitOf(m), left, op.Args...)
	}
	w.Int(int64(l.Len()))
	pushed(m, op.DB, op.Key, left)
	return machine.Changed
}

// applyPop removes elements from the first existing key of op.
func applyPop(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	for _, key := range op.Args {
		o, l, err := machine.ItemsAt[*List](m, op.DB, key)
		if err != nil {
			return machine.Refuse(w, err)
		}
		if o != nil {
			return pop(m, op, key, o, l, w)
		}
	}
	switch {
	case op.Flags&machine.PopNamed != 0:
		return machine.Empty
	case op.Flags&machine.PopMany != 0:
		w.NullArray()
	default:
		w.Null()
	}
	return 0
}

func pop(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, l *List, w *resp.Writer) machine.Result {
	left := op.Flags&machine.ListLeft != 0
	if op.N[machine.PopCount] == 0 {
		w.Array(0)
		return 0
	}
	if op.Flags&machine.PopMany == 0 {
		willChangeEnd(m, o, left, 0, l.End(left))
	} else {
		m.WillChange(o)
	}
	if op.Flags&machine.PopNamed != 0 {
		w.Array(2)
		w.Bulk(key)
	}
	if op.Flags&machine.PopMany == 0 {
		answerElement(w, l, l.Pop(limitOf(m), left))
	} else {
		n := int(min(op.N[machine.PopCount], int64(l.Len())))
		at := 0
		if !left {
			at = l.Len() - 1
		}
		answerElements(w, l, at, n, !left)
		l.Drop(limitOf(m), left, n)
	}
	popped(m, op.DB, key, o, left)
	return machine.Changed
}

// answerElement writes an element of l. The same op may have removed it from l.
func answerElement(w *resp.Writer, l *List, text []byte) {
	if w.BulkLater(text) {
		l.Keep()
	}
}

// applyMove carries out LMOVE and the like.
func applyMove(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	from, source, err := machine.ItemsAt[*List](m, op.DB, op.Args[0])
	if err != nil {
		return machine.Refuse(w, err)
	}
	if from == nil || int64(source.Len()) < minMoved(op) {
		return machine.Empty
	}
	to, destination, err := machine.ItemsAt[*List](m, op.DB, op.Destination())
	if err != nil {
		return machine.Refuse(w, err)
	}
	left, toLeft, limit := op.Flags&machine.ListLeft != 0, op.Flags&machine.MoveToLeft != 0, limitOf(m)
	if op.Flags&machine.MoveMany == 0 {
		willChangeEnd(m, from, left, 0, source.End(left))
		destination = toPush(m, op.DB, op.Destination(), to, destination, toLeft, 1)
	} else {
		m.WillChange(from)
		count := int(min(op.N[machine.MoveCount], int64(source.Len())))
		destination = toPush(m, op.DB, op.Destination(), to, destination, toLeft, count)
	}
	if op.Flags&machine.MoveMany == 0 {
		text := source.Pop(limit, left)
		if from == to {
			text = bytes.Clone(text) // the push may overwrite the bytes
		}
		destination.Push(limit, toLeft, text)
		answerElement(w, source, text)
	} else {
		moveElements(m, op, source, destination, w)
	}
	pushed(m, op.DB, op.Destination(), toLeft)
	popped(m, op.DB, op.Args[0], from, left)
	return machine.Changed
}

// moveElements moves several elements. It removes them all from source before it adds any, because
// source and destination may be the same list. The reply has the elements in their new order.
func moveElements(m *machine.Machine, op *machine.Op, source, destination *List, w *resp.Writer) {
	left, toLeft, limit := op.Flags&machine.ListLeft != 0, op.Flags&machine.MoveToLeft != 0, limitOf(m)
	n, before := int(min(op.N[machine.MoveCount], int64(source.Len()))), source.Freeze()
	at := 0
	if !left {
		at = before.Len() - n
	}
	turned := op.Flags&machine.MoveBulk == 0 && left == toLeft
	if turned {
		at += n - 1
	}
	source.Drop(limit, left, n)
	texts := make([][]byte, n)
	for i, c := 0, before.Cursor(at, turned); i < n; i++ {
		texts[i], _ = c.Next()
	}
	if toLeft {
		slices.Reverse(texts)
	}
	destination.Push(limit, toLeft, texts...)
	answerElements(w, before, at, n, turned)
}

func applySet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ItemsAt[*List](m, op.DB, op.Key)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case o == nil:
		return machine.Refuse(w, resp.ErrNoSuchKey)
	case op.Err != nil:
		return machine.Refuse(w, op.Err)
	}
	at, ok := elementAt(l, op.N[machine.ListSetIndex])
	if !ok {
		return machine.Refuse(w, resp.ErrIndexOutOfRange)
	}
	m.WillChange(o)
	l.Set(limitOf(m), at, op.Args[0])
	w.OK()
	m.Changed(op.DB, op.Key, machine.Dirty)
	m.Event(op.DB, 'l', "lset", op.Key)
	return machine.Changed
}

func applyInsert(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ItemsAt[*List](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	m.WillChange(o)
	if !l.Insert(limitOf(m), op.Args[0], op.Args[1], op.Flags&machine.InsertAfter != 0) {
		w.Int(-1)
		return 0
	}
	w.Int(int64(l.Len()))
	m.Changed(op.DB, op.Key, machine.Dirty|machine.Ready)
	m.Event(op.DB, 'l', "linsert", op.Key)
	return machine.Changed
}

// applyRemove removes elements that are equal to Args[0], as many as RemoveCount says.
func applyRemove(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ItemsAt[*List](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	limit := int(max(op.N[machine.RemoveCount], -op.N[machine.RemoveCount]))
	if limit <= 0 {
		limit = l.Len()
	}
	m.WillChange(o)
	removed := l.Remove(limitOf(m), op.Args[0], limit, op.N[machine.RemoveCount] < 0)
	w.Int(int64(removed))
	if removed == 0 {
		return 0
	}
	m.Event(op.DB, 'l', "lrem", op.Key)
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

func applyTrim(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ItemsAt[*List](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.OK()
	if o == nil {
		return 0
	}
	all := l.Len()
	from, n := elementsIn(l, op.N[machine.RangeFirst], op.N[machine.RangeLast])
	m.WillChange(o)
	l.Drop(limitOf(m), true, from)
	l.Drop(limitOf(m), false, l.Len()-n)
	m.Event(op.DB, 'l', "ltrim", op.Key) // as in Redis, even if nothing was removed
	m.Shrunk(op.DB, op.Key, o)
	if n == all {
		return 0
	}
	return machine.Changed
}
