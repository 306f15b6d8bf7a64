package script

import (
	"github.com/streamd/streamd/server/script/lua"
)

// tableFunctions are the functions of Lua's library table.
func tableFunctions() map[string]lua.Go {
	return map[string]lua.Go{
		"concat": concat,
		"getn": func(L *lua.State) int {
			L.Push(lua.Number(L.CheckTable(1).Len()))
			return 1
		},
		"insert":   insert,
		"maxn":     maxN,
		"remove":   remove,
		"sort":     sortTable,
		"foreach":  forEach,
		"foreachi": forEachIndex,
		"setn":     func(L *lua.State) int { L.CheckTable(1); L.Fail("'setn' is obsolete"); return 0 },
	}
}

// changeable returns the first argument, which must be a table that a script may change.
func changeable(L *lua.State) *lua.Table {
	t := L.CheckTable(1)
	if t.Locked {
		L.Throw(lua.String(lua.ReadOnly))
	}
	return t
}

func concat(L *lua.State) int {
	separator, t := L.OptString(2, ""), L.CheckTable(1)
	from, to := L.OptInt(3, 1), L.OptInt(4, t.Len())
	var b []byte
	for i := from; i <= to; i++ {
		v := t.At(i)
		text, ok := v.ToString()
		if !ok {
			L.Fail("invalid value (%s) at index %d in table for 'concat'", v.Kind(), i)
		}
		if L.TooLong(len(b) + len(text) + len(separator)) {
			L.Fail(lua.TooLarge)
		}
		b = append(b, text...)
		if i < to {
			b = append(b, separator...)
		}
	}
	L.Push(lua.Bytes(b))
	return 1
}

func insert(L *lua.State) int {
	t := changeable(L)
	end := t.Len() + 1
	switch L.Top() {
	case 2:
		L.SetAt(t, end, L.Get(2))
		return 0
	case 3:
	default:
		L.Fail("wrong number of arguments to 'insert'")
	}
	at, v := L.CheckInt(2), L.Get(3)
	for i := end; i > at; i-- { // no steps if the value is appended
		if i%stepsPerLook == 0 {
			L.Poll()
		}
		L.SetAt(t, i, t.At(i-1))
	}
	L.SetAt(t, at, v)
	return 0
}

func remove(L *lua.State) int {
	t := changeable(L)
	end := t.Len()
	at := L.OptInt(2, end)
	if at < 1 || at > end {
		return 0
	}
	for L.Push(t.At(at)); at < end; at++ {
		L.SetAt(t, at, t.At(at+1))
	}
	L.SetAt(t, end, lua.Nil)
	return 1
}

// maxN carries out table.maxn: it returns the greatest numeric key.
func maxN(L *lua.State) int {
	greatest := 0.0
	for key := range L.CheckTable(1).All {
		n, _ := key.AsNumber()
		greatest = max(greatest, n)
	}
	L.Push(lua.Number(greatest))
	return 1
}

// forEach and forEachIndex call a function for each pair, until it returns a value.
func forEach(L *lua.State) int {
	t, f := L.CheckTable(1), L.CheckFunction(2)
	for key, value := range t.All {
		if callForPair(L, f, key, value) {
			return 1
		}
	}
	return 0
}

func forEachIndex(L *lua.State) int {
	t, f := L.CheckTable(1), L.CheckFunction(2)
	for i := range t.Len() {
		if callForPair(L, f, lua.Number(i+1), t.At(i+1)) {
			return 1
		}
	}
	return 0
}

func callForPair(L *lua.State, f, key, value lua.Value) (done bool) {
	result := L.Apply(f, key, value)
	done = !result.IsNil()
	if done {
		L.Push(result)
	}
	return done
}

// sorter sorts a table with the quicksort of Lua (Sedgewick's), so that the order of equal values
// is the same as in Redis.
type sorter struct {
	L    *lua.State
	t    *lua.Table
	less lua.Value // comparison function; nil: the operator <
}

func sortTable(L *lua.State) int {
	s := sorter{L, changeable(L), L.Get(2)}
	if !s.less.IsNil() {
		L.CheckFunction(2)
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
		pivot := s.t.At(middle)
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
func (s sorter) part(low, high int, pivot lua.Value) int {
	i, j := low, high-1
	for {
		for i++; s.isLess(s.t.At(i), pivot); i++ {
			if i > high {
				s.L.Fail("invalid order function for sorting")
			}
		}
		for j--; s.isLess(pivot, s.t.At(j)); j-- {
			if j < low {
				s.L.Fail("invalid order function for sorting")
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
	less := s.isLess(s.t.At(j), s.t.At(i))
	if less {
		s.swap(i, j)
	}
	return less
}

func (s sorter) swap(i, j int) {
	a, b := s.t.At(i), s.t.At(j)
	s.L.SetAt(s.t, i, b)
	s.L.SetAt(s.t, j, a)
}

func (s sorter) isLess(a, b lua.Value) bool {
	if !s.less.IsNil() {
		return s.L.Apply(s.less, a, b).IsTrue()
	}
	s.L.Poll()
	return s.L.Less(a, b)
}
