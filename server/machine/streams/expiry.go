package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// An entry expires at its own deadline. Without one it expires when the TTL of the stream has
// passed since the time in its id. The entry is then deleted, and each group that still waited for
// it counts it or makes a dead letter of it.
//
// An entry that a consumer owns stays in the stream, marked as expired: the consumer may finish,
// and a failure may need the data for a dead letter. No group delivers a marked entry.

// expiryDue returns when expire has something to do, or an earlier time that is after nowMS. It
// looks up one entry at most.
func expiryDue(o *machine.Object, nowMS int64) int64 {
	s := o.Stream
	if s.Reviews() {
		return nowMS
	}
	next := s.NextDeadline()
	if next == stream.Forever {
		next = machine.Never
	}
	if o.Rules == nil || o.Rules.TTLMS == 0 {
		return next
	}
	from := maxID(agedFrom(s), s.FirstID())
	if s.LastEntryID().Less(from) {
		return next
	}
	if from != s.FirstID() && timeOf(from)+o.Rules.TTLMS <= nowMS {
		c := s.Scan(from, stream.MaxID)
		c.Next()
		from = c.ID()
	}
	if timeOf(from) == 0 {
		return next
	}
	return min(next, timeOf(from)+o.Rules.TTLMS)
}

// agedFrom returns the first id that may still expire by the TTL of the stream.
func agedFrom(s *stream.Stream) stream.ID { return maxID(s.AgedFrom(), stream.ID{MS: firstTimeMS}) }

// expire handles the entries of o that have expired at op's time. It takes about `limit` steps at
// most, and returns how many it took. The caller has called WillChange.
func expire(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, limit int64) (n int64) {
	s, x := o.Stream, scratchOf(m)
	steps, length := 1+int64(o.Groups.Len())/2, s.Len() // steps of one entry
	for n < limit && expiryDue(o, op.AtMS) <= op.AtMS {
		maxCount := int(min(max((limit-n)/steps, 1), expiredAtOnce))
		again, looked := s.Reviews(), 0
		if again {
			x.expiring, looked = s.TakeReview(x.expiring[:0], maxCount), 1
		} else {
			x.expiring = s.TakeDue(x.expiring[:0], op.AtMS, maxCount)
			if len(x.expiring) == 0 {
				x.expiring, looked = takeAged(x.expiring, o, op.AtMS, maxCount)
			}
		}
		for _, id := range x.expiring {
			if again || !spare(m, op, o, id) {
				expireEntry(m, op, key, o, id, again)
			}
		}
		n += int64(looked) + steps*int64(len(x.expiring))
		m.Spend(looked + (dueEntrySteps+min(o.Groups.Len(), groups.FewGroups)/2)*len(x.expiring))
	}
	if s.Len() < length {
		m.Changed(op.DB, key, machine.Dirty)
		if buriesExpired(o) {
			shrink(m, o)
		}
	}
	return n
}

// expiredAtOnce bounds the ids that expire takes from the stream in one call.
const expiredAtOnce = 256

// expireAll handles all entries that have expired, and reports whether anything has changed. Ops
// that deliver entries call it first. The executor lets StreamDue do the work before such an op, so
// much is left only within a transaction or a script.
func expireAll(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object) bool {
	return (o.Rules != nil || o.Stream.Timed()) && !m.Follows() && expire(m, op, key, o, math.MaxInt64) > 0
}

// takeAged looks at up to limit entries that are older than the TTL of the stream. It appends the
// ids of those that have no deadline of their own to dst, and counts the others.
func takeAged(dst []stream.ID, o *machine.Object, nowMS int64, limit int) (_ []stream.ID, others int) {
	if o.Rules == nil || o.Rules.TTLMS == 0 {
		return dst, 0
	}
	s, next := o.Stream, stream.ID{}
	for c := s.Scan(agedFrom(s), stream.MaxID); c.Next(); limit-- {
		id := c.ID()
		if limit == 0 || timeOf(id) == 0 || timeOf(id)+o.Rules.TTLMS > nowMS {
			next = id
			break
		}
		if _, own := s.Deadline(id); own || s.IsExpired(id) {
			others++
		} else {
			dst = append(dst, id)
		}
		next, _ = id.Next()
	}
	if len(dst)+others > 0 {
		s.SetAgedFrom(next)
	}
	return dst, others
}

