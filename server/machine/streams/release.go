package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Groups keep entries from being removed. An entry is needed while some group has yet to read it or
// has it pending. Groups that have been idle for GROUPIDLE are disregarded: they need no entries.
// If the stream has a rule that asks for it, an entry is checked when a group is done with it
// (acknowledged). When a group is done with many entries at once, all entries have to be checked
// again (letGo), in pieces.

// needed reports whether some group needs the entry id of o.
func needed(o *machine.Object, id stream.ID) bool {
	if !o.Groups.Referenced(id) {
		return false
	}
	return o.Rules == nil && !o.Groups.Flows() || o.Groups.Needs(id, disregards(o))
}

// disregards reports whether o has GROUPIDLE: then groups that have not asked for entries for that
// long need nothing.
func disregards(o *machine.Object) bool { return o.Rules != nil && o.Rules.GroupIdleMS > 0 }

// readTo returns the last id that all groups have read, except for disregarded ones. It returns
// MaxID if there are no groups.
func readTo(o *machine.Object) stream.ID { return o.Groups.ReadTo(disregards(o)) }

// finishedTo returns an id above which no entry is finished.
func finishedTo(o *machine.Object) stream.ID {
	if o.Groups.Flows() {
		return maxID(readTo(o), o.Groups.HighestRead())
	}
	return readTo(o)
}

// received reports whether some group has read the entry id, or passed over it.
func received(o *machine.Object, id stream.ID) bool { return o.Groups.Received(id) }

// eachUnneeded calls visit for each entry from `from` to `end` that no group needs. It ends when
// visit returns false or limit entries were looked at. visit may remove the entry. It returns how
// many entries were looked at and the id at which it stopped, MaxID after the last entry.
func eachUnneeded(o *machine.Object, from, end stream.ID, limit int64, visit func(stream.ID) bool) (n int64, at stream.ID) {
	c := o.Stream.Scan(from, end)
	for c.Next() {
		id := c.ID()
		if n >= limit {
			return n, id
		}
		n++
		if needed(o, id) {
			continue
		}
		length := o.Stream.Len()
		if !visit(id) {
			return n, id
		}
		if o.Stream.Len() < length { // the removal has made c invalid
			next, ok := id.Next()
			if !ok {
				break
			}
			c = o.Stream.Scan(next, end)
		}
	}
	return n, stream.MaxID
}

// acknowledged is called when a group is done with the entry id. It removes the entry if the rules
// ask for that and no group needs it any more.
func acknowledged(m *machine.Machine, op *machine.Op, o *machine.Object, id stream.ID) {
	db := op.DB
	if o.Stream.AnyExpired() {
		dropExpired(m, db, o, id)
	}
	if o.Rules == nil || !release(m, op, o, id, false) {
		return
	}
	o.Stream.Counters().DeletedAcked++
	if m.Observer != nil {
		key := []byte(o.Key())
		m.Event(db, 't', "xdel", key)
		m.Changed(db, key, machine.Dirty)
	}
}

// release applies the rules of o to the entry id if no group needs it. It reports whether it has
// removed the entry. passed says that the last group has only passed over it.
func release(m *machine.Machine, op *machine.Op, o *machine.Object, id stream.ID, passed bool) (removed bool) {
	r := o.Rules
	if r == nil || !r.HeedsGroups() || needed(o, id) {
		return false
	}
	if !goesWhenFinished(o, id) || passed && inGrace(m, o, id) || spareLetter(m, op, o, id) {
		// retain looks at the entry again, and removes it if the stream is over its limits.
		o.Groups.Marks.HeldTo = minID(o.Groups.Marks.HeldTo, id)
		return false
	}
	removed = removeUnneeded(m, o, id, stream.Deleted)
	if removed && isYoung(o, id, op.ClockMS()) {
		countEarly(m, op, o, 1)
	}
	return removed
}

// removeUnneeded removes an entry that no group needs, and reports whether there was one. The
// history gets the event `why`.
func removeUnneeded(m *machine.Machine, o *machine.Object, id stream.ID, why stream.Event) bool {
	if !o.Stream.TrimEntry(id) {
		return false
	}
	note(m, o, why, id)
	missed(o, id)
	return true
}

// missed counts an entry that was removed although a disregarded group needs it.
func missed(o *machine.Object, id stream.ID) {
	if o.Rules.GroupIdleMS > 0 && o.Groups.LoseIdle(id) {
		o.Groups.Gone(id)
		o.Stream.Counters().Lost++
	}
}

// letGo marks all entries to be checked again, because a group may no longer need any of them.
func letGo(o *machine.Object) {
	if o.Groups.Len() == 0 || o.Rules == nil || o.Rules.KeepMS == 0 {
		endGrace(o)
	}
	marks := groups.Marks{}
	if o.Rules != nil && o.Rules.DeleteAcked && o.Groups.Len() > 0 && o.Stream.Len() > 0 {
		marks.Review = o.Stream.FirstID()
	}
	o.Groups.Marks = marks
}

