package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Ops that read scattered entries defer a function of this file. If a missing block aborts the op,
// the function guesses the next reads from the half-changed state, see stream.Stream.Want. A wrong
// guess costs a read or another attempt, and changes no result.

// minTurns is how many turns are loaded together even for a small COUNT.
const minTurns = 32

// hasMissed reports whether the work under way will be repeated with more blocks.
func hasMissed(m *machine.Machine) bool {
	src, ok := m.BundleSource().(stream.BatchSource)
	return ok && src.Missed()
}

// prefetchList collects up to n pending entries.
type prefetchList struct {
	ids []stream.ID
	n   int
}

func (w *prefetchList) add(p groups.Pending) (more bool) {
	if len(w.ids) < w.n {
		w.ids = append(w.ids, p.ID)
	}
	return len(w.ids) < w.n
}

// wantAfter requests the block in which a scan above id begins.
func wantAfter(s *stream.Stream, id stream.ID) {
	if next, ok := id.Next(); ok {
		s.Want([]stream.ID{next}, 0)
	}
}

// wantRest asks for the entries that an XREADGROUP has yet to deliver.
func (d *delivery) wantRest(m *machine.Machine) {
	if !hasMissed(m) {
		return
	}
	op, left := d.op, min(d.room.entries, machine.MostAtOnce)
	for i, count := d.at, d.room.key; i < len(op.Args) && left > 0; i, count = i+1, d.room.perKey {
		o := m.StreamAt(op.DB, op.Args[i])
		if o == nil || !o.Stream.Bundled() {
			continue
		}
		if d.room.bySize {
			left = min(left, max(d.room.bytes, 0)/(o.Stream.DataBytes()/o.Stream.Len())+1)
		}
		if n := min(count, left, o.Stream.Len()); n > 0 {
			wantDeliveries(op, op.IDs[i], o, int(n))
			left -= n
		}
	}
}

// wantDeliveries asks for the next n entries that op reads from o after an id.
func wantDeliveries(op *machine.Op, after stream.ID, o *machine.Object, n int) {
	s, g, w, positions := o.Stream, o.Groups.Get(op.Group), prefetchList{n: n}, 1
	from := supplyOf(g, op.N[machine.ReadClaimMS])
	if next, isHistory := after.Next(); isHistory {
		if c := g.Consumer(op.Consumer); c != nil {
			w.n = int(min(newAllowance(op).perKey, machine.MostAtOnce)) // the walk begins anew
			for at := g.PendingsOf(c, next); at.Next() && w.add(at.Pending()); {
			}
		}
		from = supply{}
	}
	if from.retries {
		g.ByDue(op.AtMS, w.add)
	}
	if from.overdue {
		g.ByIdle(overdueSince(op.AtMS, op.N[machine.ReadClaimMS]), w.add)
	}
	seen := g.LastID()
	if f, left := g.Flow(), n-len(w.ids); from.flow && left > 0 {
		if f.Rules().Turns {
			left = max(left, minTurns)
		}
		ids, keys := f.Upcoming(left)
		w.ids, positions, seen = append(w.ids, ids...), max(keys, 1), f.Looked()
	}
	s.Want(w.ids, positions)
	if len(w.ids) < n && (from.flow || from.fresh) {
		wantAfter(s, seen)
	}
}

// wantRead asks for the first block of each stream of an XREAD.
func wantRead(m *machine.Machine, op *machine.Op) {
	if room := newAllowance(op); hasMissed(m) && !room.bySize {
		for i, key := range op.Args[:min(int64(len(op.Args)), room.entries)] {
			if o := m.StreamAt(op.DB, key); o != nil && (i >= len(op.Marks) || op.Marks[i] == 0) {
				wantAfter(o.Stream, op.IDs[i])
			}
		}
	}
}

// wantDue asks for the entries that the timed work of a group reads: deliveries that have timed
// out, and entries whose keys the flow has forgotten.
func (l *lifeOf) wantDue(limit int64) {
	if !hasMissed(l.m) {
		return
	}
	w := prefetchList{n: int(min(limit, machine.MostAtOnce))}
	if l.retries() {
		l.g.ByHeld(l.op.AtMS-l.rules.VisibilityMS, w.add)
	}
	if f := l.g.Flow(); f != nil {
		w.n = groups.FlowSteps / 2
		from, tracking := f.TrackFrom()
		for at := l.g.Pendings(from); tracking && at.Next() && w.add(at.Pending()); {
		}
		if !tracking && len(w.ids) == 0 {
			w.ids = f.AppendUnlinked(nil, w.n)
		}
	}
	l.o.Stream.Want(w.ids, 1)
}

// wantClaimed asks for the entries that an XAUTOCLAIM reads.
func wantClaimed(m *machine.Machine, op *machine.Op, o *machine.Object, g *groups.Group) {
	if !hasMissed(m) {
		return
	}
	var ids []stream.ID
	eachClaimable(op, g, func(p groups.Pending, waits bool) bool {
		if !waits || !neverDeleted(op, o, p.ID) && !isVerified(o, g, p.ID) {
			ids = append(ids, p.ID)
		}
		return !waits
	})
	o.Stream.Want(ids, 1)
}
