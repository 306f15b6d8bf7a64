package machine

import "github.com/streamd/streamd/resp"

// applyResumed extends the deliveries under way by the time during which the server was
// unavailable.
func (m *Machine) applyResumed(op *Op, w *resp.Writer) Result {
	w.OK()
	if !op.Improved(ResumedUnasked, 3) && !m.anyAwaits() {
		m.rollOutAll()
		if !m.anyAwaits() {
			return 0
		}
	}
	m.rollOut(wideChange{before: m.policies, awayMS: op.N[ResumedAwayMS]})
	return Changed
}

// Awaits reports whether downtime of the server would affect any stream. It would if a consumer
// owns an entry of a group with VISIBILITY, or if GROUPIDLE could treat a group as idle.
func (m *Machine) Awaits() bool { return m.RollingOut() || m.anyAwaits() }

// anyAwaits is Awaits for the streams that have caught up with all changes. Every stream that
// downtime would affect is in the due queue.
func (m *Machine) anyAwaits() (found bool) {
	for _, d := range m.dbs {
		d.due.streams.Scan(func(x due) bool {
			found = m.rolloutOnHold(d, x.key) || m.awaitsAt(d, x.key)
			return !found
		})
		if found {
			return true
		}
	}
	return false
}

// awaitsAt is anyAwaits for one stream.
func (m *Machine) awaitsAt(d *database, key string) bool {
	m.beginRollout(d, key)
	defer m.EndWork()
	o := m.objectIn(d, key)
	return o.seen == m.rollout.last && streams().Awaits(o)
}
