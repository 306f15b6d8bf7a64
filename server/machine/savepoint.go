package machine

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// savepoint can undo what ops have done since Machine.Savepoint. It keeps an image of each key from
// before its first change. An image shares the value, as in snapshots: a key that does not change
// costs nothing, and a large value costs only the parts that change. Scripts for queues mostly
// push, pop, score or append one element. For these changes the savepoint keeps an undo function or
// a mark, which costs less than copying the part that contains the element.
type savepoint struct {
	on     bool
	keys   stack[savedKey]    // in the order of their first changes
	images stack[Object]      // for the keys with savedImage, in the same order
	marks  stack[stream.Mark] // the same for savedMark
	// streams has the savepoints of the large streams among the images.
	streams stack[*stream.Savepoint]
	// dbs has all databases as they were before one was emptied or swapped; nil: none was.
	dbs []*database
	// flushed has the objects that were removed from the lists of recently used keys when a
	// database was emptied.
	flushed []*Object

	lastMS    int64
	ops       uint64
	params    Params
	policies  policy.List
	notes     importNotes
	libraries library.Set
	slots     slotState
	changes   []wideChange
	trace     trace
	holds     []Hold
	source    Source
	steps     []func() // see OnRollback
}

// savedKey is a key before a change.
type savedKey struct {
	home *database
	now  *Object       // the live object of the key, which ops change
	undo func(*Object) // savedUndo: undoes one change of the object

	how     savedAs
	blessed bool // the key had the mark of BLESS before the change
}

// savedAs says how Rollback restores a key.
type savedAs uint8

const (
	savedAbsent savedAs = iota // the key did not exist
	savedImage                 // savepoint.images has the key as it was
	savedUndo                  // savedKey.undo undoes the change
	savedMark                  // an entry was appended, and savepoint.marks has its mark
)

// maxSavedKeys bounds how much room is kept for the next savepoint.
const maxSavedKeys = 1 << 10

// Savepoint makes the machine remember its state until Release or Rollback. Observers are notified
// of changes as usual.
func (m *Machine) Savepoint() {
	s := &m.saved
	s.on, s.lastMS, s.ops, s.params, s.policies, s.trace = true, m.lastMS, m.ops, m.params, m.policies, m.trace
	s.changes, s.holds, s.source = m.rollout.changes, m.holds.list, m.source
	s.notes, s.libraries, s.slots = m.imports.notes, m.libraries, m.slots
}

// Release keeps the changes made since Savepoint.
func (m *Machine) Release() {
	s := &m.saved
	for k := range s.keys.drain() {
		k.now.saved = false
	}
	for s.streams.len() > 0 {
		s.streams.pop().Release()
	}
	s.images.reset()
	s.marks.reset()
	s.notes, s.libraries, s.steps = nil, library.Set{}, emptied(s.steps)
	s.on, s.dbs, s.flushed, s.policies, s.changes = false, nil, nil, policy.List{}, nil
}

// emptied returns a list of a savepoint without its items, and without its room if that is large.
func emptied[T any](list []T) []T {
	if cap(list) > maxSavedKeys {
		return nil
	}
	clear(list)
	return list[:0]
}

// Rollback restores the state of the last Savepoint. Observers are not notified.
func (m *Machine) Rollback() { m.RollbackWith(func() {}) }

// pacedKeys is after how many keys RollbackWith calls pace.
const pacedKeys = 1024

// RollbackWith is Rollback for a full process. Each restored key leaves garbage, so it calls pace now
// and then, which may wait for the collector.
func (m *Machine) RollbackWith(pace func()) {
	s := &m.saved
	s.on, m.last, m.source = false, nil, s.source
	for _, undo := range slices.Backward(s.steps) {
		undo()
	}
	m.lastMS, m.ops, m.params, m.policies, m.trace = s.lastMS, s.ops, s.params, s.policies, s.trace
	m.rollout.changes, m.imports.notes, m.libraries, m.slots = s.changes, s.notes, s.libraries, s.slots
	if s.dbs != nil {
		m.dbs = s.dbs
		for _, o := range s.flushed {
			m.noteRecent(o)
		}
	}
	for p := range s.streams.drain() {
		p.Rollback()
	}
	// The lists shrink as the keys return, so that the undo needs no more memory than the changes had.
	restored := 0
	for k := range s.keys.drain() {
		restored++
		if restored%pacedKeys == 0 {
			pace()
		}
		k.now.saved = false
		switch o := m.objectIn(k.home, k.now.key); {
		case k.how == savedUndo:
			m.WillChange(o)
			k.undo(o)
		case k.how == savedMark:
			m.WillChange(o)
			mark := s.marks.pop()
			o.Stream.Unappend(&mark)
		case o != nil:
			m.remove(o)
		}
		if k.how == savedImage {
			was := s.images.pop()
			m.putBack(k.home, &was)
			m.blessIf(k.blessed, &was)
		}
	}
	m.settle()
	for len(m.recent) > maxRecent+pacedKeys {
		m.packOldest(&m.recent, len(m.recent)-pacedKeys)
		pace()
	}
	m.packOldest(&m.recent, maxRecent)
	m.holds.list = s.holds
	m.streamDue = 0 // unknown, so that AnyStreamDue looks again
	m.Release()
}

