package bench

import (
	"fmt"
	"strings"
)

// ClusterPart is the name of the part of a document that a report of a cluster rewrites.
const ClusterPart = "cluster"

// Markdown returns the complete report.
func (r ClusterReport) Markdown() string {
	var b strings.Builder
	r.heading(&b, "A part")
	missed, failed := r.Missed(), r.Failed()
	fmt.Fprintf(&b, "**%d of %d rows meet their bars.**", r.Rows()-len(missed)-len(failed), r.Rows())
	if len(missed) > 0 {
		fmt.Fprintf(&b, " Missed: %s.", strings.Join(missed, "; "))
	}
	fmt.Fprintf(&b, "\n\nThree nodes of %s; %s with two replicas, and a `WAIT 1 0` after each batch of writes; %s alone. All with `%s`.\n\n",
		r.Own.Name, r.Other.Name, r.Own.Name, Always.Settings())
	r.throughputs(&b)
	r.costs(&b)
	r.rests(&b)
	r.each(func(name, failed string, _ bool) {
		if failed != "" {
			fmt.Fprintf(&b, "**%s failed**: %s\n\n", name, strings.ReplaceAll(failed, "\n", " "))
		}
	})
	return b.String()
}

// throughputs is the table of the loads that are judged by it.
func (r ClusterReport) throughputs(b *strings.Builder) {
	b.WriteString("#### Throughput, and CPU of who is written to\n\nOperations a second, and microseconds of CPU of the leader or the master for each. " +
		"A ratio above 1 means that ours is better. Share: of what our program does alone.\n\n")
	b.WriteString("| load | 3 nodes | master + 2, WAIT | ratio (min…max) | bar | CPU leader | master | ratio (min…max) | bar | alone | share (min…max) | bar | |\n")
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|\n")
	for _, l := range r.Loads {
		if l.Failed != "" || l.Row.Spec.Load == "e2e" {
			continue
		}
		t, c, a := l.Other[0], l.Other[1], l.Alone[0]
		fmt.Fprintf(b, "| %s | %s | %s | %s | %s |", l.Row.Name, figure(t.Ours), figure(t.Other), t.Ratio.text(), t.Text())
		fmt.Fprintf(b, " %s | %s | %s | %s |", figure(c.Ours), figure(c.Other), c.Ratio.text(), c.Text())
		fmt.Fprintf(b, " %s | %s | %s | %s |\n", figure(a.Other), a.Ratio.text(), a.Text(), mark(l.met()))
	}
	b.WriteString("\n")
}

// costs is the table of CPU and latency.
func (r ClusterReport) costs(b *strings.Builder) {
	b.WriteString("#### CPU of all, and latency\n\nMicroseconds of CPU for each operation, of who is written to, of the two others together, and of all; " +
		"milliseconds from when a batch was sent, or an entry was due, to its last reply or its receipt. A ratio above 1 means that ours is better.\n\n")
	b.WriteString("| load | 3 nodes: leader + followers | master + replicas | ratio (min…max) | bar | p50 3 nodes | master + 2 | ratio (min…max) | bar | alone | " +
		"p99 3 nodes | master + 2 | alone | |\n|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|\n")
	for _, l := range r.Loads {
		if l.Failed != "" {
			continue
		}
		fmt.Fprintf(b, "| %s |", l.Row.Name)
		var all []Result
		for _, rounds := range l.Results {
			all = append(all, medians(rounds))
		}
		cpu, latency := l.Costs[0], l.Costs[1]
		for _, m := range all[:contenderAlone] {
			fmt.Fprintf(b, " %s + %s = %s |", figure(m.CPUMicros), figure(m.FollowersMicros), figure(m.CPUMicros+m.FollowersMicros))
		}
		fmt.Fprintf(b, " %s | %s | %s | %s | %s | %s | %s |", cpu.Ratio.text(), cpu.Text(), figure(all[contenderOwn].P50/1e3), figure(all[contenderOther].P50/1e3),
			latency.Ratio.text(), latency.Text(), figure(all[contenderAlone].P50/1e3))
		for _, m := range all {
			fmt.Fprintf(b, " %s |", figure(m.P99/1e3))
		}
		fmt.Fprintf(b, " %s |\n", mark(cpu.Met && latency.Met))
	}
	b.WriteString("\n")
}

// rests are the tables of what is no load.
func (r ClusterReport) rests(b *strings.Builder) {
	if len(r.Idle) > 0 {
		b.WriteString("#### At rest\n\n| cluster | CPU of each node, % of a core | bar | |\n|---|--:|--:|---|\n")
		for _, i := range r.Idle {
			if i.Failed != "" {
				continue
			}
			var nodes []string
			for _, n := range i.Nodes {
				nodes = append(nodes, figure(n))
			}
			fmt.Fprintf(b, "| %s | %s | < %s | %s |\n", i.Name, strings.Join(nodes, ", "), figure(i.Limit), mark(i.met()))
		}
		b.WriteString("\n")
	}
	if len(r.Failovers) == 0 {
		return
	}
	b.WriteString("#### Death of a leader\n\nSeconds from `kill -9` of the leader, which is being written to, to the next write that is answered.\n\n" +
		"| what | kills | median | p95 | longest | bar: 95 % within | |\n|---|--:|--:|--:|--:|--:|---|\n")
	for _, f := range r.Failovers {
		if f.Failed == "" {
			fmt.Fprintf(b, "| %s | %d | %s | %s | %s | %s | %s |\n", f.Name, len(f.Times), figure(f.quantile(50)), figure(f.quantile(95)),
				figure(f.quantile(100)), f.Limit, mark(f.met()))
		}
	}
	b.WriteString("\n")
}
