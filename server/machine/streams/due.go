package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// applyStreamDue does the work that is due for a stream and its groups at op's time: it expires
// entries, promotes delayed ones, ends windows, fails deliveries that took too long, and trims. It
// handles about DueLimit entries at most and answers how many. The node that orders the log
// proposes the op when the due queue says so, and proposes it again while more is due than one op
// handles.
func applyStreamDue(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o := m.StreamAt(op.DB, op.Key)
	if o == nil {
		w.Int(0)
		return 0
	}
	if ms := o.DeadlineMS(); op.Known > 0 && ms != 0 && ms <= op.AtMS && !op.UseLevel4() {
		// The key is about to be removed. Nodes below feature level 4 can crash in timed work on
		// it.
		m.Reschedule(o, op.AtMS+1)
		w.Int(0)
		return 0
	}
	m.WillChange(o)
	countRejected(o, op.N[machine.DueRejected])
	changed := blockedIn(o, op.Args, op.AtMS) || op.N[machine.DueRejected] > 0
	changed = settleLeftovers(o, op) || changed
	limit, spent := op.N[machine.DueLimit], m.Spent()
	n := expire(m, op, op.Key, o, limit)
	if promoted := promote(m, op, o, limit-n); promoted > 0 {
		n += promoted + expire(m, op, op.Key, o, limit) // after an outage, they may have expired
	}
	charged, arrivedMS, starved := n, op.AtMS, false // expire and promote call Spend themselves
	if ms, ok := starves(op, o); ok && op.UseLevel4() {
		arrivedMS, starved, limit = ms, true, n+limit
	}
	withheld := withholds(op, o)
	if first, _ := o.Stream.FirstDelayed(); withheld {
		arrivedMS = int64(first.MS) - 1
	}
	// Windows close only after all delayed entries have arrived, because those may count in them.
	n += closeWindows(m, op, o, arrivedMS, limit-n)
	if n >= limit && (o.Rules != nil || o.Groups.Ruled()) && totalsDue(o) <= op.AtMS-OverloadMS && op.UseLevel4() {
		starved, limit = true, n+op.N[machine.DueLimit]
	}
	ready, steps := o.Expiring, groups.FlowSteps
	o.Expiring = (n >= limit || starved) && expiryDue(o, op.AtMS) <= op.AtMS
	visits := 0
	o.Groups.EachDueWhile(op.AtMS, func() bool { return n < limit }, func(g *groups.Group) {
		visits++
		l := lifeIn(m, op, op.Key, o, g)
		if m.MayAbort() {
			defer l.wantDue(limit - n)
		}
		failed := l.timeouts(limit - n)
		failed += l.unstick(limit - n - failed)
		ready = l.announceRetry() || failed > 0 || ready
		changed = l.removeStale() || changed
		before := m.Spent()
		changed = l.catchUp(&steps) || changed
		spent += m.Spent() - before // a flow has its own limit
		n += failed
	})
	n += retain(m, op, o, limit-n)
	n += expireTokens(op, o, limit-n)
	changed = o.Stream.SweepNames(limit-n) > 0 || changed
	changed = forgetHistory(o, op.AtMS) || changed
	changed = o.Stream.History().Shed(op.N[machine.DueShedHistory]) || changed
	if ready {
		m.Changed(op.DB, op.Key, machine.Ready)
	}
	m.Spend(int(n-charged) * dueEntrySteps)
	if n > 0 {
		o.DueSteps = uint16(min((m.Spent()-spent)/n+1, budget.TurnSteps))
	}
	m.Spend(dueOpSteps + visits*dueEntrySteps + len(op.Args)/2)
	next := o.NextDue(op.AtMS)
	noteBacklog(op, o, next <= op.AtMS && (!withheld || n >= limit)) // withheld entries are no backlog
	if n >= limit || starved {
		next = op.AtMS
	}
	m.Reschedule(o, next)
	w.Int(n)
	return changedIf(n > 0 || changed)
}

// settleLeftovers ends the flows of o whose options were switched off, and reports whether it had
// any. The caller has called WillChange.
func settleLeftovers(o *machine.Object, op *machine.Op) (changed bool) {
	o.Groups.SettleLeftovers(o.Stream, op, func(g *groups.Group, last stream.ID) {
		lastMoved(o, g, last)
		changed = true
	})
	return changed
}

