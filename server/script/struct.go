package script

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/streamd/streamd/server/script/lua"
)

// structFunctions are the functions of the library struct. It converts numbers and strings to and
// from their form in the memory of C programs, by a format such as ">I2c0".

func structFunctions() map[string]lua.Go {
	return map[string]lua.Go{"pack": structPack, "unpack": structUnpack, "size": structSize}
}

// structFormat is the state of parsing a format string.
type structFormat struct {
	L        *lua.State
	rest     string
	big      bool // numbers are big-endian
	maxAlign int  // numbers are aligned to their size, but to no more than this many bytes
}

func newStructFormat(L *lua.State) *structFormat {
	format, _, _ := strings.Cut(L.CheckString(1), "\x00")
	return &structFormat{L: L, rest: format, maxAlign: 1}
}

// number reads a number from the format. If there is none, it returns the default value otherwise.
func (f *structFormat) number(otherwise int) int {
	end := len(f.rest) - len(strings.TrimLeft(f.rest, "0123456789"))
	if end == 0 {
		return otherwise
	}
	n := 0
	for _, digit := range f.rest[:end] {
		n = n*10 + int(digit-'0')
		if n > math.MaxInt32 {
			f.L.Fail("integral size overflow")
		}
	}
	f.rest = f.rest[end:]
	return n
}

// next reads an option. It returns the size of its value, and the padding needed to align that
// value at position.
func (f *structFormat) next(position int) (option byte, size, gap int) {
	option, f.rest = f.rest[0], f.rest[1:]
	switch option {
	case 'b', 'B', 'x':
		size = 1
	case 'h', 'H':
		size = 2
	case 'f':
		size = 4
	case 'l', 'L', 'T', 'd':
		size = 8
	case 'c':
		return option, f.number(1), 0
	case 'i', 'I':
		if size = f.number(4); size > 32 {
			f.L.Fail("integral size %d is larger than limit of %d", size, 32)
		}
	}
	if size > 0 {
		unit := min(size, f.maxAlign)
		gap = (unit - position&(unit-1)) & (unit - 1)
	}
	return option, size, gap
}

// control carries out an option that has no value.
func (f *structFormat) control(option byte) {
	switch option {
	case ' ':
	case '>', '<':
		f.big = option == '>'
	case '!':
		f.maxAlign = f.number(8)
		if f.maxAlign <= 0 || f.maxAlign&(f.maxAlign-1) != 0 {
			f.L.Fail("alignment %d is not a power of 2", f.maxAlign)
		}
	default:
		f.L.ArgError(1, "invalid format option '"+string([]byte{option})+"'")
	}
}

func structPack(L *lua.State) int {
	f, b, arg := newStructFormat(L), []byte(nil), 2
	L.Push(lua.Nil) // Redis's errors treat a missing value as nil
	for f.rest != "" {
		option, size, gap := f.next(len(b))
		b = append(b, make([]byte, gap)...)
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			b = f.appendInt(b, L.CheckNumber(arg), size)
			arg++
		case 'f':
			b = f.appendBits(b, uint64(math.Float32bits(float32(L.CheckNumber(arg)))), size)
			arg++
		case 'd':
			b = f.appendBits(b, math.Float64bits(L.CheckNumber(arg)), size)
			arg++
		case 'x':
			b = append(b, 0)
		case 'c', 's':
			text := L.CheckString(arg)
			arg++
			if size == 0 {
				size = len(text)
			}
			if len(text) < size {
				L.ArgError(arg, "string too short")
			}
			if L.TooLong(len(b) + size) {
				L.Fail(lua.TooLarge)
			}
			b = append(b, text[:size]...)
			if option == 's' {
				b = append(b, 0)
			}
		default:
			f.control(option)
		}
	}
	L.Push(lua.Bytes(b))
	return 1
}

func (f *structFormat) appendInt(b []byte, n float64, size int) []byte {
	if n < 0 {
		return f.appendBits(b, uint64(int64(n)), size)
	}
	return f.appendBits(b, unsigned(n), size)
}

// appendBits writes a number of size bytes; bytes above the eighth are 0.
func (f *structFormat) appendBits(b []byte, n uint64, size int) []byte {
	from := len(b)
	b = append(b, make([]byte, size)...)
	for i := range min(size, 8) {
		at := from + i
		if f.big {
			at = len(b) - 1 - i
		}
		b[at] = byte(n >> (8 * i))
	}
	return b
}

func structUnpack(L *lua.State) int {
	f, data, at := newStructFormat(L), L.CheckString(2), L.OptLong(3, 1)
	if at == 0 {
		L.ArgError(3, "offset must be 1 or greater")
	}
	at--
	var values []lua.Value
	for f.rest != "" {
		option, size, gap := f.next(at)
		need := func() string {
			if at < 0 || at > len(data) || size < 0 || size > len(data)-at {
				L.ArgError(2, "data string too short")
			}
			return data[at : at+size]
		}
		at += gap
		bytes := need()
		if len(values) >= mostValues-1024 {
			L.Fail("stack overflow (too many results)")
		}
		switch option {
		case 'b', 'h', 'l', 'i', 'B', 'H', 'L', 'T', 'I':
			values = append(values, f.int(bytes, option >= 'a'))
		case 'f':
			values = append(values, lua.Number(math.Float32frombits(uint32(f.bits(bytes)))))
		case 'd':
			values = append(values, lua.Number(math.Float64frombits(f.bits(bytes))))
		case 'x':
		case 'c':
			if size == 0 {
				n, ok := lua.Nil, false
				if len(values) > 0 {
					n = values[len(values)-1]
					_, ok = n.ToNumber()
				}
				if !ok {
					L.Fail("format 'c0' needs a previous size")
				}
				length, _ := n.ToNumber()
				size, values = int(int64(length)), values[:len(values)-1]
				bytes = need()
			}
			values = append(values, lua.String(bytes))
		case 's':
			end := strings.IndexByte(data[at:], 0)
			if end < 0 {
				L.Fail("unfinished string in data")
			}
			values, size = append(values, lua.String(data[at:at+end])), end+1
		default:
			f.control(option)
		}
		at += size
	}
	for _, v := range values {
		L.Push(v)
	}
	L.Push(lua.Number(at + 1))
	return len(values) + 1
}

// bits reads a number. Only the eight lowest bytes count.
func (f *structFormat) bits(b string) uint64 {
	var lowest [8]byte
	for i := range min(len(b), 8) {
		if f.big {
			lowest[i] = b[len(b)-1-i]
		} else {
			lowest[i] = b[i]
		}
	}
	return binary.LittleEndian.Uint64(lowest[:])
}

func (f *structFormat) int(b string, signed bool) lua.Value {
	n := f.bits(b)
	if !signed {
		return lua.Number(n)
	}
	unused := max(64-8*len(b), 0)
	return lua.Number(int64(n<<unused) >> unused)
}

func structSize(L *lua.State) int {
	f, sum := newStructFormat(L), 0
	for f.rest != "" {
		option, size, gap := f.next(sum)
		switch {
		case option == 's':
			L.ArgError(1, "option 's' has no fixed size")
		case option == 'c' && size == 0:
			L.ArgError(1, "option 'c0' has no fixed size")
		case !strings.ContainsAny(string([]byte{option | 0x20}), "abcdefghijklmnopqrstuvwxyz0123456789"):
			f.control(option)
		}
		sum += gap + size
	}
	L.Push(lua.Number(sum))
	return 1
}
