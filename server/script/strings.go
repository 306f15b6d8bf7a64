package script

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/server/script/lua"
)

// stringFunctions are those of Lua's library string.
func stringFunctions() map[string]lua.Go {
	return map[string]lua.Go{
		"byte":    byteAt,
		"char":    char,
		"dump":    func(L *lua.State) int { L.CheckFunction(1); L.Fail("unable to dump given function"); return 0 },
		"find":    find,
		"format":  format,
		"gfind":   gmatch,
		"gmatch":  gmatch,
		"gsub":    gsub,
		"len":     func(L *lua.State) int { L.Push(lua.Number(len(L.CheckString(1)))); return 1 },
		"lower":   eachByte('A', 'Z', 'a'),
		"match":   match,
		"rep":     repeat,
		"reverse": reverse,
		"sub":     sub,
		"upper":   eachByte('a', 'z', 'A'),
	}
}

// position counts from 1 on, or from the end if it is negative; 0 is before the text.
func position(i, size int) int {
	if i < 0 {
		i += size + 1
	}
	return max(i, 0)
}

func sub(L *lua.State) int {
	text := L.CheckString(1)
	from, to := position(L.CheckLong(2), len(text)), position(L.OptLong(3, -1), len(text))
	if from, to = max(from, 1), min(to, len(text)); from > to {
		L.Push(lua.String(""))
	} else {
		L.Push(lua.String(text[from-1 : to]))
	}
	return 1
}

// byteAt is string.byte.
func byteAt(L *lua.State) int {
	text := L.CheckString(1)
	from := position(L.OptLong(2, 1), len(text))
	to := min(position(L.OptLong(3, from), len(text)), len(text))
	from = max(from, 1)
	if to-from >= mostValues {
		L.Fail("string slice too long")
	}
	for i := from; i <= to; i++ {
		L.Push(lua.Number(text[i-1]))
	}
	return max(to-from+1, 0)
}

func char(L *lua.State) int {
	b := make([]byte, L.Top())
	for i := range b {
		c := L.CheckInt(i + 1)
		if c < 0 || c > 255 {
			L.ArgError(i+1, "invalid value")
		}
		b[i] = byte(c)
	}
	L.Push(lua.Bytes(b))
	return 1
}

func reverse(L *lua.State) int {
	b := []byte(L.CheckString(1))
	slices.Reverse(b)
	L.Push(lua.Bytes(b))
	return 1
}

// repeat is string.rep.
func repeat(L *lua.State) int {
	text, n := L.CheckString(1), max(L.CheckInt(2), 0)
	if L.TooLong(len(text) * n) {
		L.Fail(lua.TooLarge)
	}
	if text == "" {
		n = 0
	}
	L.Push(lua.String(strings.Repeat(text, n)))
	return 1
}

// eachByte is string.upper and string.lower: they move the letters from first to last, to where those begin that to is the first of.
func eachByte(first, last, to byte) lua.Go {
	return func(L *lua.State) int {
		text := []byte(L.CheckString(1))
		for i, c := range text {
			if first <= c && c <= last {
				text[i] = c - first + to
			}
		}
		L.Push(lua.Bytes(text))
		return 1
	}
}

// start returns where a search begins: behind as many bytes.
func start(L *lua.State, text string) int {
	return min(max(position(L.OptLong(3, 1), len(text))-1, 0), len(text))
}

// find is string.find.
func find(L *lua.State) int {
	text, pattern := L.CheckString(1), L.CheckString(2)
	from := start(L, text)
	if L.Get(4).IsTrue() || !strings.ContainsAny(pattern, "^$*+?.([%-") {
		at := strings.Index(text[from:], pattern)
		if at < 0 {
			L.Push(lua.Nil)
			return 1
		}
		L.Push(lua.Number(from + at + 1))
		L.Push(lua.Number(from + at + len(pattern)))
		return 2
	}
	m := newMatcher(L, text, pattern)
	s, end := m.search(from)
	if s < 0 {
		L.Push(lua.Nil)
		return 1
	}
	L.Push(lua.Number(s + 1))
	L.Push(lua.Number(end))
	if m.level == 0 {
		return 2
	}
	return 2 + m.push(s, end)
}

// match is string.match.
func match(L *lua.State) int {
	text := L.CheckString(1)
	m := newMatcher(L, text, L.CheckString(2))
	s, end := m.search(start(L, text))
	if s < 0 {
		L.Push(lua.Nil)
		return 1
	}
	return m.push(s, end)
}

// gmatch is string.gmatch.
func gmatch(L *lua.State) int {
	m, from := newMatcher(L, L.CheckString(1), L.CheckString(2)), 0
	L.Push(lua.NewFunction(func(L *lua.State) int {
		for ; from <= len(m.text); from++ {
			if end := m.at(from, 0); end >= 0 {
				s := from
				from = max(end, from+1)
				return m.push(s, end)
			}
		}
		return 0
	}))
	return 1
}

// gsub is string.gsub.
func gsub(L *lua.State) int {
	text, pattern, most := L.CheckString(1), L.CheckString(2), L.OptInt(4, math.MaxInt)
	with := L.Get(3)
	switch with.Kind() {
	case lua.StringKind, lua.NumberKind, lua.TableKind, lua.FunctionKind:
	default:
		L.ArgError(3, "string/function/table expected")
	}
	rest, anchored := strings.CutPrefix(pattern, "^")
	m, b, n := newMatcher(L, text, rest), make([]byte, 0, len(text)), 0
	s := 0
	for n < most {
		end := m.at(s, 0)
		if end >= 0 {
			n++
			b = appendReplacement(L, b, with, m, s, end)
		}
		if end > s {
			s = end
		} else if s < len(text) {
			b = append(b, text[s])
			s++
		} else {
			break
		}
		if L.TooLong(len(b)) {
			L.Fail(lua.TooLarge)
		}
		if anchored {
			break
		}
	}
	L.Push(lua.Bytes(append(b, text[min(s, len(text)):]...)))
	L.Push(lua.Number(n))
	return 2
}

