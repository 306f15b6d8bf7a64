package script

import (
	"fmt"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// These functions check the arguments of library functions. gopher-lua's own checks refuse a string
// where a number is expected, but every element of ARGV is a string. The errors are worded as in
// Lua.

// fail ends a library function with an error that begins with the position of its call in the
// script.
func fail(L *lua.LState, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if where := L.Where(1); where != "" && !strings.HasPrefix(where, "[G]") {
		text = where + " " + text
	}
	L.Error(lua.LString(text), 0)
}

// argError ends a library function with an error about argument n.
func argError(L *lua.LState, n int, problem string) {
	name, method := calledAs(L)
	if method {
		if n--; n == 0 {
			fail(L, "calling '%s' on bad self (%s)", name, problem)
		}
	}
	fail(L, "bad argument #%d to '%s' (%s)", n, name, problem)
}

func typeError(L *lua.LState, n int, want string) {
	got := "no value"
	if n <= L.GetTop() {
		got = L.Get(n).Type().String()
	}
	argError(L, n, want+" expected, got "+got)
}

// calledAs returns the name by which the script has called the running library function. method is
// true if it was called with a colon.
func calledAs(L *lua.LState) (name string, method bool) {
	self, _ := L.GetStack(0)
	if _, err := L.GetInfo("n", self, lua.LNil); err != nil || strings.ContainsAny(self.Name, "?( ") {
		return "?", false
	}
	at, ok := placeOf(L, 1)
	if !ok {
		return self.Name, false
	}
	setter, ok := at.setterOf(at.here().a)
	return self.Name, ok && setter.op == lua.OP_SELF
}

func checkAny(L *lua.LState, n int) lua.LValue {
	if n > L.GetTop() {
		argError(L, n, "value expected")
	}
	return L.Get(n)
}

func checkNumber(L *lua.LState, n int) float64 {
	f, ok := numberOf(L.Get(n))
	if !ok {
		typeError(L, n, "number")
	}
	return f
}

// checkInt converts a number as C converts to int, and checkLong as C converts to long: both drop
// the fraction and the upper bits.
func checkInt(L *lua.LState, n int) int { return int(int32(checkLong(L, n))) }

func checkLong(L *lua.LState, n int) int { return int(int64(checkNumber(L, n))) }

func optInt(L *lua.LState, n, otherwise int) int {
	if L.Get(n) == lua.LNil {
		return otherwise
	}
	return checkInt(L, n)
}

func optLong(L *lua.LState, n, otherwise int) int {
	if L.Get(n) == lua.LNil {
		return otherwise
	}
	return checkLong(L, n)
}

func checkText(L *lua.LState, n int) string {
	text, ok := textOf(L.Get(n))
	if !ok {
		typeError(L, n, "string")
	}
	return text
}

func optText(L *lua.LState, n int, otherwise string) string {
	if L.Get(n) == lua.LNil {
		return otherwise
	}
	return checkText(L, n)
}

func checkTable(L *lua.LState, n int) *lua.LTable {
	t, ok := L.Get(n).(*lua.LTable)
	if !ok {
		typeError(L, n, "table")
	}
	return t
}

func checkFunction(L *lua.LState, n int) *lua.LFunction {
	f, ok := L.Get(n).(*lua.LFunction)
	if !ok {
		typeError(L, n, "function")
	}
	return f
}

// optWithin returns an optional integer, which must be between least and greatest.
func optWithin(L *lua.LState, n, otherwise, least, greatest int) int {
	i := optInt(L, n, otherwise)
	if i < least || i > greatest {
		argError(L, 1, fmt.Sprintf("expected integer between %d and %d", least, greatest))
	}
	return i
}

// optChoice returns the index of an optional argument in words. false and true stand for the first
// and the second word.
func optChoice(L *lua.LState, n, otherwise int, words ...string) int {
	switch L.Get(n) {
	case lua.LNil:
		return otherwise
	case lua.LFalse:
		return 0
	case lua.LTrue:
		return 1
	}
	word := checkText(L, n)
	i := slices.Index(words, word)
	if i < 0 {
		argError(L, n, "invalid option '"+word+"'")
	}
	return i
}

func optSwitch(L *lua.LState, n int, otherwise bool) bool {
	i := 0
	if otherwise {
		i = 1
	}
	return optChoice(L, n, i, "off", "on") == 1
}
