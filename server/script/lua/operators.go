package lua

import (
	"math"

	"github.com/streamd/streamd/server/internal/cmath"
)

// The closures of a program handle the usual operands themselves, and call these methods for all
// others.

// Messages that libraries use too.
const (
	ReadOnly = "Attempt to modify a readonly table"
	TooLarge = "resulting string too large"
)

// Metatable returns the metatable of v, nil if it has none.
func (L *State) Metatable(v Value) *Table {
	switch v.Kind() {
	case TableKind:
		return v.AsTable().Meta
	case StringKind:
		return L.Strings
	}
	return nil
}

// Metamethod returns a field of the metatable of v.
func (L *State) Metamethod(v Value, event string) Value {
	if meta := L.Metatable(v); meta != nil {
		return meta.Field(event)
	}
	return Nil
}

// blame fails because an operation is not possible with v, the left or the right operand.
func (L *State) blame(at *site, operation string, v Value, right bool) {
	var n name
	if at != nil && right {
		n = at.right
	} else if at != nil {
		n = at.left
	}
	if n.origin == "" {
		L.failAt(at, "attempt to %s a %s value", operation, v.Kind())
	}
	L.failAt(at, "attempt to %s %s '%s' (a %s value)", operation, n.origin, n.word, v.Kind())
}

// unnamed returns the site for values that metatables have led to.
func (s *site) unnamed() *site {
	if s == nil {
		return nil
	}
	return &site{program: s.program, line: s.line}
}

// maxIndexChain bounds how many metatables an index is passed on to.
const maxIndexChain = 100

// Index returns v[key].
func (L *State) Index(v, key Value) Value { return L.index(nil, v, key) }

func (L *State) index(at *site, v, key Value) Value {
	for i := range maxIndexChain {
		t := v.AsTable()
		if t != nil {
			if found := t.Get(key); !found.IsNil() || t.Meta == nil {
				return found
			}
		}
		switch handler := L.Metamethod(v, "__index"); {
		case handler.is(FunctionKind):
			return L.apply(at, handler, v, key)
		case !handler.IsNil():
			v = handler
		case t != nil:
			return Nil
		case i > 0:
			L.blame(at.unnamed(), "index", v, false)
		default:
			L.blame(at, "index", v, false)
		}
	}
	L.failAt(at, "loop in gettable")
	return Nil
}

// assign carries out v[key] = value.
func (L *State) assign(at *site, v, key, value Value) {
	for i := range maxIndexChain {
		t, handler := v.AsTable(), Nil
		if t == nil || t.Meta != nil && t.Get(key).IsNil() {
			handler = L.Metamethod(v, "__newindex")
		}
		if t != nil {
			L.checkKey(at, key)
		}
		switch {
		case handler.is(FunctionKind):
			L.apply(at, handler, v, key, value)
			return
		case !handler.IsNil():
			v = handler
		case t != nil && t.Locked:
			L.failAt(at, ReadOnly)
		case t != nil:
			L.Set(t, key, value)
			return
		case i > 0:
			L.blame(at.unnamed(), "index", v, false)
		default:
			L.blame(at, "index", v, false)
		}
	}
	L.failAt(at, "loop in settable")
}

// CheckKey fails if a value cannot be a key.
func (L *State) CheckKey(key Value) { L.checkKey(nil, key) }

func (L *State) checkKey(at *site, key Value) {
	if key.IsNil() {
		L.failAt(at, "table index is nil")
	}
	if key.isNumber() && math.IsNaN(key.float()) {
		L.failAt(at, "table index is NaN")
	}
}

