package entryfile

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

const (
	separators   = ",;\t|"
	sampleRows   = 100 // rows from which the layout is guessed
	maxTitleRows = 20

	headerAdvice = "give --header-line N, or --columns NAME,NAME,… if there is no header"
)

// likeValue matches cells that are unlikely to be column names: numbers, dates, times and mail
// addresses.
var likeValue = regexp.MustCompile(`^[-+$€£]?\d[-+\d.,:/ TZ%€]*$|^\S+@\S+\.\w+$|^\d{4}-\d\d-\d\d[ T]\d\d:`)

// likeGap matches words that stand for a missing value.
var likeGap = regexp.MustCompile(`(?i)^(#?n/?a|nan|null|nil|none|unknown|tbd|\\N|[-–?.]+)$`)

// likeRow matches a cell that another separator would split.
var likeRow = regexp.MustCompile(`\pL[,;\t|]\pL`)

// sampleRow is one of the first rows of a file.
type sampleRow struct {
	spelling
	line     int64
	cells    []string // without blanks around them; nil if the row has wrong quotes
	filled   int      // cells that are not empty
	used     int      // cells up to the last filled one
	value    int      // index of the first cell like a value, -1: none
	afterGap bool     // the row above is empty
	spaced   bool     // a blank follows each separator
}

func describe(cells *Entry) sampleRow {
	row := sampleRow{line: cells.Line, spaced: cells.Words() > 1}
	for i := range cells.Words() {
		cell := strings.TrimSpace(string(cells.Word(i)))
		row.cells = append(row.cells, cell)
		if cell != "" {
			row.filled, row.used = row.filled+1, i+1
		}
		row.spaced = row.spaced && (i == 0 || bytes.HasPrefix(cells.Word(i), []byte(" ")))
	}
	row.value = slices.IndexFunc(row.cells, likeValue.MatchString)
	return row
}

// layout is a way to read the first rows as a table.
type layout struct {
	separator byte
	rows      []sampleRow
	header    int  // index in rows
	found     bool // the header has several columns, and at least half of the rows below fit it
	misfits   int  // rows below the header that do not fit it

	shortRows  bool   // a row may lack its last cells
	rowNumbers bool   // the header lacks a cell for the first column
	remark     string // tells the user what was guessed
}

// layoutOf reads a sample with one separator. If fixed is set, the table begins with the first row.
func layoutOf(s source, separator byte, fixed bool, o *Options) layout {
	l, d := layout{separator: separator, shortRows: o.ShortRows}, dialectOf(separator, o)
	var cells Entry
	for len(l.rows) < sampleRows {
		line := s.line
		err := s.row(&cells, &d)
		if err == io.EOF {
			break
		}
		row := describe(&cells)
		if err != nil {
			row = sampleRow{line: cells.Line, value: -1}
			s.skipLine()
		}
		row.afterGap, row.spelling = row.line > line, d.last
		l.rows = append(l.rows, row)
	}
	if o.Columns == nil && l.looksLikeHeader(0) {
		l.findRowNumbers()
		l.findShortRows()
	}
	for i, header := range l.rows[:min(len(l.rows), maxTitleRows+1)] {
		below, misfits := l.rows[i+1:], 0
		for _, row := range below {
			if row.used > header.used || len(row.cells) < header.used && (!l.shortRows || len(row.cells) < 2) {
				misfits++
			}
		}
		if header.filled > 1 && 2*misfits <= len(below) && (i == 0 || !fixed && len(below) > 0) {
			l.header, l.found, l.misfits = i, true, misfits
			if !fixed {
				l.findYears()
			}
			break
		}
	}
	if o.HeaderLine > 0 && o.Columns == nil && !l.found {
		l.misfits = l.splitValues()
	}
	return l
}

// rank orders layouts, the most likely first.
func (l *layout) rank() []int {
	switch {
	case len(l.rows) == 0:
		return []int{3}
	case !l.found:
		return []int{2, -len(l.rows[0].cells), l.misfits}
	case l.rows[l.header].value >= 0:
		return []int{1, int(l.rows[l.header].line), l.misfits}
	}
	return []int{0, int(l.rows[l.header].line), l.misfits}
}

// looksLikeHeader reports whether row i has only names, and one of them stands above a value in the
// next row.
func (l *layout) looksLikeHeader(i int) bool {
	if i+1 >= len(l.rows) || l.rows[i].value >= 0 {
		return false
	}
	column := l.rows[i+1].value
	return column >= 0 && column < l.rows[i].used && l.rows[i].cells[column] != ""
}

// headsValueColumn is a stricter looksLikeHeader: that column has only values below row i, and none
// above it.
func (l *layout) headsValueColumn(i int) bool {
	if !l.looksLikeHeader(i) || i+2 >= len(l.rows) {
		return false
	}
	column := l.rows[i+1].value
	for at, row := range l.rows[l.header:] {
		if column < row.used && row.cells[column] != "" && likeValue.MatchString(row.cells[column]) != (l.header+at > i) {
			return false
		}
	}
	return !likeGap.MatchString(l.rows[i].cells[column])
}

