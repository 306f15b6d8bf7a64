package script

import (
	"fmt"
	"reflect"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// Lua's errors name the variable that caused them: attempt to index local 'user' (a nil value).
// gopher-lua's errors do not, and are worded differently. But gopher-lua keeps the function's code
// and program counter, so the variable can be found in the same way as in Lua.

// place is the present position in a function of a script.
type place struct {
	L     *lua.LState
	frame *lua.Debug
	fn    *lua.LFunction
	pc    int
}

// placeOf returns the position of the function that is level calls away from the present one. ok is
// false if that is not a function of a script.
func placeOf(L *lua.LState, level int) (p place, ok bool) {
	frame, ok := L.GetStack(level)
	if !ok {
		return p, false
	}
	f, err := L.GetInfo("f", frame, lua.LNil)
	fn, ok := f.(*lua.LFunction)
	if err != nil || !ok || fn.IsG {
		return p, false
	}
	pc := reflect.ValueOf(frame).Elem().FieldByName("frame").Elem().FieldByName("Pc").Int() // the next instruction
	return place{L, frame, fn, int(pc) - 1}, pc > 0
}

// instruction is an instruction of gopher-lua (opcode.go). An operand >= isConstant is a constant,
// and a smaller operand is a register.
type instruction struct{ op, a, b, c, bx int }

const isConstant = 1 << 8

func (p place) at(pc int) instruction { return decode(compiled(p.fn.Proto)[pc]) }

func decode(word uint32) instruction {
	return instruction{op: int(word >> 26), a: int(word>>18) & 0xff, b: int(word) & 0x1ff, c: int(word>>9) & 0x1ff, bx: int(word) & 0x3ffff}
}

func (p place) here() instruction { return p.at(p.pc) }

// setterOf returns the instruction that set a register to its present value.
func (p place) setterOf(register int) (i instruction, ok bool) {
	for p.pc--; p.pc >= 0; p.pc-- {
		if i = p.here(); i.sets(register) {
			return i, true
		}
	}
	return i, false
}

// sets reports whether an instruction sets a register.
func (i instruction) sets(register int) bool {
	switch i.op {
	case lua.OP_SETGLOBAL, lua.OP_SETUPVAL, lua.OP_SETTABLE, lua.OP_SETTABLEKS, lua.OP_JMP, lua.OP_EQ, lua.OP_LT, lua.OP_LE, lua.OP_TEST,
		lua.OP_RETURN, lua.OP_SETLIST, lua.OP_CLOSE, lua.OP_FORPREP, lua.OP_NOP:
		return false
	case lua.OP_CALL:
		return i.a <= register
	}
	return i.a == register
}

// nameOf returns Lua's description of the value in a register, "" if it has none.
func (p place) nameOf(register int) string {
	if name := p.localName(register); name != "" && name[0] != '(' {
		return "local '" + name + "'"
	}
	setter, ok := p.setterOf(register)
	if !ok {
		return ""
	}
	switch word := p.constant(setter.c); setter.op {
	case lua.OP_GETGLOBAL:
		return "global '" + p.constant(isConstant+setter.bx) + "'"
	case lua.OP_GETUPVAL:
		return "upvalue '" + p.fn.Proto.DbgUpvalues[setter.b] + "'"
	case lua.OP_GETTABLE, lua.OP_GETTABLEKS:
		return "field '" + word + "'"
	case lua.OP_SELF:
		return "method '" + word + "'"
	case lua.OP_MOVE:
		if setter.b < setter.a {
			return p.nameOf(setter.b)
		}
	}
	return ""
}

// localName returns the name of the local variable in a register, "" if there is none.
func (p place) localName(register int) string {
	for _, v := range p.fn.Proto.DbgLocals {
		if v.StartPc <= p.pc && p.pc <= v.EndPc {
			if register--; register < 0 {
				return v.Name
			}
		}
	}
	return ""
}

// constant returns a string constant, or "?" for any other operand.
func (p place) constant(operand int) string {
	if operand >= isConstant && operand-isConstant < len(p.fn.Proto.Constants) {
		if text, ok := p.fn.Proto.Constants[operand-isConstant].(lua.LString); ok {
			return string(text)
		}
	}
	return "?"
}

// value returns the value of an operand and its description.
func (p place) value(operand int) (v lua.LValue, name string) {
	if operand >= isConstant {
		return p.fn.Proto.Constants[operand-isConstant], ""
	}
	_, v = p.L.GetLocal(p.frame, operand+1)
	return v, p.nameOf(operand)
}

// blame returns the error for an operation that is not possible with an operand.
func (p place) blame(problem string, operand int) string {
	v, name := p.value(operand)
	return blame(problem, v, name)
}

func blame(problem string, v lua.LValue, name string) string {
	if name == "" {
		return fmt.Sprintf("attempt to %s a %s value", problem, v.Type())
	}
	return fmt.Sprintf("attempt to %s %s (a %s value)", problem, name, v.Type())
}

// blameNumber returns the error for arithmetic with two operands, of which one is not a number.
func (p place) blameNumber(left, right int) string {
	if v, _ := p.value(left); !isNumber(v) {
		return p.blame("perform arithmetic on", left)
	}
	return p.blame("perform arithmetic on", right)
}

func isNumber(v lua.LValue) bool {
	_, ok := numberOf(v)
	return ok
}

// blameOperand raises an error about operand n, counted from 1. It is for operators that are
// implemented by a Go function.
func blameOperand(L *lua.LState, problem string, n int) {
	name := ""
	if at, ok := placeOf(L, 1); ok {
		i := at.here()
		register := []int{i.b, i.c}[min(n-1, 1)]
		switch i.op {
		case lua.OP_UNM:
			register = i.b
		case lua.OP_CALL, lua.OP_TAILCALL:
			register = i.a + n
		}
		if register < isConstant {
			name = at.nameOf(register)
		}
	}
	fail(L, "%s", blame(problem, L.Get(n), name))
}

// inLuasWords translates the text of an interpreter's error into Lua's words. It must be called
// before the stack has changed.
func inLuasWords(L *lua.LState, text string) string {
	where := L.Where(0) + " "
	problem, found := strings.CutPrefix(text, where)
	at, ok := placeOf(L, 0)
	if !found || !ok {
		return text
	}
	switch i := at.here(); {
	case strings.HasPrefix(problem, "attempt to index a non-table object("):
		object := i.b
		if i.op == lua.OP_SETTABLE || i.op == lua.OP_SETTABLEKS {
			object = i.a
		}
		problem = at.blame("index", object)
	case problem == "attempt to call a non-function object":
		problem = at.blame("call", i.a)
	case strings.HasPrefix(problem, "cannot perform "):
		problem = at.blameNumber(i.b, i.c)
	case problem == "__unm undefined":
		problem = at.blameNumber(i.b, i.b)
	case problem == "__len undefined":
		problem = at.blame("get length of", i.b)
	case strings.HasPrefix(problem, "attempt to compare "):
		if left, right, _ := strings.Cut(strings.TrimPrefix(problem, "attempt to compare "), " with "); left == right {
			problem = "attempt to compare two " + left + " values"
		}
	}
	return where + problem
}

// whereInScript returns the current line of the script itself, even while code loaded by the script
// is running.
func whereInScript(L *lua.LState) string {
	for level := 0; ; level++ {
		if where := L.Where(level); where == "" || strings.HasPrefix(where, sourceName+":") {
			return where + " " // with an empty text, gopher-lua would add a position
		}
	}
}

// guarded calls its first argument with the other arguments. It translates errors of the
// interpreter, and records where they occurred. gopher-lua itself would record the whole stack,
// which takes time that grows with the square of its depth.
func guarded(L *lua.LState) int {
	defer func() {
		reason := recover()
		if reason == "lua callstack overflow" {
			reason = &lua.ApiError{Type: lua.ApiErrorRun, Object: lua.LString(L.Where(0) + " stack overflow")}
		}
		if err, ok := reason.(*lua.ApiError); ok {
			if text, ok := err.Object.(lua.LString); ok && err.StackTrace == "" {
				err.Object = lua.LString(inLuasWords(L, string(text)))
			}
			if err.StackTrace == "" {
				err.StackTrace = whereInScript(L)
			}
		}
		if reason != nil {
			panic(reason)
		}
	}()
	L.Call(L.GetTop()-1, lua.MultRet)
	return L.GetTop()
}
