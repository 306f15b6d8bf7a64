package flow

import (
	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/stream"
)

// Key is the hash of a key. Hashes are in snapshots, so KeyOf must never change.
type Key uint64

const (
	// NoKey stands for the entries without the field. They share a turn, and no order or limit of a
	// key applies to them.
	NoKey Key = iota
	// OnlyKey is the key of all entries in a group with KEYORDER and without KEYFIELD.
	OnlyKey
)

// KeyOf returns the Key for the value of a field.
func KeyOf(value []byte) Key { return max(Key(xxh3.Hash(value)), OnlyKey+1) }

// KeyReader reads the keys of entries.
type KeyReader struct {
	Path field.Path
	Memo *field.Memo // of the entry under the cursor, or nil
	room field.Room
}

// Work that counts as one step, besides the step that each entry takes.
const (
	stepBytes  = 256
	stepFields = 32
)

// Name returns the key of the entry under c as text, valid until the next call. steps is the work
// that this took.
func (r *KeyReader) Name(c *stream.Cursor) (name []byte, ok bool, steps int) {
	steps = 1 + c.NumFields()/stepFields
	name, ok = r.Memo.Find(r.Path, func(name string) ([]byte, bool) {
		value, ok := c.Field(name, &r.room)
		steps += len(value) / stepBytes
		return value, ok
	})
	return name, ok, steps
}

// Key is like Name, but returns the hash of the key.
func (r *KeyReader) Key(c *stream.Cursor) (key Key, steps int) {
	name, ok, steps := r.Name(c)
	if !ok {
		return NoKey, steps
	}
	return KeyOf(name), steps
}
