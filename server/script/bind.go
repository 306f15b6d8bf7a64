package script

import (
	"slices"

	lua "github.com/yuin/gopher-lua"
)

// A script finds the same globals in each run, and cannot change them. So they can be constants of
// its program. The same holds for most of the functions that it defines: scripts of job libraries
// define dozens of functions in each run, and call a few. bind replaces both by constants:
//
//	GETGLOBAL redis, GETTABLEKS call        becomes  LOADK redis.call, NOP
//	CLOSURE f, a word for each variable     becomes  LOADK f, JMP over the words
//
// A function can be a constant if a run defines it at most once, and if each outer variable that it
// uses is set once, to a constant. Only setfenv could reveal the difference, so it calls unbind.

// bind returns a copy of a program in which globals and functions of the environment are constants.
func (v *environment) bind(program *lua.FunctionProto) *lua.FunctionProto {
	bound := v.bindGlobals(program)
	v.bindFunctions(bound)
	return bound
}

// unbind restores the original code of a program, which may be running.
func unbind(p *lua.FunctionProto) {
	copy(p.Code, compiled(p))
	for _, f := range p.FunctionPrototypes {
		unbind(f)
	}
}

// compiled returns the code of a function as the compiler made it. In a bound function, p.Code
// holds the bound code first and this original code after it.
func compiled(p *lua.FunctionProto) []uint32 { return p.Code[len(p.Code)-len(p.DbgSourcePositions):] }

// bindGlobals returns a copy of a function, and of the functions in it, in which globals and the
// fields of libraries are constants.
func (v *environment) bindGlobals(p *lua.FunctionProto) *lua.FunctionProto {
	bound, f := *p, flowOf(p.Code, p)
	bound.Code, bound.Constants = slices.Concat(p.Code, p.Code), slices.Clone(p.Constants)
	for pc, word := range p.Code {
		i := decode(word)
		if i.op != lua.OP_GETGLOBAL {
			continue
		}
		value := v.globals.RawGetString(p.Constants[i.bx].String())
		if value == lua.LNil {
			continue
		}
		next := decode(p.Code[pc+1])
		if library, ok := value.(*lua.LTable); ok && isLocked(library) && next.op == lua.OP_GETTABLEKS && next.a == i.a && next.b == i.a &&
			next.c >= isConstant && !f.targets[pc+1] {
			if field := behind(library).RawGet(p.Constants[next.c-isConstant]); field != lua.LNil {
				value, bound.Code[pc+1] = field, uint32(lua.OP_NOP)<<26
			}
		}
		loadConstant(&bound, pc, i.a, value)
	}
	bound.FunctionPrototypes = make([]*lua.FunctionProto, len(p.FunctionPrototypes))
	for i, inner := range p.FunctionPrototypes {
		bound.FunctionPrototypes[i] = v.bindGlobals(inner)
	}
	return &bound
}

// bindFunctions replaces definitions of functions by constants, where that is possible.
func (v *environment) bindFunctions(p *lua.FunctionProto) {
	code := p.Code[:len(p.DbgSourcePositions)]
	f := flowOf(code, p)
	stays := f.lastSetters(code, p)
	values := map[int]lua.LValue{} // values of registers that are set once
	for pc := range code {
		i := decode(code[pc])
		if f.data[pc] || f.jumps[pc] != 0 {
			continue
		}
		switch i.op {
		case lua.OP_LOADK:
			if stays[pc] {
				values[i.a] = p.Constants[i.bx]
			}
		case lua.OP_CLOSURE:
			function := v.state.NewFunctionFromProto(p.FunctionPrototypes[i.bx])
			if stays[pc] {
				values[i.a] = function
			}
			if !capture(function, code[pc+1:], values) {
				delete(values, i.a)
				continue
			}
			loadConstant(p, pc, i.a, function)
			if n := len(function.Upvalues); n > 0 {
				code[pc+1] = uint32(lua.OP_JMP)<<26 | uint32(n-1+jumpBase)
			}
		}
	}
}

// capture sets the outer variables that a function uses. words are the code words after CLOSURE,
// which name the variables' registers. ok is false if a variable is not a constant.
func capture(function *lua.LFunction, words []uint32, values map[int]lua.LValue) (ok bool) {
	for n := range function.Upvalues {
		value, ok := values[decode(words[n]).b]
		if !ok {
			return false
		}
		function.Upvalues[n] = &lua.Upvalue{}
		function.Upvalues[n].SetValue(value)
	}
	return true
}

