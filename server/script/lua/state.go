package lua

import (
	"fmt"
	"slices"
	"sync/atomic"
)

// State runs programs, one at a time. A function in Go finds its arguments on the stack, and pushes
// its results.
type State struct {
	// Globals is the environment of the programs that Compile returns.
	Globals *Table
	// Strings is the metatable of all strings.
	Strings *Table
	// Main is the name of the program whose line an Error has.
	Main string
	// MaxString bounds the length of the strings that the operator .. makes.
	MaxString int
	// Any goroutine may set Alert. The running program then calls Interrupt at its next loop or
	// call, and ends if that returns an error.
	Alert     *atomic.Bool
	Interrupt func() error
	// Allocate reports whether there is memory for a large table or string. If not, it has set Alert.
	Allocate          func(bytes int) bool
	unasked, lastSize int // see Count

	stack []Value // its length is the most that was used
	base  int     // slot 0 of the running function
	top   int     // first free slot
	fn    *Function
	calls []call
	depth int // sum of the weights of calls

	results int       // where the values of the last return statement begin
	tail    *Function // function of the last tail call
	held    Value     // see compiler.operands
	thrown  *Error    // the error that is on its way to Try
	arena   arena
}

// Limits of the stack.
const (
	maxSlots   = 1 << 20
	maxDepth   = 20_000
	firstSlots = 32
	keptSlots  = 4096
)

// New returns a State. Values that are made before Open last for ever.
func New() *State {
	return &State{stack: make([]Value, firstSlots, keptSlots), Alert: new(atomic.Bool), Strings: &Table{}, MaxString: 1 << 29}
}

// Open ends the setup of libraries. From now on values last until Reset.
func (L *State) Open() { L.arena = newArena() }

// Reset frees the values of the last run.
func (L *State) Reset() {
	if cap(L.stack) > keptSlots {
		L.stack, L.calls = make([]Value, firstSlots, keptSlots), nil
	}
	clear(L.stack)
	L.stack, L.calls, L.base, L.top, L.depth = L.stack[:firstSlots], L.calls[:0], 0, 0, 0
	L.fn, L.tail, L.held, L.thrown = nil, nil, Nil, nil
	L.arena.reset()
}

// grow makes the stack have more than n slots.
func (L *State) grow(n int) {
	if n >= maxSlots {
		L.Fail("stack overflow")
	}
	L.stack = slices.Grow(L.stack, n+firstSlots-len(L.stack))[:n+firstSlots]
}

// Push appends a value to the stack.
func (L *State) Push(v Value) {
	if L.top == len(L.stack) {
		L.grow(L.top)
	}
	L.stack[L.top] = v
	L.top++
}

// Pop removes the last value of the stack and returns it.
func (L *State) Pop() Value {
	L.top--
	return L.stack[L.top]
}

// Top returns how many values the running function has on the stack.
func (L *State) Top() int { return L.top - L.base }

// SetTop cuts the stack of the running function to n values, or fills it up with nils.
func (L *State) SetTop(n int) { L.cut(L.base + n) }

func (L *State) cut(top int) {
	for L.top < top {
		L.Push(Nil)
	}
	L.top = top
}

// Get returns the n-th value of the running function, from 1 on, or nil.
func (L *State) Get(n int) Value {
	if at := L.base + n - 1; at < L.top {
		return L.stack[at]
	}
	return Nil
}

// Replace sets the n-th value of the running function.
func (L *State) Replace(n int, v Value) { L.stack[L.base+n-1] = v }

// Error is the failure of a program.
type Error struct {
	Value Value // what the program has passed to `error`, or a message
	Line  int   // innermost line of the program State.Main; 0 if that was not running
	Final bool  // the program cannot catch the error
}

// Throw ends the running function with an error.
func (L *State) Throw(v Value) { panic(L.errorAt(nil, v)) }

func (L *State) errorAt(at *site, v Value) *Error {
	L.thrown = &Error{Value: v}
	for i := len(L.calls); i > 0 && (at == nil || at.program != L.Main); i-- {
		at = L.calls[i-1].site
	}
	if at != nil && at.program == L.Main {
		L.thrown.Line = at.line
	}
	return L.thrown
}

// Fail is Throw with a message that begins with the position of the running function's call.
func (L *State) Fail(format string, args ...any) {
	L.Throw(String(L.Where(1) + fmt.Sprintf(format, args...)))
}

// failAt is Fail for an operation of a program. at is nil for an operation of a function in Go.
func (L *State) failAt(at *site, format string, args ...any) {
	panic(L.errorAt(at, String(at.where()+fmt.Sprintf(format, args...))))
}

// Poll ends the program if Interrupt asks for that. A function in Go that takes long calls it now
// and then.
func (L *State) Poll() { L.poll(nil) }

func (L *State) poll(at *site) {
	if L.Alert.Load() {
		L.interrupt(at)
	}
}

//go:noinline
func (L *State) interrupt(at *site) {
	if err := L.Interrupt(); err != nil {
		e := L.errorAt(at, String(err.Error()))
		e.Final = true
		panic(e)
	}
}

// Try calls do, and returns the error that has ended it, if any. The stack then has `keep` values.
func (L *State) Try(keep int, do func()) (err *Error) {
	base, fn, calls, depth := L.base, L.fn, len(L.calls), L.depth
	defer func() {
		// Other panics pass untouched: to recover and repeat them would take quadratic time.
		if L.thrown == nil || L.thrown.Final && calls > 0 {
			return
		}
		err, L.thrown = recover().(*Error), nil
		L.base, L.top, L.fn, L.calls, L.depth = base, base+keep, fn, L.calls[:calls], depth
	}()
	do()
	return nil
}
