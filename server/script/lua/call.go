package lua

import (
	"strconv"
	"unsafe"
)

// Go is a function that is written in Go. It returns how many values at the end of the stack are
// its results.
type Go func(L *State) int

// Function is a function of Lua or of Go.
type Function struct {
	Env *Table // the globals of a function of Lua; nil for one of Go

	native   Go
	code     *code
	upvalues []Value
}

// code is a compiled function.
type code struct {
	body   stmt
	params int
	slots  int
	vararg bool
	// weight stands for the Go stack that a call takes. It is 1, unless expressions nest deeply.
	weight int
}

// NewFunction returns a function of Go as a value.
func NewFunction(f Go) Value { return (&Function{native: f}).Value() }

// Value returns f as a value.
func (f *Function) Value() Value { return Value{unsafe.Pointer(f), uint64(FunctionKind)} }

// site is a position in a program, with the names that errors give to the operands there.
type site struct {
	program     string
	line        int
	left, right name
}

// name says where a value comes from, such as the local 'user'. It is empty if that is not known.
type name struct{ origin, word string }

func (s *site) where() string {
	if s == nil {
		return ""
	}
	return s.program + ":" + strconv.Itoa(s.line) + ": "
}

// call is a call under way.
type call struct {
	fn    *Function
	site  *site // nil: Go has made the call
	at    int   // slot of the first argument
	tails int   // how many tail calls have replaced the function
}

// level returns the call of the function that is n calls away from the running one. It returns nil
// if there is none, or if a tail call has replaced that function.
func (L *State) level(n int) *call {
	for i := len(L.calls) - 1; i >= 0 && n >= 0; i-- {
		if n == 0 {
			return &L.calls[i]
		}
		n -= 1 + L.calls[i].tails
	}
	return nil
}

// Where returns the beginning of a message about the function that is n calls away: its program and
// its line. It is empty for a function of Go.
func (L *State) Where(n int) string {
	if c := L.level(n - 1); c != nil && c.tails == 0 {
		return c.site.where()
	}
	return ""
}

// FunctionAt returns the function that is n calls away from the running one, nil if there is none.
func (L *State) FunctionAt(n int) *Function {
	if c := L.level(n); c != nil {
		return c.fn
	}
	return nil
}

// CalledAs returns the name by which the program has called the running function. method is true
// if it was called with a colon.
func (L *State) CalledAs() (word string, method bool) {
	if at := L.level(0).site; at != nil && at.left.origin != "" {
		return at.left.word, at.left.origin == "method"
	}
	return "?", false
}

// Call calls f with the last n values of the stack, and replaces them by the results.
func (L *State) Call(f Value, n int) { L.call(f, L.top-n, nil) }

// Apply calls f, and returns its first result.
func (L *State) Apply(f Value, args ...Value) Value { return L.apply(nil, f, args...) }

func (L *State) apply(from *site, f Value, args ...Value) Value {
	at := L.top
	for _, v := range args {
		L.Push(v)
	}
	L.call(f, at, from)
	return L.first(at)
}

// first removes the values from a slot on, and returns the first.
func (L *State) first(at int) (v Value) {
	if L.top > at {
		v, L.top = L.stack[at], at
	}
	return v
}

// call calls a value with the values from the slot `at` on, and leaves the results there.
func (L *State) call(callee Value, at int, from *site) {
	f := callee.AsFunction()
	if f == nil {
		f = L.callable(callee, at, from)
	}
	base, fn, depth := L.base, L.fn, L.depth
	L.calls = append(L.calls, call{fn: f, site: from, at: at})
	var results int
	if f.native != nil {
		L.enter(1)
		L.base = at
		n := f.native(L)
		results = L.top - n
	} else {
		results = L.run(f, at)
	}
	if n := L.top - results; n == 1 {
		L.stack[at], L.top = L.stack[results], at+1
	} else {
		L.top = at + copy(L.stack[at:], L.stack[results:L.top])
	}
	L.base, L.fn, L.depth, L.calls = base, fn, depth, L.calls[:len(L.calls)-1]
}

func (L *State) enter(weight int) {
	L.depth += weight
	if L.depth > maxDepth || L.Alert.Load() {
		L.refuse()
	}
}

func (L *State) refuse() {
	L.Poll()
	if L.depth > maxDepth {
		L.Fail("stack overflow")
	}
}

// run runs a function of Lua, and returns where its results begin.
func (L *State) run(f *Function, at int) (results int) {
	for depth := L.depth; ; f, L.depth = L.tail, depth {
		c := f.code
		L.enter(c.weight)
		L.base = at
		L.fn = f
		if L.top < at+c.params {
			L.cut(at + c.params)
		}
		if c.vararg { // the further arguments stay below the frame
			L.base = L.top
		}
		L.top = L.base + c.slots
		if L.top >= len(L.stack) {
			L.grow(L.top)
		}
		if c.vararg {
			copy(L.stack[L.base:], L.stack[at:at+c.params])
		}
		switch c.body(L) {
		case returned:
			return L.results
		case tailCalled:
			L.top = at + copy(L.stack[at:], L.stack[L.results:L.top])
			last := &L.calls[len(L.calls)-1]
			last.fn, last.tails = L.tail, last.tails+1
		default:
			return L.top
		}
	}
}

// varargs returns the values of `...` in the running function.
func (L *State) varargs() []Value {
	return L.stack[L.calls[len(L.calls)-1].at+L.fn.code.params : L.base]
}

// callable returns the metamethod that is called in place of v, and makes v its first argument.
func (L *State) callable(v Value, at int, from *site) *Function {
	f := L.Metamethod(v, "__call").AsFunction()
	if f == nil {
		L.blame(from, "call", v, false)
	}
	L.Push(Nil)
	copy(L.stack[at+1:L.top], L.stack[at:])
	L.stack[at] = v
	return f
}

// Next and NextIndex are the iterators of pairs and ipairs. A loop that gets one of them walks
// over its table without calls.
var Next, NextIndex Value

func init() {
	Next = NewFunction(func(L *State) int {
		t := L.CheckTable(1)
		at, ok := t.after(L.Get(2))
		if !ok {
			L.Throw(String("invalid key to 'next'"))
		}
		key, value, _ := t.Step(at)
		L.Push(key)
		if key.IsNil() {
			return 1
		}
		L.Push(value)
		return 2
	})
	NextIndex = NewFunction(func(L *State) int {
		i := L.CheckInt(2) + 1
		v := L.CheckTable(1).At(i)
		if v.IsNil() {
			return 0
		}
		L.Push(Number(i))
		L.Push(v)
		return 2
	})
}
