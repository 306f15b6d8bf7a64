package groups

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// The router does not visit a group at rest (see router) for an entry that does not match its
// filter. It counts the entry once in the set, and the group skips all such entries when it is next
// accessed. So an XADD neither changes nor copies the groups that it does not concern.
//
// Each group that is taken from Set.groups must go through Set.present first.

// passes counts the entries that the router has handled.
type passes struct {
	n    int64
	last stream.ID
}

// present returns g, a group of x, after g has skipped the entries that the router has counted for
// it. If x shares g, the result is a view: a shallow copy, which counts as shared too.
func (x *Set) present(g *Group) *Group {
	if x.passes.n == 0 {
		return g
	}
	return x.catchUp(g)
}

func (x *Set) catchUp(g *Group) *Group {
	if !g.Filters() || g.ext.passes >= x.passes.n {
		return g
	}
	if x.frozen || g.epoch != x.epoch && g.ext.viewEpoch != x.epoch {
		view, ext, f, state := *g, *g.ext, *g.ext.flow, *g.ext.flow.State
		g, view.ext, ext.flow, f.State, ext.viewEpoch = &view, &ext, &f, &state, x.epoch
	}
	g.passTo(x.passes)
	return g
}

// passTo makes a group at rest skip entries that do not match its filter.
func (g *Group) passTo(to passes) {
	x := g.ext
	x.counters.Filtered += to.n - x.passes
	x.passes = to.n
	if !x.flow.PassTo(to.last) {
		g.last, g.entriesRead = to.last, -1
	}
}

// named returns a group for reading, nil if there is none.
func (x *Set) named(name string) *Group {
	stored, ok := btrees.MapOf(&x.groups).Get(name)
	if !ok {
		return nil
	}
	g := x.present(stored)
	if g != stored && !x.frozen {
		btrees.MapOf(&x.groups).Set(text(g.name), g)
	}
	return g
}

// scan is Ascend with the names as strings.
func (x *Set) scan(visit func(name string, g *Group) bool) {
	btrees.MapOf(&x.groups).Scan(func(name string, g *Group) bool { return visit(name, x.present(g)) })
}
