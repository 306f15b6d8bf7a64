package bench

import (
	"slices"
	"strings"
)

// ScaleLoad has the figures of a named load, for each program that ran it.
type ScaleLoad struct {
	Name     string        `json:"name"`
	About    string        `json:"about"`
	Programs []string      `json:"programs"` // our own first
	Figures  []ScaleFigure `json:"figures"`
	Failures []string      `json:"failures,omitempty"` // why other programs have given up
}

// ScaleFigure is one figure of a load.
type ScaleFigure struct {
	Name   string      `json:"name"`
	Unit   string      `json:"unit"`
	Bar    ScaleBar    `json:"bar,omitzero"`
	Rounds [][]float64 `json:"rounds"` // for each program, the value of each round
}

// ScaleBar limits the median of our own program. A limit of 0 is none.
type ScaleBar struct {
	Least float64 `json:"least,omitempty"`
	Most  float64 `json:"most,omitempty"`
}

// judge returns the bar in words, with a mark that shows whether value meets it.
func (b ScaleBar) judge(value float64) string {
	var limits []string
	if b.Least > 0 {
		limits = append(limits, "≥ "+figure(b.Least))
	}
	if b.Most > 0 {
		limits = append(limits, "≤ "+figure(b.Most))
	}
	switch {
	case limits == nil:
		return ""
	case b.Least > 0 && value < b.Least || b.Most > 0 && value > b.Most:
		return strings.Join(limits, ", ") + " ✗"
	}
	return strings.Join(limits, ", ") + " ✓"
}

// add records the value that a program has reached in one round.
func (l *ScaleLoad) add(program int, name, unit string, value float64, bar ScaleBar) {
	i := slices.IndexFunc(l.Figures, func(f ScaleFigure) bool { return f.Name == name && f.Unit == unit })
	if i < 0 {
		i = len(l.Figures)
		l.Figures = append(l.Figures, ScaleFigure{name, unit, bar, make([][]float64, len(l.Programs))})
	}
	l.Figures[i].Rounds[program] = append(l.Figures[i].Rounds[program], value)
}

// markdown returns a table of the medians.
func (l *ScaleLoad) markdown() string {
	var p page
	p.table("", "**"+l.Name+"**: "+l.About+"|", strings.Join(l.Programs, "|"), "target")
	for _, f := range l.Figures {
		cells, verdict := []string{f.Name, f.Unit}, ""
		for program, rounds := range f.Rounds {
			if len(rounds) == 0 {
				cells = append(cells, "–")
				continue
			}
			value := median(slices.Clone(rounds))
			cells = append(cells, figure(value))
			if program == 0 {
				verdict = f.Bar.judge(value)
			}
		}
		p.row(append(cells, verdict)...)
	}
	for _, failure := range l.Failures {
		p.say("**Failed:** %s", failure)
	}
	return p.String() + p.gap()
}
