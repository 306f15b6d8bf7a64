package machine

import (
	"slices"

	"github.com/streamd/streamd/resp"
)

// A key is put on hold (quarantined) when its timed work has panicked (timedwork.go). The machine
// then reports nothing as due for that key, and queries ignore the key's deadlines.
//
// Holds belong to one node and are no part of the state. They decide which ops the node proposes,
// never what an op does. So a log replays to the same state with them and without them.

// Hold names a quarantined key, whose timed work is suspended.
type Hold struct {
	DB      int
	Key     string
	Work    Work   // the work that panicked
	Cause   string // the text of the panic
	SinceMS int64

	// Ops and LastMS identify the state in which the key had this name. A replay passes through
	// earlier states, whose ops must neither move nor end the hold.
	Ops    uint64
	LastMS int64
	// Deleted reports whether the key was deleted to reach that state. Such a hold is kept for
	// WorkRollout alone, because a replay meets the stream again.
	Deleted bool
}

// holds is the part of a Machine that knows the keys on hold.
type holds struct {
	list     []Hold // replaced, never changed in place: savepoints and siblings share it
	applying Kind   // kind of the op under way, if list is not empty; else 0
	restored uint64 // Ops of the snapshot that the state was read from
}

// Holds returns all holds, also those of deleted keys. The caller must not change them.
func (m *Machine) Holds() []Hold { return m.holds.list }

// NumOnHold returns how many keys are on hold.
func (m *Machine) NumOnHold() (n int64) {
	for i := range m.holds.list {
		if !m.holds.list[i].Deleted {
			n++
		}
	}
	return n
}

// SetHolds replaces the holds. The caller must not change list afterwards.
func (m *Machine) SetHolds(list []Hold) {
	before := m.holds.list
	m.holds.list, m.streamDue = list, 0
	for i := range before {
		if h := &before[i]; h.DB < len(m.dbs) {
			m.dbs[h.DB].keys.relist(m.hash(h.Key), m.skipsIn(m.dbs[h.DB]))
		}
	}
}

// Is reports whether h is the hold of the given key.
func (h *Hold) Is(db int, key string) bool { return !h.Deleted && h.DB == db && h.Key == key }

// HoldOf returns the hold of a key, nil if it has none.
func (m *Machine) HoldOf(db int, key []byte) *Hold {
	for i := range m.holds.list {
		if h := &m.holds.list[i]; h.Is(db, string(key)) {
			return h
		}
	}
	return nil
}

// OnHold reports whether o is on hold.
func (m *Machine) OnHold(o *Object) bool { return m.onHold(o.home, o.key) }

// onHold reports whether a key of d is on hold. d is nil for the packed keys of a walk.
func (m *Machine) onHold(d *database, key string) bool {
	for i := range m.holds.list {
		if h := &m.holds.list[i]; !h.Deleted && h.Key == key && (d == nil || m.homeOf(h) == d) {
			return true
		}
	}
	return false
}

// homeOf returns the database of h, nil if the machine has too few.
func (m *Machine) homeOf(h *Hold) *database {
	if h.DB >= len(m.dbs) {
		return nil
	}
	return m.dbs[h.DB]
}

// skipsIn returns a function that reports whether a key of d is on hold.
func (m *Machine) skipsIn(d *database) func(key string) bool {
	return func(key string) bool { return m.onHold(d, key) }
}

// timeless reports whether a query ignores the deadlines of o and its elements.
func (m *Machine) timeless(o *Object) bool { return m.holds.applying == 0 && m.OnHold(o) }

// readBeforeExpiry makes a query on a hash or set on hold answer as of a time at which no element
// had expired.
func (m *Machine) readBeforeExpiry(op *Op) {
	if o, _, _ := m.seek(op.DB, op.Key); o != nil && m.Passed(o.listedMS) && m.OnHold(o) {
		m.readMS = o.listedMS - 1
	}
}

// reached reports whether the machine has reached the state in which h was recorded. The count of
// ops alone cannot tell, because the last ops before a panic are not logged.
func (m *Machine) reached(h *Hold) bool { return m.ops >= h.Ops || m.lastMS > h.LastMS }

// applyBesideHolds is Apply while there are holds.
func (m *Machine) applyBesideHolds(op *Op, w *resp.Writer) Result {
	m.holds.applying = op.Kind
	res := m.Apply(op, w)
	m.holds.applying = 0
	return res
}

// followHolds updates the holds for the op under way. change gets a copy of each hold.
func (m *Machine) followHolds(change func(h Hold) Hold) {
	for i, was := range m.holds.list {
		if was.Deleted || !m.reached(&was) && m.atMS <= was.LastMS {
			continue
		}
		if h := change(was); h != was {
			h.Ops, h.LastMS = m.ops+1, max(m.lastMS, m.atMS)
			m.holds.list = slices.Clone(m.holds.list)
			m.holds.list[i] = h
		}
	}
}

// moveHold gives the hold of o to the key that gets its value.
func (m *Machine) moveHold(o *Object, db int, key []byte) {
	m.followHolds(func(h Hold) Hold {
		if h.Key == o.key && m.homeOf(&h) == o.home {
			h.DB, h.Key = db, string(key)
		}
		return h
	})
}

// endHold ends the hold of o, which is being deleted.
func (m *Machine) endHold(o *Object) {
	m.followHolds(func(h Hold) Hold {
		h.Deleted = h.Key == o.key && m.homeOf(&h) == o.home
		return h
	})
}

// endHoldsIn ends the holds in the databases first to last, which are being emptied.
func (m *Machine) endHoldsIn(first, last int) {
	m.followHolds(func(h Hold) Hold {
		h.Deleted = first <= h.DB && h.DB <= last
		return h
	})
}

// swapHolds exchanges the holds of two databases.
func (m *Machine) swapHolds(a, b int) {
	m.followHolds(func(h Hold) Hold {
		if h.DB == a || h.DB == b {
			h.DB = a + b - h.DB
		}
		return h
	})
}

// ReviewHolds drops the holds whose keys are gone, and lets streams catch up that are no longer on
// hold. newest means that the log has no further ops for this state. It is called between ops.
func (m *Machine) ReviewHolds(newest bool) {
	var list []Hold
	for _, h := range m.holds.list {
		if newest && m.ops < h.Ops { // the end of the log was lost
			h.Ops, h.LastMS, h.Deleted = m.ops, m.lastMS, false
		}
		if !h.Deleted && m.reached(&h) && (m.homeOf(&h) == nil || !m.Has(h.DB, []byte(h.Key))) {
			continue
		}
		if !h.Deleted || h.Work == WorkRollout && m.holds.restored < h.Ops {
			list = append(list, h)
		}
	}
	if !slices.Equal(list, m.holds.list) {
		m.SetHolds(list)
	}
	m.reviewLagging()
}
