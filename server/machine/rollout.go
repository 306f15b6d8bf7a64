package machine

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
)

// Some changes affect all streams: a change of the policies, or a period of server downtime. Such a
// change is rolled out lazily. It is recorded here and applied to a stream when the stream is
// looked up (find). A walk between commands (RollOut) applies it to the remaining streams. The
// state is the same as if all streams had been changed at once, because a change is applied as of
// its own time, and nothing reads a stream that has not caught up. So the progress of the walk is
// visible neither in a digest nor in an image. An image has each stream with all changes made
// before Freeze.

// rollout has the changes that have yet to reach some streams. It is not part of the state.
type rollout struct {
	changes []wideChange // oldest first
	// last is the number of the newest change. A rollback to a savepoint undoes changes, but their
	// numbers are not used again.
	last    uint32
	reached uint32 // number of the newest change that has reached all streams
	db      int    // the database that RollOut is walking
	// unpacked counts the idle streams that could not be packed since the last ReplayBatch.
	unpacked int

	lagging []skippedStream // streams on hold, which lack changes before `reached` too
}

// wideChange is a change for all streams.
type wideChange struct {
	number   uint32
	atMS     int64           // time of its op
	before   policy.List     // the policies before the change
	policies policy.List     // the policies after the change
	changed  []policy.Policy // the old and the new version of each changed policy
	awayMS   int64           // how long the server was unavailable; 0: a change of policies
}

// maxChanges bounds how many changes are remembered. When a further change arrives, all streams
// catch up at once.
const maxChanges = 1000

// after reports whether change a came after b. It is right even after the numbers have overflowed.
func after(a, b uint32) bool { return int32(a-b) > 0 }

// rollOut begins to roll out a change.
func (m *Machine) rollOut(c wideChange) {
	r := &m.rollout
	if len(r.changes) >= maxChanges && !m.saved.on {
		m.rollOutAll()
	}
	r.last++
	c.number, c.atMS, c.policies = r.last, m.atMS, m.policies
	r.changes = append(r.changes, c)
}

// rollOutAll lets all streams catch up.
func (m *Machine) rollOutAll() {
	for m.RollOut(mostOpen) {
	}
}

// saveWalks makes a rollback set the walks back, because it restores streams that have not caught
// up.
func (m *Machine) saveWalks() {
	reached, dbs := m.rollout.reached, slices.Clone(m.dbs)
	walks := make([]rolloutWalk, len(dbs))
	for i, d := range dbs {
		walks[i] = d.walk
	}
	m.OnRollback(func() {
		m.rollout.reached = reached
		for i, d := range dbs {
			d.walk = walks[i]
		}
	})
}

// RollingOut reports whether some streams may have yet to catch up.
func (m *Machine) RollingOut() bool { return m.rollout.reached != m.rollout.last }

// RollOut applies the outstanding changes to about count streams, and reports whether more streams
// may need them. It is called between ops.
func (m *Machine) RollOut(count int) (more bool) {
	if m.saved.on && m.RollingOut() {
		m.saveWalks()
	}
	r := &m.rollout
	for ; count > 0 && m.RollingOut(); count-- {
		if r.db >= len(m.dbs) {
			r.db = 0
			m.noteReached()
			continue
		}
		d := m.dbs[r.db]
		if d.walk.reached == r.last {
			r.db++
			continue
		}
		if d.walk.cursor == 0 {
			d.walk.to = r.last
		}
		b := d.keys.bucket(d.walk.cursor)
		count -= m.catchUpIn(d, b)
		d.walk.cursor = b.after(d.walk.cursor)
		if d.walk.cursor == 0 {
			d.walk.reached = d.walk.to
			r.db++
		}
		m.packIdle()
	}
	return m.RollingOut()
}

// rolloutWalk is how far RollOut has come in one database.
type rolloutWalk struct {
	cursor  uint64 // streams with smaller hashes have caught up with `to`
	to      uint32
	reached uint32 // all streams of the database have caught up with this change
}

// noteReached finds out which changes have reached the streams of all databases.
func (m *Machine) noteReached() {
	r := &m.rollout
	r.reached = r.last
	for _, d := range m.dbs {
		if after(r.reached, d.walk.reached) {
			r.reached = d.walk.reached
		}
	}
	m.forgetChanges()
}

// forgetChanges drops the changes that have reached all streams. While there is an image it drops
// none, because the image may still have streams that were flushed since. Lagging streams need
// them too.
func (m *Machine) forgetChanges() {
	if r := &m.rollout; m.image == nil && len(r.changes) > 0 && len(r.lagging) == 0 {
		n := slices.IndexFunc(r.changes, func(c wideChange) bool { return after(c.number, r.reached) })
		if n < 0 {
			r.changes = nil
		} else {
			r.changes = slices.Clone(r.changes[n:])
		}
	}
}

// catchUp applies to the stream o the changes that have not reached it yet.
func (m *Machine) catchUp(o *Object) {
	if op := m.holds.applying; op != 0 && op != Del || !m.passesBy(o) {
		m.catchUpTo(o, m.rollout.last)
	}
}

// catchUpTo applies to the stream o the changes up to number `to` that have not reached it yet.
func (m *Machine) catchUpTo(o *Object, to uint32) {
	r := &m.rollout
	if !after(to, o.seen) {
		return
	}
	m.beginRollout(o.home, o.key)
	defer m.EndWork()
	policies, atMS, more := m.policies, m.atMS, false
	for i := range r.changes {
		c := &r.changes[i]
		if !after(c.number, o.seen) || after(c.number, to) || !c.concerns(o) {
			continue
		}
		m.save(o)
		// An image made after the change must see the changed stream. An earlier image must see the
		// stream as it was.
		if m.image == nil || after(c.number, m.image.rollout) {
			m.show(o)
		}
		m.policies, m.atMS = c.policies, c.atMS
		if c.awayMS > 0 {
			streams().Resume(o, c.atMS, c.awayMS)
		} else {
			more = streams().Govern(m, o) || more
			reportOverrides(m, o)
		}
		m.settled(o) // between ops, nothing else calls settled
	}
	o.seen = to
	m.policies, m.atMS = policies, atMS
	if more {
		m.ready(o, nil)
	}
}

// ready tells the observer that clients who wait for o may be served: those of one group, or
// all if that is nil.
func (m *Machine) ready(o *Object, only *groups.Group) {
	if m.Observer == nil {
		return
	}
	if db := slices.Index(m.dbs, o.home); db >= 0 {
		m.readyKey = append(m.readyKey[:0], o.key...)
		if observer, ok := m.Observer.(groupObserver); ok && only != nil {
			observer.GroupReady(db, m.readyKey, only.Name())
		} else {
			m.Changed(db, m.readyKey, Ready)
		}
	}
}

// concerns reports whether c affects o. o has caught up with all changes before c.
func (c *wideChange) concerns(o *Object) bool {
	if c.awayMS > 0 {
		return streams().Awaits(o)
	}
	return applyTo(c.changed, o.key)
}
