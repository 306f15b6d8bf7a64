package lua

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// The compiler makes two passes with the same code. The first finds out how each variable is used,
// and its closures are thrown away.
//
// If the globals are locked, and a program has no way to change its environment, the second pass
// treats globals and the fields of libraries as constants. It does the same with variables that are
// initialized with a constant and never assigned, and with functions that the program defines once
// and that use no other outer variables. Job libraries define dozens of functions in each run, and
// call few.
type compiler struct {
	L       *State
	program string
	usages  []*usage // in the order of the declarations
	second  bool
	dynamic bool // globals and functions cannot be treated as constants

	function *function
	visible  map[string][]*variable
	declared int
	labels   int
	nesting  int  // depth in all open functions together
	long     bool // the text has more than longText bytes
}

// environmentNames are the globals through which a program can reach setfenv.
var environmentNames = []string{"setfenv", "getfenv", "_G", "load", "loadstring"}

// compileError is the panic of the compiler.
type compileError struct{ error }

func (c *compiler) fail(line int, problem string) {
	panic(compileError{fmt.Errorf("%s:%d: %s", c.program, line, problem)})
}

// Program is a compiled text.
type Program struct{ code *code }

// Compile compiles a text that errors shall call name. If once is true, each run calls the program
// one time, with State.Globals as its environment. Otherwise the program refers to nothing in L,
// and several States may run it at the same time.
func (L *State) Compile(text, name string, once bool) (p Program, err error) {
	defer func() {
		reason := recover()
		if e, ok := reason.(compileError); ok {
			err = e.error
		} else if reason != nil { // a defect of the parser, which has changed nothing here
			err = fmt.Errorf("%s: %v", name, reason)
		}
	}()
	chunk, err := parseText(text, name)
	if err != nil {
		return p, err
	}
	c := compiler{L: L, program: name, dynamic: !once || !L.Globals.Locked, visible: map[string][]*variable{}}
	main := &ast.FunctionExpr{ParList: &ast.ParList{HasVargs: true}, Stmts: chunk}
	c.long = len(text) > longText
	c.compileFunction(main, false)
	c.second, c.dynamic, c.declared, c.labels = true, c.dynamic || c.labels > 0, 0, 0
	return Program{&c.compileFunction(main, false).code}, nil
}

// Function returns the function that runs p with the globals env.
func (p Program) Function(env *Table) *Function { return &Function{code: p.code, Env: env} }

// syntaxError says where a text is no Lua, in Lua's own words where there are some.
func syntaxError(text, name string, err error) error {
	var syntax *parse.Error
	if !errors.As(err, &syntax) {
		return err
	}
	line, near := syntax.Pos.Line, syntax.Token
	if line == parse.EOF {
		line, near = 1+strings.Count(text, "\n"), "<eof>"
	}
	return fmt.Errorf("%s:%d: %s near '%s'", name, line, strings.Replace(syntax.Message, "syntax error", "unexpected symbol", 1), near)
}

// binds reports whether this pass may treat globals and variables as constants.
func (c *compiler) binds() bool { return c.second && !c.dynamic }

func (c *compiler) site(at ast.PositionHolder, left, right name) *site {
	return &site{c.program, at.Line(), left, right}
}

// nestingPerWeight is how many levels of closures take as much Go stack as a call.
const nestingPerWeight = 16

// The length of a text bounds the Go stack that the compiler needs. For texts longer than longText,
// maxNesting bounds it.
const (
	longText   = 256 << 10
	maxNesting = 1 << 14
)

// nest notes that the compiler goes one level deeper, or comes back.
func (c *compiler) nest(by int) {
	f := c.function
	f.nesting += by
	c.nesting += by
	if c.long && c.nesting > maxNesting {
		c.fail(1, "chunk has too many syntax levels")
	}
	f.weight = max(f.weight, 1+f.nesting/nestingPerWeight)
}

// compileFunction compiles a function. A method has `self` as its first parameter.
func (c *compiler) compileFunction(e *ast.FunctionExpr, method bool) *function {
	f := &function{outer: c.function, code: code{vararg: e.ParList.HasVargs, weight: 1}}
	c.function = f
	c.openBlock()
	words := e.ParList.Names
	if method {
		words = slices.Concat([]string{"self"}, words)
	}
	f.params = len(words)
	first := c.declareAll(words)
	if f.vararg && f.outer != nil {
		first = append(first, c.legacyArguments()...)
	}
	f.body = sequence(append(first, c.statements(e.Stmts, true)...))
	c.closeBlock()
	c.function = f.outer
	return f
}

// declareAll declares variables whose values will be in their slots. It returns the statements that
// put the shared ones into cells.
func (c *compiler) declareAll(words []string) (boxing []stmt) {
	for _, word := range words {
		if v := c.declare(word); v.inCell() {
			boxing = append(boxing, initialize(v, inSlot(v.slot)))
		}
	}
	return boxing
}

// legacyArguments declares `arg`, which Lua 5.1 has from 5.0: a table of the further arguments, in
// a function that does not use `...`.
func (c *compiler) legacyArguments() []stmt {
	f, v := c.function, c.declare("arg")
	if !v.read && !v.captured {
		return nil
	}
	return []stmt{initialize(v, computed(func(L *State) Value {
		if f.dots {
			return Nil
		}
		t := L.NewTable(len(L.varargs()), 1)
		L.SetField(t, "n", Number(copy(t.list, L.varargs())))
		return t.Value()
	}))}
}

// closure compiles an expression that makes a function. self is the variable of `local function`,
// else nil.
func (c *compiler) closure(e *ast.FunctionExpr, method bool, self *variable) operand {
	f, outer := c.compileFunction(e, method), c.function
	compiled, own := &code{}, -1
	*compiled = f.code
	if self != nil && !self.assigned {
		own = slices.Index(f.upvalues, self)
	}
	if c.binds() && outer.outer == nil && outer.loops == 0 && (len(f.upvalues) == 0 || len(f.upvalues) == 1 && own == 0) {
		fixed := &Function{code: compiled, Env: c.L.Globals}
		fixed.upvalues = []Value{fixed.Value()}
		return constant(fixed.Value())
	}
	sources := make([]source, len(f.upvalues))
	for i, v := range f.upvalues {
		sources[i] = c.slotReader(v, e.Line()).source
	}
	return computed(func(L *State) Value {
		made := &L.arena.functions.take(1)[0]
		made.code, made.Env, made.upvalues = compiled, L.fn.Env, L.arena.values.take(len(sources))
		for i := range sources {
			made.upvalues[i] = sources[i].get(L)
		}
		if own >= 0 {
			made.upvalues[own] = made.Value()
		}
		return made.Value()
	})
}
