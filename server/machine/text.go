package machine

import (
	"slices"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
)

// Package strings has the ops and queries of strings. The keyspace itself stores the texts, because
// packed keys and images contain a text directly, without a separate value object.

// MaxStringBytes is the maximum length of a string, 512 MiB.
const MaxStringBytes = 512 << 20

// StringSpec describes the string type.
type StringSpec struct {
	Ops     map[Kind]OpSpec
	Queries map[Kind]QuerySpec

	// LastForm is the highest form number of a string, at most 7. A form is a number stored beside
	// the text that records how the string was made. Snapshots contain forms. A string made by SET
	// has form 0.
	LastForm uint8
	Encoding func(text []byte, form uint8) string // the answer of OBJECT ENCODING
	Dump     func(dst, text []byte) []byte        // appends the payload of DUMP
	Load     func(v *rdb.Value) []byte            // makes a text from a payload of DUMP
}

// Row returns the TypeSpec to pass to Register.
func (s StringSpec) Row() TypeSpec {
	return TypeSpec{
		number:   TypeString,
		name:     "string",
		ops:      s.Ops,
		queries:  s.Queries,
		encoding: func(o *Object) string { return s.Encoding(o.str, o.form) },
		weight:   func(*Object) int64 { return 1 },
		freeze:   func(o *Object, f *Frozen) { f.str, o.shared = o.str, true },
		clone:    cloneString,
		unpack:   func(o *Object, b []byte) { o.str, o.shared = b, true },
		write:    (*objectWriter).string,
		read:     func(in *snapshotReader, o *Object) error { return in.string(o, s.LastForm) },
		dump:     func(f *Frozen, _ *Params) ([]byte, error) { return s.Dump(nil, f.str), nil },
		load:     func(o *Object, v *rdb.Value, _ *Params) { o.str = s.Load(v) },
		join:     joinText,
		parts:    partsOfText,
		note:     noteString,
	}
}

// Text returns the text of a string. It is valid until the next op, or longer after KeepText.
func (o *Object) Text() []byte { return o.str }

// KeepText ensures that the slice returned by Text never changes: the next write to the string
// copies it first. A goroutine may then read the slice without the lock.
func (o *Object) KeepText() { o.shared = true }

// SetString stores a copy of text at key, replacing a value of any type. old is the object at key,
// or nil if there is none. The key expires at deadlineMS. If deadlineMS is 0, the key keeps its old
// deadline if keep is true, and otherwise does not expire.
func (m *Machine) SetString(db int, key, text []byte, old *Object, keep bool, deadlineMS int64) {
	if old == nil {
		m.addString(db, key, text, deadlineMS)
		m.Changed(db, key, Dirty)
		return
	}
	change, was := old.gone(), old.kind
	m.WillChange(old)
	m.unschedule(old)
	old.leaveLarge()
	if was == TypeStream {
		old.home.outdate(m.hash(old.key))
	}
	old.kind, old.StreamBody, old.Items = TypeString, nil, nil
	old.setText(text, 0)
	old.usedS = m.nowS
	if !keep || deadlineMS != 0 {
		m.SetDeadline(old, deadlineMS)
	}
	m.overwritten(db, key, was, TypeString)
	m.Changed(db, key, change)
}

// SetOwnString is SetString for a text that nobody else uses. The text is not copied.
func (m *Machine) SetOwnString(db int, key, text []byte, old *Object, keep bool, deadlineMS int64) {
	o := old
	if o == nil {
		o = m.createString(db, key, nil)
		m.SetDeadline(o, deadlineMS)
		m.Changed(db, key, Dirty)
	} else {
		m.SetString(db, key, nil, old, keep, deadlineMS)
	}
	o.str, o.shared = text, false
}

