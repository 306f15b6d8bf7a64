package machine

import "github.com/streamd/streamd/resp"

// blessRow is the OpSpec of BLESS SET and BLESS CLEAR.
var blessRow = OpSpec{
	Name: "BLESS SET", Also: "BLESS CLEAR", Apply: (*Machine).applyBless, Words: wordsBless, Since: 3,
	Fields: OpFields{Key: "key"}, Flags: []OpFlag{{BlessClear, "CLEAR"}},
}

func (m *Machine) applyBless(op *Op, w *resp.Writer) Result {
	o := m.Lookup(op.DB, op.Key)
	if o == nil {
		return Refuse(w, resp.ErrNoSuchKey)
	}
	m.Touch(o)
	wanted := op.Flags&BlessClear == 0
	if m.isBlessed(o) == wanted {
		w.Int(0)
		return 0
	}
	m.WillChange(o)
	event := "bless"
	if wanted {
		m.bless(o.home, o.key)
	} else {
		o.home.unbless(m.hash(o.key), o.key)
		event = "unbless"
	}
	w.Int(1)
	m.Changed(op.DB, op.Key, Dirty)
	m.Event(op.DB, 'g', event, op.Key)
	return Changed
}

func wordsBless(op *Op, w *Words) {
	if op.Flags&BlessClear != 0 {
		(*w)[1] = []byte("CLEAR")
	}
	w.Bytes(op.Key)
	w.Add("NO-EVICT")
}

// queryBlessed is BLESS GET. It does not count as a use of the key.
func (m *Machine) queryBlessed(op *Op, w *resp.Writer) Result {
	o := m.Lookup(op.DB, op.Key)
	switch {
	case o == nil:
		m.Miss(op.DB, op.Key)
		return Refuse(w, resp.ErrNoSuchKey)
	case m.isBlessed(o):
		w.Array(1)
		w.BulkString("NO-EVICT")
	default:
		w.Array(0)
	}
	return 0
}
