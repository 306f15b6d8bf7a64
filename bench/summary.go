package bench

import (
	"slices"
	"strconv"
	"strings"
)

// SummaryReport has the figures of docs/benchmarks.md and of the README.
type SummaryReport struct {
	Measured
	Programs []Program     `json:"programs"` // ours first
	Lines    []SummaryLine `json:"lines"`
	Failed   []string      `json:"failed,omitempty"` // names of the loads that gave no result
	NATS     string        `json:"nats,omitempty"`   // its name and version
	Guided   bool          `json:"guided,omitempty"` // a profile guided the build of our program
}

// The tables of a summary, and the columns of their lines.
const (
	serverTable   = "server"   // each program
	optionsTable  = "options"  // ours with a feature, and without it
	timesTable    = "times"    // ours
	replicasTable = "replicas" // each program, with three copies of the data
	natsTable     = "nats"     // ours, NATS with a sync for each write, NATS without
	forwardTable  = "forward"  // ours through cluster-forward, and with a cluster client
	backlogTable  = "backlog"  // ours, NATS
	serviceTable  = "service"  // ours without a delay between the nodes, and with zoneRoundTrip
	failoverTable = "failover" // ours
	growthTable   = "growth"   // ours with little data, and with a hundred times as much
)

// SummaryLine is a line of a table.
type SummaryLine struct {
	Table    string      `json:"table"`
	Name     string      `json:"name"` // of the load, for Plan.Only; a load may give several lines
	Text     string      `json:"text"` // the load in plain words
	Unit     string      `json:"unit"`
	Rate     bool        `json:"rate,omitempty"`     // a higher figure is better
	Headline bool        `json:"headline,omitempty"` // the README shows the line too
	Columns  [][]float64 `json:"columns"`            // the figures of each column, by round
}

// printed returns the median of each column, rounded as the tables show it. Ratios are computed
// from these values, so that a reader gets the same result.
func (l SummaryLine) printed() []float64 {
	values := make([]float64, len(l.Columns))
	for i, rounds := range l.Columns {
		digits := strings.ReplaceAll(figure(median(slices.Clone(rounds))), ",", "")
		values[i], _ = strconv.ParseFloat(digits, 64) // figure writes a number
	}
	return values
}

// best returns the index of the best column after the first, or 0 if there is none.
func (l SummaryLine) best() (at int) {
	values := l.printed()
	for i := range values {
		if at == 0 || (values[i] > values[at]) == l.Rate {
			at = i
		}
	}
	return at
}

// lead returns how many times better the first column is than the best of the others, or 0 if a
// figure is missing.
func (l SummaryLine) lead() float64 {
	values := l.printed()
	switch {
	case len(values) < 2 || slices.Min(values) <= 0:
		return 0
	case l.Rate:
		return values[0] / values[l.best()]
	}
	return values[l.best()] / values[0]
}

// spread returns the distance between the lowest and the highest round of a typical figure, as a
// share of that figure. It is 0 if nothing was measured twice.
func (r SummaryReport) spread() float64 {
	var shares []float64
	for _, l := range r.Lines {
		for _, rounds := range l.Columns {
			if len(rounds) > 1 {
				width := slices.Max(rounds) - slices.Min(rounds)
				shares = append(shares, ratio(width, median(slices.Clone(rounds))))
			}
		}
	}
	if len(shares) == 0 {
		return 0
	}
	return median(shares)
}
