package bench

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"slices"
	"strings"
	"time"
)

// summaryRun is a load of a running Summary.
type summaryRun struct {
	*runner
	load summaryLoad
	nats Program
}

// Summary measures the figures of docs/benchmarks.md on servers of its own. A load that fails is
// reported, and the others still run. An error means that nothing was measured or that ctx ended.
func Summary(ctx context.Context, o Options) (report SummaryReport, err error) {
	var names []string
	var nats Program
	loads := summaryLoads()
	if o.NATS == "" {
		loads = slices.DeleteFunc(loads, func(l summaryLoad) bool { return l.table == natsTable || l.table == backlogTable })
	} else if nats, err = Identify(ctx, o.NATS); err != nil {
		return report, err
	} else {
		nats.Name = "NATS " + nats.Version
	}
	report.NATS, report.Guided = nats.Name, guided(o.Own)
	for _, l := range loads {
		names = append(names, l.name)
	}
	if !slices.ContainsFunc(names, o.wants) {
		return report, fmt.Errorf("no load matches %q: loads are %s", o.Only, strings.Join(names, ", "))
	}
	err = o.run(ctx, o.Others, &report.Measured, func(r *runner) error {
		report.Programs = r.programs
		for _, l := range loads {
			began, failed := time.Now(), ""
			r.try(l.name, &failed, func() error {
				results, err := l.measure(&summaryRun{r, l, nats})
				if err == nil {
					report.Lines = append(report.Lines, l.finish(results)...)
					r.print("took %.1f s", time.Since(began).Seconds())
				}
				return err
			})
			if failed != "" {
				report.Failed = append(report.Failed, l.name)
			}
		}
		return nil
	})
	return report, err
}

// guided reports whether a profile guided the build of a Go program.
func guided(p Program) bool {
	info, err := buildinfo.ReadFile(p.Path)
	return err == nil && strings.Contains(info.String(), "\t-pgo=")
}

// sized returns the spec with the times of the run, and with few entries in a quick run.
func (r *summaryRun) sized(spec Spec) Spec {
	spec.Warm, spec.Measure = r.Warm, r.Measure
	if r.Quick {
		spec = spec.narrowed()
	}
	if r.Quick && spec.Entries > 0 {
		spec.Entries = 20_000
	}
	return spec
}

// features returns the lines that change the load.
func (l summaryLoad) features() []summaryFigure {
	return slices.DeleteFunc(slices.Clone(l.lines), func(f summaryFigure) bool { return f.feature == nil })
}

// finish turns the results of the load's measurement into lines.
func (l summaryLoad) finish(results [][]Result) (lines []SummaryLine) {
	plain := results[:len(results)-len(l.features())]
	changed := results[len(plain):]
	for _, f := range l.lines {
		line := SummaryLine{
			Table: l.table, Name: l.name, Text: f.text, Headline: f.headline,
			Unit: f.metric.Unit, Rate: f.metric.sense == most,
		}
		columns := plain
		if f.feature != nil {
			line.Table, columns = optionsTable, [][]Result{changed[0], plain[0]}
			changed = changed[1:]
		}
		for _, rounds := range columns {
			var values []float64
			for _, result := range rounds {
				values = append(values, f.metric.of(result))
			}
			line.Columns = append(line.Columns, values)
		}
		lines = append(lines, line)
	}
	return lines
}
