package strings

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Forms say how a string was made, for OBJECT ENCODING. Their numbers are frozen, because snapshots
// store them.
const (
	formPlain  uint8 = 0 // the text decides: int, embstr or raw
	formText   uint8 = 1 // never int: INCRBYFLOAT
	formEdited uint8 = 2 // raw: APPEND, SETRANGE
	lastForm         = formEdited
)

// encoding returns the name of the encoding that Redis would use.
func encoding(text []byte, form uint8) string {
	const maxEmbedded = 44
	_, isInt := resp.ParseInt(text)
	switch {
	case form == formEdited || len(text) > maxEmbedded:
		return "raw"
	case isInt && form == formPlain:
		return "int"
	}
	return "embstr"
}

// find returns the string at key, nil if the key does not exist. The error is resp.ErrWrongType if
// the value has another type.
func find(m *machine.Machine, db int, key []byte) (*machine.Object, error) {
	o := m.Lookup(db, key)
	if o == nil {
		return nil, nil
	}
	if o.Type() != machine.TypeString {
		return nil, resp.ErrWrongType
	}
	m.Touch(o)
	return o, nil
}

// read is like find, but for commands that read: a missing key raises the event keymiss.
func read(m *machine.Machine, db int, key []byte) (*machine.Object, error) {
	o, err := find(m, db, key)
	if o == nil && err == nil {
		m.Miss(db, key)
	}
	return o, err
}

// readText returns the text at key for a command that reads, nil if there is no key.
func readText(m *machine.Machine, db int, key []byte) ([]byte, error) {
	o, err := read(m, db, key)
	if o == nil || err != nil {
		return nil, err
	}
	if text := o.Text(); text != nil {
		return text, nil
	}
	return []byte{}, nil
}

// answer writes a part of the text of o. A long part is not copied: the reply refers to its bytes.
func answer(w *resp.Writer, o *machine.Object, part []byte) {
	if w.BulkLater(part) {
		o.KeepText()
	}
}

// setDeadline makes o expire at ms, or never if ms is 0, and raises the event. The caller must call
// Machine.WillChange first.
func setDeadline(m *machine.Machine, op *machine.Op, o *machine.Object, ms int64) {
	m.SetDeadline(o, ms)
	if ms != 0 {
		m.Event(op.DB, 'g', "expire", op.Key)
	} else {
		m.Event(op.DB, 'g', "persist", op.Key)
	}
}
