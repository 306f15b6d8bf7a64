package entryfile

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
)

// notation is a way to write numbers with groups of digits.
type notation struct {
	flag, example string
	point         rune
	*regexp.Regexp
}

var notations = [...]notation{
	{"--decimal-point", "1,234.50", '.',
		regexp.MustCompile(`^[-+]?(\d+|[1-9]\d{0,2}(,\d\d)*([,'’ \x{a0}\x{202f}]\d{3})+)(\.\d+)?$`)},
	{"--decimal-comma", "1.234,50", ',',
		regexp.MustCompile(`^[-+]?(\d+|[1-9]\d{0,2}([. \x{a0}\x{202f}]\d{3})+)(,\d+)?$`)},
}

// plain converts a number to the form that filters and totals read: no digit groups, and a decimal
// point.
func (n *notation) plain(number []byte) []byte {
	return bytes.Map(func(r rune) rune {
		switch {
		case r == n.point:
			return '.'
		case r == '-' || r >= '0' && r <= '9':
			return r
		}
		return -1
	}, number)
}

// setNotations marks the columns that the user has named.
func (r *csvReader) setNotations() error {
	for n, names := range [len(notations)][]string{r.options.DecimalPoint, r.options.DecimalComma} {
		for _, name := range names {
			found := false
			for i := range r.columns {
				if string(r.columns[i].name) == name {
					r.columns[i].notation, found = &notations[n], true
				}
			}
			if !found {
				return fmt.Errorf("%s names %q, but there is no such column", notations[n].flag, name)
			}
		}
	}
	return nil
}

// remarkOnNumber adds a remark that lists the possible meanings of a value with a comma.
func (r *csvReader) remarkOnNumber(c *column, value []byte) {
	var readings []string
	for _, n := range notations {
		if n.Match(value) {
			readings = append(readings, fmt.Sprintf("%s %q stores %s", n.flag, c.name, n.plain(value)))
		}
	}
	c.remarked = readings != nil
	if c.remarked {
		r.remark("%s in line %d stays as it is, so filters and totals see no number: %s",
			value, r.cells.Line, strings.Join(readings, ", "))
	}
}
