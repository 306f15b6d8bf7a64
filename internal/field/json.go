package field

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// member returns the text of a member's value in a JSON object. If several members have the name,
// the last one counts. It checks the syntax only as far as needed to find the members, and reads
// each byte once, without recursion.
func member(object []byte, name string) (value []byte, ok bool) {
	valid := eachMember(object, func(key, text, _ []byte) {
		if string(key) == name {
			value, ok = text, true
		}
	})
	if !valid {
		return nil, false
	}
	return value, ok
}

// eachMember visits the members of an object, each with the text that follows it. It reports
// whether the object is valid.
func eachMember(object []byte, visit func(name, value, rest []byte)) (valid bool) {
	rest, found := after(object, '{')
	for found {
		var key, text []byte
		if key, rest = next(rest); len(key) == 0 || key[0] != '"' {
			return false
		}
		if rest, found = after(rest, ':'); !found {
			return false
		}
		if text, rest = next(rest); len(text) == 0 {
			return false
		}
		visit(unquote(key), text, rest)
		rest, found = after(rest, ',')
	}
	_, valid = after(rest, '}')
	return valid
}

// element returns the text of an element of a JSON array. name is its index from 0 on, or from -1
// down for the last ones.
func element(array []byte, name string) (value []byte, ok bool) {
	at, ok := index(name)
	if !ok {
		return nil, false
	}
	value, length := elementAt(array, at)
	if at < 0 {
		value, _ = elementAt(array, length+at)
	}
	return value, value != nil
}

// elementAt returns an element of an array, nil if there is none, and counts the elements.
func elementAt(array []byte, at int) (value []byte, length int) {
	rest, more := after(array, '[')
	for ; more; length++ {
		var text []byte
		if text, rest = next(rest); len(text) == 0 {
			return nil, 0
		}
		if length == at {
			value = text
		}
		rest, more = after(rest, ',')
	}
	if _, closed := after(rest, ']'); !closed {
		return nil, 0
	}
	return value, length
}

// index reads a name as the index of an element.
func index(name string) (at int, ok bool) {
	if name == "" || !isDigit(name[0]) && name[0] != '-' {
		return 0, false
	}
	n, err := strconv.ParseInt(name, 10, 32)
	return int(n), err == nil
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\r' || c == '\t' }

func skipSpace(text []byte) []byte {
	for len(text) > 0 && isSpace(text[0]) {
		text = text[1:]
	}
	return text
}

// after reports whether text begins with mark, apart from white space, and returns the rest.
func after(text []byte, mark byte) (rest []byte, ok bool) {
	text = skipSpace(text)
	if len(text) > 0 && text[0] == mark {
		return text[1:], true
	}
	return text, false
}

// next splits off the first value of text. The value is empty if it has no end.
func next(text []byte) (value, rest []byte) {
	text = skipSpace(text)
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			i = closingQuote(text, i)
			if i < 0 {
				return nil, nil
			}
			if depth == 0 {
				return text[:i+1], text[i+1:]
			}
		case c == '{' || c == '[':
			depth++
		case depth == 0 && (c == ',' || c == '}' || c == ']' || isSpace(c)):
			return text[:i], text[i:]
		case c == '}' || c == ']':
			depth--
			if depth == 0 {
				return text[:i+1], text[i+1:]
			}
		}
	}
	return nil, nil
}

// closingQuote returns where the string that begins at open ends, -1 if it has no end.
func closingQuote(text []byte, open int) int {
	for i := open + 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i
		case '\\':
			i++
		}
	}
	return -1
}

// escaped maps the letter after a backslash to its byte. Other bytes stand for themselves.
var escaped = [256]byte{'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// unquote returns the text of a string that next has found. It allocates only if the string has
// escapes.
func unquote(quoted []byte) []byte {
	rest := quoted[1 : len(quoted)-1]
	if bytes.IndexByte(rest, '\\') < 0 {
		return rest
	}
	text := make([]byte, 0, len(rest))
	for len(rest) > 0 {
		r, isRune := codeUnit(rest)
		switch {
		case isRune:
			rest = rest[codeUnitBytes:]
			if low, ok := codeUnit(rest); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
				r, rest = utf16.DecodeRune(r, low), rest[codeUnitBytes:]
			}
			text = utf8.AppendRune(text, r)
		case rest[0] != '\\':
			text, rest = append(text, rest[0]), rest[1:]
		case escaped[rest[1]] != 0:
			text, rest = append(text, escaped[rest[1]]), rest[2:]
		default:
			text, rest = append(text, rest[1]), rest[2:]
		}
	}
	return text
}

const codeUnitBytes = len(`\u0000`)

// codeUnit reads an escape such as \u00e9 at the start of text.
func codeUnit(text []byte) (r rune, ok bool) {
	if len(text) < codeUnitBytes || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(text[2:codeUnitBytes]), 16, 16)
	return rune(n), err == nil
}

// AnyElement reports whether wanted returns true for an element of a JSON array. Strings are passed
// without quotes and escapes. isArray is false if the text is not an array.
func AnyElement(array []byte, wanted func(element []byte) bool) (found, isArray bool) {
	rest, more := after(array, '[')
	if _, empty := after(rest, ']'); !more || empty {
		return false, more
	}
	for more {
		var text []byte
		if text, rest = next(rest); len(text) == 0 {
			return false, false
		}
		if text[0] == '"' {
			text = unquote(text)
		}
		found = found || wanted(text)
		rest, more = after(rest, ',')
	}
	rest, closed := after(rest, ']')
	isArray = closed && len(skipSpace(rest)) == 0
	return found && isArray, isArray
}
