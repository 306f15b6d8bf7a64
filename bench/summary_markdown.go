package bench

import (
	"fmt"
	"math"
	"strings"
	"time"
	"unicode/utf8"
)

// Part is the text between two marks of a document; see Rewrite.
type Part struct{ Name, Text string }

// Parts returns the parts of docs/benchmarks.md. A table without lines has no text.
func (r SummaryReport) Parts() []Part {
	return []Part{
		{"machine", r.origin()},
		r.table(serverTable, r.comparedHeads(), comparedCells),
		r.table(optionsTable, []string{"streamd", "of the plain load"}, shareCells),
		r.table(timesTable, []string{"streamd"}, figureCells),
		r.table(replicasTable, r.comparedHeads(), comparedCells),
		r.table(failoverTable, []string{"streamd"}, figureCells),
		r.table(growthTable, []string{"few", "many"}, figureCells),
	}
}

// Headlines returns the table of the README.
func (r SummaryReport) Headlines() string {
	var p page
	p.WriteString(wrapped(fmt.Sprintf("All servers have the same durability, and share the machine (%s, %d cores) "+
		"with the client. A ratio above 1 means that streamd is better than the best other server.%s",
		r.Machine.CPU, r.Machine.Cores, r.warnings())) + "\n")
	p.table("", "load|unit", r.comparedHeads()...)
	for _, l := range r.Lines {
		if l.Headline {
			p.row(append([]string{l.Text, l.Unit}, comparedCells(l)...)...)
		}
	}
	return p.String()
}

// origin says when, where and how the figures were measured.
func (r SummaryReport) origin() string {
	text := fmt.Sprintf("Measured on %s in %s, in %d rounds of %s: %s.", r.Began.Format(time.DateOnly),
		span(r.Took), r.Rounds, r.Measure, r.Machine.text())
	if spread := r.spread(); spread > 0 {
		text += fmt.Sprintf(" The best and the worst round of a typical figure are %.0f %% apart.", 100*spread)
	}
	return wrapped(text + r.warnings())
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

func (r SummaryReport) table(name string, heads []string, cells func(SummaryLine) []string) Part {
	var p page
	p.table("", "name|load|unit", heads...)
	for _, l := range r.Lines {
		if l.Table == name {
			p.row(append([]string{"`" + l.Name + "`", l.Text, l.Unit}, cells(l)...)...)
		}
	}
	return Part{name, p.String()}
}

func (r SummaryReport) comparedHeads() []string {
	heads := []string{"streamd"}
	for _, p := range r.Programs[1:] {
		heads = append(heads, strings.ToUpper(p.Name[:1])+p.Name[1:])
	}
	return append(heads, "ratio")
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
	return strings.Join(lines, "\n") + "\n"
}
