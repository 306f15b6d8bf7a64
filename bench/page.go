package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// page renders the Markdown of any report.
type page struct {
	strings.Builder
	head string // header of a table that has no row yet
}

// say writes a paragraph.
func (p *page) say(format string, args ...any) {
	p.WriteString(p.gap() + fmt.Sprintf(format, args...) + "\n\n")
}

// gap returns the empty line that must follow a table.
func (p *page) gap() string {
	if strings.HasSuffix(p.String(), "|\n") {
		return "\n"
	}
	return ""
}

// table begins a table below an optional introduction. The text columns come first, then the
// columns of figures; "|" separates their names. A table without rows is left out.
func (p *page) table(intro, words string, figures ...string) {
	left, right := strings.Split(words, "|"), strings.Split(strings.Join(figures, "|"), "|")
	p.head = tableRow(slices.Concat(left, right)) + strings.Repeat("|---", len(left)) + strings.Repeat("|--:", len(right)) + "|\n"
	if intro != "" {
		p.head = intro + "\n\n" + p.head
	}
	p.head = p.gap() + p.head
}

func (p *page) row(cells ...string) {
	p.WriteString(p.head + tableRow(cells))
	p.head = ""
}

func tableRow(cells []string) string {
	return strings.ReplaceAll("| "+strings.Join(cells, " | ")+" |\n", "  ", " ")
}

// heading says how the rows were measured, and how many meet their bars.
func (p *page) heading(m Measured, rows outcomes) {
	p.say("Measured on %s in %s: %d rounds, %s for each run and server. %s.", m.Began.Format(time.DateOnly),
		span(m.Took), m.Rounds, m.Measure, m.Machine.text())
	if m.Only != "" {
		p.say("**Partial run: only the rows that match `%s`.**", m.Only)
	}
	if m.Quick {
		p.say(quickWarning)
	}
	text := fmt.Sprintf("**%d of %d rows meet their targets.**", rows.met, rows.met+len(rows.missed)+len(rows.failed))
	if len(rows.missed) > 0 {
		text += " Missed: " + strings.Join(rows.missed, "; ") + "."
	}
	p.say("%s", text)
	for i, name := range rows.failed {
		p.say("**%s failed**: %s", name, strings.ReplaceAll(rows.reasons[i], "\n", " "))
	}
}

const quickWarning = "**A quick run: the figures mean nothing.**"

// outcomes sorts the rows of a report by how they ended.
type outcomes struct {
	met            int
	missed, failed []string // names of rows
	reasons        []string // one for each failed row
}

func (o *outcomes) add(name, failed string, met bool) {
	switch {
	case failed != "":
		o.failed, o.reasons = append(o.failed, name), append(o.reasons, failed)
	case met:
		o.met++
	default:
		o.missed = append(o.missed, name)
	}
}

// judgedHeads names the columns of Judged.cells.
const judgedHeads = "ratio (min…max)|target"

func (j Judged) cells() string { return j.Ratio.text() + " | " + j.Text() }

// figures returns a cell for each value. A negative value is missing.
func figures(values ...float64) []string {
	cells := slices.Repeat([]string{"–"}, len(values))
	for i, value := range values {
		if value >= 0 {
			cells[i] = figure(value)
		}
	}
	return cells
}
