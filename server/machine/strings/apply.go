package strings

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// applySet carries out SET, SETNX, SETEX, PSETEX and GETSET.
func applySet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	old := m.Lookup(op.DB, op.Key)
	get := op.Flags&machine.SetGet != 0
	compare := op.Flags&conditions != 0
	if (get || compare) && old != nil && old.Type() != machine.TypeString {
		return machine.Refuse(w, resp.ErrWrongType)
	}
	holds := true
	if compare {
		var err error
		if holds, err = conditionHolds(op.Flags, old, op.Args[1]); err != nil {
			return machine.Refuse(w, err)
		}
	}
	if get {
		if old == nil {
			m.Miss(op.DB, op.Key)
			w.Null()
		} else {
			answer(w, old, old.Text())
		}
	}
	if op.Flags&machine.SetNX != 0 && old != nil || op.Flags&machine.SetXX != 0 && old == nil || !holds {
		switch {
		case get:
		case op.Flags&machine.SetReplyInt != 0:
			w.Int(0)
		default:
			w.Null()
		}
		return 0
	}
	switch {
	case get:
	case op.Flags&machine.SetReplyInt != 0:
		w.Int(1)
	default:
		w.OK()
	}
	if op.N[machine.DeadlineMS] != 0 && op.N[machine.DeadlineMS] <= op.AtMS { // the deadline has already passed
		return m.Lapse(op, old)
	}
	set := m.SetString
	if op.Owned {
		set, op.Kept = m.SetOwnString, true
	}
	set(op.DB, op.Key, op.Args[0], old, op.Flags&machine.SetKeepTTL != 0, op.N[machine.DeadlineMS])
	m.Event(op.DB, '$', "set", op.Key)
	if op.N[machine.DeadlineMS] != 0 {
		m.Event(op.DB, 'g', "expire", op.Key)
	}
	return machine.Changed
}

func applyGetDel(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := read(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Null()
		return 0
	}
	answer(w, o, o.Text())
	m.Delete(op.DB, op.Key, o)
	return machine.Changed
}

const errDelExType resp.Error = "ERR Key should be of string type if conditions are specified"

// applyDelEx carries out DELEX. Without a condition the value may be of any type.
func applyDelEx(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o := m.Lookup(op.DB, op.Key)
	if o == nil {
		w.Int(0)
		return 0
	}
	if op.Flags&conditions != 0 || op.Err != nil {
		switch {
		case o.Type() != machine.TypeString:
			return machine.Refuse(w, errDelExType)
		case op.Err != nil:
			return machine.Refuse(w, op.Err)
		}
		holds, err := conditionHolds(op.Flags, o, op.Args[0])
		if err != nil {
			return machine.Refuse(w, err)
		}
		if !holds {
			w.Int(0)
			return 0
		}
	}
	m.Delete(op.DB, op.Key, o)
	w.Int(1)
	return machine.Changed
}

func applyGetEx(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := read(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Null()
		return 0
	}
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	answer(w, o, o.Text())
	deadline := int64(0)
	switch {
	case op.Flags&machine.GetExExpire != 0:
		deadline = op.N[machine.DeadlineMS]
		if deadline <= op.AtMS {
			m.Delete(op.DB, op.Key, o)
			return machine.Changed
		}
	case op.Flags&machine.GetExPersist == 0 || o.DeadlineMS() == 0:
		return 0
	}
	m.WillChange(o)
	setDeadline(m, op, o, deadline)
	m.Changed(op.DB, op.Key, machine.Dirty)
	return machine.Changed
}

// applyMSet carries out MSET, MSETNX and MSETEX.
func applyMSet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	if op.Flags&(machine.SetNX|machine.SetXX) != 0 {
		for i := 0; i+1 < len(op.Args); i += 2 {
			if (m.Lookup(op.DB, op.Args[i]) != nil) == (op.Flags&machine.SetNX != 0) {
				w.Int(0)
				return 0
			}
		}
	}
	for i := 0; i+1 < len(op.Args); i += 2 {
		key, value, set := op.Args[i], op.Args[i+1], m.SetString
		if made := op.MadeText(key, len(value)); made != nil {
			value, set = made, m.SetOwnString
		}
		set(op.DB, key, value, m.Lookup(op.DB, key), op.Flags&machine.SetKeepTTL != 0, op.N[machine.DeadlineMS])
		if op.N[machine.DeadlineMS] != 0 {
			m.Event(op.DB, 'g', "expire", key)
		}
		m.Event(op.DB, '$', "set", key)
	}
	if op.Flags&machine.SetReplyInt != 0 {
		w.Int(1)
	} else {
		w.OK()
	}
	return machine.Changed
}

func applyAppend(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	end, form := 0, formPlain
	if o != nil {
		end, form = len(o.Text()), formEdited
		if int64(end)+int64(len(op.Args[0])) > machine.MaxStringBytes {
			return machine.Refuse(w, resp.ErrStringTooLong)
		}
	}
	o = m.WriteText(op, o, end, op.Args[0], form)
	m.Changed(op.DB, op.Key, machine.Dirty)
	m.Event(op.DB, '$', "append", op.Key)
	w.Int(int64(len(o.Text())))
	return machine.Changed
}

func applySetRange(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	offset, value := op.N[machine.ByteOffset], op.Args[0]
	if len(value) == 0 {
		if o == nil {
			w.Int(0)
		} else {
			w.Int(int64(len(o.Text())))
		}
		return 0
	}
	if offset < 0 {
		return machine.Refuse(w, errOffset)
	}
	if offset > machine.MaxStringBytes-int64(len(value)) {
		return machine.Refuse(w, resp.ErrStringTooLong)
	}
	o = m.WriteText(op, o, int(offset), value, formEdited)
	m.Changed(op.DB, op.Key, machine.Dirty)
	m.Event(op.DB, '$', "setrange", op.Key)
	w.Int(int64(len(o.Text())))
	return machine.Changed
}

const errOffset resp.Error = "ERR offset is out of range"