// save keeps an image of o, which is about to change.
func (s *savepoint) save(o *Object, blessed bool) {
	was := s.images.push(Object{key: o.key, deadlineMS: o.deadlineMS, usedS: o.usedS, kind: o.kind, form: o.form})
	switch {
	case o.kind == TypeString:
		was.str, was.shared, o.shared = slices.Clip(o.str), true, true
	case o.kind == TypeStream && o.Stream.DataBytes() >= minNotedBytes:
		entries, p := o.Stream.Savepoint()
		s.streams.push(p)
		was.StreamBody = &StreamBody{Stream: entries, Groups: o.Groups.Clone()}
	default:
		valueTypes[o.kind].clone(o, was)
	}
	if o.kind == TypeStream {
		was.Rules, was.seen, was.Rejected, was.DueMS, was.Expiring = o.Rules, o.seen, o.Rejected, o.DueMS, o.Expiring
		was.Backlog, was.DueSteps = o.Backlog, o.DueSteps
	}
	o.saved = true
	s.keys.push(savedKey{home: o.home, now: o, how: savedImage, blessed: blessed})
}

// NeedsUndo reports whether the savepoint still needs a way to undo a change of o. WillChange saves
// a copy of the value for that purpose. If undoing the change costs less, call WillChangeWithUndo
// instead.
func (m *Machine) NeedsUndo(o *Object) bool { return m.saved.on && !o.saved }

// WillChangeWithUndo is WillChange for a change that the function undo can reverse. Call it only if
// NeedsUndo returns true.
func (m *Machine) WillChangeWithUndo(o *Object, undo func(*Object)) {
	m.saved.keys.push(savedKey{home: o.home, now: o, how: savedUndo, undo: undo})
	m.changePart(o)
}

// WillAppend is a cheaper WillChange for an op that only appends these fields to the stream o, with
// this id. If it returns false, the op has to call WillChange.
func (m *Machine) WillAppend(o *Object, id stream.ID, fields [][]byte) bool {
	return m.NeedsUndo(o) && m.mark(o, id, fields)
}

func (m *Machine) mark(o *Object, id stream.ID, fields [][]byte) bool {
	var mark stream.Mark
	if o.timed() || o.Groups.Filters() || o.Groups.Flows() || !o.Stream.MarkBefore(&mark, id, fields, m.NodeLimits()) {
		return false
	}
	m.saved.marks.push(mark)
	m.saved.keys.push(savedKey{home: o.home, now: o, how: savedMark})
	m.changePart(o)
	return true
}

// maxAckSteps is the number of saved changes from which on an XACK saves an image, which takes less
// memory than many undo functions.
const maxAckSteps = 128

// WillAck is WillChange for an op that only acknowledges these ids in g, a group of o.
func (m *Machine) WillAck(o *Object, g *groups.Group, ids []stream.ID) {
	if m.NeedsUndo(o) && len(ids) == 1 && m.saved.keys.len() < maxAckSteps &&
		!o.timed() && !o.Stream.AnyExpired() && o.Stream.History() == nil {
		if undo := g.UndoOfAck(ids[0]); undo != nil {
			m.WillChangeWithUndo(o, func(o *Object) { undo(o.Groups) })
			return
		}
	}
	m.WillChange(o)
}

// minNotedBytes is the minimum size of a string or a stream for which a savepoint keeps only the
// bytes that change, instead of a whole copy.
const minNotedBytes = 4 << 10

// willWrite is WillChange for an op that writes n bytes into a string, starting at position `from`,
// which may be past its end.
func (m *Machine) willWrite(o *Object, from, n int) {
	switch {
	case !m.saved.on || o.saved:
	case len(o.str) < minNotedBytes:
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
	s.keys.push(savedKey{home: o.home, now: o, how: savedUndo, undo: func(o *Object) {
		o.grow(size) // copies the bytes if an image shares them
		copy(o.str[from:], old)
		o.str, o.form = o.str[:size], form
	}})
}

// created records that the key of o did not exist before.
func (s *savepoint) created(o *Object) {
	o.saved = true
	s.keys.push(savedKey{home: o.home, now: o})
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
