package hash

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// applyExpire carries out HEXPIRE and its relatives, HPERSIST and HGETEX.
func applyExpire(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, h, err := findHash(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.Args))
	updated, deleted := 0, 0
	var changed [][]byte // for the event; an op either deletes all fields that it changes, or none
	hears := m.HearsFields()
	for _, field := range op.Args {
		answer := int64(machine.ElementMissing)
		var value []byte
		if h != nil {
			var ms int64
			var found bool
			if value, ms, found = h.Get(field); found {
				answer = machine.ElementFate(op, ms)
			}
		}
		switch {
		case op.Flags&machine.HashValued == 0:
			w.Int(answer)
		case answer == machine.ElementMissing:
			w.Null()
		default:
			w.Bulk(value)
		}
		switch answer {
		case machine.ElementDone:
			m.WillChange(o)
			h.SetDeadline(field, op.N[0])
			updated++
		case machine.ElementGoneAtOnce:
			m.WillChange(o)
			h.Delete(field)
			deleted++
		}
		if hears && (answer == machine.ElementDone || answer == machine.ElementGoneAtOnce) {
			changed = append(changed, field)
		}
	}
	if updated+deleted == 0 {
		return 0
	}
	if deleted > 0 {
		m.FieldsEvent(op, "hdel", changed)
	}
	if updated > 0 {
		if op.Flags&machine.ElementsPersist != 0 {
			m.FieldsEvent(op, "hpersist", changed)
		} else {
			m.FieldsEvent(op, "hexpire", changed)
		}
	}
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}
