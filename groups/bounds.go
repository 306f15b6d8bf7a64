package groups

import (
	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/stream"
)

// The index of a stream with bundles has a size limit (flow/bounds.go). A flow that reaches the
// limit turns lazy: appends and timed work no longer index entries, and readers index only as many
// as they must. The flow stays lazy until the readers reach the end of the stream, or one of them
// runs out of steps.

// lazy reports whether the flow has stopped looking ahead.
func (f *groupFlow) lazy() bool { return f.lookAtMS == flow.Never }

// AtBound reports whether s has entries that the group has not indexed because its index is at a
// limit. full means that these entries wait even if no indexed entry can be delivered.
func (g *Group) AtBound(s *stream.Stream) (reached, full bool) {
	f := g.flowing()
	reached = f != nil && f.lazy() && f.unseen(s) && s.Bundled()
	return reached, reached && f.IndexFull() && f.Rules().KeyField != ""
}

// Level5 is an op that may use the corrected behaviour of feature level 5. Corrects5 is called only
// where that makes a difference.
type Level5 interface{ Corrects5() bool }

func (d *Dealer) useLevel5() bool { return d.Level != nil && d.Level.Corrects5() }

// hasEnough reports whether the index has reached the limit at which lookAhead stops. It stores the
// result in d.bounded.
func (d *Dealer) hasEnough() bool {
	d.bounded = d.f.Enough(d.s.DataBytes()) && (d.s.Bundled() && d.useLevel5() || d.lacksRoom())
	return d.bounded
}

// lacksRoom reports whether the op was told that memory is full. The limit of streams with bundles
// then holds for all streams.
func (d *Dealer) lacksRoom() bool {
	op, ok := d.Level.(interface {
		TakeRoom(bytes, leaveBytes int64) bool
	})
	return ok && !op.TakeRoom(0, 1)
}

// isFull reports whether the index has reached the limit at which even a reader that has found no
// entry stops.
func (d *Dealer) isFull() bool { return d.s.Bundled() && d.f.IndexFull() && d.hasEnough() }

// scheduleLook decides when CatchUp indexes more entries.
func (d *Dealer) scheduleLook() {
	f, soon := d.f, d.nowMS+lookEveryMS
	before := f.lookAtMS
	switch {
	case d.bounded:
		f.lookAtMS = flow.Never
	case d.steps <= 0 && f.Rules().On() && f.unseen(d.s) && (before == 0 || before > soon):
		f.lookAtMS = soon
	case f.lazy() && (!d.s.Bundled() || !f.unseen(d.s) && !f.Enough(d.s.DataBytes())):
		f.lookAtMS = 0
		d.g.LookSoon(d.s, d.nowMS)
	}
	d.changed = d.changed || f.lookAtMS != before
}

// Bound applies the index limits, when op has made the first bundle of s. Groups that have indexed
// too many keys until then forget them.
func (x *Set) Bound(s *stream.Stream, op Level5) {
	if !x.Flows() {
		return
	}
	x.updateSome(func(g *Group) bool {
		return g.flowing() != nil && g.flowing().EnoughKeys(s.DataBytes()) && op.Corrects5()
	}, func(g *Group) {
		g.mustOwn()
		f := g.flowing()
		f.Restart()
		g.restarted(f)
		f.lookAtMS = flow.Never
	})
}