// appendReplacement writes what stands in the place of a match from s to end.
func appendReplacement(L *lua.State, b []byte, with lua.Value, m *matcher, s, end int) []byte {
	var value lua.Value
	switch with.Kind() {
	case lua.TableKind:
		value = L.Index(with, m.value(0, s, end))
	case lua.FunctionKind:
		top := L.Top()
		L.Call(with, m.push(s, end))
		value = L.Get(top + 1)
		L.SetTop(top)
	default:
		template, _ := with.ToString()
		return appendTemplate(L, b, template, m, s, end)
	}
	if !value.IsTrue() {
		return append(b, m.text[s:end]...)
	}
	text, ok := value.ToString()
	if !ok {
		L.Fail("invalid replacement value (a %s)", value.Kind())
	}
	return append(b, text...)
}

// appendTemplate writes a text in which %1 is the first capture and %0 the match.
func appendTemplate(L *lua.State, b []byte, template string, m *matcher, s, end int) []byte {
	for i := 0; i < len(template); i++ {
		if template[i] != '%' {
			b = append(b, template[i])
			continue
		}
		if i++; i == len(template) {
			break
		}
		switch digit := template[i]; {
		case digit == '0':
			b = append(b, m.text[s:end]...)
		case '1' <= digit && digit <= '9':
			text, _ := m.value(int(digit-'1'), s, end).ToString()
			b = append(b, text...)
		default:
			b = append(b, digit)
		}
		if L.TooLong(len(b)) {
			L.Fail(lua.TooLarge)
		}
	}
	return b
}

// format is string.format, with the conversions of C's printf that Lua 5.1 allows.
func format(L *lua.State) int {
	template, b, arg := L.CheckString(1), make([]byte, 0, 64), 1
	for {
		plain, rest, found := strings.Cut(template, "%")
		b = append(b, plain...)
		if !found {
			break
		}
		if strings.HasPrefix(rest, "%") {
			b, template = append(b, '%'), rest[1:]
			continue
		}
		n := formatLength(L, rest)
		if arg++; arg > L.Top() {
			L.ArgError(arg, "no value")
		}
		if n == len(rest) {
			L.Fail("invalid option '%%' to 'format'")
		}
		if b, template = appendFormatted(L, b, rest[:n], rest[n], arg), rest[n+1:]; L.TooLong(len(b)) {
			L.Fail(lua.TooLarge)
		}
	}
	L.Push(lua.Bytes(b))
	return 1
}

// formatLength returns how long the flags, the width and the precision are that a conversion begins with.
func formatLength(L *lua.State, text string) int {
	digits := func(i int) int {
		from := i
		for i < len(text) && '0' <= text[i] && text[i] <= '9' {
			i++
		}
		if i-from > 2 {
			L.Fail("invalid format (width or precision too long)")
		}
		return i
	}
	i := len(text) - len(strings.TrimLeft(text, "-+ #0"))
	if i > 5 {
		L.Fail("invalid format (repeated flags)")
	}
	if i = digits(i); i < len(text) && text[i] == '.' {
		i = digits(i + 1)
	}
	return i
}

// appendFormatted writes an argument as a conversion wants it; how is what stands between '%' and its letter.
func appendFormatted(L *lua.State, b []byte, how string, letter byte, arg int) []byte {
	switch letter {
	case 'c':
		how, _, _ = strings.Cut(how, ".")
		return appendPadded(b, how, string([]byte{byte(L.CheckInt(arg))}))
	case 's':
		return appendPadded(b, how, L.CheckString(arg))
	case 'q':
		return appendQuoted(b, L.CheckString(arg))
	case 'd', 'i':
		if how == "" {
			return strconv.AppendInt(b, int64(L.CheckNumber(arg)), 10)
		}
		fallthrough
	case 'u', 'o', 'x', 'X':
		return newConversion(how, letter).appendWhole(b, L.CheckNumber(arg))
	case 'e', 'E', 'f', 'g', 'G':
		return newConversion(how, letter).appendFloat(b, L.CheckNumber(arg))
	}
	L.Fail("invalid option '%%%c' to 'format'", letter)
	return nil
}

// appendPadded is C's %s: its width and precision are bytes.
func appendPadded(b []byte, how, text string) []byte {
	size := strings.TrimLeft(how, "-+ #0")
	left := strings.Contains(how[:len(how)-len(size)], "-")
	wide, precise, cut := strings.Cut(size, ".")
	width, _ := strconv.Atoi(wide)
	if most, _ := strconv.Atoi(precise); cut && most < len(text) {
		text = text[:most]
	}
	blanks := strings.Repeat(" ", max(width-len(text), 0))
	if left {
		return append(append(b, text...), blanks...)
	}
	return append(append(b, blanks...), text...)
}

// appendQuoted writes a text so that Lua can read it back.
func appendQuoted(b []byte, text string) []byte {
	b = append(b, '"')
	for _, c := range []byte(text) {
		switch c {
		case '"', '\\', '\n':
			b = append(b, '\\', c)
		case '\r':
			b = append(b, `\r`...)
		case 0:
			b = append(b, `\000`...)
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}
