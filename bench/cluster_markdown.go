package bench

import (
	"slices"
	"strconv"
	"strings"
)

// ClusterPart is the name of the part of a document that a report of a cluster rewrites.
const ClusterPart = "cluster"

// Markdown returns the complete report.
func (r ClusterReport) Markdown() string {
	var p page
	p.heading(r.Measured, r.outcomes())
	p.say("Three nodes of %s; %s with two replicas, and a `WAIT 1 0` after each batch of writes; %s alone. All with `%s`.",
		r.Own.Name, r.Other.Name, r.Own.Name, Always.Settings())
	r.loads(&p)
	p.table("#### At rest", "cluster", "CPU of each node, % of a core|target|")
	for _, i := range r.Idle {
		if i.Failed == "" {
			p.row(i.Name, strings.Join(figures(i.Nodes...), ", "), "< "+figure(i.Limit), mark(i.met()))
		}
	}
	p.table("#### Death of a leader\n\nSeconds from `kill -9` of the leader, which is being written to, to the next write that is answered.",
		"what", "kills|median|p95|longest|target: 95 % within|")
	for _, f := range r.Failovers {
		if f.Failed == "" {
			p.row(f.Name, strconv.Itoa(len(f.Times)), figure(f.quantile(50)), figure(f.quantile(95)), figure(f.quantile(100)),
				f.Limit.String(), mark(f.met()))
		}
	}
	return p.String()
}

// loads writes the tables of throughput, and of CPU and latency.
func (r ClusterReport) loads(p *page) {
	loads := slices.DeleteFunc(slices.Clone(r.Loads), func(l ClusterReported) bool { return l.Failed != "" })
	p.table("#### Throughput, and CPU of the leader\n\nOperations a second, and microseconds of CPU of the leader or the master for each. "+
		"A ratio above 1 means that ours is better. Share: of what our program does alone.",
		"load", "3 nodes|master + 2, WAIT", judgedHeads, "CPU leader|master", judgedHeads, "alone|share (min…max)|target|")
	for _, l := range loads {
		if t, c, a := l.Other[0], l.Other[1], l.Alone[0]; l.Row.Spec.Load != "e2e" {
			p.row(l.Row.Name, figure(t.Ours), figure(t.Other), t.cells(), figure(c.Ours), figure(c.Other), c.cells(),
				figure(a.Other), a.cells(), mark(l.met()))
		}
	}
	p.table("#### CPU of all, and latency\n\nMicroseconds of CPU for each operation, of the leader, of the two others together, and of all; "+
		"milliseconds from when a batch was sent, or an entry was due, to its last reply or its receipt. A ratio above 1 means that ours is better.",
		"load", "3 nodes: leader + followers|master + replicas", judgedHeads, "p50 3 nodes|master + 2", judgedHeads,
		"alone|p99 3 nodes|master + 2|alone|")
	sum := func(m Result) string {
		return figure(m.CPUMicros) + " + " + figure(m.FollowersMicros) + " = " + figure(m.CPUMicros+m.FollowersMicros)
	}
	for _, l := range loads {
		own, other, alone := medians(l.Results[contenderOwn]), medians(l.Results[contenderOther]), medians(l.Results[contenderAlone])
		p.row(l.Row.Name, sum(own), sum(other), l.Costs[0].cells(), figure(own.P50/1e3), figure(other.P50/1e3), l.Costs[1].cells(),
			figure(alone.P50/1e3), figure(own.P99/1e3), figure(other.P99/1e3), figure(alone.P99/1e3), mark(allMet(l.Costs)))
	}
}