// review rechecks the entries that letGo has marked, and removes them as DELETEACKED requires. It
// returns how many entries it looked at.
func review(m *machine.Machine, op *machine.Op, o *machine.Object, limit int64) int64 {
	marks := &o.Groups.Marks
	if marks.Review.IsZero() || limit <= 0 {
		return 0
	}
	if !o.Rules.DeleteAcked { // the mark is that of a KEEP which a restore has switched off
		marks.Review = stream.ID{}
		return 1
	}
	n, at := eachUnneeded(o, marks.Review, finishedTo(o), limit, func(id stream.ID) bool {
		if received(o, id) && !spareLetter(m, op, o, id) {
			removeUnneeded(m, o, id, stream.Deleted)
			o.Stream.Counters().DeletedAcked++
		}
		return true
	})
	if at == stream.MaxID {
		at = stream.ID{}
	}
	marks.Review = at
	return max(n, 1) // the mark has moved, and that counts as a change
}

// groupBegins is called for g, a new group of o. It records the group's start position and time, if
// the retention rules need them.
func groupBegins(m *machine.Machine, o *machine.Object, g *groups.Group) {
	o.Stream.FreeNamesUpTo(g.LastID())
	if o.Rules == nil {
		return
	}
	if o.Rules.DeletesFinished() {
		g.SetBegan(g.LastID())
	}
	if o.Rules.GroupIdleMS > 0 {
		g.SetAskedMS(m.AtMS())
	}
}

// groupMoves notes that XGROUP SETID has changed the position of g, a group of o.
func groupMoves(o *machine.Object, g *groups.Group) {
	if g.LastID().Less(g.Began()) {
		g.SetBegan(g.LastID())
	}
	if g.LastID().Less(g.Start()) {
		g.SetStart(g.LastID())
	}
	o.Stream.FreeNamesUpTo(g.LastID())
	letGo(o)
}

// asked notes that a client has used g with a command that names no consumer.
func asked(m *machine.Machine, o *machine.Object, g *groups.Group) {
	if o.Rules != nil && o.Rules.GroupIdleMS > 0 {
		g.SetAskedMS(m.AtMS())
	}
}

// newRules puts o.Rules into effect. `before` has the rules that o had until now.
func newRules(m *machine.Machine, o *machine.Object, before *policy.StreamRules) {
	r := o.Rules
	// While a snapshot is read, atMS is 0: the snapshot already has the effects of the code below.
	if m.AtMS() == 0 || r == before || r != nil && before != nil && r.Equal(before) {
		return
	}
	letGo(o)
	if r != nil && r.HasKeep {
		heedStarts(o)
	}
	m.Reschedule(o, machine.Never) // settle computes the due time again
	idle := r != nil && r.GroupIdleMS > 0
	if !idle && (before == nil || before.GroupIdleMS == 0) {
		return
	}
	if idle {
		o.Groups.HeedRequests(m.AtMS())
	} else {
		o.Groups.IgnoreRequests()
	}
}

// disregard marks the groups that no client has asked for entries within GROUPIDLE. It returns how
// many are newly disregarded.
func disregard(m *machine.Machine, o *machine.Object, nowMS int64) (n int64) {
	idle := o.Rules.GroupIdleMS
	if idle == 0 {
		return 0
	}
	if n = o.Groups.Disregard(idle, nowMS); n > 0 {
		letGo(o)
	}
	return n
}

// watchesIdle reports whether it matters when the groups of o were last asked for entries.
func watchesIdle(o *machine.Object) bool {
	return o.Rules != nil && o.Rules.GroupIdleMS > 0 && o.Groups.Len() > 0
}

// askedLater adds extraMS to the time at which each group was last asked for entries, but does not
// go beyond nowMS. extraMS is the length of a downtime, during which no client could ask.
func askedLater(o *machine.Object, nowMS, extraMS int64) {
	o.Groups.Update(func(g *groups.Group) {
		if !g.Idle() {
			g.SetAskedMS(min(o.Groups.AskedMS(g)+extraMS, nowMS))
		}
	})
}

// idleDue returns when disregard has to run again. It runs at least four times during GROUPIDLE, so
// that groups with blocked readers do not count as idle.
func idleDue(o *machine.Object, nowMS int64) int64 {
	if !watchesIdle(o) {
		return machine.Never
	}
	idle := o.Rules.GroupIdleMS
	next := nowMS + max(idle/groups.StaleChecks, 1)
	if nowMS < o.DueMS && o.DueMS <= next {
		return o.DueMS // soon enough, and the groups need not be looked at
	}
	return min(next, o.Groups.NextIdle(idle))
}
