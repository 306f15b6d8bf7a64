package filter

import (
	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
)

// A Matcher measures its work in units of the time that it takes to parse one byte of JSON.
const (
	nodeWork = 8  // evaluating a node
	readWork = 24 // finding a field
)

// powerSteps is the cost of the multiplications for a power that has many digits.
const powerSteps = 16

// TakeSteps returns the work of m and its Memo since the last call, in the steps of package budget.
func (m *Matcher) TakeSteps() (steps int) {
	steps, m.work = m.work/field.StepBytes+m.own.TakeSteps(), m.work%field.StepBytes
	if m.Memo != nil {
		steps += m.Memo.TakeSteps()
	}
	return steps
}

// Arithmetic returns the steps that the last Match spent on numbers with many digits. Filter.Steps
// leaves them out. The result decides how far an op gets, so it must never change.
func (m *Matcher) Arithmetic() int { return m.arithmetic }

// count notes the cost of using or making a number.
func (m *Matcher) count(n decimal.Number) { m.arithmetic += n.Steps() }

// value returns the value of a path in the entry under way.
func (m *Matcher) value(p field.Path, room *field.Room) (text []byte, ok bool) {
	text, ok = m.memo.Of(p, m.entry, room)
	m.work += readWork
	return text, ok
}
