package machine

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/policy"
)

// savepoint can undo what ops have done since Machine.Savepoint. It keeps an image of each key from
// before its first change. An image shares the value, as in snapshots: a key that does not change
// costs nothing, and a large value costs only the parts that change. Scripts for queues mostly
// push, pop or score one element. For these changes the savepoint keeps an undo function, which
// costs less than copying the part that holds the element.
type savepoint struct {
	on   bool
	keys []savedKey // in the order of their first changes
	// dbs has all databases as they were before one was emptied or swapped; nil: none was.
	dbs []*database
	// flushed has the objects that were removed from the lists of recently used keys when a
	// database was emptied.
	flushed []*Object

	lastMS   int64
	ops      uint64
	params   Params
	policies policy.List
	changes  []wideChange
	trace    trace
}

// savedKey is a key before a change.
type savedKey struct {
	home *database
	now  *Object       // the live object of the key, which ops change
	was  *Object       // the key as it was; nil: it did not exist
	undo func(*Object) // undoes one change of the object; if set, `was` is unused

	blessed bool // the key had the mark of BLESS before the change
}

// mostSavedKeys bounds how much room is kept for the next savepoint.
const mostSavedKeys = 1 << 10

// Savepoint makes the machine remember its state until Release or Rollback. Observers are notified
// of changes as usual.
func (m *Machine) Savepoint() {
	s := &m.saved
	s.on, s.lastMS, s.ops, s.params, s.policies, s.trace = true, m.lastMS, m.ops, m.params, m.policies, m.trace
	s.changes = m.rollout.changes
}

// Release keeps the changes made since Savepoint.
func (m *Machine) Release() {
	s := &m.saved
	for i := range s.keys {
		s.keys[i].now.saved = false
	}
	clear(s.keys)
	if s.keys = s.keys[:0]; cap(s.keys) > mostSavedKeys {
		s.keys = nil
	}
	s.on, s.dbs, s.flushed, s.policies, s.changes = false, nil, nil, policy.List{}, nil
}

// Rollback restores the state of the last Savepoint. Observers are not notified.
func (m *Machine) Rollback() {
	s := &m.saved
	s.on, m.last = false, nil
	m.lastMS, m.ops, m.params, m.policies, m.trace = s.lastMS, s.ops, s.params, s.policies, s.trace
	m.rollout.changes = s.changes
	if s.dbs != nil {
		m.dbs = s.dbs
		for _, o := range s.flushed {
			m.noteRecent(o)
		}
	}
	for _, k := range slices.Backward(s.keys) {
		o := m.objectIn(k.home, k.now.key)
		if k.undo != nil {
			m.WillChange(o)
			k.undo(o)
			continue
		}
		if o != nil {
			m.remove(o)
		}
		if k.was != nil {
			m.putBack(k.home, k.was)
			m.blessIf(k.blessed, k.was)
		}
	}
	m.settle()
	m.streamDue = 0 // unknown, so that AnyStreamDue looks again
	m.Release()
}

// save keeps an image of o, which is about to change.
func (s *savepoint) save(o *Object, blessed bool) {
	was := &Object{key: o.key, deadlineMS: o.deadlineMS, usedS: o.usedS, kind: o.kind, form: o.form}
	if o.kind == TypeString {
		was.str, was.shared, o.shared = slices.Clip(o.str), true, true
	} else {
		valueTypes[o.kind].clone(o, was)
	}
	if o.kind == TypeStream {
		was.Rules, was.seen, was.Rejected, was.DueMS, was.Expiring = o.Rules, o.seen, o.Rejected, o.DueMS, o.Expiring
	}
	o.saved = true
	s.keys = append(s.keys, savedKey{home: o.home, now: o, was: was, blessed: blessed})
}

// NeedsUndo reports whether the savepoint still needs a way to undo a change of o. WillChange saves
// a copy of the value for that purpose. If undoing the change costs less, call WillChangeWithUndo
// instead.
func (m *Machine) NeedsUndo(o *Object) bool { return m.saved.on && !o.saved }

// WillChangeWithUndo is WillChange for a change that the function undo can reverse. Call it only if
// NeedsUndo returns true.
func (m *Machine) WillChangeWithUndo(o *Object, undo func(*Object)) {
	m.saved.keys = append(m.saved.keys, savedKey{home: o.home, now: o, undo: undo})
	m.changePart(o)
}

// leastNotedBytes is the minimum length of a string for which a savepoint keeps only the bytes that
// change, instead of a whole copy.
const leastNotedBytes = 4 << 10

// willWrite is WillChange for an op that writes n bytes into a string, starting at position `from`,
// which may be past its end.
func (m *Machine) willWrite(o *Object, from, n int) {
	switch {
	case !m.saved.on || o.saved:
	case len(o.str) < leastNotedBytes:
		m.save(o)
	default:
		m.saved.bytes(o, from, n)
	}
	m.changePart(o)
}

func (s *savepoint) bytes(o *Object, from, n int) {
	size, form := len(o.str), o.form
	from = min(from, size)
	old := bytes.Clone(o.str[from:min(from+n, size)])
	s.keys = append(s.keys, savedKey{home: o.home, now: o, undo: func(o *Object) {
		o.grow(size) // copies the bytes if an image shares them
		copy(o.str[from:], old)
		o.str, o.form = o.str[:size], form
	}})
}

// created records that the key of o did not exist before.
func (s *savepoint) created(o *Object) {
	o.saved = true
	s.keys = append(s.keys, savedKey{home: o.home, now: o})
}

// saveDatabases keeps the list of databases. Call it before databases are replaced or swapped.
func (m *Machine) saveDatabases() {
	if m.saved.on && m.saved.dbs == nil {
		m.saved.dbs = slices.Clone(m.dbs)
	}
}

// objectIn returns the object of key, nil if there is none.
func (m *Machine) objectIn(d *database, key string) *Object {
	hash := m.hash(key)
	b := d.keys.bucket(hash)
	if o := b.find(hash, []byte(key)); o != nil {
		return o
	}
	if p := findPacked(b, hash, key); p != nil {
		return m.unpack(d, b, p)
	}
	return nil
}

// putBack puts an object back into its database and into the due queue.
func (m *Machine) putBack(d *database, o *Object) {
	m.put(d, o)
	if o.kind == TypeStream && o.DueMS != 0 {
		ms := o.DueMS
		o.DueMS = 0
		m.Reschedule(o, ms)
	}
}
