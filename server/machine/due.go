package machine

import (
	"cmp"
	"math"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// dueQueue schedules the work in one database that time triggers, not a command. Fields of hashes
// and members of sets expire, as keys do (deadlines.go), and streams apply their options
// (StreamDue). The queue itself changes nothing. The node that orders the log reads the queue and
// proposes the ops, and replicas wait for those ops.
//
// The trees are ordered by time, then by key.
type dueQueue struct {
	fields  dueTree          // hashes and sets, each at the earliest deadline of its elements
	streams dueTree          // streams with timed work, each at its due time or earlier
	spare   dueTree          // streams that may have spare data (spare.go), all at time 0
	stuck   map[string]int64 // number of stuck entries per stream; nil if there were never any

	schedules int64           // number of schedules in all streams
	scheduled map[string]bool // the streams that have them; nil if there were never any
}

// dueTree is a tree that is allocated with its first item, because there may be a million
// databases.
type dueTree struct{ items *btrees.Tree[due] }

// Len returns how many items there are.
func (t dueTree) Len() int {
	if t.items == nil {
		return 0
	}
	return btrees.Of(t.items).Len()
}

// Min returns the first item. The bool is false if there is none.
func (t dueTree) Min() (due, bool) {
	if t.items == nil {
		return due{}, false
	}
	return btrees.Of(t.items).Min()
}

// Scan visits the items in order until visit returns false.
func (t dueTree) Scan(visit func(due) bool) {
	if t.items != nil {
		btrees.Of(t.items).Scan(visit)
	}
}

// Set adds an item.
func (t *dueTree) Set(x due) {
	if t.items == nil {
		t.items = btrees.New(func(a, b due) bool { return a.ms < b.ms || a.ms == b.ms && a.key < b.key })
	}
	btrees.Of(t.items).Set(x)
}

// Load is Set for items that mostly come in order.
func (t *dueTree) Load(x due) {
	if t.items == nil {
		t.Set(x)
	} else {
		btrees.Of(t.items).Load(x)
	}
}

// Delete removes an item.
func (t *dueTree) Delete(x due) {
	if t.items != nil {
		btrees.Of(t.items).Delete(x)
	}
}

// due is an item of a dueQueue.
type due struct {
	ms  int64
	key string
}

// Never is the due time of something that is not scheduled.
const Never = math.MaxInt64

// Volatile returns how many keys of db expire.
func (m *Machine) Volatile(db int) int64 { return int64(m.dbs[db].keys.due.keys) }

// VolatileHashes returns how many hashes and sets of db have elements that expire.
func (m *Machine) VolatileHashes(db int) int64 { return int64(m.dbs[db].due.fields.Len()) }

// MayHaveDueWork is a cheap test that is true whenever AnyStreamDue, RollingOut or AnyFieldExpired
// is.
func (m *Machine) MayHaveDueWork(db int, nowMS int64) bool {
	return m.streamDue <= nowMS || m.RollingOut() || m.dbs[db].due.fields.Len() > 0
}

// HasDeadlines reports whether a key, field or member of db has a deadline.
func (m *Machine) HasDeadlines(db int) bool {
	d := m.dbs[db]
	return d.keys.due.keys != 0 || d.due.fields.Len() > 0
}

// AnyExpired reports whether a key, field or member of db may have expired at nowMS.
func (m *Machine) AnyExpired(db int, nowMS int64) bool {
	d := m.dbs[db]
	ms, ok := d.keys.due.next()
	return ok && ms <= nowMS || m.anyFieldDue(d, nowMS)
}

// AnyFieldExpired is AnyExpired for fields and members alone.
func (m *Machine) AnyFieldExpired(db int, nowMS int64) bool {
	return m.anyFieldDue(m.dbs[db], nowMS)
}

func (m *Machine) anyFieldDue(d *database, nowMS int64) bool {
	return d.due.fields.Len() > 0 && m.firstDue(d, d.due.fields) <= nowMS
}

// firstDue returns the earliest time in a tree of d that is not empty, or Never if all its keys are
// on hold.
func (m *Machine) firstDue(d *database, tree dueTree) int64 {
	if len(m.holds.list) == 0 {
		first, _ := tree.Min()
		return first.ms
	}
	ms := int64(Never)
	tree.Scan(func(x due) bool {
		if !m.onHold(d, x.key) {
			ms = x.ms
		}
		return ms == Never
	})
	return ms
}

// NextExpiry returns when the next key, field or member expires, or an earlier time. ok is false if
// nothing has a deadline.
func (m *Machine) NextExpiry() (ms int64, ok bool) {
	ms, ok = m.soonest(func(q dueQueue) dueTree { return q.fields })
	for _, d := range m.dbs {
		if key, some := d.keys.due.next(); some && (!ok || key < ms) {
			ms, ok = key, true
		}
	}
	return ms, ok
}

// NextStreamDue returns the earliest time at which a stream may have work due. ok is false if no
// stream has work scheduled.
func (m *Machine) NextStreamDue() (ms int64, ok bool) {
	if ms, ok = m.soonest(func(q dueQueue) dueTree { return q.streams }); !ok {
		ms = Never
	}
	m.streamDue = ms
	return ms, ok
}

// AnyStreamDue reports whether any stream may have work due at nowMS. It ignores streams that
// RollOut has not reached yet.
func (m *Machine) AnyStreamDue(nowMS int64) bool {
	return m.streamDue <= nowMS && m.lookStreamDue(nowMS)
}

func (m *Machine) lookStreamDue(nowMS int64) bool {
	ms, ok := m.NextStreamDue()
	return ok && ms <= nowMS
}

// StreamDueMS returns when the stream at key may have work due. ok is false if it has no work
// scheduled.
func (m *Machine) StreamDueMS(db int, key []byte) (ms int64, ok bool) {
	if m.dbs[db].due.streams.Len() == 0 && !m.RollingOut() {
		return 0, false
	}
	o := m.Find(db, key)
	if o == nil || o.kind != TypeStream || o.DueMS == 0 || m.OnHold(o) {
		return 0, false
	}
	return o.DueMS, true
}

func (m *Machine) soonest(of func(dueQueue) dueTree) (ms int64, ok bool) {
	for _, d := range m.dbs {
		if tree := of(d.due); tree.Len() > 0 {
			if first := m.firstDue(d, tree); first != Never && (!ok || first < ms) {
				ms, ok = first, true
			}
		}
	}
	return ms, ok
}

// dueKey is a key that has work due.
type dueKey struct {
	ms  int64
	db  int
	key string
}

// Expired visits keys whose deadline has passed at nowMS, at most limit, the oldest deadline first.
// visit may apply ops. key is valid only during the call.
func (m *Machine) Expired(nowMS int64, limit int, visit func(db int, key []byte)) {
	m.dues = m.dues[:0]
	type looked struct {
		db     int
		hashes []uint64
	}
	var all []looked // there may be a million databases, most of them empty
	for i, d := range m.dbs {
		if d.keys.due.keys == 0 {
			continue
		}
		all = append(all, looked{i, d.keys.expired(nowMS, limit, m.skipsIn(d), func(ms int64, key string) {
			m.dues = append(m.dues, dueKey{ms, i, key})
		})})
	}
	m.visitSoonest(limit, visit)
	for _, l := range all {
		for _, hash := range l.hashes {
			m.dbs[l.db].keys.relist(hash, m.skipsIn(m.dbs[l.db]))
		}
	}
}

// FieldsExpired is like Expired, but visits hashes and sets that have expired elements.
func (m *Machine) FieldsExpired(nowMS int64, limit int, visit func(db int, key []byte)) {
	m.visitDue(func(q dueQueue) dueTree { return q.fields }, nowMS, limit, visit)
}

// StreamsDue is like Expired, but visits streams that may have work due. The op StreamDue finds out
// whether they really do.
func (m *Machine) StreamsDue(nowMS int64, limit int, visit func(db int, key []byte)) {
	m.visitDue(func(q dueQueue) dueTree { return q.streams }, nowMS, limit, visit)
}

func (m *Machine) visitDue(of func(dueQueue) dueTree, nowMS int64, limit int, visit func(db int, key []byte)) {
	m.dues = m.dues[:0]
	for i, d := range m.dbs {
		n := 0
		of(d.due).Scan(func(x due) bool {
			if n == limit || x.ms > nowMS {
				return false
			}
			if !m.onHold(d, x.key) {
				n++
				m.dues = append(m.dues, dueKey{x.ms, i, x.key})
			}
			return true
		})
	}
	m.visitSoonest(limit, visit)
}

// visitSoonest visits the items of m.dues with the earliest times, at most limit, and empties
// m.dues.
func (m *Machine) visitSoonest(limit int, visit func(db int, key []byte)) {
	slices.SortStableFunc(m.dues, func(a, b dueKey) int { return cmp.Compare(a.ms, b.ms) })
	for i, x := range m.dues {
		if i < limit {
			m.dueBuf = append(m.dueBuf[:0], x.key...)
			visit(x.db, m.dueBuf)
		}
		m.dues[i] = dueKey{}
	}
}

// Schedule puts o, a stream that an op has changed, into the due queue. If o is already queued for
// an earlier time, its item stays: one needless check costs less than moving the item with each
// command.
func (m *Machine) Schedule(o *Object) {
	next := o.NextDue(m.atMS)
	if o.Backlog != nil && next > m.atMS {
		o.Backlog = nil
	}
	if next < o.DueMS || o.DueMS == 0 && next != Never {
		m.Reschedule(o, next)
	}
}

// timed reports whether the stream o can have scheduled work.
func (o *Object) timed() bool {
	return o.Rules != nil || o.Groups.Ruled() || o.Stream.Timed() || o.schedules > 0 || o.Groups.LeftoversDue() ||
		o.Stream.Idmp().Iids() > 0
}

// NextDue returns when o next has work due, or an earlier time. It assumes that the work due at
// nowMS has been done.
func (o *Object) NextDue(nowMS int64) int64 {
	if !o.timed() {
		o.Backlog = nil
		o.countStuck(0)
		return Never
	}
	o.countSchedules(o.Stream.NumSchedules())
	o.listSpare()
	next := streams().Due(o, nowMS)
	o.countStuck(o.Groups.NumStuck())
	return next
}

// countStuck notes that n entries of o are stuck.
func (o *Object) countStuck(n int64) {
	if n > 0 && o.home.due.stuck == nil {
		o.home.due.stuck = map[string]int64{}
	}
	if all := o.home.due.stuck; n > 0 {
		all[o.key] = n
	} else if len(all) > 0 {
		delete(all, o.key)
	}
}

// countSchedules notes that o has n schedules.
func (o *Object) countSchedules(n int64) {
	if n != int64(o.schedules) {
		o.home.due.recount(o.key, int64(o.schedules), n)
		o.schedules = int32(n)
	}
}

// recount notes that the number of schedules at key has changed.
func (q *dueQueue) recount(key string, before, now int64) {
	q.schedules += now - before
	switch {
	case now == 0:
		delete(q.scheduled, key)
	case q.scheduled == nil:
		q.scheduled = map[string]bool{key: true}
	default:
		q.scheduled[key] = true
	}
}

// ScheduledKeys iterates over the streams with schedules. The order is random, so ops must not use
// it.
func (m *Machine) ScheduledKeys(yield func(db int, key []byte) bool) {
	for db, d := range m.dbs {
		for key := range d.due.scheduled {
			if !yield(db, []byte(key)) {
				return
			}
		}
	}
}

// NumSchedules returns how many schedules all streams have.
func (m *Machine) NumSchedules() (n int64) {
	for _, d := range m.dbs {
		n += d.due.schedules
	}
	return n
}

// NumStuck returns how many entries are stuck in all streams. An entry is stuck if it should become
// a dead letter, but no stream can take it.
func (m *Machine) NumStuck() (n int64) {
	for _, d := range m.dbs {
		for _, some := range d.due.stuck {
			n += some
		}
	}
	return n
}

// unschedule removes o from the due queue. The deadline of the key stays.
func (m *Machine) unschedule(o *Object) {
	if o.kind == TypeStream {
		m.Reschedule(o, Never)
		o.countStuck(0)
		o.countSchedules(0)
		o.UnlistSpare()
	}
	o.listElements(0)
}

// Reschedule puts o into the due queue at ms, or removes it if ms is Never.
func (m *Machine) Reschedule(o *Object, ms int64) {
	if o.DueMS != 0 {
		o.home.due.streams.Delete(due{o.DueMS, o.key})
	}
	o.DueMS = 0
	if ms != Never {
		o.DueMS = max(ms, 1)
		o.home.due.streams.Set(due{o.DueMS, o.key})
		m.streamDue = min(m.streamDue, o.DueMS)
	}
}
