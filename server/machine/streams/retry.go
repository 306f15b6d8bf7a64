package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The life of an entry in a group with VISIBILITY:
//
//	unread ─▶ held by a consumer ─┬─▶ acknowledged
//	                 ▲            ▼ fail: VISIBILITY is over, or XNACK
//	                 └── due ◀── waits for its BACKOFF
//
// After MAXDELIVER deliveries the entry becomes a dead letter (deadletters.go). If no stream can
// take the dead letter, the entry is stuck until a stream can (stuck.go). Every command that
// delivers, takes over or gives back pending entries uses the functions of this file. In package
// groups, a "retry" is an entry that waits, is due or is stuck.
//
// lifeOf manages the pending entries of one group while an op is carried out.
type lifeOf struct {
	m     *machine.Machine
	op    *machine.Op // the op under way, with the database and the time
	key   []byte
	o     *machine.Object
	g     *groups.Group
	rules *policy.GroupRules // nil: as in Redis
	again bool               // bury was called before and has reported its trouble
	// lone is true if the last call of bury failed because of the entry itself, not because of the
	// dead-letter stream.
	lone bool
}

// lifeIn returns the lifeOf of g. The caller may change g.
func lifeIn(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, g *groups.Group) lifeOf {
	return lifeOf{m: m, op: op, key: key, o: o, g: g, rules: g.Rules()}
}

// retries reports whether deliveries fail when VISIBILITY is over, and failed entries are delivered
// again.
func (l *lifeOf) retries() bool { return hasVisibility(l.rules) }

func hasVisibility(r *policy.GroupRules) bool { return r != nil && r.VisibilityMS > 0 }

// atOnceMS returns the due time of a retry that `>` is to deliver at once.
func (l *lifeOf) atOnceMS() int64 {
	if l.retries() {
		return l.op.AtMS
	}
	return groups.ReturnedMS
}

// requeue makes an entry without a consumer due at once. Below feature level 4, the entry waits for
// a claim if the group has no VISIBILITY.
func (l *lifeOf) requeue(id stream.ID, count int64) {
	if l.retries() || l.op.UseLevel4() {
		l.g.PutRetry(id, nil, l.atOnceMS(), count)
	} else {
		l.g.Nack(id, count)
	}
}

// announceRetry raises an event if a retry is due, for clients that cannot block.
func (l *lifeOf) announceRetry() (due bool) {
	dueMS, waits := l.g.FirstRetry()
	if !waits || dueMS > l.op.AtMS {
		return false
	}
	l.m.Event(l.op.DB, 'w', "xretry", l.key)
	return true
}

// waits reports whether p must not be delivered yet.
func (l *lifeOf) waits(p *groups.Pending) bool {
	return p.Retry && (p.SinceMS > l.op.AtMS || p.Stuck != 0)
}

// spent reports whether p has expired, or was delivered as often as it may be. If so, p has left
// the group or is stuck. Ops logged by 0.2.0 never make entries stuck: with such ops, an entry that
// cannot become a dead letter is delivered again.
func (l *lifeOf) spent(p *groups.Pending) bool {
	return l.expired(p) || l.atLimit(p) && (l.bury(p, reasonMaxDeliver) || l.stick(p, 0))
}

// atLimit reports whether p has been delivered MAXDELIVER times.
func (l *lifeOf) atLimit(p *groups.Pending) bool {
	return l.rules != nil && l.rules.MaxDeliver > 0 && p.Count >= l.rules.MaxDeliver
}

// fail ends a delivery that failed at atMS. Either p waits for its BACKOFF, or this was its last
// delivery.
func (l *lifeOf) fail(p *groups.Pending, atMS int64) {
	if !l.spent(p) {
		l.g.PutRetry(p.ID, p.Owner, atMS+l.backoff(p.Count), p.Count)
	}
}

// backoff returns how long an entry waits after its count-th delivery.
func (l *lifeOf) backoff(count int64) int64 {
	waits := l.rules.BackoffMS
	return waits[min(max(count, 1), int64(len(waits)))-1]
}

// acknowledge is XACK for one entry. It reports whether the entry was pending.
func (l *lifeOf) acknowledge(id stream.ID) bool {
	if l.traces() {
		l.noteAck(id)
	}
	l.heardFrom(id)
	return l.leave(id)
}

// leave removes an entry from the group, because it was acknowledged or became a dead letter.
func (l *lifeOf) leave(id stream.ID) bool {
	if !l.g.Ack(id) {
		return false
	}
	if l.op.Kind != machine.StreamDue {
		asked(l.m, l.o, l.g)
	}
	acknowledged(l.m, l.op, l.o, id)
	return true
}

// lose removes a pending entry that is no longer in the stream.
func (l *lifeOf) lose(id stream.ID) {
	l.g.Ack(id)
	l.g.Counters().Lost++
}

// timeouts fails the deliveries whose VISIBILITY is over, at most limit. It returns how many.
func (l *lifeOf) timeouts(limit int64) (n int64) {
	if !l.retries() || limit <= 0 {
		return 0
	}
	find := finder{s: l.o.Stream}
	l.g.ByHeld(l.op.AtMS-l.rules.VisibilityMS, func(p groups.Pending) bool {
		over := l.g.HeldSince(p.SinceMS) + l.rules.VisibilityMS
		if over > l.op.AtMS || n == limit {
			return false
		}
		n++
		if !find.find(p.ID) {
			l.lose(p.ID)
			return true
		}
		l.g.Counters().Timeouts++
		l.m.Event(l.op.DB, 't', "xtimeout", l.key)
		l.note(stream.TimedOut, &p)
		l.fail(&p, over)
		find.used = false // a dead letter may have left the stream, so search again
		return true
	})
	if n == 0 {
		return 0
	}
	if t := l.timings(); t != nil {
		t.outcomes.add(machine.NackFail, n)
	}
	return n
}

// Values of dlq-reason.
const (
	reasonMaxDeliver = "maxdeliver"
	reasonFatal      = "fatal"
	reasonExpired    = "expired"
)

// addNow appends a server-generated entry to the stream o, with an id of op's time. It creates the
// stream if o is nil, and returns false if the entry does not fit.
func addNow(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, fields [][]byte, terms stream.Terms) bool {
	return addAt(m, op, key, o, fields, terms, op.AtMS)
}

// addAt is addNow with the id that `*` stands for at idMS.
func addAt(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, fields [][]byte, terms stream.Terms, idMS int64) bool {
	if !storable(fields) {
		return false
	}
	if o == nil {
		o = m.CreateStream(op.DB, key)
	} else {
		m.WillChange(o)
	}
	id, ok := o.Stream.AutoID(uint64(idMS))
	if !ok {
		return false
	}
	spendCopy(m, fields)
	appendChecked(m, op, o, id, fields)
	if terms.DeadlineMS != 0 || !spareNew(m, op, o, id) {
		setTerms(o, id, terms, op.AtMS)
	}
	addToTotals(m, o, fields, op.ClockMS())
	entryAdded(m, op, key, o, nil)
	shrink(m, o)
	return true
}

// trouble reports what keeps the server from doing what the options of key ask for. The message
// goes to the server's log.
func trouble(m *machine.Machine, key []byte, what string) {
	if m.Observer != nil {
		m.Observer.Trouble(key, what)
	}
}