// expireEntry removes an entry from the groups that wait for it, and deletes it unless a group
// keeps it. again is true for an entry that was kept before.
func expireEntry(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, id stream.ID, again bool) {
	if !again {
		o.Stream.Counters().Expired++
		note(m, o, stream.Expired, id)
		m.Event(op.DB, 't', "xexpired", key)
	}
	kept := false
	take := func(g *groups.Group) {
		p, pending := g.Get(id)
		p.ID = id
		if pending && (isHeld(&p) || again && p.Stuck != 0) {
			kept = true
		} else if l := lifeIn(m, op, key, o, g); !l.giveUp(&p) {
			l.markStuck(&p, p.Stuck)
			kept = true
		}
	}
	if again {
		o.Groups.UpdateHolding(id, take)
	} else {
		o.Groups.Expire(id, take)
	}
	if !kept {
		deleteEntry(m, o, id, stream.Deleted)
	} else if !again {
		o.Stream.FreeName(id)
		o.Stream.KeepExpired(id)
		o.Groups.Withhold(id)
	}
}

func isHeld(p *groups.Pending) bool { return p.Owner != nil && !p.Retry }

// giveUp takes an expired entry from the group. It returns false if the entry should become a dead
// letter, but no stream takes it.
func (l *lifeOf) giveUp(p *groups.Pending) bool {
	l.lone = false
	if l.rules != nil && l.rules.BuriesExpired {
		if find := (finder{s: l.o.Stream}); find.find(p.ID) && !l.addLetter(p, find.c.Fields(nil), reasonExpired) {
			return false
		}
	}
	l.g.Ack(p.ID)
	l.g.Counters().Expired++
	return true
}

// expired reports whether the pending entry p has expired. If so, p has left the group or is stuck.
func (l *lifeOf) expired(p *groups.Pending) bool {
	if !l.o.Stream.IsExpired(p.ID) {
		return false
	}
	if l.giveUp(p) {
		dropExpired(l.m, l.op.DB, l.o, p.ID)
	} else {
		l.markStuck(p, p.Stuck)
	}
	return true
}

// dropExpired is called when a group is done with the entry id. It deletes the entry if it has
// expired and is not pending any more.
func dropExpired(m *machine.Machine, db int, o *machine.Object, id stream.ID) {
	if o.Stream.IsExpired(id) && !o.Groups.Pending(id) {
		deleteEntry(m, o, id, stream.Deleted)
		shrink(m, o)
		m.Changed(db, []byte(o.Key()), machine.Dirty)
	}
}

// deadlineOf returns when the entry id of o expires. ok is false if it never does.
func deadlineOf(o *machine.Object, id stream.ID) (ms int64, ok bool) {
	if ms, own := o.Stream.Deadline(id); own {
		return ms, ms != stream.Forever
	}
	if o.Rules == nil || o.Rules.TTLMS == 0 || timeOf(id) == 0 || o.Stream.IsExpired(id) {
		return 0, false
	}
	return timeOf(id) + o.Rules.TTLMS, true
}

// lasting returns the terms that exempt an entry from the TTL of o.
func lasting(rules *policy.StreamRules) (t stream.Terms) {
	if rules != nil && rules.TTLMS > 0 {
		t.DeadlineMS = stream.Forever
	}
	return t
}

// streamDeadline returns the deadline that the new entry id needs, so that the TTL of o counts from
// fromMS. It returns 0 if the id has that time.
func streamDeadline(o *machine.Object, id stream.ID, fromMS int64) int64 {
	if o.Rules == nil || o.Rules.TTLMS == 0 || timeOf(id) == fromMS && !id.Less(o.Stream.AgedFrom()) {
		return 0
	}
	return fromMS + o.Rules.TTLMS
}
