package script

import (
	"encoding/binary"
	"math"

	lua "github.com/yuin/gopher-lua"
)

// cmsgpack encodes values as MessagePack (https://github.com/msgpack/msgpack/blob/master/spec.md).
// The library does not support its binary, extension and timestamp types.

const (
	// deepestPacked limits nesting: tables at this depth or deeper are written as nil.
	deepestPacked = 16
	// deepestUnpacked is the depth that Lua's stack allows in the original library.
	deepestUnpacked = 4000
	// trustedSize is the largest number of entries that are preallocated for a table, because the
	// input may claim any size.
	trustedSize = 32
)

func msgpackFunctions() map[string]lua.LGFunction {
	return map[string]lua.LGFunction{
		"pack":   msgpackPack,
		"unpack": func(L *lua.LState) int { return msgpackUnpack(L, 0, 0) },
		"unpack_one": func(L *lua.LState) int {
			return msgpackUnpack(L, 1, optLong(L, 2, 0))
		},
		"unpack_limit": func(L *lua.LState) int {
			limit := checkLong(L, 2)
			return msgpackUnpack(L, limit, optLong(L, 3, 0))
		},
	}
}

func msgpackPack(L *lua.LState) int {
	if L.GetTop() == 0 {
		argError(L, 0, "MessagePack pack needs input.")
	}
	w := msgpackWriter{L: L}
	for i := 1; i <= L.GetTop(); i++ {
		w.value(L.Get(i), 0)
	}
	L.Push(lua.LString(w.b))
	return 1
}

type msgpackWriter struct {
	L *lua.LState
	b []byte
}

func (w *msgpackWriter) value(v lua.LValue, depth int) {
	text, _ := v.(lua.LString)
	if len(w.b)+len(text) > longestBytes {
		fail(w.L, errTooLarge)
	}
	switch v := v.(type) {
	case lua.LString:
		w.size(len(v), 0xa0, 32, 0xd9)
		w.b = append(w.b, v...)
	case lua.LNumber:
		w.number(float64(v))
	case lua.LBool:
		if v {
			w.b = append(w.b, 0xc3)
		} else {
			w.b = append(w.b, 0xc2)
		}
	case *lua.LTable:
		if depth < deepestPacked {
			w.table(v, depth+1)
			return
		}
		w.b = append(w.b, 0xc0)
	default:
		w.b = append(w.b, 0xc0)
	}
}

// size writes the size of a value. A size below bound is ORed into the type byte small. A larger
// size follows a type byte that says how many bytes the size takes. Only strings have a form with a
// one-byte size.
func (w *msgpackWriter) size(n int, small byte, bound int, first byte) {
	if first == 0xd9 && n >= bound && n <= math.MaxUint8 {
		w.b = append(w.b, first, byte(n))
		return
	}
	if first == 0xd9 {
		first++
	}
	switch {
	case n < bound:
		w.b = append(w.b, small|byte(n))
	case n <= math.MaxUint16:
		w.b = binary.BigEndian.AppendUint16(append(w.b, first), uint16(n))
	default:
		w.b = binary.BigEndian.AppendUint32(append(w.b, first+1), uint32(n))
	}
}

func (w *msgpackWriter) number(f float64) {
	if f != math.Trunc(f) || f < -1<<63 || f >= 1<<63 {
		if single := float32(f); float64(single) == f {
			w.b = binary.BigEndian.AppendUint32(append(w.b, 0xca), math.Float32bits(single))
		} else {
			w.b = binary.BigEndian.AppendUint64(append(w.b, 0xcb), math.Float64bits(f))
		}
		return
	}
	n := int64(f)
	first, size := byte(0xcc), uint64(n)
	if n < 0 {
		first, size = 0xd0, 2*uint64(^n) // size needs as many bytes as n does with its sign
	}
	switch {
	case -32 <= n && n <= 127:
		w.b = append(w.b, byte(n))
	case size <= math.MaxUint8:
		w.b = append(w.b, first, byte(n))
	case size <= math.MaxUint16:
		w.b = binary.BigEndian.AppendUint16(append(w.b, first+1), uint16(n))
	case size <= math.MaxUint32:
		w.b = binary.BigEndian.AppendUint32(append(w.b, first+2), uint32(n))
	default:
		w.b = binary.BigEndian.AppendUint64(append(w.b, first+3), uint64(n))
	}
}

