package machine

import "slices"

// Work is a kind of timed work: work on one key that no client has asked for. A panic in such work
// would come again at every start. The names are stored, and shown to clients.
type Work string

// The kinds of timed work.
const (
	WorkStream   Work = "stream"       // the op StreamDue
	WorkExpiry   Work = "expiry"       // the removal of an expired key
	WorkElements Work = "field-expiry" // the removal of expired fields or members
	WorkRollout  Work = "rollout"      // a change of the policies, or downtime, reaches a stream
)

// timedWork is timed work that is under way.
type timedWork struct {
	work Work
	home *database
	key  []byte
}

// BeginWork notes that timed work on a key begins. The caller then defers EndWork.
func (m *Machine) BeginWork(work Work, db int, key []byte) {
	t := m.pushWork(work, m.dbs[db])
	t.key = append(t.key, key...)
}

// beginRollout is BeginWork for a rollout.
func (m *Machine) beginRollout(d *database, key string) {
	t := m.pushWork(WorkRollout, d)
	t.key = append(t.key, key...)
}

// pushWork adds work with an empty key, and reuses the key buffer of earlier work.
func (m *Machine) pushWork(work Work, d *database) *timedWork {
	n := len(m.working)
	m.working = slices.Grow(m.working, 1)[:n+1]
	t := &m.working[n]
	t.work, t.home, t.key = work, d, t.key[:0]
	return t
}

// EndWork ends the timed work that began last. If the work has panicked, EndWork calls Panicked
// before any caller can release the lock or recover.
func (m *Machine) EndWork() {
	if m.Panicked != nil {
		if reason := recover(); reason != nil {
			m.Panicked(reason, m.suspects())
			panic(reason)
		}
	}
	last := len(m.working) - 1
	m.working[last].home = nil
	m.working = m.working[:last]
}

// suspects returns a hold for each key whose timed work is under way. There are two if the work of
// one stream has made another one catch up.
func (m *Machine) suspects() (list []Hold) {
	for _, t := range m.working {
		db := slices.Index(m.dbs, t.home)
		if db < 0 { // only an image still has the database
			db = t.home.frozen
		}
		list = append(list, Hold{DB: db, Key: string(t.key), Work: t.work, Ops: m.ops, LastMS: m.lastMS})
	}
	return list
}
