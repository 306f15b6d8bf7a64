package bench

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// Cluster runs loads on three nodes of ours, on a Redis master with two replicas and WAIT, and on our program alone, in turn; measures
// what clusters cost that do nothing, and how long writing is not possible when leaders are killed. A row that fails is reported and does
// not end it; the error tells that nothing could be measured, or that ctx ended. The report then has what was measured so far.
func Cluster(ctx context.Context, o ClusterOptions) (ClusterReport, error) {
	if err := o.check(); err != nil {
		return ClusterReport{}, err
	}
	report := ClusterReport{Own: o.Own, Other: o.Other}
	alone := o.Own
	alone.Name += " alone"
	err := o.run(ctx, []Program{o.Other, alone}, &report.Measured, func(r *runner) error {
		_, _ = fmt.Fprintln(o.Out, header())
		for _, row := range ClusterRows() {
			row.Spec.Warm, row.Spec.Measure = o.Warm, o.Measure
			reported := ClusterReported{Row: row}
			if r.try(row.Name, &reported.Failed, func() error { return r.clusterRow(&reported) }) {
				report.Loads = append(report.Loads, reported)
			}
		}
		for _, row := range idleRows() {
			if r.try(row.Name, &row.Failed, func() error { return r.rest(&row, o.Idle) }) {
				report.Idle = append(report.Idle, row)
			}
		}
		for _, row := range failoverRows() {
			if o.Kills > 0 && r.try(row.Name, &row.Failed, func() error { return r.kills(&row, o.Kills) }) {
				report.Failovers = append(report.Failovers, row)
			}
		}
		return nil
	})
	return report, err
}

// clusterRow measures and judges one load on all contenders.
func (r *runner) clusterRow(reported *ClusterReported) error {
	err := r.keep("contenders", r.programs, func(at int, p Program) (*formation, error) {
		if at == contenderAlone {
			return r.host.startAlone(r.ctx, Launch{Program: p, Durability: Always})
		}
		return r.startThree(at, p)
	})
	if err != nil {
		return err
	}
	results, err := r.onKept(reported.Row.Spec)
	if err != nil {
		return err
	}
	*reported = reported.Row.finish(results)
	for _, j := range slices.Concat(reported.Other, reported.Costs) {
		r.print("%s", j.line())
	}
	r.row += ", to one server"
	for _, j := range reported.Alone {
		r.print("%s", j.line())
	}
	return nil
}

// startThree starts a cluster of our program, or a master of another with its replicas.
func (r *runner) startThree(at int, p Program) (*formation, error) {
	if at == contenderOwn {
		return r.host.startNodes(r.ctx, p, nil)
	}
	return r.host.startReplicated(r.ctx, p)
}

// keepNodes is keep for a cluster of each program, with further flags.
func (r *runner) keepNodes(programs []Program, flags ...string) error {
	return r.keep(fmt.Sprint("nodes", flags), programs, func(_ int, p Program) (*formation, error) {
		return r.host.startNodes(r.ctx, p, flags)
	})
}

// settle lets new servers finish the work that follows their start.
func (r *runner) settle() {
	if !r.Quick {
		pause(r.ctx, 3*time.Second)
	}
}

// rest measures a cluster without clients for the given time.
func (r *runner) rest(row *IdleReported, d time.Duration) (err error) {
	if err := r.keepNodes(r.programs[:1], "--cluster-shards", strconv.Itoa(row.Groups)); err != nil {
		return err
	}
	r.tell(phaseMeasure)
	r.settle()
	if row.Nodes, err = r.kept[0].idleCPU(r.ctx, d); err == nil {
		r.print("nodes take %.2f %% of a core, target < %v %%", row.Nodes, row.Limit)
	}
	return err
}

// idleCPU returns the percentage of a core that each server takes in the given time.
func (f *formation) idleCPU(ctx context.Context, d time.Duration) (_ []float64, err error) {
	used := make([]time.Duration, len(f.servers))
	for i, s := range f.servers {
		if used[i], err = usage(s.PID).cpu(); err != nil {
			return nil, err
		}
	}
	begin := time.Now()
	pause(ctx, d)
	var nodes []float64
	for i, s := range f.servers {
		now, err := usage(s.PID).cpu()
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, 100*float64(now-used[i])/float64(time.Since(begin)))
	}
	return nodes, f.alive()
}

// pause waits, but not beyond the end of ctx. It tells whether ctx goes on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
