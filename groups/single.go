package groups

import (
	"bytes"

	"github.com/streamd/streamd/stream"
)

// With SINGLE, one consumer of a group is active and gets all entries. The active consumer lapses
// when it has not been seen for that long. Then the next consumer that asks takes over.

// Active returns the consumer that alone may get entries now, nil if any consumer may.
func (g *Group) Active() *Consumer {
	if f := g.flowing(); f != nil && f.active != nil && !f.lapsed {
		return g.Consumer(f.active)
	}
	return nil
}

// IsSingle reports whether c is the active consumer, or was until it lapsed.
func (g *Group) IsSingle(c *Consumer) bool {
	f := g.flowing()
	return f != nil && f.active != nil && c != nil && bytes.Equal(f.active, c.name)
}

// LapseMS returns when the active consumer lapses. ok is false if there is none.
func (g *Group) LapseMS() (ms int64, ok bool) {
	c := g.Active()
	if c == nil {
		return 0, false
	}
	return later(g.HeldSince(c.SeenMS), g.ext.flow.Rules().SingleMS), true
}

// Lapse lets the active consumer lapse if its time is over, and reports whether it did.
func (g *Group) Lapse(nowMS int64) bool {
	if ms, ok := g.LapseMS(); !ok || nowMS < ms {
		return false
	}
	g.mustOwn()
	g.ext.flow.lapsed = true
	g.noteFreed()
	return true
}

// FirstDue returns a time that makes retries due at nowMS, and before all other retries.
func (g *Group) FirstDue(nowMS int64) int64 {
	if first, waits := g.FirstRetry(); waits && first <= nowMS {
		return max(first-1, 0)
	}
	return nowMS
}

// takeOver makes c the active consumer. The entries of its predecessor become the first retries.
func (g *Group) takeOver(f *groupFlow, c *Consumer, nowMS int64) {
	if before := g.Consumer(f.active); f.active != nil && before != c {
		dueMS := g.FirstDue(nowMS)
		for at := g.PendingsOf(before, stream.MinID); at.Next(); {
			if p := at.Pending(); p.Stuck != 0 {
				g.PutStuck(p.ID, nil, p.SinceMS, p.Count, p.Stuck)
			} else {
				g.PutRetry(p.ID, nil, dueMS, p.Count)
			}
		}
	}
	f.active, f.lapsed = c.name, false
}

// leaveFlow takes a consumer that is about to be deleted out of the flow, with its entries.
func (g *Group) leaveFlow(f *groupFlow, c *Consumer) {
	for at := g.PendingsOf(c, stream.MinID); at.Next(); {
		f.Forget(at.Pending().ID)
	}
	if g.IsSingle(c) {
		f.active, f.lapsed = nil, false
		g.noteFreed()
	}
	g.flowChanged(f)
}