// blockedIn marks the consumers that are blocked in a read of o as seen at nowMS. waiting has pairs
// of a group name and a consumer name.
func blockedIn(o *machine.Object, waiting [][]byte, nowMS int64) (changed bool) {
	for i := 0; i+1 < len(waiting); i += 2 {
		if g := o.Groups.Get(waiting[i]); g != nil {
			if c := g.Consumer(waiting[i+1]); c != nil && c.SeenMS < nowMS {
				g.See(c, nowMS)
				changed = true
			}
		}
	}
	return changed
}

// removeStale removes consumers that have nothing pending and have asked for nothing during
// CONSUMERTTL.
func (l *lifeOf) removeStale() (changed bool) {
	if l.rules.ConsumerTTLMS == 0 {
		return false
	}
	stale := l.g.Stale(l.op.AtMS - l.rules.ConsumerTTLMS)
	for _, name := range stale {
		l.g.DeleteConsumer(name)
		l.m.Event(l.op.DB, 't', "xgroup-delconsumer", l.key)
	}
	return len(stale) > 0
}

// due returns when o next has work due, or an earlier time. It assumes that the work due at nowMS
// has been done.
func due(o *machine.Object, nowMS int64) int64 {
	next := min(retentionDue(o, nowMS), o.Groups.Due(nowMS), expiryDueSoon(o, nowMS), totalsDue(o), historyDue(o))
	next = min(next, tokensDue(o, nowMS))
	if o.Expiring || o.Groups.LeftoversDue() {
		return min(next, nowMS)
	}
	if o.Stream.SweepsNames() {
		next = min(next, nowMS+1) // commands on the stream need not wait for this
	}
	if id, ok := o.Stream.FirstDelayed(); ok {
		next = min(next, int64(id.MS))
	}
	return next
}

// awaits reports whether downtime of the server would affect o.
func awaits(o *machine.Object) (found bool) {
	if watchesIdle(o) {
		return true
	}
	if o.Groups.Ruled() {
		o.Groups.Ascend(func(g *groups.Group) bool {
			found = hasRunningTimeout(g)
			return !found
		})
	}
	return found
}

// resume extends the deliveries of o by awayMS, the length of a downtime that ended at nowMS.
func resume(o *machine.Object, nowMS, awayMS int64) {
	if o.Groups.Ruled() {
		var timed [][]byte
		o.Groups.Ascend(func(g *groups.Group) bool {
			if hasRunningTimeout(g) {
				timed = append(timed, g.Name())
			}
			return true
		})
		for _, name := range timed {
			o.Groups.Get(name).Restart(nowMS, awayMS)
		}
	}
	if watchesIdle(o) {
		askedLater(o, nowMS, awayMS)
	}
}

// hasRunningTimeout reports whether a timeout runs for a consumer of g: the VISIBILITY of an entry,
// or SINGLE.
func hasRunningTimeout(g *groups.Group) bool {
	r := g.Rules()
	if r == nil {
		return false
	}
	_, held := g.HeldBound()
	return held && r.VisibilityMS > 0 || g.Active() != nil
}

// preparedAtOnce is how many groups PrepareDue looks at: each takes a microsecond or two.
const preparedAtOnce = 500

// PrepareDue builds a part of the index that the next StreamDue of the stream at key needs, if the
// stream has very many groups. It reports whether more is left to build. The state does not change.
// Without PrepareDue, StreamDue builds the whole index at once.
func PrepareDue(m *machine.Machine, db int, key []byte) (more bool) {
	o := m.StreamAt(db, key)
	if o == nil {
		return false
	}
	idleMS, heeds := int64(0), false
	if o.Rules != nil {
		idleMS, heeds = o.Rules.GroupIdleMS, o.Rules.HeedsGroups()
	}
	return (heeds || idleMS > 0 || o.Stream.Timed() || o.Rules != nil && o.Rules.TTLMS > 0 || o.Groups.Ruled()) &&
		o.Groups.Prepare(idleMS, preparedAtOnce)
}

// WatchesReaders reports whether StreamDue has to know which consumers block in a read of the
// stream at key. CONSUMERTTL, SINGLE and GROUPIDLE need that, because a blocked consumer counts as
// asking.
func WatchesReaders(m *machine.Machine, db int, key []byte) bool {
	o := m.StreamAt(db, key)
	if o == nil {
		return false
	}
	return watchesIdle(o) || o.Groups.WatchesConsumers()
}
