package filter

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/rfc3339"
)

// Matcher evaluates filters. The zero value is ready. Use one Matcher for many entries.
type Matcher struct {
	// Memo is for the entry under way, if several filters or options read it. Else it is nil.
	Memo *field.Memo

	entry       field.Entry
	grammar     field.Grammar
	left, right field.Room // for the two sides of a comparison

	memo       *field.Memo // Memo, or own
	own        field.Memo
	work       int // see TakeSteps
	arithmetic int // see Arithmetic
}

// Match reports whether an entry meets the condition of f.
func (m *Matcher) Match(f *Filter, e field.Entry) bool {
	m.entry, m.grammar, m.memo, m.arithmetic = e, f.grammar, m.Memo, 0
	if m.memo == nil {
		m.memo, m.own.Lazy = &m.own, true
		m.own.Reset()
	}
	holds := m.holds(f.root)
	m.work += nodeWork*f.nodes + field.StepBytes*m.arithmetic
	return holds
}

func (m *Matcher) holds(n *node) bool {
	switch n.kind {
	case and:
		return m.holds(n.left) && m.holds(n.right)
	case or:
		return m.holds(n.left) || m.holds(n.right)
	case not:
		return !m.holds(n.left)
	case trueValue, falseValue:
		return n.kind == trueValue
	case fieldValue:
		text, _ := m.value(n.path, &m.left)
		return len(text) > 0 && !is(text, falseValue)
	case in, notIn:
		found, ok := m.contains(n.right, n.left)
		return ok && found == (n.kind == in)
	}
	return m.compare(n)
}

// is reports whether text stands for the given one of true and false. Python writes these with a
// capital letter, and other clients as numbers.
func is(text []byte, truth kind) bool {
	if truth == trueValue {
		return string(text) == "true" || string(text) == "True" || string(text) == "1"
	}
	return string(text) == "false" || string(text) == "False" || string(text) == "0"
}

// operand is one side of a comparison. The kind of its node says which part is set: the text, the
// number or the time.
type operand struct {
	kind   kind
	text   []byte
	number decimal.Number
	time   *rfc3339.Time
}

// read evaluates n into v. It returns false if a field is missing or a calculation fails.
func (m *Matcher) read(v *operand, n *node, room *field.Room) (ok bool) {
	v.kind = n.kind
	switch {
	case n.kind == fieldValue:
		v.text, ok = m.value(n.path, room)
	case n.kind.isNumber():
		v.number, ok = m.calculate(n, room)
	default:
		v.text, v.time, ok = n.text, n.time, true
	}
	return ok
}

// compare evaluates a comparison. Only its right side can be null.
func (m *Matcher) compare(n *node) bool {
	var a, b operand
	found := m.read(&a, n.left, &m.left)
	if n.right.kind == nullValue {
		return found == (n.kind == notEqual)
	}
	if !found || !m.read(&b, n.right, &m.right) {
		return false
	}
	order, ordered := m.order(&a, &b)
	switch {
	case !ordered:
		return n.kind == notEqual
	case order < 0:
		return n.kind == less || n.kind == lessOrEqual || n.kind == notEqual
	case order > 0:
		return n.kind == greater || n.kind == greaterOrEqual || n.kind == notEqual
	}
	return n.kind == equal || n.kind == lessOrEqual || n.kind == greaterOrEqual
}

// order orders two values. ordered is false if they differ and neither is the lower one.
func (m *Matcher) order(v, other *operand) (order int, ordered bool) {
	switch {
	case v.kind == textValue || other.kind == textValue:
		return bytes.Compare(v.text, other.text), true
	case other.kind == timeValue:
		return compareTime(v.text, other.time)
	case v.kind == timeValue:
		order, ordered = compareTime(other.text, v.time)
		return -order, ordered
	case other.kind.isBool():
		return 0, is(v.text, other.kind)
	case v.kind.isBool():
		return 0, is(other.text, v.kind)
	}
	x, okX := v.asNumber()
	y, okY := other.asNumber()
	m.count(x)
	m.count(y)
	if okX && okY {
		return x.Compare(y), true
	}
	return bytes.Compare(v.text, other.text), v.kind == other.kind // two fields
}

func (v *operand) asNumber() (decimal.Number, bool) {
	if v.kind.isNumber() {
		return v.number, true
	}
	return decimal.Parse(v.text)
}

// contains evaluates `part in whole`. ok is false if a field is missing or a calculation fails.
func (m *Matcher) contains(whole, part *node) (found, ok bool) {
	var v operand
	if !m.read(&v, part, &m.left) {
		return false, false
	}
	if whole.kind == listValue {
		return m.listed(whole.list, &v), true
	}
	var all operand
	if !m.read(&all, whole, &m.right) {
		return false, false
	}
	m.work += len(all.text)
	if whole.kind == fieldValue {
		array := all.text
		if m.grammar == field.Revised {
			array = field.Unwrap(array)
		}
		found, isArray := field.AnyElement(array, func(element []byte) bool {
			order, ordered := m.order(&v, &operand{text: element})
			return ordered && order == 0
		})
		if isArray {
			return found, true
		}
	}
	return !v.kind.isNumber() && v.kind != timeValue && bytes.Contains(all.text, v.text), true
}

func (m *Matcher) listed(l *list, v *operand) (found bool) {
	for _, t := range l.times {
		if order, ordered := compareTime(v.text, t); ordered && order == 0 {
			return true
		}
	}
	if !v.kind.isNumber() {
		_, found = slices.BinarySearchFunc(l.texts, v.text, bytes.Compare)
	}
	if found || len(l.numbers) == 0 || v.kind == textValue {
		return found
	}
	n, ok := v.asNumber()
	if ok {
		_, found = slices.BinarySearchFunc(l.numbers, n, func(item, n decimal.Number) int {
			m.count(item)
			m.count(n)
			return item.Compare(n)
		})
	}
	return found
}

// calculate returns the number that n stands for. ok is false if there is none.
func (m *Matcher) calculate(n *node, room *field.Room) (result decimal.Number, ok bool) {
	switch n.kind {
	case numberValue:
		return n.number, true
	case fieldValue:
		text, _ := m.value(n.path, room)
		return decimal.Parse(text)
	}
	a, ok := m.calculate(n.left, room)
	m.count(a)
	if !ok || n.kind == negate {
		return a.Neg(), ok
	}
	b, ok := m.calculate(n.right, room)
	m.count(b)
	if !ok {
		return result, false
	}
	switch n.kind {
	case add:
		return a.Add(b), true
	case subtract:
		return a.Add(b.Neg()), true
	case multiply:
		return a.Mul(b)
	case divide:
		return a.Quo(b)
	case remainder:
		return a.Rem(b)
	}
	if result, ok = a.Pow(b); !ok || result.Steps() > 0 {
		m.arithmetic += powerSteps
	}
	return result, ok
}
