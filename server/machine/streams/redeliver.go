package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// maxRedeliveries bounds how many retries of a stream one XREADGROUP without COUNT delivers,
// because a million may be due at once.
const maxRedeliveries = 10000

// again redelivers entries in a group with VISIBILITY. Entries that XNACK gave back before the
// group had VISIBILITY come first, then the retries that are due, the most overdue first. A group
// without VISIBILITY gets only its returned entries.
func (d *delivery) again() (n int) {
	find := finder{s: d.s}
	serve := func(p groups.Pending) bool {
		if !d.room.more() || n == maxRedeliveries {
			return false
		}
		if !find.find(p.ID) {
			d.life.lose(p.ID)
			d.changed, d.loud = true, true
			return true
		}
		if d.spent(&p, &find) {
			return true
		}
		if !d.write(&find.c, max(d.op.AtMS-p.SinceMS, 0), p.Count) {
			return false
		}
		n++
		d.note(p.ID, oneMore(p.Count))
		if d.op.Flags&machine.ReadNoAck != 0 {
			d.life.leave(p.ID)
			find.used = false
		} else {
			d.g.Put(p.ID, d.to, d.op.AtMS, oneMore(p.Count))
			d.issue(p.ID)
		}
		return true
	}
	if d.life.retries() && d.g.NumNacked() > 0 {
		d.g.ByIdle(0, func(p groups.Pending) bool { return p.Owner != nil || p.Retry || serve(p) })
	}
	d.g.ByDue(d.life.atOnceMS(), serve)
	if n > 0 {
		d.g.Counters().Retried += int64(n)
		d.changed, d.loud, d.to.ActiveMS = true, true, d.op.AtMS
	}
	return n
}

// spent reports whether p became a dead letter, or is stuck, instead of being delivered once more.
// The entry may have left the stream, so find has to search again.
func (d *delivery) spent(p *groups.Pending, find *finder) bool {
	if !d.life.spent(p) {
		return false
	}
	d.changed, d.loud, find.used = true, true, false
	return true
}

// passes reports whether `>` may have to skip an entry whose id is `from` or greater.
func (d *delivery) passes(from stream.ID) bool {
	if d.g.PassesAny() || d.s.AnyExpired() {
		return true
	}
	if !d.life.retries() {
		return false
	}
	last, any := d.g.LastPending() // after XGROUP SETID it may come after the last delivered id
	return any && !last.Less(from)
}

// passOver reports whether `>` skips the entry id, because the entry is not for this group, has
// expired or is already pending. If so, the entry counts as read.
func (d *delivery) passOver(id stream.ID) bool {
	if !d.g.PassesOver(id) && !d.s.IsExpired(id) {
		if _, pending := d.g.Get(id); !pending || !d.life.retries() {
			return false
		}
	}
	d.g.Advance(d.s, id)
	d.changed, d.loud = true, true
	return true
}

// leaveUnread does what leave does, for the entries from `from` to `to`, which were delivered with
// NOACK.
func (l *lifeOf) leaveUnread(from, to stream.ID) {
	if l.o.Rules == nil || !l.o.Rules.HeedsGroups() {
		return
	}
	var ids []stream.ID
	for c := l.o.Stream.Scan(from, to); c.Next(); {
		ids = append(ids, c.ID())
	}
	for _, id := range ids {
		acknowledged(l.m, l.op, l.o, id)
	}
}
