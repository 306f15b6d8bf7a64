package machine

import (
	"iter"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// KeyImage is a key as it was at one moment, for a tool that sends it to a server.
type KeyImage struct {
	DeadlineMS int64
	Blessed    bool
	Bytes      int64          // size in memory and in bundles
	Stream     *stream.Stream // nil for other types
	Groups     *groups.Set

	value  Frozen
	params Params
}

// ImageOf returns the image of a key, even if it has expired. It returns nil if there is none.
func (m *Machine) ImageOf(db int, key []byte) *KeyImage {
	o := m.Find(db, key)
	if o == nil {
		return nil
	}
	f := o.freeze(db)
	k := &KeyImage{o.deadlineMS, m.isBlessed(o), o.sizeBytes() + o.diskBytes(), f.stream, f.groups, f, m.params}
	m.packIdle()
	return k
}

// Edit changes a key without an op, for a tool that only writes a snapshot afterwards. persist
// removes the key's deadline, and edit is called if the key is a stream.
func (m *Machine) Edit(db int, key []byte, persist bool, edit func(*stream.Stream)) {
	o := m.Find(db, key)
	m.WillChange(o)
	if persist {
		m.SetDeadline(o, 0)
	}
	if o.kind == TypeStream {
		edit(o.Stream)
	}
	m.settle()
}

// Payload returns the answer of XIMPORT DUMP.
func (k *KeyImage) Payload() ([]byte, error) { return k.value.payload(&k.params, WholeStream) }

// Parts returns the payloads for RESTORE with JOIN of a value that is no stream.
func (k *KeyImage) Parts() iter.Seq[[]byte] {
	return valueTypes[k.value.kind].parts(&k.value, &k.params)
}

// EachKey visits all keys of a database, expired ones too. visit must not use the machine.
func (m *Machine) EachKey(db int, visit func(key string, kind ValueType)) {
	m.EachDeadline(db, func(key string, kind ValueType, _ int64) { visit(key, kind) })
}

// EachDeadline is EachKey with the deadline of each key, 0 for none.
func (m *Machine) EachDeadline(db int, visit func(key string, kind ValueType, deadlineMS int64)) {
	t := &m.dbs[db].keys
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		cursor = t.visit(cursor, t.n+1, func(b *bucket, i int) {
			o := b.head(i)
			visit(o.key, o.kind, o.deadlineMS)
		})
	}
}
