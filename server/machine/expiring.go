package machine

import (
	"bytes"

	"github.com/streamd/streamd/resp"
)

// Expiring is a collection whose elements can have deadlines: a hash with its fields, or a set with
// its members. It never reads the clock: an element stays until an op removes it.
type Expiring interface {
	Collection
	// NextDue returns the earliest deadline, 0 if there is none.
	NextDue() int64
	// Due returns how many elements have expired at nowMS. It counts up to limit.
	Due(nowMS int64, limit int) int
	// Expire removes elements that have expired at nowMS, at most limit, and returns how many. It
	// calls gone with the name of each, which is valid only during the call. gone may be nil.
	Expire(nowMS int64, limit int, gone func(name []byte)) int
}

// MaxFieldDeadlineMS is the last deadline that a command can give a field or a member, as in Redis.
const MaxFieldDeadlineMS = 1<<46 - 1

// Per-element replies of HEXPIRE, SEXPIRE and related commands.
const (
	ElementMissing    = -2
	ElementTimeless   = -1
	ElementNot        = 0 // a condition was not met
	ElementDone       = 1
	ElementGoneAtOnce = 2 // the deadline had passed, so the element was deleted
)

// ExpiryConditions are the flags for NX, XX, GT and LT.
func ExpiryConditions() []OpFlag {
	return []OpFlag{{ExpireNX, "NX"}, {ExpireXX, "XX"}, {ExpireGT, "GT"}, {ExpireLT, "LT"}}
}

// ElementFate returns op's reply for an element whose deadline is ms (0: no deadline). The reply
// also tells the caller what to do to the element.
func ElementFate(op *Op, ms int64) int64 {
	switch {
	case op.Flags&ElementsPersist != 0 && ms == 0:
		return ElementTimeless
	case op.Flags&ElementsPersist != 0:
		return ElementDone
	case op.Flags&ElementsAt == 0 || !ExpiryAllowed(ms, op):
		return ElementNot
	case op.N[DeadlineMS] <= op.AtMS:
		return ElementGoneAtOnce
	}
	return ElementDone
}

// ElementTTL returns the reply of HTTL, STTL or a related command for an element whose deadline is
// ms (0: no deadline).
func (m *Machine) ElementTTL(op *Op, ms int64, found bool) int64 {
	switch {
	case !found || m.Passed(ms):
		return ElementMissing
	case ms == 0:
		return ElementTimeless
	}
	if op.Flags&TTLAbsolute == 0 {
		ms -= m.readMS
	}
	if op.Flags&TTLInMS == 0 {
		ms = (ms + 999) / 1000
	}
	return ms
}

// Passed reports whether a deadline has passed at the time of the query. 0 means no deadline.
func (m *Machine) Passed(deadlineMS int64) bool { return deadlineMS != 0 && deadlineMS <= m.readMS }

// faded reports whether all elements of o have expired at the time of the query. It is called only
// if at least one has expired.
func (m *Machine) faded(o *Object) bool {
	items := o.Items.(Expiring)
	return items.Due(m.readMS, items.Len()) == items.Len()
}

// LiveItems returns the collection of o without the elements that have expired at the time of the
// query. Expired elements may still exist on nodes that do not order the log. In that case the
// result is a copy.
func (m *Machine) LiveItems(o *Object) Collection {
	if !m.Passed(o.listedMS) || m.timeless(o) {
		return o.Items
	}
	var live Object
	valueTypes[o.kind].clone(o, &live)
	live.Items.(Expiring).Expire(m.readMS, o.Items.Len(), nil)
	return live.Items
}

// ReadLive is ReadItems without the elements that have expired. It returns nil if the key does not
// exist, or if no element is left.
func ReadLive[C Expiring](m *Machine, db int, key []byte) (C, error) {
	o, items, err := ReadItems[C](m, db, key)
	if o != nil && m.Passed(o.listedMS) {
		items = m.LiveItems(o).(C)
	}
	return items, err
}

// RemoveExpired returns the Apply function for an op that removes up to ExpiredLimit expired
// elements. The op raises a keyspace event of the given class for them. The node that orders the
// log proposes such ops, in Shard.ExpireFields. remove must delete the elements and, unless gone is
// nil, call gone with each.
func RemoveExpired[C Expiring](
	class byte, event string, remove func(items C, op *Op, gone func([]byte)),
) func(*Machine, *Op, *resp.Writer) Result {
	return func(m *Machine, op *Op, _ *resp.Writer) Result {
		o := m.Lookup(op.DB, op.Key)
		if o == nil {
			return 0
		}
		items, ok := o.Items.(C)
		if !ok || items.Due(op.AtMS, 1) == 0 {
			return 0
		}
		m.WillChange(o)
		var gone [][]byte
		var note func([]byte)
		if m.HearsFields() {
			note = func(name []byte) { gone = append(gone, bytes.Clone(name)) }
		}
		remove(items, op, note)
		m.ElementsEvent(op, class, event, gone)
		m.Shrunk(op.DB, op.Key, o)
		return Changed
	}
}

// listElements puts o into the due queue at ms, when its next element expires. 0 removes it.
func (o *Object) listElements(ms int64) {
	if o.listedMS == ms {
		return
	}
	if o.listedMS != 0 {
		o.home.due.fields.Delete(due{o.listedMS, o.key})
	}
	o.listedMS = ms
	if ms != 0 {
		o.home.due.fields.Set(due{ms, o.key})
	}
}

// ExpiredFields returns how many fields or members of the value at key have expired at nowMS but
// are still there. It counts up to limit, and returns 0 for a key on hold.
func (m *Machine) ExpiredFields(db int, key []byte, nowMS int64, limit int) int {
	if m.dbs[db].due.fields.Len() == 0 {
		return 0
	}
	o, _, _ := m.seek(db, key) // packed values have no elements that expire
	if o == nil || o.listedMS == 0 || o.listedMS > nowMS || m.OnHold(o) {
		return 0
	}
	m.BeginWork(WorkElements, db, key)
	defer m.EndWork()
	return o.Items.(Expiring).Due(nowMS, limit)
}

// ExpiryKind returns the kind of op that removes the expired elements of the value at key.
func (m *Machine) ExpiryKind(db int, key []byte) Kind {
	if o, _, _ := m.seek(db, key); o != nil && o.kind == TypeSet {
		return SExpired
	}
	return HashExpired
}
