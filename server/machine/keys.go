package machine

import (
	"slices"

	"github.com/streamd/streamd/resp"
)

// applyDel is DEL and UNLINK.
func (m *Machine) applyDel(op *Op, w *resp.Writer) Result {
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	n := int64(0)
	for _, key := range op.Args {
		if o := m.Lookup(op.DB, key); o != nil {
			m.Delete(op.DB, key, o)
			n++
		}
	}
	w.Int(n)
	if n == 0 {
		return 0
	}
	return Changed
}

// Delete removes o, which is at key, because a command says so.
func (m *Machine) Delete(db int, key []byte, o *Object) {
	m.remove(o)
	m.Event(db, 'g', "del", key)
	m.Changed(db, key, o.gone())
}

// applyRename is RENAME and RENAMENX.
func (m *Machine) applyRename(op *Op, w *resp.Writer) Result {
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	from, to := op.Key, op.Destination()
	nx := op.Flags&RenameNX != 0
	o := m.Lookup(op.DB, from)
	if o == nil {
		return Refuse(w, resp.ErrNoSuchKey)
	}
	old := m.Lookup(op.DB, to)
	if old == o || old != nil && nx {
		if nx {
			w.Int(0)
		} else {
			w.OK()
		}
		return 0
	}
	change := o.came()
	if old != nil {
		m.remove(old)
		change |= old.gone()
	}
	m.adopt(op.DB, to, o)
	m.Event(op.DB, 'g', "rename_from", from)
	m.Event(op.DB, 'g', "rename_to", to)
	if old != nil {
		m.overwritten(op.DB, to, old.kind, o.kind)
	}
	m.Changed(op.DB, from, o.gone())
	m.Changed(op.DB, to, change)
	if nx {
		w.Int(1)
	} else {
		w.OK()
	}
	return Changed
}

// adopt removes o, and gives its value, expiry and mark to key, which does not exist.
func (m *Machine) adopt(db int, key []byte, o *Object) {
	m.moveHold(o, db, key)
	m.countMove(o)
	blessed := m.remove(o)
	adopted := &Object{
		key: string(key), kind: o.kind, form: o.form, str: o.str, StreamBody: o.StreamBody, Items: o.Items, shared: o.shared,
		deadlineMS: o.deadlineMS,
	}
	m.insert(db, adopted)
	m.blessIf(blessed, adopted)
	m.Event(db, 'n', "new", key)
}

// destination returns the database that TargetDB names for COPY and MOVE.
func (m *Machine) destination(op *Op) (int, bool) {
	if op.N[TargetDB] == -1 && op.Kind == Copy {
		return op.DB, true
	}
	return int(op.N[TargetDB]), op.N[TargetDB] >= 0 && op.N[TargetDB] < int64(len(m.dbs))
}

func (m *Machine) applyCopy(op *Op, w *resp.Writer) Result {
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	db, ok := m.destination(op)
	if !ok {
		return Refuse(w, resp.ErrDBIndex)
	}
	to := op.Destination()
	if db == op.DB && string(op.Key) == string(to) {
		return Refuse(w, resp.ErrSameObject)
	}
	o := m.Lookup(op.DB, op.Key)
	if o == nil {
		m.Miss(op.DB, op.Key)
		w.Int(0)
		return 0
	}
	m.Touch(o)
	old := m.Lookup(db, to)
	if old != nil && op.Flags&CopyReplace == 0 {
		w.Int(0)
		return 0
	}
	copied := &Object{key: string(to), kind: o.kind, form: o.form, deadlineMS: o.deadlineMS}
	if o.kind != TypeString {
		m.WillChange(o) // cloning marks what both share
	}
	if valueTypes[o.kind].clone(o, copied); o.kind == TypeStream {
		copied.Stream.DeleteSchedules() // or each run would take place twice
		copied.Stream.DeleteTotals()    // or both would add results to the same stream
		// GROUPIDLE may not apply to the copy, and leaves a time behind that no snapshot has.
		if o.Rules != nil && o.Rules.GroupIdleMS > 0 && op.UseLevel4() {
			copied.Groups.IgnoreRequests()
		}
	}
	m.countMove(copied)
	m.place(db, copied, old, "copy_to")
	m.blessIf(m.isBlessed(o), copied)
	w.Int(1)
	return Changed
}

