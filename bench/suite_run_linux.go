package bench

import (
	"cmp"
	"context"
	"fmt"
)

// Suite runs the rows on servers of its own and judges them. A row that fails is reported and does not end the suite; the error
// tells that nothing could be measured, or that ctx ended. The report then has what was measured so far.
func Suite(ctx context.Context, o Options) (Report, error) { return o.judge(ctx, Rows()) }

func (o Options) judge(ctx context.Context, all []Row) (report Report, err error) {
	rows, err := o.chosen(all)
	if err != nil {
		return report, err
	}
	err = o.run(ctx, o.Others, &report.Measured, func(r *runner) error {
		report.Programs = r.programs
		_, _ = fmt.Fprintln(o.Out, header())
		for _, row := range rows {
			reported := Reported{Row: row}
			if r.try(row.title(), &reported.Failed, func() error { return r.suiteRow(&reported) }) {
				report.Rows = append(report.Rows, reported)
			}
		}
		return nil
	})
	return report, err
}

// suiteRow measures and judges one row.
func (r *runner) suiteRow(reported *Reported) (err error) {
	var results [][]Result
	switch row := reported.Row; row.Kind {
	case onKept:
		results, err = r.besideFloor(row)
	case onFresh:
		results, err = r.rounds(len(r.programs), func(at int) (Result, error) {
			return r.putFresh(r.programs[at], row.Durability, row.Spec)
		})
	case restarting:
		results, err = r.restarts(row)
	case onNodes:
		if err = r.keepNodes(r.programs); err == nil {
			results, err = r.onKept(row.Spec)
		}
	case deployed:
		results, err = r.rounds(len(r.programs), func(at int) (Result, error) {
			return r.putDeployed(r.programs[at], 0, row.Spec, serviceTimes)
		})
	case counting:
		results, err = r.instructions(row)
	case pausing:
		results, err = r.onFilled(row.Spec, func(f *formation) (Result, error) { return r.pauses(f, row.Spec) })
	}
	if err == nil {
		*reported = reported.Row.finish(r.programs, results)
	}
	for _, j := range reported.Judged {
		r.print("%s", j.line())
	}
	return err
}

// besideFloor runs a row on kept servers. Its floor, if it has one, takes the last turn.
func (r *runner) besideFloor(row Row) ([][]Result, error) {
	if err := r.keepAlone(fmt.Sprint(row.Durability, row.Slow), Launch{Durability: row.Durability, Slow: row.Slow}); err != nil {
		return nil, err
	}
	x, hasFloor := row.exchange()
	if !hasFloor {
		return r.onKept(row.Spec)
	}
	return r.rounds(len(r.kept)+1, func(at int) (Result, error) {
		if at == len(r.kept) {
			return r.floor(row, x)
		}
		result, err := r.putKept(at, row.Spec)
		return result, cmp.Or(err, row.Spec.whole(result))
	})
}