// loadConstant makes the instruction at pc load a constant value into a register.
func loadConstant(p *lua.FunctionProto, pc, register int, value lua.LValue) {
	p.Code[pc] = uint32(lua.OP_LOADK)<<26 | uint32(register)<<18 | uint32(len(p.Constants))
	p.Constants = append(p.Constants, value)
}

// flow describes how control passes through the instructions of a function.
type flow struct {
	data    []bool // data[i]: word i is an operand of the preceding instruction
	targets []bool // targets[i]: a jump leads to instruction i
	jumps   []int  // jumps[i]: jumps that skip or repeat instruction i; if 0, it runs exactly once
}

// jumpBase is added to the distance of a jump in its encoding.
const jumpBase = 1<<17 - 1

func flowOf(code []uint32, p *lua.FunctionProto) flow {
	n := len(code)
	f := flow{make([]bool, n+1), make([]bool, n+1), make([]int, n+1)}
	for pc := 0; pc < n; pc++ {
		i, to := decode(code[pc]), -1
		switch i.op {
		case lua.OP_JMP, lua.OP_FORLOOP, lua.OP_FORPREP:
			to = pc + 1 + i.bx - jumpBase
		case lua.OP_EQ, lua.OP_LT, lua.OP_LE, lua.OP_TEST, lua.OP_TESTSET, lua.OP_LOADBOOL, lua.OP_TFORLOOP:
			to = pc + 2
		case lua.OP_SETLIST:
			if i.c == 0 {
				pc++
				f.data[pc] = true
			}
		case lua.OP_CLOSURE:
			for range p.FunctionPrototypes[i.bx].NumUpvalues {
				pc++
				f.data[pc] = true
			}
		}
		if to >= 0 {
			f.targets[to] = true
			f.jumps[min(pc+1, to)]++
			f.jumps[max(pc+1, to)]--
		}
	}
	for pc := 1; pc < n; pc++ {
		f.jumps[pc] += f.jumps[pc-1]
	}
	return f
}

// lastSetters reports, for each instruction, whether its register is never set again, neither by
// later instructions nor by functions inside this one.
func (f flow) lastSetters(code []uint32, p *lua.FunctionProto) []bool {
	last := make([]bool, len(code))
	set, setFrom := [isConstant]bool{}, isConstant
	for pc, word := range code {
		if i := decode(word); i.op == lua.OP_CLOSURE && !f.data[pc] {
			for n, is := range assigned(p.FunctionPrototypes[i.bx]) {
				if is {
					set[decode(code[pc+1+n]).b] = true
				}
			}
		}
	}
	for pc := len(code) - 1; pc >= 0; pc-- {
		i := decode(code[pc])
		if f.data[pc] {
			continue
		}
		last[pc] = !set[i.a] && i.a < setFrom
		switch {
		case i.op == lua.OP_LOADNIL:
			for register := i.a; register <= i.b; register++ {
				set[register] = true
			}
		case setsSeveral(i.op):
			setFrom = min(setFrom, i.a)
		case i.sets(i.a):
			set[i.a] = true
		}
	}
	return last
}

// setsSeveral reports whether an instruction also sets registers after its first one.
func setsSeveral(op int) bool {
	return slices.Contains([]int{lua.OP_SELF, lua.OP_CALL, lua.OP_FORLOOP, lua.OP_FORPREP, lua.OP_TFORLOOP, lua.OP_VARARG}, op)
}

// assigned reports, for each outer variable that a function uses, whether the function, or one
// inside it, assigns to it.
func assigned(p *lua.FunctionProto) []bool {
	is := make([]bool, p.NumUpvalues)
	code := compiled(p)
	for pc, word := range code {
		switch i := decode(word); i.op {
		case lua.OP_SETUPVAL:
			is[i.b] = true
		case lua.OP_CLOSURE:
			for n, inner := range assigned(p.FunctionPrototypes[i.bx]) {
				if from := decode(code[pc+1+n]); inner && from.op == lua.OP_GETUPVAL {
					is[from.b] = true
				}
			}
		}
	}
	return is
}
