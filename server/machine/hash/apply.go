package hash

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/fieldmap"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/longdouble"
)

// Errors of HINCRBY and HINCRBYFLOAT.
const (
	errInteger resp.Error = "ERR hash value is not an integer"
	errFloat   resp.Error = "ERR hash value is not a float"
)

// toChange returns the hash at the key of op, ready to be changed. If o is nil it creates one.
func toChange(m *machine.Machine, op *machine.Op, o *machine.Object) (*machine.Object, *T) {
	if o == nil {
		h := fieldmap.New()
		return m.Create(op.DB, op.Key, machine.TypeHash, h), h
	}
	m.WillChange(o)
	return o, o.Items.(*T)
}

// applySet carries out HSET, HMSET, HSETNX and HSETEX.
func applySet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	o, h, err := machine.ItemsAt[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if op.Flags&(machine.ElementsNX|machine.ElementsXX) != 0 && !fieldsAllow(op, h) {
		w.Int(0)
		return 0
	}
	o, h = toChange(m, op, o)
	limits := limitsOf(m.Limits())
	if len(op.Args)/2 > limits.Entries { // as in Redis, a repeated field counts each time
		h.Enlarge()
	} else if h.Len() == 0 {
		h.Expect(op.Args)
	}
	created, gone := int64(0), op.Flags&machine.ElementsAt != 0 && op.N[machine.DeadlineMS] <= op.AtMS
	keep, made := op.Flags&(machine.ElementsKeepTTL|machine.ElementsAt) != 0, machine.MadeItems[*T](op)
	for i := 0; i < len(op.Args); i += 2 {
		field, value := op.Args[i], op.Args[i+1]
		isNew, taken := false, false
		if made != nil && !keep {
			isNew, taken = h.Take(made, field, len(value))
		}
		if !taken {
			isNew = h.Set(field, value, keep, limits)
		}
		if isNew {
			created++
		}
		switch {
		case gone:
			h.Delete(field)
		case op.Flags&machine.ElementsAt != 0:
			h.SetDeadline(field, op.N[machine.DeadlineMS])
		}
	}
	switch {
	case op.Flags&machine.HashTold != 0:
		w.Int(1)
	case op.Flags&machine.HashOK != 0:
		w.OK()
	default:
		w.Int(created)
	}
	fields := fieldsSet(m, op)
	m.FieldsEvent(op, "hset", fields)
	switch {
	case gone:
		m.FieldsEvent(op, "hdel", fields)
	case op.Flags&machine.ElementsAt != 0:
		m.FieldsEvent(op, "hexpire", fields)
	}
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

// fieldsSet returns the field names for the events of op, whose arguments alternate between fields
// and values. It returns nil if no observer needs the names.
func fieldsSet(m *machine.Machine, op *machine.Op) [][]byte {
	if !m.HearsFields() {
		return nil
	}
	fields := make([][]byte, 0, len(op.Args)/2)
	for i := 0; i < len(op.Args); i += 2 {
		fields = append(fields, op.Args[i])
	}
	return fields
}

// findHash returns the hash at the key of op, nil if there is none. The error is resp.ErrWrongType
// if the key has another type, otherwise op.Err, the error in the arguments.
func findHash(m *machine.Machine, op *machine.Op) (*machine.Object, *T, error) {
	o, h, err := machine.ItemsAt[*T](m, op.DB, op.Key)
	if err == nil {
		err = op.Err
	}
	return o, h, err
}

// applyImport carries out HIMPORT SET.
func applyImport(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, _, err := findHash(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	h, limits := fieldmap.New(), limitsOf(m.Limits())
	for i := 0; i < len(op.Args); i += 2 {
		h.Set(op.Args[i], op.Args[i+1], false, limits)
	}
	m.Store(op.DB, op.Key, machine.TypeHash, h)
	m.FieldsEvent(op, "hset", fieldsSet(m, op))
	w.OK()
	return machine.Changed
}

// fieldsAllow reports whether the condition FNX or FXX of op holds. h may be nil.
func fieldsAllow(op *machine.Op, h *T) bool {
	for i := 0; i < len(op.Args); i += 2 {
		found := false
		if h != nil {
			_, _, found = h.Get(op.Args[i])
		}
		if found == (op.Flags&machine.ElementsNX != 0) {
			return false
		}
	}
	return true
}

// applyDel carries out HDEL and HGETDEL.
func applyDel(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, h, err := findHash(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	valued, n := op.Flags&machine.HashValued != 0, int64(0)
	var deleted [][]byte
	hears := m.HearsFields()
	if valued {
		w.Array(len(op.Args))
	}
	for _, field := range op.Args {
		var value []byte
		found := false
		if h != nil {
			value, _, found = h.Get(field)
		}
		switch {
		case valued && found:
			w.Bulk(value)
		case valued:
			w.Null()
		}
		if found {
			m.WillChange(o)
			h.Delete(field)
			n++
			if hears {
				deleted = append(deleted, field)
			}
		}
	}
	if !valued {
		w.Int(n)
	}
	if n == 0 {
		return 0
	}
	m.FieldsEvent(op, "hdel", deleted)
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

func applyIncr(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, h, err := machine.ItemsAt[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n := int64(0)
	if h != nil {
		if value, _, found := h.Get(op.Args[0]); found {
			if n, found = resp.ParseInt(value); !found {
				return machine.Refuse(w, errInteger)
			}
		}
	}
	sum := n + op.N[machine.Increment]
	if (sum > n) != (op.N[machine.Increment] > 0) && op.N[machine.Increment] != 0 {
		return machine.Refuse(w, resp.ErrOverflow)
	}
	putNumber(m, op, o, m.Digits(sum), "hincrby")
	w.Int(sum)
	return machine.Changed
}

func applyIncrFloat(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, h, err := machine.ItemsAt[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	text := []byte("0")
	if h != nil {
		if value, _, found := h.Get(op.Args[0]); found {
			text = value
			if !isFloat(value) {
				return machine.Refuse(w, errFloat)
			}
		}
	}
	sum, err := longdouble.Add(text, op.Args[1])
	if err != nil {
		return machine.Refuse(w, err)
	}
	putNumber(m, op, o, sum, "hincrbyfloat")
	w.Bulk(sum)
	return machine.Changed
}

func isFloat(text []byte) bool {
	_, err := longdouble.Parse(text)
	return err == nil
}

// putNumber stores the new number after HINCRBY or HINCRBYFLOAT. The field keeps its deadline.
func putNumber(m *machine.Machine, op *machine.Op, o *machine.Object, text []byte, event string) {
	_, h := toChange(m, op, o)
	h.Set(op.Args[0], text, true, limitsOf(m.Limits()))
	m.Changed(op.DB, op.Key, machine.Dirty)
	m.FieldsEvent(op, event, op.Args[:1])
}
