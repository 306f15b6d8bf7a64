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
	var changed [][]byte // fields for the event; either all were deleted or all were updated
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
			h.SetDeadline(field, op.N[machine.DeadlineMS])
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

// removeExpired removes the expired fields for a fields-expired op. The order of removal matters
// only if the op's limit leaves some expired fields in place.
func removeExpired(h *T, op *machine.Op, gone func([]byte)) {
	limit := int(op.N[machine.ExpiredLimit])
	if !h.IsLarge() || limit >= h.Len() || h.Due(op.AtMS, limit+1) <= limit || !op.Improved(machine.ExpiredInOrder, 3) {
		h.Expire(op.AtMS, limit, gone)
		return
	}
	var field []byte
	for range limit {
		field = append(field[:0], h.Soonest()...)
		if gone != nil {
			gone(field)
		}
		h.Delete(field)
	}
}
