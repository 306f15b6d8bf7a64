package bench

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Part is the text between two marks of a document; see Rewrite.
type Part struct{ Name, Text string }

// Update is Rewrite for a part with only some rows of its table: the other rows of doc stay. The
// first two cells identify a row.
func (p Part) Update(doc string) (string, error) {
	if p.Text == "" {
		return doc, nil
	}
	_, old, _ := strings.Cut(doc, "<!-- "+p.Name+": begin -->")
	old, _, _ = strings.Cut(old, "<!--")
	tableLine := regexp.MustCompile(`(?m)^(\|.*?\|.*?\|).*\n`)
	rows := tableLine.FindAllString(old, -1)
	for i, row := range tableLine.FindAllStringSubmatch(p.Text, -1) {
		switch at := slices.IndexFunc(rows, func(r string) bool { return strings.HasPrefix(r, row[1]) }); {
		case i == 0 && len(rows) > 0 && rows[0] != row[0]:
			return "", fmt.Errorf("the table %q has other columns: compare with the same servers, or measure all loads", p.Name)
		case at < 0:
			rows = append(rows, row[0])
		default:
			rows[at] = row[0]
		}
	}
	return Rewrite(doc, p.Name, tableLine.ReplaceAllString(p.Text, "")+strings.Join(rows, ""))
}

// Parts returns the parts of docs/benchmarks.md. A table without lines has no text.
func (r SummaryReport) Parts() []Part {
	return []Part{
		{"machine", r.origin()},
		r.table(serverTable, comparedCells, "ratio"),
		r.table(optionsTable, shareCells, "of the plain load"),
		r.table(timesTable, figureCells),
		r.table(replicasTable, comparedCells, "ratio"),
		r.table(natsTable, func(l SummaryLine) []string {
			return append(comparedCells(l), figure(r.Machine.SyncMicros/1000))
		}, "ratio", "a sync, ms"),
		r.table(forwardTable, shareCells, "of a cluster client"),
		r.table(serviceTable, figureCells),
		r.table(failoverTable, figureCells),
		r.table(backlogTable, comparedCells, "ratio"),
		r.table(growthTable, figureCells),
	}
}

// Headlines returns the table of the README.
func (r SummaryReport) Headlines() string {
	var p page
	p.table(wrapped(fmt.Sprintf("Servers and client share one machine (%s, %d cores). A ratio above 1 means that streamd is better.%s",
		r.Machine.CPU, r.Machine.Cores, r.warnings())), "load|unit", "streamd|best other|ratio")
	for _, l := range r.Lines {
		if !l.Headline {
			continue
		}
		if l.Table == replicasTable || l.Table == natsTable {
			l.Text = "three nodes: " + l.Text
		}
		cells, other := comparedCells(l), "–"
		if best := l.best(); best > 0 {
			other = r.columns(l.Table)[best] + ": " + cells[best]
		}
		p.row(l.Text, l.Unit, cells[0]+r.buildMark(), other, cells[len(cells)-1])
	}
	return p.String()
}

// buildMark follows each figure of a profile-guided build.
func (r SummaryReport) buildMark() string {
	if r.Guided {
		return " †"
	}
	return ""
}

// origin says when, where and how the figures were measured.
func (r SummaryReport) origin() string {
	text := fmt.Sprintf("Last measured on %s, in %d rounds of %s: %s.", r.Began.Format(time.DateOnly),
		r.Rounds, r.Measure, r.Machine.text())
	if spread := r.spread(); spread > 0 {
		text += fmt.Sprintf(" The best and the worst round of a typical figure are %.0f %% apart.", 100*spread)
	}
	return wrapped(text+r.warnings()) + "\n"
}

func (r SummaryReport) warnings() (text string) {
	if r.Quick {
		text += " " + quickWarning
	}
	if len(r.Failed) > 0 {
		text += " **Failed: " + strings.Join(r.Failed, ", ") + ".**"
	}
	return text
}

func (r SummaryReport) table(name string, cells func(SummaryLine) []string, moreHeads ...string) Part {
	var p page
	p.table("", "name|load|unit", append(r.columns(name), moreHeads...)...)
	for _, l := range r.Lines {
		if l.Table == name {
			values := cells(l)
			values[0] += r.buildMark()
			p.row(append([]string{"`" + l.Name + "`", l.Text, l.Unit}, values...)...)
		}
	}
	return Part{name, p.String()}
}

// columns names the measured figures that a table shows.
func (r SummaryReport) columns(table string) []string {
	heads := []string{"streamd"}
	switch table {
	case serverTable, replicasTable:
		for _, p := range r.Programs[1:] {
			heads = append(heads, strings.ToUpper(p.Name[:1])+p.Name[1:])
		}
	case natsTable:
		return append(heads, r.NATS+", synced", r.NATS+", not synced")
	case backlogTable:
		return append(heads, r.NATS)
	case serviceTable:
		return []string{"no delay", "round trip of 2 ms"}
	case growthTable:
		return []string{"few", "many"}
	}
	return heads
}

func figureCells(l SummaryLine) []string { return figures(l.printed()...) }

// comparedCells returns the figure of each program, and the ratio. A difference of less than a
// tenth is a tie, because the rounds of one server differ by as much.
func comparedCells(l SummaryLine) []string {
	percent := math.Round(100 * l.lead())
	text := fmt.Sprintf("%.2f", percent/100)
	switch {
	case l.lead() == 0:
		text = "–"
	case percent <= 90:
		text += " (loss)"
	case percent < 110:
		text += " (tie)"
	}
	return append(figureCells(l), text)
}

// shareCells returns the figure with a feature, and its share of the figure without, which has a
// line of its own.
func shareCells(l SummaryLine) []string {
	return []string{figureCells(l)[0], fmt.Sprintf("%.2f", l.lead())}
}

// wrapped breaks a paragraph into lines of at most 100 columns.
func wrapped(paragraph string) string {
	var lines []string
	for word := range strings.FieldsSeq(paragraph) {
		if last := len(lines) - 1; last >= 0 && utf8.RuneCountInString(lines[last]+word) < 100 {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n")
}
