package streams

import (
	"math"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// applyXClaim takes pending entries over, in the order asked for.
func applyXClaim(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := groupToChange(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	ids, changed := op.IDs, expireAll(m, op, op.Key, o)
	if op.Flags&machine.ClaimLastID != 0 {
		last := ids[len(ids)-1]
		ids = ids[:len(ids)-1]
		if g.LastID().Less(last) {
			g.SkipTo(last)
			o.Stream.FreeNamesUpTo(last)
			letGo(o)
			changed = true
		}
	}
	c, touched := seen(m, op, op.Key, g)
	changed = changed || touched
	claim := claimRun{op: op, w: w, g: g, to: c, sinceMS: claimSince(op),
		retries: op.N[machine.ClaimRetryCount], life: lifeIn(m, op, op.Key, o, g)}
	find := finder{s: o.Stream}
	mark, claimed := w.Begin(), 0
	for _, id := range ids {
		p, pending := g.Get(id)
		switch {
		case !find.find(id):
			changed = pending && g.Ack(id) || changed
			continue
		case !pending && (op.Flags&machine.ClaimForce == 0 || o.Stream.IsExpired(id)):
			continue
		case !pending:
			o.Stream.FreeName(id)
			p = groups.Pending{ID: id, Count: 1}
		case tooYoung(p, op) || claim.others(&p):
			continue
		}
		if claim.spent(&p) {
			changed, find.used = true, false
			continue
		}
		claim.take(p, &find.c)
		claimed++
	}
	w.End(mark, claimed)
	return changedIf(changed || claimed > 0)
}

// claimSince returns the delivery time that XCLAIM sets: now, unless IDLE or TIME give one in the past.
func claimSince(op *machine.Op) int64 {
	since := op.AtMS
	switch {
	case op.Flags&machine.ClaimIdle != 0:
		since = op.AtMS - op.N[machine.ClaimSinceMS]
	case op.Flags&machine.ClaimTime != 0:
		since = op.N[machine.ClaimSinceMS]
	}
	if since < 0 || since > op.AtMS {
		return op.AtMS
	}
	return since
}

// tooYoung reports whether the min-idle time of op protects p. An entry that was given back is
// never protected, unless it waits to be delivered again.
func tooYoung(p groups.Pending, op *machine.Op) bool {
	return (p.Owner != nil || p.Retry) && op.N[machine.ClaimMinIdleMS] > 0 && op.AtMS-p.SinceMS < op.N[machine.ClaimMinIdleMS]
}

// claimRun is one XCLAIM or XAUTOCLAIM under way.
type claimRun struct {
	op      *machine.Op
	w       *resp.Writer
	g       *groups.Group
	to      *groups.Consumer
	sinceMS int64
	retries int64 // count to set; negative: one more than before, unless JUSTID
	life    lifeOf
}

// others tells whether somebody else has p, and the claim is but a heartbeat: XCLAIM with min-idle 0 and JUSTID in a group with VISIBILITY, by which a
// consumer renews what it still has.
func (k *claimRun) others(p *groups.Pending) bool {
	return k.life.retries() && k.op.Kind == machine.XClaim && k.op.N[machine.ClaimMinIdleMS] == 0 &&
		k.op.Flags&machine.ClaimJustID != 0 && p.Owner != k.to
}

// spent reports whether p was given up instead of being delivered once more. A consumer may renew
// an expired entry that it holds.
func (k *claimRun) spent(p *groups.Pending) bool {
	if k.op.Flags&machine.ClaimJustID == 0 {
		return k.life.spent(p)
	}
	return (p.Owner != k.to || p.Retry) && k.life.expired(p)
}

// take makes p the claimer's and answers its entry, on which c stands.
func (k *claimRun) take(p groups.Pending, c *stream.Cursor) {
	justID := k.op.Flags&machine.ClaimJustID != 0
	count := p.Count
	switch {
	case k.retries >= 0:
		count = k.retries
	case !justID:
		count = oneMore(count)
	}
	if !justID || p.Owner != k.to || p.Retry { // a heartbeat is no event
		k.life.note(stream.Claimed, &groups.Pending{ID: p.ID, Owner: k.to, Count: count})
	}
	k.g.Put(p.ID, k.to, k.sinceMS, count)
	k.to.ActiveMS = k.op.AtMS
	if justID {
		appendID(k.w, p.ID)
	} else {
		k.g.CountDelivery(p.ID, k.op.AtMS)
		appendDelivered(k.w, c, &entryForm{}, 0, 0)
	}
}

// oneMore counts a delivery.
func oneMore(count int64) int64 {
	if count == math.MaxInt64 {
		return count
	}
	return count + 1
}

// autoClaimBudget is how many pending entries XAUTOCLAIM examines for each one it may answer.
const autoClaimBudget = 10

// applyXAutoClaim first walks the PEL without changing it, since its reply begins with where the walk ended, then claims what
// it found and drops what is pending without an entry.
func applyXAutoClaim(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := groupToChange(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	expired := expireAll(m, op, op.Key, o)
	c, changed := seen(m, op, op.Key, g)
	if m.MayAbort() {
		defer wantClaimed(m, op, o, g)
	}
	scratchOf(m).auto.look(op, o, g)
	claim := claimRun{op: op, w: w, g: g, to: c, sinceMS: op.AtMS, retries: -1, life: lifeIn(m, op, op.Key, o, g)}
	buried := len(scratchOf(m).auto.found)
	scratchOf(m).auto.found = slices.DeleteFunc(scratchOf(m).auto.found, func(p groups.Pending) bool { return claim.spent(&p) })
	found, gone, next := scratchOf(m).auto.found, scratchOf(m).auto.gone, scratchOf(m).auto.next
	buried -= len(found)

	w.Array(3)
	appendID(w, next)
	w.Array(len(found))
	find := finder{s: o.Stream}
	for _, p := range found {
		if find.find(p.ID) {
			claim.take(p, &find.c)
		}
	}
	w.Array(len(gone))
	for _, id := range gone {
		if p, _ := g.Get(id); !claim.life.expired(&p) {
			g.Ack(id)
		}
		appendID(w, id)
	}
	scratchOf(m).auto.done()
	return changedIf(changed || expired || len(found) > 0 || len(gone) > 0 || buried > 0)
}

// autoClaim is what XAUTOCLAIM found in the PEL: entries to claim, ids whose entries are gone, and the first id not examined
// (0-0 at the end). The machine keeps it for its room.
type autoClaim struct {
	found []groups.Pending
	gone  []stream.ID
	next  stream.ID
}

// look examines the PEL from op's start id on.
func (a *autoClaim) look(op *machine.Op, o *machine.Object, g *groups.Group) {
	find, verified := finder{s: o.Stream}, stream.MaxID
	a.next = eachClaimable(op, g, func(p groups.Pending, waits bool) bool {
		switch {
		case waits && neverDeleted(op, o, p.ID):
			verified = minID(verified, p.ID)
			return false
		case waits && isVerified(o, g, p.ID):
			return false
		case !find.find(p.ID), !waits && o.Stream.IsExpired(p.ID):
			a.gone = append(a.gone, p.ID)
		case waits:
			return false
		default:
			a.found = append(a.found, p)
		}
		return true
	})
	if !a.next.IsZero() {
		verified = minID(verified, a.next)
	}
	if o.Stream.Bundled() && !g.VerifiedTo().Less(op.IDs[0]) {
		g.SetVerifiedTo(verified)
	}
}

// eachClaimable visits the pending entries that an XAUTOCLAIM examines, and returns the id of the
// next one, 0-0 at the end. visit reports whether the entry counts for COUNT.
func eachClaimable(op *machine.Op, g *groups.Group, visit func(p groups.Pending, waits bool) bool) stream.ID {
	count := op.N[machine.AutoClaimCount]
	budget := min(count, math.MaxInt64/autoClaimBudget) * autoClaimBudget
	at := g.Pendings(op.IDs[0])
	for ; at.Next(); budget-- {
		p := at.Pending()
		if budget <= 0 || count <= 0 {
			return p.ID
		}
		// XCLAIM alone takes an entry that waits for its BACKOFF.
		if visit(p, tooYoung(p, op) || p.Retry && (p.SinceMS > op.AtMS || p.Stuck != 0)) {
			count--
		}
	}
	return stream.MinID
}

// neverDeleted reports whether the counters of o show that a pending entry is still in its bundle.
// XSETID or a payload may have falsified them: XAUTOCLAIM then finds out when the entry is idle.
func neverDeleted(op *machine.Op, o *machine.Object, id stream.ID) bool {
	s := o.Stream
	return amongBundles(s, id) && s.MaxDeletedID().Less(id) && !disregards(o) && op.UseLevel5()
}

// isVerified reports whether an earlier XAUTOCLAIM has found a pending entry in its bundle.
func isVerified(o *machine.Object, g *groups.Group, id stream.ID) bool {
	return id.Less(g.VerifiedTo()) && amongBundles(o.Stream, id)
}

func amongBundles(s *stream.Stream, id stream.ID) bool {
	return s.Bundled() && !id.Less(s.FirstID()) && !s.LastBundledID().Less(id)
}

// done forgets all but some room.
func (a *autoClaim) done() {
	if limit := 1000; cap(a.found) > limit || cap(a.gone) > limit {
		*a = autoClaim{}
		return
	}
	clear(a.found)
	a.found, a.gone = a.found[:0], a.gone[:0]
}
