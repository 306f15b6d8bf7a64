package machine

import "slices"

// A rollout finishes an op that is already logged, so a hold cannot skip it, only postpone it. The
// walk, queries and DEL skip the stream, and the changes that it lacks are remembered. Any other op
// that looks the stream up makes it catch up first, as on all replicas.

// skippedStream is a stream on hold that a rollout has skipped.
type skippedStream struct {
	home *database
	key  string
}

// rolloutOnHold reports whether rollouts are postponed for a key of d.
func (m *Machine) rolloutOnHold(d *database, key string) bool {
	for i := range m.holds.list {
		// In a state before that of the hold, the stream may be in another database.
		h := &m.holds.list[i]
		if h.Work == WorkRollout && h.Key == key && (!m.reached(h) || !h.Deleted && m.homeOf(h) == d) {
			return true
		}
	}
	return false
}

// passesBy reports whether a rollout skips the stream o although its changes may affect o. If so,
// it records o as lagging.
func (m *Machine) passesBy(o *Object) bool {
	r := &m.rollout
	lacks := func(c wideChange) bool {
		return after(c.number, o.seen) && (c.awayMS > 0 || applyTo(c.changed, o.key))
	}
	if !m.rolloutOnHold(o.home, o.key) || !slices.ContainsFunc(r.changes, lacks) {
		return false
	}
	if l := (skippedStream{o.home, o.key}); !slices.Contains(r.lagging, l) {
		r.lagging = append(r.lagging, l)
	}
	return true
}

// reviewLagging makes the skipped streams catch up if they are no longer on hold.
func (m *Machine) reviewLagging() {
	lagging := m.rollout.lagging
	if len(lagging) == 0 {
		return
	}
	m.rollout.lagging = nil
	for _, l := range lagging {
		if db := slices.Index(m.dbs, l.home); db >= 0 {
			m.Find(db, []byte(l.key))
		}
	}
	m.forgetChanges()
}

// Lagging reports whether a stream on hold lacks a rolled-out change. An image would lose that
// change. It is called between ops.
func (m *Machine) Lagging() bool {
	m.reviewLagging()
	for i := range m.holds.list {
		switch h := &m.holds.list[i]; {
		case h.Work != WorkRollout:
		case !m.reached(h):
			return true
		case m.homeOf(h) != nil:
			m.Find(h.DB, []byte(h.Key)) // the walk may not have come to it yet
		}
	}
	return len(m.rollout.lagging) > 0
}
