package groups

import "github.com/streamd/streamd/stream"

// Retention asks three things about a group: whether it still needs an entry, whether it ever
// received the entry, and whether the group is in use at all.

// Marks are positions that save retention from checking all entries of a stream again and again.
type Marks struct {
	// HeldTo is the id up to which retention has nothing to remove. Every entry below HeldTo is
	// still needed by some group, even if all groups have read it.
	HeldTo stream.ID
	// Review is the id from which retention must check the entries again, for example after a group
	// was destroyed. Entries from Review on may no longer be needed by any group. 0-0: no check is
	// needed. With KEEP, the check waits until the entries are old enough, and 0-0 stands for the
	// first entry.
	Review stream.ID
}

// Needs reports whether the group has id pending, or has yet to read it.
func (g *Group) Needs(id stream.ID) bool { return g.Unread(id) || g.holds(id) }

// Began returns the id after which the group began to read, as set by SetBegan; 0-0: from the
// start.
func (g *Group) Began() stream.ID {
	if g.ext == nil {
		return stream.ID{}
	}
	return g.ext.began
}

// SetBegan sets the result of Began.
func (g *Group) SetBegan(id stream.ID) {
	g.mustOwn()
	if g.ext != nil || !id.IsZero() {
		g.extend().began = id
	}
}

// Start returns the id after which the group began to read, as set by SetStart; 0-0: from the
// start, or unknown. Retention uses Began instead, which is set only where retention needs it.
func (g *Group) Start() stream.ID {
	if g.ext == nil {
		return stream.ID{}
	}
	return g.ext.start
}

// SetStart sets the result of Start.
func (g *Group) SetStart(id stream.ID) {
	g.mustOwn()
	if g.ext != nil || !id.IsZero() {
		g.extend().start = id
	}
}

// Idle reports whether the group was made idle and has not been asked since. A request in the same
// millisecond as SetIdle counts as coming after SetIdle.
func (g *Group) Idle() bool { return g.ext != nil && g.ext.idleMS != 0 && g.askedMS() < g.ext.idleMS }

// mayGoIdle reports whether the group is neither idle nor paused.
func (g *Group) mayGoIdle() bool { return !g.Idle() && (g.Rules() == nil || !g.Rules().Paused) }

// SetIdle makes the group idle at ms, because it was not asked for too long. With 0 the group is
// not idle.
func (g *Group) SetIdle(ms int64) {
	g.mustOwn()
	if ms != 0 {
		g.noteAsked()
		g.home.noted = true
	}
	if g.ext != nil || ms != 0 {
		g.extend().idleMS = ms
	}
	if ms == 0 && g.home.index != nil {
		g.home.index.asked = nil // the group may become idle again without a request in between
	}
}
