package streams

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A stream with TRACE records what happens to its entries. Ops call the functions of this file
// wherever an entry comes, goes, or changes its state in a group. Without TRACE each call only
// compares a pointer.

// note records an event of the entry id itself.
func note(m *machine.Machine, o *machine.Object, e stream.Event, id stream.ID) {
	if h := o.Stream.History(); h != nil {
		h.Append(&stream.Record{MS: m.AtMS(), Event: e, ID: id})
	}
}

// noteIn records an event of the entry p in a group.
func noteIn(m *machine.Machine, o *machine.Object, g *groups.Group, e stream.Event, p *groups.Pending) {
	if h := o.Stream.History(); h != nil {
		h.Append(&stream.Record{MS: m.AtMS(), Event: e, ID: p.ID, Group: g.Name(), Consumer: ownerName(*p), Deliveries: p.Count})
	}
}

// noteRedriven records that XREDRIVE has taken a dead letter. id is the letter, its original, or
// the entry that replaces the original.
func noteRedriven(m *machine.Machine, o *machine.Object, id stream.ID, letter deadLetter) {
	if h := o.Stream.History(); h != nil {
		h.Append(&stream.Record{MS: m.AtMS(), Event: stream.Redriven, ID: id, Group: letter.group})
	}
}

// traces reports whether the stream of the group keeps a history.
func (l *lifeOf) traces() bool { return l.o.Stream.History() != nil }

// note records an event of the entry p in the group.
func (l *lifeOf) note(e stream.Event, p *groups.Pending) { noteIn(l.m, l.o, l.g, e, p) }

// noteAck records the acknowledgement of the entry id, if the entry is pending.
func (l *lifeOf) noteAck(id stream.ID) {
	if p, pending := l.g.Get(id); pending {
		l.note(stream.Acked, &p)
	}
}

// note records the count-th delivery of the entry id. NOACK acknowledges it at once.
func (d *delivery) note(id stream.ID, count int64) {
	p := groups.Pending{ID: id, Owner: d.to, Count: count}
	d.life.note(stream.Delivered, &p)
	if d.op.Flags&machine.ReadNoAck != 0 {
		d.life.note(stream.Acked, &p)
	}
}

// trimEntries is Stream.Trim, and records the entries that were removed.
func trimEntries(m *machine.Machine, o *machine.Object, t stream.Trim) (n int64) {
	s, h := o.Stream, o.Stream.History()
	if h == nil {
		return s.Trim(t)
	}
	removed := t.Removed
	if t.Keep != nil { // entries may leave from anywhere
		t.Removed = func(id stream.ID) {
			note(m, o, stream.Trimmed, id)
			if removed != nil {
				removed(id)
			}
		}
		return s.Trim(t)
	}
	r := stream.Record{MS: m.AtMS(), Event: stream.TrimmedRange, ID: s.FirstID(), LastID: s.LastEntryID()}
	if n = s.Trim(t); n == 1 {
		r.Event = stream.Trimmed
	} else if s.Len() > 0 {
		r.LastID, _ = s.FirstID().Prev()
	}
	if n > 0 {
		h.Append(&r)
	}
	return n
}

// followTrace starts or stops the history of o according to its rules.
func followTrace(m *machine.Machine, o *machine.Object) {
	if o.Rules != nil && o.Rules.TraceMS > 0 {
		o.Stream.BeginHistory(m.AtMS())
	} else {
		o.Stream.EndHistory()
	}
}

// traceMS returns for how long o keeps its history.
func traceMS(o *machine.Object) int64 {
	if o.Rules == nil {
		return 0
	}
	return o.Rules.TraceMS
}

// historyDue returns when forgetHistory has something to do.
func historyDue(o *machine.Object) int64 {
	if h := o.Stream.History(); h != nil {
		if ms, ok := h.OldestMS(); ok {
			return ms + traceMS(o)
		}
	}
	return machine.Never
}

// forgetHistory frees the records that are older than TRACE, and reports whether there were any.
func forgetHistory(o *machine.Object, nowMS int64) bool {
	h := o.Stream.History()
	return h != nil && h.ForgetUpTo(nowMS-traceMS(o))
}

// historySince returns the time from which XTRACE shows all events of o, 0 without TRACE.
func historySince(o *machine.Object, nowMS int64) int64 {
	if h := o.Stream.History(); h != nil {
		return max(h.SinceMS(), nowMS-traceMS(o)+1)
	}
	return 0
}

// eventWords are the names of the events in the reply of XTRACE.
var eventWords = [...]string{
	stream.Added:        traceAdded,
	stream.Expired:      traceExpired,
	stream.Trimmed:      "trimmed",
	stream.TrimmedRange: "trimmed",
	stream.Deleted:      traceRemoved,
	stream.Replaced:     "replaced",
	stream.Delivered:    traceDelivered,
	stream.Claimed:      "claimed",
	stream.TimedOut:     "timeout",
	stream.Nacked:       traceNack,
	stream.Acked:        traceAcked,
	stream.Filtered:     traceFiltered,
	stream.Buried:       traceDeadLetter,
	stream.Redriven:     "redriven",
}

// maxEvents bounds the events that XTRACE shows. Of a longer history it shows the first and the
// last ones.
const maxEvents = 2000

// eventSearch finds the events of one entry in the history of its stream.
type eventSearch struct {
	stream.HistorySearch
	events  []stream.Record
	removed bool // an event has removed the entry
	never   bool // the stream never had the entry
}

func (s *eventSearch) begin(o *machine.Object, id stream.ID, nowMS int64) {
	if h := o.Stream.History(); h != nil {
		s.HistorySearch, s.never = h.Search(id, historySince(o, nowMS)), o.Stream.Fate(id) == stream.Never
	}
}

// look searches at most limit more chunks of the history.
func (s *eventSearch) look(limit int) {
	for ; limit > 0 && s.Left() > 0; limit-- {
		s.Next(func(r *stream.Record) {
			if r.Event == stream.TrimmedRange && (s.removed || s.never) {
				return // the range has gaps
			}
			s.removed = s.removed || r.Event >= stream.Trimmed && r.Event <= stream.Replaced
			s.events = append(s.events, *r)
			if len(s.events) == 2*maxEvents {
				s.shorten()
			}
		})
	}
	s.shorten()
}

func (s *eventSearch) shorten() {
	if n := len(s.events); n > maxEvents {
		s.events = slices.Delete(s.events, maxEvents/2, n-maxEvents/2)
	}
}
