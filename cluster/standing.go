package cluster

import (
	"cmp"

	"github.com/streamd/streamd/cluster/facts"
)

// standing orders the voters that could lead a group next. Each place that chooses a leader first
// applies its own conditions, such as those on the log.
type standing struct {
	grade     facts.Grade
	probation bool
	preferred bool // it is in the zone for leaders
	leads     int  // shards
}

// compare returns a negative number if a is the better successor.
func (a standing) compare(b standing) int {
	return cmp.Or(
		cmp.Compare(a.grade, b.grade),
		trueFirst(!a.probation, !b.probation),
		trueFirst(a.preferred, b.preferred),
		cmp.Compare(a.leads, b.leads),
	)
}

// standing returns what a view knows of a node's standing.
func (v *View) standing(id string) standing {
	m := v.Find(id)
	return standing{probation: m == nil || m.Probation, preferred: v.preferred(id)}
}

// successorOrder compares the voters of a group that this node leads.
func successorOrder(n *Node, group uint16, servers []server) func(a, b string) int {
	view, fit := n.View(), n.assess(group, servers)
	of := func(id string) standing {
		s := view.standing(id)
		s.grade = fit[id].Grade
		s.leads = len(n.leaders.ledBy(id))
		return s
	}
	return func(a, b string) int { return of(a).compare(of(b)) }
}