// table writes a list if the keys are the numbers from 1 to the number of entries, else a map.
func (w *msgpackWriter) table(t *lua.LTable, depth int) {
	goOn(w.L)
	highest, n, list := 0, 0, true
	t.ForEach(func(key, _ lua.LValue) {
		n++
		i, ok := key.(lua.LNumber)
		if list = list && ok && i > 0 && i == lua.LNumber(int32(i)); list {
			highest = max(highest, int(i))
		}
	})
	if list && highest == n {
		w.size(n, 0x90, 16, 0xdc)
		for i := 1; i <= n; i++ {
			w.value(rawInt(t, i), depth)
		}
		return
	}
	w.size(n, 0x80, 16, 0xde)
	for key, value := t.Next(lua.LNil); key != lua.LNil; key, value = t.Next(key) {
		w.value(key, depth)
		w.value(value, depth)
	}
}

// msgpackUnpack decodes at most limit values from a text, starting at offset. It returns the offset
// of the next value (-1 at the end of the text), followed by the values. With neither limit nor
// offset it returns all values and no offset.
func msgpackUnpack(L *lua.LState, limit, offset int) int {
	text := checkText(L, 1)
	switch {
	case offset < 0 || limit < 0:
		fail(L, "Invalid request to unpack with offset of %d and limit of %d.", int32(offset), int32(len(text)))
	case offset > len(text):
		fail(L, "Start offset %d greater than input length %d.", int32(offset), len(text))
	}
	all := limit == 0 && offset == 0
	r := msgpackReader{L: L, b: text[offset:]}
	var values []lua.LValue
	for len(r.b) > 0 && (all || len(values) < limit) {
		if len(values) >= mostValues-1024 {
			fail(L, errManyValues)
		}
		values = append(values, r.value(0))
	}
	L.SetTop(0)
	if !all {
		next := len(text) - len(r.b)
		if len(r.b) == 0 {
			next = -1
		}
		L.Push(lua.LNumber(next))
	}
	for _, v := range values {
		L.Push(v)
	}
	return L.GetTop()
}

const errManyValues = "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)"

type msgpackReader struct {
	L     *lua.LState
	b     string // remaining text
	steps int
}

func (r *msgpackReader) take(n int) string {
	if n > len(r.b) {
		fail(r.L, "Missing bytes in input.")
	}
	taken := r.b[:n]
	r.b = r.b[n:]
	return taken
}

// number reads an unsigned number of size bytes.
func (r *msgpackReader) number(size int) (n uint64) {
	for _, c := range []byte(r.take(size)) {
		n = n<<8 | uint64(c)
	}
	return n
}

func (r *msgpackReader) value(depth int) lua.LValue {
	if r.steps++; r.steps%stepsPerLook == 0 {
		goOn(r.L)
	}
	if depth > deepestUnpacked {
		fail(r.L, "stack overflow (in function mp_decode_to_lua_array)")
	}
	first := r.take(1)[0]
	switch {
	case first < 0x80 || first >= 0xe0:
		return lua.LNumber(int8(first))
	case first < 0x90:
		return r.table(int(first&15), depth)
	case first < 0xa0:
		return r.list(int(first&15), depth)
	case first < 0xc0:
		return lua.LString(r.take(int(first & 31)))
	}
	switch first {
	case 0xc0:
		return lua.LNil
	case 0xc2, 0xc3:
		return lua.LBool(first == 0xc3)
	case 0xca:
		return lua.LNumber(math.Float32frombits(uint32(r.number(4))))
	case 0xcb:
		return lua.LNumber(math.Float64frombits(r.number(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		return lua.LNumber(int64(r.number(1 << (first - 0xcc)))) // Lua has signed numbers of 8 bytes
	case 0xd0, 0xd1, 0xd2, 0xd3:
		size := 1 << (first - 0xd0)
		unused := 64 - 8*size
		return lua.LNumber(int64(r.number(size)<<unused) >> unused)
	case 0xd9, 0xda, 0xdb:
		return lua.LString(r.take(int(r.number(1 << (first - 0xd9)))))
	case 0xdc, 0xdd:
		return r.list(int(r.number(2<<(first-0xdc))), depth)
	case 0xde, 0xdf:
		return r.table(int(r.number(2<<(first-0xde))), depth)
	}
	fail(r.L, "Bad data format in input.")
	return nil
}

func (r *msgpackReader) list(n, depth int) lua.LValue {
	t := r.L.CreateTable(min(n, trustedSize), 0)
	for i := range n {
		if v := r.value(depth + 1); v != lua.LNil {
			t.RawSet(lua.LNumber(i+1), v)
		}
	}
	return t
}

func (r *msgpackReader) table(n, depth int) lua.LValue {
	t := r.L.CreateTable(0, min(n, trustedSize))
	for range n {
		key := r.value(depth + 1)
		value := r.value(depth + 1)
		switch {
		case key == lua.LNil:
			r.L.Error(lua.LString("table index is nil"), 0)
		case key != key: //nolint:staticcheck // a number that equals none
			r.L.Error(lua.LString("table index is NaN"), 0)
		}
		t.RawSet(key, value)
	}
	return t
}
