package machine

import (
	"strings"

	"github.com/streamd/streamd/internal/btrees"
)

// BLESS marks a key that Redis must not evict. streamd evicts nothing, so it only stores and
// reports the mark. The mark is not part of an Object: each database keeps the names of its marked
// keys, so unmarked keys need no extra memory.
//
// The mark stays when a value is overwritten, goes along with RENAME, MOVE and COPY, and ends with
// its key.

// blessedNames has the names of the marked keys of a database, in the order of their hashes. Each
// of these keys exists. The tree is nil if the database has no marked keys.
type blessedNames = btrees.Tree[blessedName]

type blessedName struct {
	hash uint64
	key  string
}

// blessedOverhead is the memory of a blessedName in a tree at its usual fill, without the text.
const blessedOverhead = 40

func (a blessedName) less(b blessedName) bool {
	return a.hash < b.hash || a.hash == b.hash && a.key < b.key
}

func (a blessedName) sizeBytes() int64 { return blessedOverhead + int64(len(a.key)) }

// isBlessed reports whether o, which is in the keyspace, has the mark.
func (m *Machine) isBlessed(o *Object) bool {
	return o.home.blessed != nil && m.hasBlessed(o.home, o.key)
}

func (m *Machine) hasBlessed(d *database, key string) bool {
	_, found := btrees.Of(d.blessed).Get(blessedName{m.hash(key), key})
	return found
}

// bless gives the mark to a key of d, and reports whether the key lacked it. Call WillChange
// before, unless the op has created the key.
func (m *Machine) bless(d *database, key string) bool {
	if d.blessed == nil {
		d.blessed = btrees.New(blessedName.less)
	}
	name := blessedName{m.hash(key), strings.Clone(key)} // key may be part of a packed key
	_, had := btrees.Of(d.blessed).Set(name)
	if !had {
		d.bytes += name.sizeBytes()
	}
	return !had
}

// unbless takes the mark from a key of d, and reports whether the key had it. Call WillChange
// before.
func (d *database) unbless(hash uint64, key string) bool {
	name, had := btrees.Of(d.blessed).Delete(blessedName{hash, key})
	if !had {
		return false
	}
	d.bytes -= name.sizeBytes()
	if btrees.Of(d.blessed).Len() == 0 {
		d.blessed = nil
	}
	return true
}

// blessIf marks o if blessed is true. The op has just created o, and blessed says whether the key
// that o was made from had the mark.
func (m *Machine) blessIf(blessed bool, o *Object) {
	if blessed {
		m.bless(o.home, o.key)
	}
}

// Blessed returns how many keys have the mark of BLESS, in all databases.
func (m *Machine) Blessed() (n int64) {
	for _, d := range m.dbs {
		if d.blessed != nil {
			n += int64(btrees.Of(d.blessed).Len())
		}
	}
	return n
}

// walkBlessed is table.walk for the marked keys of d. Keys with the same hash are visited in the
// same call.
func (m *Machine) walkBlessed(d *database, cursor uint64, count int, visit func(*Object)) (next uint64) {
	if d.blessed == nil {
		return 0
	}
	last := uint64(0)
	btrees.Of(d.blessed).Ascend(blessedName{hash: cursor}, func(name blessedName) bool {
		if count <= 0 && name.hash != last {
			next = name.hash
			return false
		}
		count, last = count-1, name.hash
		visit(d.keys.head(name.hash, name.key))
		return true
	})
	return next
}

// head returns the object of key, as bucket.head does, or nil if the table does not have the key.
func (t *table) head(hash uint64, key string) *Object {
	b := t.bucket(hash)
	for i := range b.len() {
		if b.hash(i) == hash {
			if o := b.head(i); o.key == key {
				return o
			}
		}
	}
	return nil
}
