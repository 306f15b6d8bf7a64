package entryfile

import (
	"regexp"
	"slices"
	"strings"
)

// A single column whose values contain a separator has the same shape as a table below a title:
//
//	name       Staff
//	Doe,Jo     name,city
//	Lee,Al     Ann,Bonn
//
// Only the words tell them apart.

var (
	// likeLabel matches the usual names of columns with text, alone or after one word.
	likeLabel = regexp.MustCompile(`(?i)^(\pL+[ _-])?(\pL*name|title|address|street|city|town|country|state|region|` +
		`location|place|route|path|url|tag|label|keyword|categor(y|ie)|genre|type|kind|status|colou?r|size|role|skill|` +
		`language|note|comment|description|message|text|subject|author|(customer|user|person|contact|product|item|` +
		`company|department|team|code|key|phone|e?mail|id|ort|stadt|adresse|nom|nombre)$)(e?s)?$`)
	likeIdentifier = regexp.MustCompile(`^\p{Ll}[\pL_]*$`)
)

// headerIsEvident reports whether the header stands out by its form: by quotes, by an empty row or
// empty cells above it, or by values below it.
func (l *layout) headerIsEvident() bool {
	if l.rows[l.header].quoted || l.looksLikeHeader(l.header) {
		return true
	}
	for i, title := range l.rows[:l.header] {
		if len(title.cells) != 1 || l.rows[i+1].afterGap {
			return true
		}
	}
	return false
}

// headerHasNames reports whether a third of the header's cells are usual names, or are in lower
// case above a column that never is.
func (l *layout) headerHasNames() bool {
	header := l.rows[l.header]
	names := 0
	for i, cell := range header.cells {
		alike := func(row sampleRow) bool {
			return i < row.used && row.cells[i] != "" && strings.ToLower(row.cells[i]) == row.cells[i]
		}
		if likeLabel.MatchString(cell) || strings.Count(cell, " ") < 2 && likeMeasure.MatchString(cell) ||
			likeIdentifier.MatchString(cell) && !slices.ContainsFunc(l.rows[l.header+1:], alike) {
			names++
		}
	}
	return 3*names >= header.filled
}

// headerRecurs reports whether a cell of the header is also a value.
func (l *layout) headerRecurs() bool {
	header := l.rows[l.header].cells
	names := map[string]bool{}
	for _, cell := range header {
		names[cell] = cell != ""
	}
	return slices.ContainsFunc(l.rows[l.header+1:], func(row sampleRow) bool {
		return !slices.Equal(row.cells, header) && slices.ContainsFunc(row.cells, func(c string) bool { return names[c] })
	})
}

// checkSingleColumn returns an error if the words speak for a single column. If they speak for
// neither reading, the table wins, and a remark names the flag for the other.
func (r *Reader) checkSingleColumn(l *layout) error {
	if !l.found || l.headerIsEvident() {
		return nil
	}
	first, header := l.rows[0], l.rows[l.header]
	named := l.headerHasNames()
	if l.header == 0 {
		capitalized := !slices.ContainsFunc(header.cells, likeIdentifier.MatchString)
		if !named && (header.spaced && capitalized || l.headerRecurs()) {
			r.remark("line %d is read as the header; if it is data, give --columns NAME,NAME,…, "+
				"or --field NAME to store each line whole", header.line)
		}
		return nil
	}
	title := first.cells[0]
	labelled := likeLabel.MatchString(title) || likeIdentifier.MatchString(title)
	recurs := l.headerRecurs()
	switch {
	case likeTitle.MatchString(title):
	case labelled && recurs, !named && (labelled || recurs):
		return badLine(first.line, "%s may be the header of a single column with %q in its values, or a title above "+
			"the header in line %d: give --header-line %d or --header-line %[3]d",
			excerpt(title), l.separator, header.line, first.line)
	case !named:
		r.remark("if %s is the header of a single column, give --header-line %d", excerpt(title), first.line)
	}
	return nil
}

// splitValues returns the number of rows with several cells below a header with only one.
func (l *layout) splitValues() (rows int) {
	for _, row := range l.rows {
		if len(l.rows[0].cells) == 1 && row.used > 1 {
			rows++
		}
	}
	return rows
}
