package lua

// These methods check the arguments of a function in Go. Their errors are worded as in Lua.

// ArgError ends the running function with an error about argument n.
func (L *State) ArgError(n int, problem string) {
	word, method := L.CalledAs()
	if method {
		n--
		if n == 0 {
			L.Fail("calling '%s' on bad self (%s)", word, problem)
		}
	}
	L.Fail("bad argument #%d to '%s' (%s)", n, word, problem)
}

func (L *State) typeError(n int, want Kind) {
	got := "no value"
	if n <= L.Top() {
		got = L.Get(n).Kind().String()
	}
	L.ArgError(n, want.String()+" expected, got "+got)
}

// CheckAny returns argument n, which may be nil but not absent.
func (L *State) CheckAny(n int) Value {
	if n > L.Top() {
		L.ArgError(n, "value expected")
	}
	return L.Get(n)
}

// CheckNumber returns argument n, which is a number or the text of one.
func (L *State) CheckNumber(n int) float64 {
	f, ok := L.Get(n).ToNumber()
	if !ok {
		L.typeError(n, NumberKind)
	}
	return f
}

// CheckLong converts argument n as C converts to long: it drops the fraction.
func (L *State) CheckLong(n int) int { return int(int64(L.CheckNumber(n))) }

// CheckInt converts argument n as C converts to int: it also drops the upper bits.
func (L *State) CheckInt(n int) int { return int(int32(L.CheckLong(n))) }

// CheckString returns argument n, which is a string or a number.
func (L *State) CheckString(n int) string {
	text, ok := L.Get(n).ToString()
	if !ok {
		L.typeError(n, StringKind)
	}
	return text
}

// CheckTable returns argument n, which is a table.
func (L *State) CheckTable(n int) *Table {
	t := L.Get(n).AsTable()
	if t == nil {
		L.typeError(n, TableKind)
	}
	return t
}

// CheckFunction returns argument n, which is a function.
func (L *State) CheckFunction(n int) Value {
	if !L.Get(n).is(FunctionKind) {
		L.typeError(n, FunctionKind)
	}
	return L.Get(n)
}

// OptInt is CheckInt for an argument that may be nil.
func (L *State) OptInt(n, otherwise int) int {
	if L.Get(n).IsNil() {
		return otherwise
	}
	return L.CheckInt(n)
}

// OptLong is CheckLong for an argument that may be nil.
func (L *State) OptLong(n, otherwise int) int {
	if L.Get(n).IsNil() {
		return otherwise
	}
	return L.CheckLong(n)
}

// OptString is CheckString for an argument that may be nil.
func (L *State) OptString(n int, otherwise string) string {
	if L.Get(n).IsNil() {
		return otherwise
	}
	return L.CheckString(n)
}
