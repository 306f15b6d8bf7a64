package groups

// AskedMS returns when g, a group of x, was last asked for entries. The result is the latest of the
// times when its consumers were seen and the time given to SetAskedMS or HeedRequests. A deleted
// consumer counts only if SetAskedMS or HeedRequests was called before, because the group otherwise
// has no field to keep the time in.
func (x *Set) AskedMS(g *Group) int64 {
	if asked := g.askedMS(); asked != 0 {
		return asked
	}
	return x.askedFrom
}

// askedMS returns the part of AskedMS that g itself has stored.
func (g *Group) askedMS() int64 {
	asked := int64(0)
	if g.ext != nil {
		asked = g.ext.askedMS
	}
	for c := range g.peekAll {
		asked = max(asked, c.SeenMS)
	}
	return asked
}

// notedMS returns the time of the last request that is encoded for g, a group of x. It returns 0 if
// no time is encoded.
func (x *Set) notedMS(g *Group) int64 {
	if x.askedFrom != 0 && (g.ext == nil || g.ext.askedMS == 0) {
		return x.AskedMS(g)
	}
	if g.ext == nil {
		return 0
	}
	return g.ext.askedMS
}

// SetAskedMS records the time of a request to the group that none of its consumers records.
func (g *Group) SetAskedMS(ms int64) {
	g.mustOwn()
	g.extend().askedMS = ms
	g.home.noted = true
}

// noteAsked is called before a consumer of the group is seen, added or deleted. From then on
// askedFrom no longer applies to the group.
func (g *Group) noteAsked() {
	if g.home.askedFrom != 0 && (g.ext == nil || g.ext.askedMS == 0) {
		g.SetAskedMS(g.home.AskedMS(g))
	}
}

// HeedRequests makes all groups record the times of their requests from nowMS on, and clears their
// idle state. A group without a known request counts as asked at nowMS. The cost of the first call
// does not depend on the number of groups.
func (x *Set) HeedRequests(nowMS int64) {
	if !x.noted && x.askedFrom == 0 {
		x.askedFrom = nowMS
		if x.index != nil {
			x.index.asked = nil
		}
		return
	}
	x.IgnoreRequests()
	x.Update(func(g *Group) {
		asked := g.askedMS()
		if asked == 0 {
			asked = nowMS
		}
		g.SetAskedMS(asked)
	})
}

// IgnoreRequests clears the idle state of all groups. The recorded times stay.
func (x *Set) IgnoreRequests() {
	x.Update(func(g *Group) {
		g.noteAsked()
		g.SetIdle(0)
	})
	x.askedFrom = 0
}
