package streams

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/server/machine"
)

// This file undoes what an aborted read leaves outside of keys, see machine.Abort.

// aborted implements machine.StreamSpec.Aborted.
func aborted(m *machine.Machine) {
	x := scratchOf(m)
	x.dealer, x.sifter, x.auto = groups.Dealer{}, groups.Dealer{}, autoClaim{}
}

// saveCensus lets a rollback restore c, the counts of o, which may be nil.
func saveCensus(m *machine.Machine, db int, o *machine.Object, c *census) {
	if !m.MayAbort() {
		return
	}
	var was *census
	if c != nil {
		copied := *c
		was, copied.counts = &copied, slices.Clone(c.counts)
	}
	body, key := o.StreamBody, o.Key()
	m.OnRollback(func() {
		body.Surveyed = false
		all := scratchOf(m).censuses.streams
		if was == nil {
			delete(all, streamName{db, key})
		} else {
			all[streamName{db, strings.Clone(key)}] = was
		}
	})
}

// Checkpoint implements machine.Checkpointer.
func (d *readProgress) Checkpoint() (undo func()) {
	was := *d
	was.streams = slices.Clone(d.streams)
	return func() { *d = was }
}

// Checkpoint implements machine.Checkpointer.
func (x *search) Checkpoint() (undo func()) {
	was := *x
	was.keys = slices.Clone(x.keys)
	return func() { *x = was }
}

// Checkpoint implements machine.Checkpointer.
func (f *found) Checkpoint() (undo func()) {
	was := *f
	was.queues, was.events.events = slices.Clone(f.queues), slices.Clone(f.events.events)
	return func() { *f = was }
}

// Checkpoint implements machine.Checkpointer.
func (r *redriveProgress) Checkpoint() (undo func()) {
	r.before = map[*letterLine]letterLine{}
	was := *r
	was.chosen = btrees.Copy(r.chosen)
	return func() {
		*r = was
		for line, before := range r.before {
			*line = before
		}
	}
}

// expiryDueSoon is like expiryDue, but never reads the disk. If a block is missing it returns
// nowMS, so that StreamDue does the check.
func expiryDueSoon(o *machine.Object, nowMS int64) int64 {
	if !o.Stream.Bundled() {
		return expiryDue(o, nowMS)
	}
	ms := nowMS
	machine.ReadIfLoaded.Read(o.Stream, func() { ms = expiryDue(o, nowMS) })
	return ms
}

// AddAwaitsDue reports whether an XADD may have another result if it comes before the work that is
// due in its stream.
func AddAwaitsDue(m *machine.Machine, db int, key []byte, nowMS int64) bool {
	o := m.StreamAt(db, key)
	if o == nil {
		return false
	}
	if ms := o.DeadlineMS(); ms != 0 && ms <= nowMS || o.Groups.LeftoversDue() {
		return true
	}
	first, delayed := o.Stream.FirstDelayed()
	limits := o.Rules != nil && (o.Rules.MaxLen > 0 || o.Rules.MaxBytes > 0)
	return delayed && int64(first.MS) <= nowMS || totalsDue(o) <= nowMS || Overfull(o, nowMS) ||
		(limits || o.Stream.HasNames()) && Expires(o, nowMS) || o.Rules != nil && o.Rules.Reject
}
