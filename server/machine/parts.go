package machine

import (
	"iter"

	"github.com/streamd/streamd/rdb"
)

const (
	// PartBytes is the approximate payload size of one part of a large value.
	PartBytes = 1 << 20
	// minInParts is the minimum size of a value that is sent to another server in parts.
	minInParts = 16 << 20
)

// Parts is an image of a large value, which can be read in parts and without the lock. RESTORE with
// JOIN reassembles the value from the parts.
type Parts struct {
	// Payloads returns the parts in their order, as payloads of DUMP.
	Payloads iter.Seq[[]byte]

	of *Object
}

// PartsOf returns an image of the value at key. It returns nil if the key does not exist, or if the
// value is so small that DUMP can return it.
func (m *Machine) PartsOf(db int, key []byte) *Parts {
	o, _, _ := m.seek(db, key)
	if o == nil || o.counted+o.diskBytes() < minInParts {
		return nil
	}
	f, p := o.freeze(db), m.params
	payloads := valueTypes[o.kind].parts(&f, &p)
	if payloads == nil {
		return nil
	}
	o.still = true
	return &Parts{Payloads: payloads, of: o}
}

// diskBytes returns the size of the entries that o has in bundles.
func (o *Object) diskBytes() int64 {
	if o.kind != TypeStream {
		return 0
	}
	return o.Stream.AllDiskBytes()
}

// Unchanged reports whether key still has the value that p is an image of.
func (m *Machine) Unchanged(db int, key []byte, p *Parts) bool {
	o, _, _ := m.seek(db, key)
	return o == p.of && o.still
}

// InParts puts the elements of a value into payloads of about PartBytes. size returns how long an
// element is.
func InParts[E any](elements iter.Seq[E], size func(E) int, payload func([]E) []byte) iter.Seq[[]byte] {
	const perElement = 8
	return func(yield func([]byte) bool) {
		var part []E
		n := 0
		for e := range elements {
			part = append(part, e)
			n += size(e) + perElement
			if n >= PartBytes {
				if !yield(payload(part)) {
					return
				}
				clear(part)
				part, n = part[:0], 0
			}
		}
		if len(part) > 0 {
			yield(payload(part))
		}
	}
}

// partsOfText returns the payloads of the parts of a string.
func partsOfText(f *Frozen, _ *Params) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for text := f.str; len(text) > 0; {
			n := min(PartBytes, len(text))
			if !yield(rdb.AppendString(nil, text[:n])) {
				return
			}
			text = text[n:]
		}
	}
}
