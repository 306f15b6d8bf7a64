package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Groups with options for order, turns, limits or rates have a flow, which chooses their entries
// (packages groups and groups/flow). This file writes the replies, and tells flows about changes of
// the stream.

// paused reports whether `>` delivers nothing in g.
func paused(g *groups.Group) bool { return g.Rules() != nil && g.Rules().Paused }

// dealt delivers the entries that the group's flow chooses.
func (d *delivery) dealt() (n int) {
	deal, held := &scratchOf(d.life.m).dealer, d.op.Flags&machine.ReadNoAck == 0
	last := d.g.LastID()
	var unacked []stream.ID // delivered with NOACK
	deal.Op, deal.Level = d.op, d.op
	deal.Begin(d.g, d.s, d.to, d.op.AtMS)
	for deal.Expect(d.room.left()); d.room.more() && deal.Next(); {
		p, again := deal.Retry()
		if again && d.life.spent(&p) {
			d.changed, d.loud = true, true
			continue
		}
		idle := int64(0)
		if again {
			idle = max(d.op.AtMS-p.SinceMS, 0)
		}
		if !d.write(deal.Entry(), idle, p.Count) {
			break
		}
		n++
		deal.Deliver(oneMore(p.Count), held)
		if d.life.traces() {
			d.note(deal.Entry().ID(), oneMore(p.Count))
		}
		d.issue(deal.Entry().ID())
		if d.timings != nil && !again {
			d.timings.delivered(deal.Entry().ID(), d.op.AtMS)
		}
		d.s.FreeName(deal.Entry().ID())
		switch {
		case again && !held:
			d.life.leave(p.ID)
			fallthrough
		case again:
			d.g.Counters().Retried++
		case !held && d.life.o.Rules != nil:
			unacked = append(unacked, deal.Entry().ID())
		}
	}
	if deal.End() {
		d.changed, d.loud = true, true
	}
	if n > 0 && held {
		d.to.ActiveMS = d.op.AtMS
	}
	lastMoved(d.life.o, d.g, last)
	d.life.filtered(deal)
	scratchOf(d.life.m).searching = deal.Searching()
	for _, id := range unacked {
		acknowledged(d.life.m, d.op, d.life.o, id)
	}
	return n
}

// write writes the entry under c if the reply has room for it, and reports whether it has.
func (d *delivery) write(c *stream.Cursor, idleMS, count int64) bool {
	extra := int64(0)
	if d.room.bySize {
		extra = d.form.extraSize(idleMS, count)
	}
	if !d.room.admitEntry(c, extra) {
		return false
	}
	if d.copies && d.w != nil && !c.InBundle() {
		appendCopied(d.w, c, &d.form, idleMS, count)
	} else {
		appendDelivered(d.w, c, &d.form, idleMS, count)
	}
	return true
}

// lastMoved is called after the flow of g may have advanced the group's last-delivered-id from
// `before`. Entries in between may have been acknowledged long ago, so TRIMMODE ACKED has to check
// them again.
func lastMoved(o *machine.Object, g *groups.Group, before stream.ID) {
	if o.Rules != nil && o.Rules.TrimMode == policy.Acked && g.LastID() != before {
		o.Groups.Marks.HeldTo = minID(o.Groups.Marks.HeldTo, before)
	}
}

// catchUp does the timed work of the group's flow, and reports whether anything has changed. It
// subtracts its work from *steps.
func (l *lifeOf) catchUp(steps *int) (changed bool) {
	last, deal := l.g.LastID(), &scratchOf(l.m).dealer
	deal.Op, deal.Level = l.op, l.op
	changed = deal.CatchUp(l.g, l.o.Stream, l.op.AtMS, steps)
	lastMoved(l.o, l.g, last)
	l.filtered(deal)
	return l.g.Lapse(l.op.AtMS) || changed
}

// regulate updates the flow of g for the rules that were just put in force. `before` has the
// previous rules. It reports whether readers may get more entries than before.
func regulate(m *machine.Machine, o *machine.Object, g *groups.Group, before *policy.GroupRules) (more bool) {
	var was policy.GroupRules
	if before != nil {
		was = *before
	}
	last, hadFlow := g.LastID(), g.Flow() != nil
	g.Regulate(o.Stream, m.AtMS())
	if r := g.Rules(); r != nil && r.OtherGrammar(&was) {
		g.Reread(o.Stream)
		g.LookSoon(o.Stream, m.AtMS())
	}
	lastMoved(o, g, last)
	if was.Filter != nil && (!g.Filters() || !was.Filter.Equal(g.Rules().Filter)) {
		filterChanged(o)
	}
	if was.Paused != paused(g) {
		asked(m, o, g) // a paused group is not idle, and GROUPIDLE counts from the end of the pause
	}
	return was.Paused || hadFlow
}

// deleteEntry deletes an entry of o as XDEL does, and reports whether there was one. The history
// gets the event `why`.
func deleteEntry(m *machine.Machine, o *machine.Object, id stream.ID, why stream.Event) bool {
	if !o.Stream.Delete(id) {
		return false
	}
	note(m, o, why, id)
	o.Groups.Gone(id)
	return true
}

// trimmed returns the change to report to observers after the oldest entries of o were removed.
// These entries no longer count against the limits of a flow, so readers may get others.
func trimmed(o *machine.Object) machine.Change {
	if o.Groups.Flows() {
		return machine.Dirty | machine.Ready
	}
	return machine.Dirty
}

// heardFrom notes that a client has acknowledged or given back the entry id. If the active consumer
// of SINGLE owns the entry, that counts as a request of the consumer.
func (l *lifeOf) heardFrom(id stream.ID) {
	if l.rules == nil || l.rules.Flow.SingleMS == 0 {
		return
	}
	if p, _ := l.g.Get(id); !p.Retry && l.g.IsSingle(p.Owner) {
		l.g.See(p.Owner, l.op.AtMS)
	}
}

// revive is called when o may get entries with ids that it had before.
func revive(o *machine.Object) {
	o.Stream.SetAgedFrom(stream.ID{})
	o.Groups.Revive()
	if o.Groups.Flows() {
		o.Groups.Update(func(g *groups.Group) { g.Reread(o.Stream) })
	}
}
