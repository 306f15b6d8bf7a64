package script

import (
	"encoding/binary"
	"math"

	"github.com/streamd/streamd/server/script/lua"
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

func msgpackFunctions() map[string]lua.Go {
	return map[string]lua.Go{
		"pack":   msgpackPack,
		"unpack": func(L *lua.State) int { return msgpackUnpack(L, 0, 0) },
		"unpack_one": func(L *lua.State) int {
			return msgpackUnpack(L, 1, L.OptLong(2, 0))
		},
		"unpack_limit": func(L *lua.State) int {
			limit := L.CheckLong(2)
			return msgpackUnpack(L, limit, L.OptLong(3, 0))
		},
	}
}

func msgpackPack(L *lua.State) int {
	if L.Top() == 0 {
		L.ArgError(0, "MessagePack pack needs input.")
	}
	w := msgpackWriter{L: L}
	for i := 1; i <= L.Top(); i++ {
		w.value(L.Get(i), 0)
	}
	L.Push(lua.Bytes(w.b))
	return 1
}

type msgpackWriter struct {
	L *lua.State
	b []byte
}

func (w *msgpackWriter) value(v lua.Value, depth int) {
	text, _ := v.AsString()
	if w.L.TooLong(len(w.b) + len(text)) {
		w.L.Fail(lua.TooLarge)
	}
	switch v.Kind() {
	case lua.StringKind:
		w.size(len(text), 0xa0, 32, 0xd9)
		w.b = append(w.b, text...)
	case lua.NumberKind:
		f, _ := v.AsNumber()
		w.number(f)
	case lua.BoolKind:
		if v.IsTrue() {
			w.b = append(w.b, 0xc3)
		} else {
			w.b = append(w.b, 0xc2)
		}
	case lua.TableKind:
		if depth < deepestPacked {
			w.table(v.AsTable(), depth+1)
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
func (w *msgpackWriter) table(t *lua.Table, depth int) {
	w.L.Poll()
	highest, n, list := 0, 0, true
	for key := range t.All {
		n++
		i, _ := key.AsNumber()
		list = list && i > 0 && i == float64(int32(i))
		if list {
			highest = max(highest, int(i))
		}
	}
	if list && highest == n {
		w.size(n, 0x90, 16, 0xdc)
		for i := 1; i <= n; i++ {
			w.value(t.At(i), depth)
		}
		return
	}
	w.size(n, 0x80, 16, 0xde)
	for key, value := range t.All {
		w.value(key, depth)
		w.value(value, depth)
	}
}

// msgpackUnpack decodes at most limit values from a text, starting at offset. It returns the offset
// of the next value (-1 at the end of the text), followed by the values. With neither limit nor
// offset it returns all values and no offset.
func msgpackUnpack(L *lua.State, limit, offset int) int {
	text := L.CheckString(1)
	switch {
	case offset < 0 || limit < 0:
		L.Fail("Invalid request to unpack with offset of %d and limit of %d.", int32(offset), int32(len(text)))
	case offset > len(text):
		L.Fail("Start offset %d greater than input length %d.", int32(offset), len(text))
	}
	all := limit == 0 && offset == 0
	r := msgpackReader{L: L, b: text[offset:]}
	n := 0
	for L.SetTop(1); len(r.b) > 0 && (all || n < limit); n++ {
		if n >= mostValues {
			L.Fail(errManyValues)
		}
		L.Push(r.value(0))
	}
	if all {
		return n
	}
	L.Replace(1, lua.Number(len(text)-len(r.b)))
	if len(r.b) == 0 {
		L.Replace(1, lua.Number(-1))
	}
	return n + 1
}

const errManyValues = "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)"

type msgpackReader struct {
	L     *lua.State
	b     string // remaining text
	steps int
}

func (r *msgpackReader) take(n int) string {
	if n > len(r.b) {
		r.L.Fail("Missing bytes in input.")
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

func (r *msgpackReader) value(depth int) lua.Value {
	r.steps++
	if r.steps%stepsPerLook == 0 {
		r.L.Poll()
	}
	if depth > deepestUnpacked {
		r.L.Fail("stack overflow (in function mp_decode_to_lua_array)")
	}
	first := r.take(1)[0]
	switch {
	case first < 0x80 || first >= 0xe0:
		return lua.Number(int8(first))
	case first < 0x90:
		return r.table(int(first&15), depth)
	case first < 0xa0:
		return r.list(int(first&15), depth)
	case first < 0xc0:
		return lua.String(r.take(int(first & 31)))
	}
	switch first {
	case 0xc0:
		return lua.Nil
	case 0xc2, 0xc3:
		return lua.Bool(first == 0xc3)
	case 0xca:
		return lua.Number(math.Float32frombits(uint32(r.number(4))))
	case 0xcb:
		return lua.Number(math.Float64frombits(r.number(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		return lua.Number(int64(r.number(1 << (first - 0xcc)))) // Lua has signed numbers of 8 bytes
	case 0xd0, 0xd1, 0xd2, 0xd3:
		size := 1 << (first - 0xd0)
		unused := 64 - 8*size
		return lua.Number(int64(r.number(size)<<unused) >> unused)
	case 0xd9, 0xda, 0xdb:
		return lua.String(r.take(int(r.number(1 << (first - 0xd9)))))
	case 0xdc, 0xdd:
		return r.list(int(r.number(2<<(first-0xdc))), depth)
	case 0xde, 0xdf:
		return r.table(int(r.number(2<<(first-0xde))), depth)
	}
	r.L.Fail("Bad data format in input.")
	return lua.Nil
}

func (r *msgpackReader) list(n, depth int) lua.Value {
	t := r.L.NewTable(0, 0)
	for i := range n {
		r.L.SetAt(t, i+1, r.value(depth+1))
	}
	return t.Value()
}

func (r *msgpackReader) table(n, depth int) lua.Value {
	t := r.L.NewTable(0, min(n, trustedSize))
	for range n {
		key := r.value(depth + 1)
		value := r.value(depth + 1)
		r.L.CheckKey(key)
		r.L.Set(t, key, value)
	}
	return t.Value()
}
