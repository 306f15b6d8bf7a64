package bench

import (
	"fmt"
	"slices"
)

// Options say what a suite does.
type Options struct {
	Plan
	Others []Program
	NATS   string // path of nats-server, for Summary; "" leaves out the loads that need it
}

// Report is all that a suite measured.
type Report struct {
	Measured
	Programs []Program  `json:"programs"` // ours first, as in all results
	Rows     []Reported `json:"rows"`
}

// Reported is a row with what came of it.
type Reported struct {
	Row     Row        `json:"row"`
	Results [][]Result `json:"results,omitempty"` // of each program, by round
	Floor   []Result   `json:"floor,omitempty"`   // by round; see exchange
	Judged  []Judged   `json:"judged,omitempty"`
	Failed  string     `json:"failed,omitempty"` // a wrong reply or a server that ended
}

// quick makes a row small.
func (r Row) quick() Row {
	if r.Spec.Entries > 0 || r.Kind != onKept && r.Kind != deployed ||
		r.Spec.Load == "xrange" || r.Spec.Load == "xread" || r.Spec.Load == "drain" {
		r.Spec.Entries = 20_000
	}
	r.Spec = r.Spec.narrowed()
	return r
}

// narrowed returns a load with few enough connections, streams and bytes for a quick run.
func (s Spec) narrowed() Spec {
	s.Conns, s.Streams, s.Shape.Bytes = min(s.Conns, 200), min(s.Streams, 2000), min(s.Shape.Bytes, 4000)
	return s
}

// chosen returns the rows that the options ask for.
func (o Options) chosen(all []Row) ([]Row, error) {
	var rows []Row
	for _, r := range all {
		if !o.wants(r.title()) {
			continue
		}
		if o.Quick {
			r = r.quick()
		}
		r.Spec.Warm, r.Spec.Measure = o.Warm, o.Measure
		if s := &r.Spec; s.Load == "xadd" && s.MaxLen == 0 {
			s.Entries = appendMost / int64(s.Shape.Fields*s.Shape.Bytes)
		}
		rows = append(rows, r)
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("no row matches %q", o.Only)
	}
	return rows, nil
}

// appendMost is how many bytes of values an XADD row may append: more than the fastest server does in its time.
const appendMost = 4 << 30

// whole refuses the figures of a load that should have gone on for its time and ended long before: they are not like those of a
// slower server, whose log was synced meanwhile.
func (s Spec) whole(r Result) error {
	if s.Load == "xadd" && r.Seconds < 0.9*s.Measure.Seconds() {
		return fmt.Errorf("the load ended after %.1f s instead of %v: it needs more entries", r.Seconds, s.Measure)
	}
	return nil
}

// title names a row in one line: what Only matches.
func (r Row) title() string { return r.Name + ", " + r.Durability.word() }

// word is how the report names a durability.
func (d Durability) word() string {
	if d == Off {
		return "appendonly no"
	}
	return string(d)
}

// finish judges the results of a row.
func (r Row) finish(programs []Program, results [][]Result) Reported {
	rep := Reported{Row: r, Results: results}
	if len(results) > len(programs) {
		rep.Results, rep.Floor = results[:len(programs)], results[len(programs)]
	}
	for _, b := range r.Bars {
		rep.Judged = append(rep.Judged, b.judge(programNames(programs), rep.Results, rep.Floor))
	}
	return rep
}

// Missed returns the titles of the rows that missed a bar.
func (r Report) Missed() []string { return r.outcomes().missed }

// Failed returns the titles of the rows that gave no result.
func (r Report) Failed() []string { return r.outcomes().failed }

func (r Report) outcomes() (all outcomes) {
	for _, row := range r.Rows {
		all.add(row.Row.title(), row.Failed, allMet(row.Judged))
	}
	return all
}

func allMet(judged ...[]Judged) bool {
	return !slices.ContainsFunc(slices.Concat(judged...), func(j Judged) bool { return !j.Met })
}

// header and line are the table that is printed while the suite runs.
func header() string {
	return fmt.Sprintf("%-62s %-26s %11s %11s  %-18s %7s %-15s", "load", "figure", "ours", "best other", "ratio (min…max)", "× floor", "target")
}

func (j Judged) line() string {
	verdict := ""
	switch {
	case !j.asks():
	case j.AtFloor:
		verdict = "met, at the floor"
	case j.Met:
		verdict = "met"
	default:
		verdict = "MISSED"
	}
	return fmt.Sprintf("%-26s %11s %11s  %-18s %7s %-15s %s", j.Metric.Name+" "+j.Metric.Unit, figure(j.Ours), figure(j.Other),
		j.Ratio.text(), j.floor(), j.Text(), verdict)
}

// floor is how many times what its floor takes a row takes.
func (j Judged) floor() string {
	if j.OfFloor.Median == 0 || j.Metric.sense != least {
		return "–"
	}
	return fmt.Sprintf("%.2f", j.OfFloor.Median)
}

func (r Ratio) text() string {
	if r.Median == 0 {
		return "–"
	}
	return fmt.Sprintf("%.2f (%.2f…%.2f)", r.Median, r.Low, r.High)
}
