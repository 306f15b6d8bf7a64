package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// clusterRun is a running Cluster. It belongs to one goroutine.
type clusterRun struct {
	ClusterOptions
	host   *Host
	kept   []*formation // of the loads, by contender
	report ClusterReport
}

// Cluster runs loads on three nodes of ours, on a Redis master with two replicas and WAIT, and on our program alone, in turn; measures
// what clusters cost that do nothing, and how long writing is not possible when leaders are killed. A row that fails is reported and does
// not end it; the error tells that nothing could be measured, or that ctx ended. The report then has what was measured so far.
func Cluster(ctx context.Context, o ClusterOptions) (ClusterReport, error) {
	if err := o.check(); err != nil {
		return ClusterReport{}, err
	}
	host, measured, err := o.begin()
	if err != nil {
		return ClusterReport{Measured: measured}, err
	}
	defer host.Close()
	r := &clusterRun{ClusterOptions: o, host: host}
	r.report = ClusterReport{Measured: measured, Own: o.Own, Other: o.Other}
	stop := context.AfterFunc(ctx, func() { _ = host.Close() }) // ends whatever waits for a reply
	defer stop()
	for _, part := range []func(context.Context) error{r.loads, r.rests, r.failovers} {
		if err = part(ctx); err != nil {
			break
		}
	}
	r.report.Took = time.Since(r.report.Began)
	return r.report, errors.Join(err, host.Close())
}

// loads measures the loads.
func (r *clusterRun) loads(ctx context.Context) error {
	defer r.release()
	for _, row := range ClusterRows() {
		if !r.wants(row.Name) {
			continue
		}
		row.Spec.Warm, row.Spec.Measure = r.Warm, r.Measure
		results, err := r.load(ctx, row)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		reported := ClusterReported{Row: row}
		if err != nil {
			reported.Failed = err.Error()
			fmt.Fprintf(r.Out, "%-42s FAILED: %v\n", row.Name, err)
			r.release() // whatever state they are in, the next row needs others
		} else {
			reported = row.finish(results)
			for _, j := range slices.Concat(reported.Other, reported.Costs) {
				fmt.Fprintf(r.Out, "%-42s than %s with replicas: %s\n", row.Name, r.Other.Name, j.compared())
			}
			for _, j := range reported.Alone {
				fmt.Fprintf(r.Out, "%-42s than alone: %s\n", row.Name, j.compared())
			}
		}
		r.report.Loads = append(r.report.Loads, reported)
	}
	return nil
}

// compared is a bar with its figures, for the table that is printed meanwhile.
func (j Judged) compared() string {
	text := fmt.Sprintf("%s %s %s, %s: %s, bar %s", j.Metric.Name, figure(j.Ours), j.Metric.Unit, figure(j.Other), j.Ratio.text(), j.Text())
	if j.asks() && !j.Met {
		text += " MISSED"
	}
	return text
}

// load runs one row on all contenders.
func (r *clusterRun) load(ctx context.Context, row ClusterRow) ([][]Result, error) {
	if r.kept == nil {
		r.tell(row.Name, "start the servers")
		for c := range contenders {
			f, err := r.start(ctx, c)
			if err != nil {
				return nil, err
			}
			r.kept = append(r.kept, f)
		}
	}
	return inRounds(r.Rounds, len(r.kept), func(round, c int) (Result, error) {
		f := r.kept[c]
		t, err := f.target()
		if err != nil {
			return Result{}, err
		}
		result, err := r.run(ctx, row.Name, round+1, t, row.Spec)
		if err == nil {
			err = f.tidy()
		}
		return result, errors.Join(err, f.alive())
	})
}

func (r *clusterRun) start(ctx context.Context, contender int) (*formation, error) {
	switch contender {
	case contenderOwn:
		return r.host.startNodes(ctx, r.Own, nil)
	case contenderOther:
		return r.host.startReplicated(ctx, r.Other)
	}
	return r.host.startAlone(ctx, r.Own)
}

// release stops the servers of the loads.
func (r *clusterRun) release() {
	for _, f := range r.kept {
		f.stop()
	}
	r.kept = nil
}

func (r *clusterRun) tell(row, phase string) {
	r.Plan.tell(row, Progress{Target: r.Own.Name, Phase: phase})
}

// settle is how long a cluster is left alone before its rest is measured: what its start leaves to do is done then.
const settle = 3 * time.Second

// rests measures clusters at rest.
func (r *clusterRun) rests(ctx context.Context) error {
	for _, row := range idleRows() {
		if !r.wants(row.name) {
			continue
		}
		var extra []string
		if row.groups > 1 {
			extra = []string{"--cluster-shards", strconv.Itoa(row.groups)}
		}
		reported := IdleReported{Name: row.name, Groups: row.groups, Limit: row.limit}
		var err error
		if reported.Nodes, err = r.rest(ctx, row.name, extra); ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			reported.Failed = err.Error()
			fmt.Fprintf(r.Out, "%-42s FAILED: %v\n", row.name, err)
		} else {
			fmt.Fprintf(r.Out, "%-42s nodes take %.2f %% of a core, bar < %v %%\n", row.name, reported.Nodes, row.limit)
		}
		r.report.Idle = append(r.report.Idle, reported)
	}
	return nil
}

func (r *clusterRun) rest(ctx context.Context, name string, extra []string) ([]float64, error) {
	r.tell(name, "start the servers")
	f, err := r.host.startNodes(ctx, r.Own, extra)
	if err != nil {
		return nil, err
	}
	defer f.stop()
	r.tell(name, phaseMeasure)
	if !r.Quick {
		pause(ctx, settle)
	}
	return f.idleCPU(ctx, r.Idle)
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
