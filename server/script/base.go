package script

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/streamd/streamd/server/internal/cmath"
	"github.com/streamd/streamd/server/script/lua"
)

// baseFunctions are Lua's functions outside of libraries.
func baseFunctions() map[string]lua.Go {
	return map[string]lua.Go{
		"assert":         assert,
		"collectgarbage": collectGarbage,
		"error":          raiseError,
		"gcinfo":         collectGarbage,
		"getmetatable":   getMetatable,
		"load":           load,
		"loadstring":     loadString,
		"getfenv":        getEnvironment,
		"setfenv":        setEnvironment,
		"pairs":          pairs,
		"ipairs":         ipairs,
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

func assert(L *lua.State) int {
	if !L.CheckAny(1).IsTrue() {
		L.Fail("%s", L.OptString(2, "assertion failed!"))
	}
	return L.Top()
}

func raiseError(L *lua.State) int {
	level, object := L.OptInt(2, 1), L.Get(1)
	if text, ok := object.ToString(); ok && level > 0 {
		object = lua.String(L.Where(level) + text)
	}
	L.Throw(object)
	return 0
}

func typeOf(L *lua.State) int {
	L.Push(lua.String(L.CheckAny(1).Kind().String()))
	return 1
}

func toString(L *lua.State) int {
	v := L.CheckAny(1)
	if f, ok := v.AsNumber(); ok {
		L.Push(L.Format(f))
	} else if handler := L.Metamethod(v, "__tostring"); !handler.IsNil() {
		L.Push(L.Apply(handler, v))
	} else {
		L.Push(lua.String(v.String()))
	}
	return 1
}

func toNumber(L *lua.State) int {
	base := L.OptInt(2, 10)
	if base == 10 {
		if f, ok := L.CheckAny(1).ToNumber(); ok {
			L.Push(lua.Number(f))
		} else {
			L.Push(lua.Nil)
		}
		return 1
	}
	text := strings.Trim(L.CheckString(1), lua.Blanks)
	if base < 2 || base > 36 {
		L.ArgError(2, "base out of range")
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
		L.Push(lua.Nil)
		return 1
	case negative && err == nil:
		n = -n // as C's strtoul does
	}
	L.Push(lua.Number(n))
	return 1
}

func rawEqual(L *lua.State) int {
	L.Push(lua.Bool(lua.RawEqual(L.CheckAny(1), L.CheckAny(2))))
	return 1
}

func rawGet(L *lua.State) int {
	L.Push(L.CheckTable(1).Get(L.CheckAny(2)))
	return 1
}

func rawSet(L *lua.State) int {
	t := changeable(L)
	key, value := L.CheckAny(2), L.CheckAny(3)
	L.CheckKey(key)
	L.Set(t, key, value)
	L.SetTop(1)
	return 1
}

func getMetatable(L *lua.State) int {
	meta := L.Metatable(L.CheckAny(1))
	if meta == nil {
		L.Push(lua.Nil)
	} else if shown := meta.Field("__metatable"); !shown.IsNil() {
		L.Push(shown)
	} else {
		L.Push(meta.Value())
	}
	return 1
}

// setMetatable carries out setmetatable. It refuses everything but tables: all strings, for
// example, share one metatable, so a change to it would affect later scripts.
func setMetatable(L *lua.State) int {
	t, meta := L.CheckTable(1), L.Get(2)
	if L.Top() < 2 || meta.Kind() != lua.NilKind && meta.Kind() != lua.TableKind {
		L.ArgError(2, "nil or table expected")
	}
	changeable(L)
	if t.Meta != nil && !t.Meta.Field("__metatable").IsNil() {
		L.Fail("cannot change a protected metatable")
	}
	t.Meta = meta.AsTable()
	L.SetTop(1)
	return 1
}

func selectArgs(L *lua.State) int {
	n := L.Top()
	if text, _ := L.Get(1).AsString(); strings.HasPrefix(text, "#") {
		L.Push(lua.Number(n - 1))
		return 1
	}
	i := L.CheckInt(1)
	if i < 0 {
		i += n
	}
	if i < 1 {
		L.ArgError(1, "index out of range")
	}
	return n - min(i, n)
}

func unpack(L *lua.State) int {
	t, from := L.CheckTable(1), L.OptInt(2, 1)
	to := L.OptInt(3, t.Len())
	switch n := float64(to) - float64(from) + 1; {
	case n <= 0:
		return 0
	case n > mostValues:
		L.Fail("too many results to unpack")
	}
	for i := from; i <= to; i++ {
		L.Push(t.At(i))
	}
	return to - from + 1
}

func pairs(L *lua.State) int {
	t := L.CheckTable(1)
	L.Push(lua.Next)
	L.Push(t.Value())
	L.Push(lua.Nil)
	return 3
}

func ipairs(L *lua.State) int {
	t := L.CheckTable(1)
	L.Push(lua.NextIndex)
	L.Push(t.Value())
	L.Push(lua.Number(0))
	return 3
}

// pcall works as in Lua, but returns only the text of a Redis error, as Redis did before version 7.
func pcall(L *lua.State) int {
	f := L.CheckAny(1)
	err := L.Try(1, func() { L.Call(f, L.Top()-1) })
	L.Replace(1, lua.Bool(err == nil))
	switch {
	case err == nil:
	case isError(err.Value):
		L.Push(err.Value.AsTable().Field("err"))
	default:
		L.Push(err.Value)
	}
	return L.Top()
}

// xpcall calls the error handler after the failed function has ended, unlike Lua. Scripts cannot
// notice that, because they have no debug library.
func xpcall(L *lua.State) int {
	f, handler := L.Get(1), L.CheckAny(2)
	L.SetTop(1)
	err := L.Try(1, func() { L.Call(f, 0) })
	L.Replace(1, lua.Bool(err == nil))
	if err != nil && L.Try(1, func() { L.Push(L.Apply(handler, err.Value)) }) != nil {
		L.Push(lua.String("error in error handling"))
	}
	return L.Top()
}

// namedFunction returns the function that the first argument of getfenv or setfenv names, directly
// or by its stack level.
func namedFunction(L *lua.State, level int) *lua.Function {
	if f := L.Get(1).AsFunction(); f != nil {
		return f
	}
	if level < 0 {
		L.ArgError(1, "level must be non-negative")
	}
	f := L.FunctionAt(level)
	if f == nil {
		L.ArgError(1, "invalid level")
	}
	return f
}

func getEnvironment(L *lua.State) int {
	level := 0
	if L.Get(1).AsFunction() == nil {
		level = L.OptInt(1, 1)
	}
	L.Push(cmp.Or(namedFunction(L, level).Env, L.Globals).Value())
	return 1
}

func setEnvironment(L *lua.State) int {
	env, level := L.CheckTable(2), 1
	if L.Get(1).AsFunction() == nil {
		level = L.CheckInt(1)
	}
	f := namedFunction(L, level)
	switch {
	case level == 0:
		L.Globals = env
		return 0
	case f.Env == nil:
		L.Fail("'setfenv' cannot change environment of given object")
	}
	f.Env = env
	L.Push(f.Value())
	return 1
}

// loadString carries out Lua's loadstring, for texts that a script may load.
func loadString(L *lua.State) int {
	code := L.CheckString(1)
	return loadCode(L, code, L.OptString(2, code))
}

// load carries out Lua's load, which calls a function for the pieces of a program.
func load(L *lua.State) int {
	name, f := L.OptString(2, "=(load)"), L.CheckFunction(1)
	var code strings.Builder
	for {
		piece := L.Apply(f)
		text, ok := piece.ToString()
		switch {
		case piece.IsNil() || ok && text == "":
			return loadCode(L, code.String(), name)
		case !ok:
			L.Push(lua.Nil)
			L.Push(lua.String("reader function must return a string"))
			return 2
		case code.Len()+len(text) > maxText:
			L.Push(lua.Nil)
			L.Push(lua.String(string(errTooLong)))
			return 2
		}
		code.WriteString(text)
	}
}

func loadCode(L *lua.State, code, name string) int {
	program, err := lua.Program{}, error(errTooLong)
	if len(code) <= maxText {
		program, err = L.Compile(code, chunkName(name), false)
	}
	if err != nil {
		L.Push(lua.Nil)
		L.Push(lua.String(err.Error()))
		return 2
	}
	L.Push(program.Function(L.Globals).Value())
	return 1
}

// chunkName returns the name of a program in errors: the text after '=' or '@', or else its first
// line.
func chunkName(name string) string {
	const maxName, maxOfLine = 59, 43
	switch {
	case strings.HasPrefix(name, "="):
		return name[1:min(len(name), 1+maxName)]
	case strings.HasPrefix(name, "@"):
		name = name[1:]
		if len(name) > 52 {
			name = "..." + name[len(name)-52:]
		}
		return name
	}
	line := name
	if end := strings.IndexAny(name, "\r\n"); end >= 0 {
		line = name[:end]
	}
	line = line[:min(len(line), maxOfLine)]
	if len(line) < len(name) {
		line += "..."
	}
	return `[string "` + line + `"]`
}

// collectGarbage does nothing, because the collector belongs to the server. The count that it
// returns is 0.
func collectGarbage(L *lua.State) int {
	L.Push(lua.Number(0))
	return 1
}

// mathFunctions are the functions of Lua's math library, except the random ones.
func mathFunctions() map[string]lua.Go {
	functions := map[string]lua.Go{
		"frexp": func(L *lua.State) int {
			fraction, power := math.Frexp(L.CheckNumber(1))
			L.Push(lua.Number(fraction))
			L.Push(lua.Number(power))
			return 2
		},
		"ldexp": func(L *lua.State) int {
			power := L.CheckInt(2)
			L.Push(lua.Number(math.Ldexp(L.CheckNumber(1), power)))
			return 1
		},
		"modf": func(L *lua.State) int {
			f := L.CheckNumber(1)
			whole, fraction := math.Modf(f)
			if math.IsInf(f, 0) {
				fraction = math.Copysign(0, f)
			}
			L.Push(lua.Number(whole))
			L.Push(lua.Number(fraction))
			return 2
		},
		"max": extreme(func(a, b float64) bool { return a > b }),
		"min": extreme(func(a, b float64) bool { return a < b }),
	}
	for name, f := range map[string]func(float64) float64{
		"abs":   math.Abs,
		"acos":  cmath.Acos,
		"asin":  cmath.Asin,
		"atan":  cmath.Atan,
		"ceil":  math.Ceil,
		"cos":   cmath.Cos,
		"cosh":  cmath.Cosh,
		"exp":   cmath.Exp,
		"floor": math.Floor,
		"log":   cmath.Log,
		"log10": cmath.Log10,
		"sin":   cmath.Sin,
		"sinh":  cmath.Sinh,
		"sqrt":  cmath.Sqrt,
		"tan":   cmath.Tan,
		"tanh":  cmath.Tanh,
		"deg":   func(f float64) float64 { return f / (math.Pi / 180) },
		"rad":   func(f float64) float64 { return f * (math.Pi / 180) },
	} {
		functions[name] = func(L *lua.State) int {
			L.Push(lua.Number(f(L.CheckNumber(1))))
			return 1
		}
	}
	for name, f := range map[string]func(a, b float64) float64{
		"atan2": cmath.Atan2,
		"fmod":  cmath.Mod,
		"mod":   cmath.Mod,
		"pow":   cmath.Pow,
	} {
		functions[name] = func(L *lua.State) int {
			y := L.CheckNumber(2)
			x := L.CheckNumber(1) // Redis checks the second argument first
			L.Push(lua.Number(f(x, y)))
			return 1
		}
	}
	return functions
}

// extreme returns math.max or math.min.
func extreme(better func(a, b float64) bool) lua.Go {
	return func(L *lua.State) int {
		best := L.CheckNumber(1)
		for i := 2; i <= L.Top(); i++ {
			if f := L.CheckNumber(i); better(f, best) {
				best = f
			}
		}
		L.Push(lua.Number(best))
		return 1
	}
}
