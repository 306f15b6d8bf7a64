package entryfile

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// This file recognizes common tables that break the rule of one row of names above rows of the same
// length. Each such guess gets a remark.

var (
	likeYear  = regexp.MustCompile(`^(19|20)\d\d$`)
	likeTitle = regexp.MustCompile(`(?i)^#|:$|\b(report|export(ed)?|generated|sheet|bericht)\b`)
	// likeMeasure matches the usual names of columns with numbers or dates.
	likeMeasure = regexp.MustCompile(`(?i)(\b|_)(id|no|nr|number|price|cost|amount|total|sum|count|qty|quantity|value|` +
		`score|age|sales|revenue|date|time|year|e?mail|preis|betrag|menge|datum)(\b|_)`)
)

// wordForValue reports whether row i, for which headsValueColumn is true, is more likely data with
// a word such as "free" in place of a number. That is the case if the columns of values have only
// this one word below the header.
func (l *layout) wordForValue(i int) bool {
	word := l.rows[i].cells[l.rows[i+1].value]
	for column, below := range l.rows[i+1].cells {
		for _, row := range l.rows[l.header+1 : i+1] {
			if column < row.used && likeValue.MatchString(below) {
				if cell := row.cells[column]; cell != word && cell != "" && !likeGap.MatchString(cell) {
					return false
				}
			}
		}
	}
	return !likeMeasure.MatchString(word) && !slices.ContainsFunc(l.rows[l.header].cells, likeTitle.MatchString)
}

// findYears takes three or more successive years at the end of the header for names.
func (l *layout) findYears() {
	header := &l.rows[l.header]
	at := header.value
	if at < 1 || header.used-at < 3 || !likeYear.MatchString(header.cells[at]) {
		return
	}
	first, _ := strconv.Atoi(header.cells[at])
	for i, cell := range header.cells[at:header.used] {
		if cell != strconv.Itoa(first+i) {
			return
		}
	}
	if slices.ContainsFunc(l.rows[l.header+1:], func(row sampleRow) bool {
		return at < row.used && likeValue.MatchString(row.cells[at]) && !likeYear.MatchString(row.cells[at])
	}) {
		header.value, l.remark = -1, fmt.Sprintf("the years in line %d are read as names of columns", header.line)
	}
}

// findRowNumbers recognizes R's write.table, whose rows begin with "1", "2" and so on. The quotes
// rule out that the extra cell comes from a decimal comma.
func (l *layout) findRowNumbers() {
	header := &l.rows[0]
	for i, row := range l.rows[1:] {
		if !row.quoted || row.used != len(header.cells)+1 || row.cells[0] != strconv.Itoa(i+1) {
			return
		}
	}
	header.cells, header.used = slices.Insert(header.cells, 0, ""), header.used+1
	l.rowNumbers, l.remark = true, "the row numbers have no name in the header, and become column1"
}

// findShortRows allows short rows if they are the majority, and a full row confirms the header. A
// few short rows are more likely damage.
func (l *layout) findShortRows() {
	width, short, full := l.rows[0].used, 0, 0
	for _, row := range l.rows[1:] {
		switch {
		case row.used > width || len(row.cells) < 2:
			return
		case len(row.cells) < width:
			short++
		case row.value < 0:
			return // it may be the header below a long title
		default:
			full++
		}
	}
	if !l.shortRows && full > 0 && short > full {
		l.shortRows, l.remark = true, "most rows end early, so their entries lack the last fields"
	}
}

// padsNumbers reports whether a blank follows each separator of the rows, also before a number.
func padsNumbers(rows []sampleRow) (found bool) {
	for _, row := range rows {
		if row.tight || len(row.cells) < 2 {
			return false
		}
		found = found || slices.ContainsFunc(row.cells[1:], likeValue.MatchString)
	}
	return found
}