// PutText replaces the text of the string o by a copy of text. The key keeps its deadline. If o is
// nil, PutText creates a string at the key of op. It returns the string.
func (m *Machine) PutText(op *Op, o *Object, text []byte, form uint8) *Object {
	if o == nil {
		o = m.createString(op.DB, op.Key, text)
		o.form = form
		return o
	}
	m.WillChange(o)
	o.setText(text, form)
	return o
}

// EditText returns the text of the string o, which the caller may then write to. If the text
// becomes longer or moves, PutText must follow.
func (m *Machine) EditText(o *Object, form uint8) []byte {
	m.WillChange(o)
	o.grow(len(o.str))
	o.form = form
	return o.str
}

// WriteText writes text into the string o, from position at on. If the string is too short, it
// grows, and a gap is filled with zeros. If o is nil, WriteText creates a string at the key of op.
// It returns the string. The caller has checked that the string stays within MaxStringBytes.
func (m *Machine) WriteText(op *Op, o *Object, at int, text []byte, form uint8) *Object {
	if o == nil {
		o = m.createString(op.DB, op.Key, nil)
	} else {
		m.willWrite(o, at, len(text))
	}
	o.write(op, at, text)
	o.form = form
	return o
}

// joinText appends the text of a payload to the string o.
func joinText(m *Machine, o *Object, v *rdb.Value) error {
	size := len(o.str) + len(v.Text)
	if size > MaxStringBytes {
		return resp.ErrStringTooLong
	}
	m.willWrite(o, len(o.str), len(v.Text))
	if o.shared || cap(o.str) < size {
		room := size
		if size > longText {
			room += size / 4 // more parts will follow; spare room avoids most copies
		}
		str := make([]byte, len(o.str), room)
		pages.Copy(str, o.str)
		o.str, o.shared = str, false
	}
	o.str, o.form = append(o.str, v.Text...), 0
	return nil
}

// setText replaces the text of o by a copy of text. It reuses the old buffer, unless an image
// shares the buffer or it is far too large.
func (o *Object) setText(text []byte, form uint8) {
	if o.shared || cap(o.str) < len(text) || cap(o.str) > 2*len(text)+64 {
		o.str, o.shared = pages.Clone(text), false
	} else {
		o.str = append(o.str[:0], text...)
	}
	o.form = form
}

// EditsInPlace reports whether a write to the first n bytes of a string needs no copy of it.
func (o *Object) EditsInPlace(n int) bool { return !o.shared && cap(o.str) >= n }

// grow makes the text of o at least n bytes long, filled with zeros, and safe to overwrite.
func (o *Object) grow(n int) {
	old := len(o.str)
	if !o.EditsInPlace(n) {
		room := max(n, old)
		if n > old && old > 0 {
			room += min(room, 1<<20) // as Redis: double, at most 1 MiB ahead
		}
		str := make([]byte, max(n, old), room)
		pages.Copy(str, o.str)
		o.str, o.shared = str, false
		return
	}
	if old < n {
		o.str = o.str[:n]
		clear(o.str[old:])
	}
}

// createString makes a string with a copy of text at key, which must not exist.
func (m *Machine) createString(db int, key, text []byte) *Object {
	o := &Object{key: string(key), kind: TypeString, str: pages.Clone(text)}
	m.insert(db, o)
	m.Event(db, 'n', "new", key)
	return o
}

// addString is createString for the usual case: a new string that will probably not change soon. If
// there are many keys, a small string is packed at once.
func (m *Machine) addString(db int, key, text []byte, deadlineMS int64) {
	m.packing = Object{kind: TypeString, str: text, deadlineMS: deadlineMS, usedS: m.nowS}
	if !m.addPacked(db, key) {
		m.SetDeadline(m.createString(db, key, text), deadlineMS)
	}
}

// cloneString lets two keys share a long string. An op that writes to it copies it first.
func cloneString(from, to *Object) {
	if len(from.str) < minNotedBytes {
		to.str = append([]byte(nil), from.str...)
		return
	}
	to.str, to.shared, from.shared = slices.Clip(from.str), true, true
}
