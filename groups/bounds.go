package groups

import (
	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/stream"
)

// The index of a stream with bundles is bounded (flow/bounds.go). A flow that reaches a bound turns
// lazy: appends and timed work no longer look at entries, and readers look only as far as they
// must. That lasts until they reach the end of the stream, or one of them runs out of steps.

// lazy reports whether the flow has stopped looking ahead.
func (f *flowing) lazy() bool { return f.lookAtMS == flow.Never }

// AtBound reports whether s has entries that the group has not indexed because of a bound. full
// says that they wait even if no indexed entry may go.
func (g *Group) AtBound(s *stream.Stream) (reached, full bool) {
	f := g.flowing()
	reached = f != nil && f.lazy() && f.unseen(s) && s.Bundled()
	return reached, reached && f.IndexFull() && f.Rules().KeyField != ""
}

// Level5 is an op that may have the effect of feature level 5. Corrects5 is called only where that
// makes a difference.
type Level5 interface{ Corrects5() bool }

func (d *Dealer) corrects5() bool { return d.Level != nil && d.Level.Corrects5() }

// hasEnough reports whether lookAhead stops at a bound.
func (d *Dealer) hasEnough() bool {
	d.bounded = d.s.Bundled() && d.f.Enough(d.s.DataBytes()) && d.corrects5()
	return d.bounded
}

// isFull reports whether even a reader without an entry stops at a bound.
func (d *Dealer) isFull() bool { return d.s.Bundled() && d.f.IndexFull() && d.hasEnough() }

// scheduleLook decides when CatchUp looks at more entries.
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

// Bound is called when op has made the first bundle of s. The groups that have indexed too many
// keys until then forget them.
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
