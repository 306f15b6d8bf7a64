package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
)

// An entry is stuck if it has failed for good, but no stream can take its dead letter. It stays in
// its group and is not delivered. StreamDue tries to bury it again every groups.StuckEvery. If the
// dead-letter stream refuses the first entry, StreamDue does not try the others. Failed attempts
// are not logged.

// stick marks p as stuck, because it cannot become a dead letter. For an op logged by 0.2.0 it does
// nothing and returns false.
func (l *lifeOf) stick(p *groups.Pending, why groups.Stuck) bool {
	if !l.op.Improved(machine.Strict, 3) {
		return false
	}
	l.markStuck(p, why)
	return true
}

func (l *lifeOf) markStuck(p *groups.Pending, why groups.Stuck) {
	if l.lone {
		why |= groups.StuckLone
	}
	since := l.op.AtMS
	if p.Stuck != 0 {
		since = p.SinceMS
	}
	l.g.PutStuck(p.ID, p.Owner, since, p.Count, why)
}

// unstick tries to make dead letters of stuck entries, at most limit. It frees the entries that are
// no longer at the MAXDELIVER limit. It returns how many are not stuck any more.
func (l *lifeOf) unstick(limit int64) (n int64) {
	if limit <= 0 {
		return 0
	}
	l.again = true
	l.g.EachStuck(false, func(p groups.Pending) bool {
		reason, expired := reasonMaxDeliver, l.o.Stream.IsExpired(p.ID)
		if p.Stuck&groups.StuckFatal != 0 {
			reason, expired = reasonFatal, false
		} else if !expired && !l.atLimit(&p) {
			l.free(&p)
			n++
			return n < limit
		}
		switch {
		case expired && l.giveUp(&p):
			dropExpired(l.m, l.op.DB, l.o, p.ID)
		case !expired && l.bury(&p, reason):
		case l.lone:
			l.g.PutStuck(p.ID, p.Owner, p.SinceMS, p.Count, p.Stuck|groups.StuckLone)
		default:
			return false // the dead-letter stream cannot take the other entries either
		}
		n++
		return n < limit
	})
	return n
}

// free makes a stuck entry deliverable again.
func (l *lifeOf) free(p *groups.Pending) {
	switch {
	case l.retries():
		l.g.PutRetry(p.ID, p.Owner, l.op.AtMS, p.Count)
	case p.Owner != nil:
		l.g.Put(p.ID, p.Owner, p.SinceMS, p.Count)
	default:
		l.requeue(p.ID, p.Count)
	}
}

// reviewStuck is called when the options in force for g have changed. Entries that are stuck
// because of the options are tried again. If g has no options any more, there are no dead letters,
// and its stuck entries are freed.
func reviewStuck(m *machine.Machine, o *machine.Object, g *groups.Group, before *policy.GroupRules) {
	l := lifeOf{m: m, op: &machine.Op{Logged: machine.Logged{AtMS: m.AtMS()}}, key: []byte(o.Key()), o: o, g: g, rules: g.Rules()}
	if l.rules == nil {
		o.Stream.ReviewExpired()
		g.EachStuck(false, func(p groups.Pending) bool {
			l.free(&p)
			return true
		})
	}
	if before != nil && l.rules != nil && before.Buries(l.rules) {
		return
	}
	g.EachStuck(true, func(p groups.Pending) bool {
		if l.rules == nil {
			l.free(&p)
		} else {
			g.PutStuck(p.ID, p.Owner, p.SinceMS, p.Count, p.Stuck&^groups.StuckLone)
		}
		return true
	})
}
