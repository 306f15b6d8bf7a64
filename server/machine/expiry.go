package machine

import "github.com/streamd/streamd/resp"

// Deadline returns when key expires; false: it does not exist or never expires.
func (m *Machine) Deadline(db int, key []byte) (ms int64, ok bool) {
	if m.Volatile(db) == 0 {
		return 0, false
	}
	o, p, _ := m.seek(db, key)
	switch {
	case o != nil:
		ms = o.deadlineMS
	case p != nil:
		ms = p.deadlineMS()
	}
	return ms, ms != 0
}

// applyExpire removes a key whose deadline has passed: Shard.Expire proposes it, where the log is ordered.
func (m *Machine) applyExpire(op *Op, _ *resp.Writer) Result {
	o := m.Find(op.DB, op.Key)
	if o == nil || o.deadlineMS == 0 || o.deadlineMS > op.AtMS {
		return 0
	}
	m.remove(o)
	m.Event(op.DB, 'x', "expired", op.Key)
	m.Changed(op.DB, op.Key, o.gone())
	return Changed
}

// Unexpired returns the object of a key, and removes it first if it has expired. It is for keys
// that op changes but does not name: the deadlines of the named keys were checked before.
func (m *Machine) Unexpired(op *Op, key []byte) *Object {
	o := m.Find(op.DB, key)
	if o == nil || o.deadlineMS == 0 || o.deadlineMS > op.AtMS {
		return o
	}
	m.remove(o)
	m.Event(op.DB, 'x', "expired", key)
	m.Changed(op.DB, key, o.gone())
	return nil
}

// UnexpiredAt returns the object of a key, nil if it has expired at atMS. It does not count as a
// use of the key.
func (m *Machine) UnexpiredAt(db int, key []byte, atMS int64) *Object {
	o := m.Find(db, key)
	if o != nil && o.deadlineMS != 0 && o.deadlineMS <= atMS {
		return nil
	}
	return o
}

// applyExpireAt is the EXPIRE family.
func (m *Machine) applyExpireAt(op *Op, w *resp.Writer) Result {
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	o := m.Lookup(op.DB, op.Key)
	if o == nil || !ExpiryAllowed(o.deadlineMS, op) {
		w.Int(0)
		return 0
	}
	w.Int(1)
	m.expireAt(op, o, op.N[DeadlineMS])
	return Changed
}

// ExpiryAllowed applies NX, XX, GT and LT; no expiry counts as infinite.
func ExpiryAllowed(now int64, op *Op) bool {
	switch {
	case op.Flags&ExpireNX != 0 && now != 0,
		op.Flags&ExpireXX != 0 && now == 0,
		op.Flags&ExpireGT != 0 && (now == 0 || op.N[DeadlineMS] <= now),
		op.Flags&ExpireLT != 0 && now != 0 && op.N[DeadlineMS] >= now:
		return false
	}
	return true
}

// expireAt gives o the deadline ms, or deletes it if that is not in the future of op.
func (m *Machine) expireAt(op *Op, o *Object, ms int64) {
	if ms <= op.AtMS {
		m.Delete(op.DB, op.Key, o)
		return
	}
	m.WillChange(o)
	m.SetDeadline(o, ms)
	m.Event(op.DB, 'g', "expire", op.Key)
	m.Changed(op.DB, op.Key, Dirty)
}

func (m *Machine) applyPersist(op *Op, w *resp.Writer) Result {
	o := m.Lookup(op.DB, op.Key)
	if o == nil || o.deadlineMS == 0 {
		w.Int(0)
		return 0
	}
	w.Int(1)
	m.persist(op, o)
	return Changed
}

// persist drops o's expiry.
func (m *Machine) persist(op *Op, o *Object) {
	m.WillChange(o)
	m.SetDeadline(o, 0)
	m.Event(op.DB, 'g', "persist", op.Key)
	m.Changed(op.DB, op.Key, Dirty)
}

// Lapse ends an op that sets a value whose deadline has passed. It deletes old, the object at the
// key of op, nil if there is none.
func (m *Machine) Lapse(op *Op, old *Object) Result {
	if old == nil {
		return Lapsed
	}
	m.Delete(op.DB, op.Key, old)
	return Changed | Lapsed
}

func (m *Machine) queryTTL(op *Op, w *resp.Writer) Result {
	o := m.Lookup(op.DB, op.Key)
	if o == nil {
		m.Miss(op.DB, op.Key)
		w.Int(-2)
		return 0
	}
	if o.deadlineMS == 0 {
		w.Int(-1)
		return 0
	}
	ms := o.deadlineMS
	if op.Flags&TTLAbsolute == 0 {
		ms = max(ms-m.readMS, 0)
	}
	if op.Flags&TTLInMS == 0 {
		ms = ms/1000 + ms%1000/500 // rounded, without overflow
	}
	w.Int(ms)
	return 0
}