func twoHeaders(upper, lower sampleRow) error {
	return badLine(upper.line, "this may be the header, or a title above the header in line %d: "+
		"give --header-line %d or --header-line %[1]d", lower.line, upper.line)
}

// checkAmbiguous returns an error if another row could just as well be the header, or if there may
// be no header.
func (l *layout) checkAmbiguous() error {
	header := l.rows[l.header]
	for _, title := range l.rows[:l.header] {
		if title.filled > 1 && (header.value >= 0 || !header.afterGap && !l.looksLikeHeader(l.header)) {
			return badLine(header.line, "the row has %d cells, but line %d has %d, so the header is not clear: "+
				"fix the file, allow --short-rows, or %s", header.used, title.line, title.used, headerAdvice)
		}
	}
	if header.value >= 0 {
		return badLine(header.line, "this should be the header, but %s looks like a value: %s",
			excerpt(header.cells[header.value]), headerAdvice)
	}
	for _, title := range l.rows[:l.header] {
		odd := title.cells == nil || title.used == header.used || header.spaced || likeRow.MatchString(title.cells[0])
		if odd && !header.afterGap && !l.looksLikeHeader(l.header) {
			return twoHeaders(title, header)
		}
	}
	gap := len(l.rows) > 2 && l.rows[1].afterGap && !l.rows[2].afterGap
	if header.used == 1 && (gap || strings.ContainsAny(header.cells[0], "#:`")) {
		return badLine(header.line, "%s may be a title, or the header of a single column: %s", excerpt(header.cells[0]), headerAdvice)
	}
	for i := l.header + 1; i+1 < len(l.rows) && i <= l.header+3; i++ {
		row := l.rows[i]
		apart := row.afterGap && !l.rows[i+1].afterGap || header.spaced && !row.spaced
		fuller := row.value < 0 && header.filled > 1 && row.filled > header.filled && len(row.cells) <= len(header.cells)
		likely := (apart || i == l.header+1 && (row.filled > header.filled || header.filled == 1)) && l.looksLikeHeader(i)
		switch {
		case slices.Equal(row.cells, header.cells):
		case likely || fuller || l.headsValueColumn(i) && !l.wordForValue(i):
			return twoHeaders(header, row)
		case l.headsValueColumn(i):
			l.remark = fmt.Sprintf("line %d is read as data; if it is the header, give --header-line %[1]d", row.line)
		}
	}
	return nil
}

// findLayout looks at the rows that have arrived, and waits for more only while they show no table.
func (r *Reader) findLayout(candidates string, fixed bool) (layout, error) {
	for more := true; ; more = r.fill() {
		sample := r.rest()
		if cut := bytes.LastIndexAny(sample, "\r\n"); more || r.err == nil && cut >= 0 {
			sample = sample[:cut+1]
		}
		s := sourceOf(sample, r.line)
		s.crEnd = r.crEnd - r.at
		var all []layout
		for _, separator := range []byte(candidates) {
			all = append(all, layoutOf(s, separator, fixed, &r.options))
		}
		slices.SortStableFunc(all, func(a, b layout) int { return slices.Compare(a.rank(), b.rank()) })
		best := all[0]
		below := len(best.rows) - best.header - 1
		shown := (best.found || fixed) && below > 0 || r.options.Columns != nil && below == 0
		if more && !shown && len(best.rows) <= maxTitleRows+1 {
			continue
		}
		// A comma in a title and decimal commas below it look like a table too.
		titled := len(all) > 1 && best.found && !best.looksLikeHeader(best.header) &&
			all[1].found && all[1].misfits == 0 && all[1].looksLikeHeader(all[1].header)
		if titled && best.misfits > 0 && best.rows[best.header].spaced {
			return all[1], nil
		}
		if titled || len(all) > 1 && best.found && slices.Equal(best.rank(), all[1].rank()) {
			return best, badLine(best.rows[best.header].line, "both %q and %q may separate the columns: "+
				"name one with --separator", best.separator, all[1].separator)
		}
		return best, nil
	}
}

// candidates returns the separators to try. It skips a line such as `sep=;`, which Excel
// understands.
func (r *Reader) candidates() string {
	named := r.options.Separator
	if r.has("sep=") && (r.peekAt(5) == '\r' || r.peekAt(5) == '\n') {
		named = cmp.Or(named, byte(r.peekAt(4)))
		r.skipLine()
	}
	if r.has(idColumn) && r.peekAt(len(idColumn)+1) == 's' && bytes.Contains(r.restOfLine(), []byte(timeColumn)) {
		named = cmp.Or(named, r.rest()[len(idColumn)])
	}
	if named == 0 {
		return separators
	}
	return string([]byte{named})
}
