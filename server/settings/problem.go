package settings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/textfile"
)

// problem is one error in a configuration.
type problem struct {
	place
	err error
}

// maxProblems limits how many errors are listed. A file with more errors is probably not a
// configuration file.
const maxProblems = 30

func (l *loader) problem(where string, err error) {
	l.problems = append(l.problems, problem{place{l.order, where}, err})
}

// err returns all problems in the order of the configuration, nil if there are none.
func (l *loader) err() error {
	if len(l.problems) == 0 {
		return nil
	}
	slices.SortStableFunc(l.problems, func(a, b problem) int { return cmp.Compare(a.order, b.order) })
	var list problemList
	for _, p := range l.problems {
		list = append(list, &textfile.PlaceError{Place: p.where, Err: fmt.Errorf("%s: %w", p.where, p.err)})
	}
	return list
}

// problemList is the error for a configuration with problems.
type problemList []error

func (list problemList) Error() string {
	if len(list) == 1 {
		return list[0].Error()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%d problems in the configuration:", len(list))
	for i, err := range list {
		if i == maxProblems {
			fmt.Fprintf(&b, "\n  and %d more", len(list)-i)
			break
		}
		b.WriteString("\n  " + err.Error())
	}
	return b.String()
}

func (list problemList) Unwrap() []error { return list }

// Nearest returns the name that word is most likely a misspelling of, "" if it resembles none.
func Nearest(word string, names []string) string {
	best, least := "", 2+len(word)/4 // a longer word may have more errors
	if len(word) > maxLabel {
		return ""
	}
	for _, name := range names {
		if d := distance(word, name); d < least {
			best, least = name, d
		}
	}
	return best
}

// distance returns how many letters have to be inserted, deleted, replaced or swapped with their
// neighbour to turn a into b.
func distance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			row[j+1] = min(last[j]+cost, last[j+1]+1, row[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