func modulo(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

// calculations has the metamethod and the function of each arithmetic operator.
var calculations = map[string]*calculation{
	"+":     {"__add", func(a, b float64) float64 { return a + b }},
	"-":     {"__sub", func(a, b float64) float64 { return a - b }},
	"*":     {"__mul", func(a, b float64) float64 { return a * b }},
	"/":     {"__div", func(a, b float64) float64 { return a / b }},
	"%":     {"__mod", modulo},
	"^":     {"__pow", cmath.Pow},
	"minus": {"__unm", func(a, _ float64) float64 { return -a }},
}

type calculation struct {
	event string
	of    func(a, b float64) float64
}

func (L *State) calculate(at *site, op *calculation, a, b Value) Value {
	x, okA := a.ToNumber()
	y, okB := b.ToNumber()
	if okA && okB {
		return number(op.of(x, y))
	}
	handler := L.either(a, b, op.event)
	if handler.IsNil() && okA {
		L.blame(at, "perform arithmetic on", b, true)
	} else if handler.IsNil() {
		L.blame(at, "perform arithmetic on", a, false)
	}
	return L.apply(at.unnamed(), handler, a, b)
}

// either returns the metamethod of a, or else of b.
func (L *State) either(a, b Value, event string) Value {
	if handler := L.Metamethod(a, event); !handler.IsNil() {
		return handler
	}
	return L.Metamethod(b, event)
}

// shared returns the metamethod that a and b both have.
func (L *State) shared(a, b Value, event string) Value {
	if handler := L.Metamethod(a, event); RawEqual(handler, L.Metamethod(b, event)) {
		return handler
	}
	return Nil
}

func (L *State) equal(at *site, a, b Value) bool {
	if RawEqual(a, b) {
		return true
	}
	if t := a.AsTable(); t == nil || t.Meta == nil || !b.is(TableKind) {
		return false
	}
	handler := L.shared(a, b, "__eq")
	return !handler.IsNil() && L.apply(at, handler, a, b).IsTrue()
}

// Less returns a < b.
func (L *State) Less(a, b Value) bool { return L.less(nil, a, b, false) }

// less returns a < b, or a <= b.
func (L *State) less(at *site, a, b Value, orEqual bool) bool {
	switch kind := a.Kind(); {
	case kind != b.Kind():
		L.failAt(at, "attempt to compare %s with %s", kind, b.Kind())
	case kind == NumberKind:
		return a.float() < b.float() || orEqual && a.float() == b.float()
	case kind == StringKind:
		return a.text() < b.text() || orEqual && a.text() == b.text()
	}
	if handler := L.shared(a, b, "__le"); orEqual && !handler.IsNil() {
		return L.apply(at, handler, a, b).IsTrue()
	}
	handler := L.shared(a, b, "__lt")
	if handler.IsNil() {
		L.failAt(at, "attempt to compare two %s values", a.Kind())
	}
	if orEqual {
		return !L.apply(at, handler, b, a).IsTrue()
	}
	return L.apply(at, handler, a, b).IsTrue()
}

func (v Value) isText() bool { return v.isNumber() || Kind(v.bits) == StringKind }

// concatenate joins the values from a slot on, from right to left, and removes them. sites has the
// site of each operator.
func (L *State) concatenate(sites []*site, at int) Value {
	for L.top-at > 1 {
		from := L.top
		for from > at && L.stack[from-1].isText() {
			from--
		}
		if L.top-from > 1 {
			L.stack[from], L.top = L.join(sites[0], L.stack[from:L.top]), from+1
			continue
		}
		b, a := L.Pop(), L.Pop()
		handler, here := L.either(a, b, "__concat"), sites[L.top-at]
		if handler.IsNil() && a.isText() {
			L.blame(here, "concatenate", b, true)
		} else if handler.IsNil() {
			L.blame(here, "concatenate", a, false)
		}
		L.Push(L.apply(here.unnamed(), handler, a, b))
	}
	return L.Pop()
}

// join joins strings and numbers. It may change parts.
func (L *State) join(at *site, parts []Value) Value {
	size := 0
	for i := range parts {
		if parts[i].isNumber() {
			parts[i] = L.Format(parts[i].float())
		}
		size += len(parts[i].text())
	}
	if L.TooLong(size) {
		L.failAt(at, TooLarge)
	}
	L.poll(at) // a few lines can make gigabytes
	b := L.arena.bytes.take(size)[:0]
	for _, part := range parts {
		b = append(b, part.text()...)
	}
	return Bytes(b)
}
