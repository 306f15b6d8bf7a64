package machine

import (
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/pages"
)

// A write with long texts, of up to hundreds of MB, is carried out twice. The first time is without
// the lock, on an empty machine: there the texts are copied and packed in their final form. The
// second time, on the real state, the op takes over the long texts and copies none.

// longText is the minimum length of a text that is copied ahead, without the lock.
const longText = 1 << 20

// precomputed is the machine on which an op was carried out ahead.
type precomputed struct {
	m  *Machine
	of []byte // the string before an APPEND or SETRANGE
}

// LongTexts says how to carry out an op ahead, on an empty machine, so that the real run can take
// over the long texts.
type LongTexts struct {
	// Without has the flags to clear for the run on the empty machine, because their conditions are
	// not met there.
	Without Flags
	// Edits says that the op writes into the string at its key, so the empty machine is given that
	// string first.
	Edits bool
}

// makesLong reports whether op has long texts that can be taken over.
func (op *Op) makesLong() bool {
	return longSpecs[op.Kind].Texts != nil && slices.ContainsFunc(op.Args, func(arg []byte) bool { return len(arg) >= longText })
}

// makeAside returns a draft for op, which is complete when work has returned.
func (m *Machine) makeAside(op *Op) (d *Draft, work func(*atomic.Bool)) {
	alone, x, how := *op, &precomputed{m: New(1)}, longSpecs[op.Kind].Texts
	alone.DB, alone.Args, alone.Flags = 0, slices.Clone(op.Args), op.Flags&^how.Without
	x.m.params = m.params
	if how.Edits {
		if o, p, _ := m.seek(op.DB, op.Key); o != nil && o.kind == TypeString {
			x.of, o.shared = slices.Clip(o.str), true
		} else if p != nil {
			x.of = p.unpack().str
		}
		x.m.insert(0, &Object{key: string(op.Key), kind: TypeString, str: x.of, shared: true})
	}
	d = &Draft{made: x}
	return d, func(*atomic.Bool) { x.m.Apply(&alone, nil) }
}

// madeAt returns the object that op has made ahead at key, nil if there is none.
func (op *Op) madeAt(key []byte) *Object {
	if op.Draft == nil || op.Draft.made == nil {
		return nil
	}
	return op.Draft.made.m.Find(0, key)
}

// MadeItems returns the collection that op built from its long texts when it was carried out ahead,
// or nil if there is none. The op may take over texts from the collection.
func MadeItems[C Collection](op *Op) (items C) {
	if o := op.madeAt(op.Key); o != nil {
		items, _ = o.Items.(C)
	}
	return items
}

// MadeText returns the string of n bytes that op has made ahead at key. It returns nil if there is
// none, or if the string is short. The op may take the text over.
func (op *Op) MadeText(key []byte, n int) []byte {
	if o := op.madeAt(key); n >= longText && o != nil && !o.shared && len(o.str) == n {
		return o.str
	}
	return nil
}

// write puts text into the string o at a position. A gap after the old end is filled with zeros.
func (o *Object) write(op *Op, at int, text []byte) {
	size := max(len(o.str), at+len(text))
	if made := op.MadeText(op.Key, size); made != nil && SameText(o.str, op.Draft.made.of) {
		o.str, o.shared = made, false
		return
	}
	o.grow(size)
	pages.Copy(o.str[at:], text)
}

// SameText reports whether a string is unchanged since it was shared. For a long string it compares
// addresses, because every op copies a shared string before changing it.
func SameText(is, was []byte) bool {
	if len(is) != len(was) || len(is) < minNotedBytes {
		return string(is) == string(was)
	}
	return &is[0] == &was[0]
}
