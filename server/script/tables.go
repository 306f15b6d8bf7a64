package script

import (
	lua "github.com/yuin/gopher-lua"
)

// tableFunctions are the functions of Lua's library table.
func tableFunctions() map[string]lua.LGFunction {
	return map[string]lua.LGFunction{
		"concat": concat,
		"getn": func(L *lua.LState) int {
			L.Push(lua.LNumber(checkTable(L, 1).Len()))
			return 1
		},
		"insert":   insert,
		"maxn":     maxN,
		"remove":   remove,
		"sort":     sortTable,
		"foreach":  forEach,
		"foreachi": forEachIndex,
		"setn":     func(L *lua.LState) int { checkTable(L, 1); fail(L, "'setn' is obsolete"); return 0 },
	}
}

// changeable returns the first argument, which must be a table that a script may change.
func changeable(L *lua.LState) *lua.LTable {
	t := checkTable(L, 1)
	if isLocked(t) {
		L.Error(lua.LString(errReadOnly), 0)
	}
	return t
}

// goOn raises an error if the script has to stop. Long-running library functions call it.
func goOn(L *lua.LState) {
	if err := L.Context().Err(); err != nil {
		fail(L, "%s", err)
	}
}

func concat(L *lua.LState) int {
	separator, t := optText(L, 2, ""), checkTable(L, 1)
	from, to := optInt(L, 3, 1), optInt(L, 4, t.Len())
	var b []byte
	for i := from; i <= to; i++ {
		v := rawInt(t, i)
		text, ok := textOf(v)
		if !ok {
			fail(L, "invalid value (%s) at index %d in table for 'concat'", v.Type(), i)
		}
		if len(b)+len(text)+len(separator) > longestBytes {
			fail(L, errTooLarge)
		}
		if b = append(b, text...); i < to {
			b = append(b, separator...)
		}
	}
	L.Push(lua.LString(b))
	return 1
}

func insert(L *lua.LState) int {
	t := changeable(L)
	end := t.Len() + 1
	switch L.GetTop() {
	case 2:
		t.RawSetInt(end, L.Get(2))
		return 0
	case 3:
	default:
		fail(L, "wrong number of arguments to 'insert'")
	}
	at, v := checkInt(L, 2), L.Get(3)
	if 1 <= at && at < end {
		t.Insert(at, v)
		return 0
	}
	for i := end; i > at; i-- { // no steps if the value is appended
		if i%stepsPerLook == 0 {
			goOn(L)
		}
		t.RawSet(lua.LNumber(i), rawInt(t, i-1))
	}
	t.RawSet(lua.LNumber(at), v)
	return 0
}

func remove(L *lua.LState) int {
	t := changeable(L)
	end := t.Len()
	at := optInt(L, 2, end)
	if at < 1 || at > end {
		return 0
	}
	L.Push(t.Remove(at))
	return 1
}

// maxN carries out table.maxn: it returns the greatest numeric key.
func maxN(L *lua.LState) int {
	greatest := lua.LNumber(0)
	checkTable(L, 1).ForEach(func(key, _ lua.LValue) {
		if n, ok := key.(lua.LNumber); ok {
			greatest = max(greatest, n)
		}
	})
	L.Push(greatest)
	return 1
}

// forEach and forEachIndex call a function for each pair, until it returns a value.
func forEach(L *lua.LState) int {
	t, f := behind(checkTable(L, 1)), checkFunction(L, 2)
	for key, value := t.Next(lua.LNil); key != lua.LNil; key, value = t.Next(key) {
		if callForPair(L, f, key, value) {
			return 1
		}
	}
	return 0
}

func forEachIndex(L *lua.LState) int {
	t, f := checkTable(L, 1), checkFunction(L, 2)
	for i := range t.Len() {
		if callForPair(L, f, lua.LNumber(i+1), t.RawGetInt(i+1)) {
			return 1
		}
	}
	return 0
}

func callForPair(L *lua.LState, f *lua.LFunction, key, value lua.LValue) (done bool) {
	L.Push(f)
	L.Push(key)
	L.Push(value)
	L.Call(2, 1)
	if L.Get(-1) != lua.LNil {
		return true
	}
	L.Pop(1)
	return false
}

// sorter sorts a table with the quicksort of Lua (Sedgewick's), so that the order of equal values
// is the same as in Redis.
type sorter struct {
	L    *lua.LState
	t    *lua.LTable
	less lua.LValue // comparison function; nil: the operator <
}

func sortTable(L *lua.LState) int {
	s := sorter{L, changeable(L), L.Get(2)}
	if s.less != lua.LNil {
		checkFunction(L, 2)
	}
	s.sort(1, s.t.Len())
	return 0
}

func (s sorter) sort(low, high int) {
	for low < high {
		s.order(low, high)
		if high-low == 1 {
			return
		}
		middle := (low + high) / 2
		if !s.order(low, middle) {
			s.order(middle, high)
		}
		if high-low == 2 {
			return
		}
		pivot := s.t.RawGetInt(middle)
		s.swap(middle, high-1)
		i := s.part(low, high, pivot)
		s.swap(high-1, i)
		if i-low < high-i { // the smaller part first, which limits the depth
			s.sort(low, i-1)
			low = i + 1
		} else {
			s.sort(i+1, high)
			high = i - 1
		}
	}
}

// part moves the values below pivot to the front, and returns where the others begin. pivot is the
// last but one value.
func (s sorter) part(low, high int, pivot lua.LValue) int {
	i, j := low, high-1
	for {
		for i++; s.isLess(s.t.RawGetInt(i), pivot); i++ {
			if i > high {
				fail(s.L, "invalid order function for sorting")
			}
		}
		for j--; s.isLess(pivot, s.t.RawGetInt(j)); j-- {
			if j < low {
				fail(s.L, "invalid order function for sorting")
			}
		}
		if j < i {
			return i
		}
		s.swap(i, j)
	}
}

// order swaps two values if the second is less, and reports whether it did.
func (s sorter) order(i, j int) bool {
	less := s.isLess(s.t.RawGetInt(j), s.t.RawGetInt(i))
	if less {
		s.swap(i, j)
	}
	return less
}

func (s sorter) swap(i, j int) {
	a, b := s.t.RawGetInt(i), s.t.RawGetInt(j)
	s.t.RawSetInt(i, b)
	s.t.RawSetInt(j, a)
}

func (s sorter) isLess(a, b lua.LValue) bool {
	L := s.L
	if s.less != lua.LNil {
		L.Push(s.less)
		L.Push(a)
		L.Push(b)
		L.Call(2, 1)
		less := lua.LVAsBool(L.Get(-1))
		L.Pop(1)
		return less
	}
	kind := a.Type()
	switch {
	case kind != b.Type():
		L.Error(lua.LString("attempt to compare "+kind.String()+" with "+b.Type().String()), 0)
	case kind != lua.LTNumber && kind != lua.LTString && L.GetMetaField(a, "__lt") == lua.LNil:
		L.Error(lua.LString("attempt to compare two "+kind.String()+" values"), 0)
	}
	return L.LessThan(a, b)
}