// place puts o where old was, nil if nothing was there. event says what did that.
func (m *Machine) place(db int, o, old *Object, event string) {
	change, key := o.came(), []byte(o.key)
	if old != nil {
		m.remove(old)
		change |= old.gone()
	}
	m.insert(db, o)
	m.Event(db, 'n', "new", key)
	m.Event(db, 'g', event, key)
	if old != nil {
		m.overwritten(db, key, old.kind, o.kind)
	}
	m.Changed(db, key, change)
}

// overwritten raises the events of a value that replaced another.
func (m *Machine) overwritten(db int, key []byte, was, is ValueType) {
	m.Event(db, 'o', "overwritten", key)
	if was != is {
		m.Event(db, 'c', "type_changed", key)
	}
}

func (m *Machine) applyMove(op *Op, w *resp.Writer) Result {
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	db, ok := m.destination(op)
	if !ok {
		return Refuse(w, resp.ErrDBIndex)
	}
	if db == op.DB {
		return Refuse(w, resp.ErrSameObject)
	}
	o := m.Lookup(op.DB, op.Key)
	if o == nil || m.Lookup(db, op.Key) != nil {
		w.Int(0)
		return 0
	}
	m.adopt(db, op.Key, o)
	m.Event(op.DB, 'g', "move_from", op.Key)
	m.Event(db, 'g', "move_to", op.Key)
	m.Changed(op.DB, op.Key, o.gone())
	m.Changed(db, op.Key, o.came())
	w.Int(1)
	return Changed
}

func (m *Machine) applyFlushDB(op *Op, w *resp.Writer) Result  { return m.applyFlush(op, w, op.DB) }
func (m *Machine) applyFlushAll(op *Op, w *resp.Writer) Result { return m.applyFlush(op, w, -1) }

// applyFlush is FLUSHDB, with db -1 FLUSHALL: the tables are dropped whole, an image under way keeps them.
func (m *Machine) applyFlush(op *Op, w *resp.Writer, db int) Result {
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	first, last := db, db
	if db < 0 {
		first, last = 0, len(m.dbs)-1
	}
	keys := 0
	for i := first; i <= last; i++ {
		keys += m.dbs[i].keys.n
	}
	w.OK()
	if m.Observer != nil {
		m.Observer.Flushed(db) // of an empty database too: clients hear of every FLUSH (CLIENT TRACKING)
	}
	if db < 0 && len(m.imports.notes) > 0 {
		m.imports.notes = nil
	} else if keys == 0 {
		return 0
	}
	m.saveDatabases()
	m.endHoldsIn(first, last)
	for i := first; i <= last; i++ {
		flushed := m.dbs[i]
		gone := func(o *Object) bool {
			if o.home == flushed && m.saved.on {
				m.saved.flushed = append(m.saved.flushed, o)
			}
			return o.home == flushed
		}
		m.recent = slices.DeleteFunc(m.recent, gone)
		m.recentStreams = slices.DeleteFunc(m.recentStreams, gone)
		m.dbs[i] = m.newDatabase()
	}
	m.last = nil
	return Changed
}

func (m *Machine) applySwapDB(op *Op, w *resp.Writer) Result {
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	a, b, n := op.N[SwapFirstDB], op.N[SwapSecondDB], int64(len(m.dbs))
	if a < 0 || b < 0 || a >= n || b >= n {
		return Refuse(w, resp.ErrDBIndex)
	}
	w.OK()
	if a == b || m.dbs[a].keys.n == 0 && m.dbs[b].keys.n == 0 {
		return 0
	}
	m.saveDatabases()
	m.disk.moves++
	m.swapHolds(int(a), int(b))
	m.dbs[a], m.dbs[b] = m.dbs[b], m.dbs[a]
	if m.Observer != nil { // after the fact: who watches a key that came has to see it
		m.Observer.Flushed(int(a))
		m.Observer.Flushed(int(b))
	}
	return Changed
}
