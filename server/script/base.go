package script

import (
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// baseFunctions are Lua's functions outside of libraries. getfenv and setfenv come from gopher-lua.
func baseFunctions() map[string]lua.LGFunction {
	return map[string]lua.LGFunction{
		"assert":         assert,
		"collectgarbage": collectGarbage,
		"error":          raiseError,
		"gcinfo":         collectGarbage,
		"getmetatable":   getMetatable,
		"load":           load,
		"loadstring":     loadString,
		"next":           next,
		"pcall":          pcall,
		"rawequal":       rawEqual,
		"rawget":         rawGet,
		"rawset":         rawSet,
		"select":         selectArgs,
		"setmetatable":   setMetatable,
		"tonumber":       toNumber,
		"tostring":       toString,
		"type":           typeOf,
		"unpack":         unpack,
		"xpcall":         xpcall,
	}
}

func assert(L *lua.LState) int {
	if lua.LVIsFalse(checkAny(L, 1)) {
		fail(L, "%s", optText(L, 2, "assertion failed!"))
	}
	return L.GetTop()
}

func raiseError(L *lua.LState) int {
	level, object := optInt(L, 2, 1), L.Get(1)
	if text, ok := textOf(object); ok && level > 0 {
		if where := L.Where(level); where != "" && !strings.HasPrefix(where, "[G]") {
			text = where + " " + text
		}
		object = lua.LString(text)
	}
	L.Error(object, 0)
	return 0
}

func typeOf(L *lua.LState) int {
	L.Push(lua.LString(checkAny(L, 1).Type().String()))
	return 1
}

func toString(L *lua.LState) int {
	v := checkAny(L, 1)
	if f, ok := v.(lua.LNumber); ok {
		L.Push(lua.LString(appendShort(nil, float64(f))))
	} else {
		L.Push(L.ToStringMeta(v))
	}
	return 1
}

func toNumber(L *lua.LState) int {
	base := optInt(L, 2, 10)
	if base == 10 {
		if f, ok := numberOf(checkAny(L, 1)); ok {
			L.Push(lua.LNumber(f))
		} else {
			L.Push(lua.LNil)
		}
		return 1
	}
	text := strings.Trim(checkText(L, 1), blanks)
	if base < 2 || base > 36 {
		argError(L, 2, "base out of range")
	}
	digits, negative := strings.CutPrefix(text, "-")
	if !negative {
		digits = strings.TrimPrefix(text, "+")
	}
	if base == 16 && len(digits) > 2 && strings.EqualFold(digits[:2], "0x") {
		digits = digits[2:]
	}
	n, err := strconv.ParseUint(digits, base, 64)
	switch {
	case err != nil && n == 0: // not a number; too large numbers count as the greatest one
		L.Push(lua.LNil)
		return 1
	case negative && err == nil:
		n = -n // as C's strtoul does
	}
	L.Push(lua.LNumber(n))
	return 1
}

func rawEqual(L *lua.LState) int {
	L.Push(lua.LBool(L.RawEqual(checkAny(L, 1), checkAny(L, 2))))
	return 1
}

func rawGet(L *lua.LState) int {
	L.Push(checkTable(L, 1).RawGet(checkAny(L, 2)))
	return 1
}

func rawSet(L *lua.LState) int {
	t := changeable(L)
	L.RawSet(t, checkAny(L, 2), checkAny(L, 3))
	L.SetTop(1)
	return 1
}

func getMetatable(L *lua.LState) int {
	L.Push(L.GetMetatable(checkAny(L, 1)))
	return 1
}

// setMetatable carries out setmetatable. It refuses everything but tables: all strings, for
// example, share one metatable, so a change to it would affect later scripts.
func setMetatable(L *lua.LState) int {
	t, meta := checkTable(L, 1), L.Get(2)
	if L.GetTop() < 2 || meta.Type() != lua.LTNil && meta.Type() != lua.LTTable {
		argError(L, 2, "nil or table expected")
	}
	if old, ok := t.Metatable.(*lua.LTable); ok && old.RawGetString("__metatable") != lua.LNil {
		changeable(L)
		fail(L, "cannot change a protected metatable")
	}
	L.SetMetatable(t, meta)
	L.SetTop(1)
	return 1
}

func selectArgs(L *lua.LState) int {
	n := L.GetTop()
	if text, ok := L.Get(1).(lua.LString); ok && strings.HasPrefix(string(text), "#") {
		L.Push(lua.LNumber(n - 1))
		return 1
	}
	i := checkInt(L, 1)
	if i < 0 {
		i += n
	}
	if i < 1 {
		argError(L, 1, "index out of range")
	}
	return n - min(i, n)
}

func unpack(L *lua.LState) int {
	t, from := checkTable(L, 1), optInt(L, 2, 1)
	to := optInt(L, 3, t.Len())
	switch n := float64(to) - float64(from) + 1; {
	case n <= 0:
		return 0
	case n > mostValues:
		fail(L, "too many results to unpack")
	}
	for i := from; i <= to; i++ {
		L.Push(rawInt(t, i))
	}
	return to - from + 1
}

// rawInt returns the value at an index. RawGetInt finds only the indexes in the list part of a
// table.
func rawInt(t *lua.LTable, i int) lua.LValue { return t.RawGet(lua.LNumber(i)) }

// next carries out Lua's next. Scripts see a library as a read-only view; next returns the fields
// of the library itself.
func next(L *lua.LState) int {
	key, value := behind(checkTable(L, 1)).Next(L.Get(2))
	if key == lua.LNil {
		L.Push(lua.LNil)
		return 1
	}
	L.Push(key)
	L.Push(value)
	return 2
}

// pairs and ipairs return the iterator that they hold as an upvalue: next and nextIndex. Making a
// closure for each call would cost more than the loop.
func pairs(L *lua.LState) int {
	t := checkTable(L, 1)
	L.Push(L.Get(lua.UpvalueIndex(1)))
	L.Push(t)
	L.Push(lua.LNil)
	return 3
}

func ipairs(L *lua.LState) int {
	t := checkTable(L, 1)
	L.Push(L.Get(lua.UpvalueIndex(1)))
	L.Push(t)
	L.Push(lua.LNumber(0))
	return 3
}

func nextIndex(L *lua.LState) int {
	i := checkInt(L, 2) + 1
	v := rawInt(checkTable(L, 1), i)
	if v == lua.LNil {
		return 0
	}
	L.Push(lua.LNumber(i))
	L.Push(v)
	return 2
}

// pcall and xpcall hold the function guarded as their upvalue. pcall works as in Lua, but returns
// only the text of a Redis error, as Redis did before version 7.
func pcall(L *lua.LState) int {
	f := checkAny(L, 1)
	if f.Type() != lua.LTFunction && L.GetMetaField(f, "__call") == lua.LNil {
		L.Push(lua.LFalse)
		L.Push(lua.LString(blame("call", f, "")))
		return 2
	}
	L.Insert(L.Get(lua.UpvalueIndex(1)), 1)
	if err := L.PCall(L.GetTop()-1, lua.MultRet, nil); err != nil {
		object := thrown(err)
		if isError(object) {
			object = object.(*lua.LTable).RawGetString("err")
		}
		L.Push(lua.LFalse)
		L.Push(object)
		return 2
	}
	L.Insert(lua.LTrue, 1)
	return L.GetTop()
}

// xpcall calls the error handler after the failed function has ended, unlike Lua. Scripts cannot
// notice that, because they have no debug library.
func xpcall(L *lua.LState) int {
	checkAny(L, 2)
	handler := L.Get(2)
	L.SetTop(1)
	L.Insert(L.Get(lua.UpvalueIndex(1)), 1)
	ok := lua.LTrue
	if err := L.PCall(1, lua.MultRet, nil); err != nil {
		ok = lua.LFalse
		L.Push(handler)
		L.Push(thrown(err))
		L.Call(1, 1)
	}
	L.Insert(ok, 1)
	return L.GetTop()
}

// thrown returns the value that a script passed to error, or the text of an error of the
// interpreter.
func thrown(err error) lua.LValue {
	if e, ok := err.(*lua.ApiError); ok {
		return e.Object
	}
	return lua.LString(err.Error())
}

// loadString carries out Lua's loadstring, for texts that a script may load.
func loadString(L *lua.LState) int {
	code := checkText(L, 1)
	return loadCode(L, code, optText(L, 2, code))
}

// load carries out Lua's load, which calls a function for the pieces of a program.
func load(L *lua.LState) int {
	name, f := optText(L, 2, "=(load)"), checkFunction(L, 1)
	var code strings.Builder
	for {
		L.Push(f)
		L.Call(0, 1)
		piece := L.Get(-1)
		L.Pop(1)
		text, ok := textOf(piece)
		switch {
		case piece == lua.LNil || ok && text == "":
			return loadCode(L, code.String(), name)
		case !ok:
			L.Push(lua.LNil)
			L.Push(lua.LString("reader function must return a string"))
			return 2
		case code.Len()+len(text) > maxText:
			L.Push(lua.LNil)
			L.Push(lua.LString(errTooLong))
			return 2
		}
		code.WriteString(text)
	}
}

func loadCode(L *lua.LState, code, name string) int {
	proto, err := compileCode(code, chunkName(name))
	if err != nil {
		L.Push(lua.LNil)
		L.Push(lua.LString(err.Error()))
		return 2
	}
	L.Push(L.NewFunctionFromProto(proto))
	return 1
}

// chunkName returns the name of a program in errors: the text after '=' or '@', or else its first
// line.
func chunkName(name string) string {
	const most, mostOfLine = 59, 43
	switch {
	case strings.HasPrefix(name, "="):
		return name[1:min(len(name), 1+most)]
	case strings.HasPrefix(name, "@"):
		if name = name[1:]; len(name) > 52 {
			name = "..." + name[len(name)-52:]
		}
		return name
	}
	line := name
	if end := strings.IndexAny(name, "\r\n"); end >= 0 {
		line = name[:end]
	}
	if line = line[:min(len(line), mostOfLine)]; len(line) < len(name) {
		line += "..."
	}
	return `[string "` + line + `"]`
}

// collectGarbage does nothing, because the collector belongs to the server. The count that it
// returns is 0.
func collectGarbage(L *lua.LState) int {
	L.Push(lua.LNumber(0))
	return 1
}

// mathFunctions are the functions of Lua's math library, except the random ones. The versions in
// gopher-lua are less exact: its log10(1000), for example, is below 3.
func mathFunctions() map[string]lua.LGFunction {
	functions := map[string]lua.LGFunction{
		"frexp": func(L *lua.LState) int {
			fraction, power := math.Frexp(checkNumber(L, 1))
			L.Push(lua.LNumber(fraction))
			L.Push(lua.LNumber(power))
			return 2
		},
		"ldexp": func(L *lua.LState) int {
			power := checkInt(L, 2)
			L.Push(lua.LNumber(math.Ldexp(checkNumber(L, 1), power)))
			return 1
		},
		"modf": func(L *lua.LState) int {
			f := checkNumber(L, 1)
			whole, fraction := math.Modf(f)
			if math.IsInf(f, 0) {
				fraction = math.Copysign(0, f)
			}
			L.Push(lua.LNumber(whole))
			L.Push(lua.LNumber(fraction))
			return 2
		},
		"max": extreme(func(a, b float64) bool { return a > b }),
		"min": extreme(func(a, b float64) bool { return a < b }),
	}
	for name, f := range map[string]func(float64) float64{
		"abs": math.Abs, "acos": math.Acos, "asin": math.Asin, "atan": math.Atan, "ceil": math.Ceil, "cos": math.Cos, "cosh": math.Cosh,
		"exp": math.Exp, "floor": math.Floor, "log": math.Log, "log10": log10, "sin": math.Sin, "sinh": math.Sinh, "sqrt": math.Sqrt,
		"tan": math.Tan, "tanh": math.Tanh,
		"deg": func(f float64) float64 { return f / (math.Pi / 180) },
		"rad": func(f float64) float64 { return f * (math.Pi / 180) },
	} {
		functions[name] = func(L *lua.LState) int {
			L.Push(lua.LNumber(f(checkNumber(L, 1))))
			return 1
		}
	}
	for name, f := range map[string]func(a, b float64) float64{"atan2": math.Atan2, "fmod": math.Mod, "mod": math.Mod, "pow": math.Pow} {
		functions[name] = func(L *lua.LState) int {
			y := checkNumber(L, 2)
			x := checkNumber(L, 1) // Redis checks the second argument first
			L.Push(lua.LNumber(f(x, y)))
			return 1
		}
	}
	return functions
}

// log10 returns exact results for powers of ten.
func log10(x float64) float64 {
	f := math.Log10(x)
	if whole := math.Round(f); math.Pow(10, whole) == x {
		return whole
	}
	return f
}

// extreme returns math.max or math.min.
func extreme(better func(a, b float64) bool) lua.LGFunction {
	return func(L *lua.LState) int {
		best := checkNumber(L, 1)
		for i := 2; i <= L.GetTop(); i++ {
			if f := checkNumber(L, i); better(f, best) {
				best = f
			}
		}
		L.Push(lua.LNumber(best))
		return 1
	}
}
