package script

import (
	"strings"
	"unicode/utf8"

	"github.com/streamd/streamd/server/script/lua"
)

// jsonReader parses the texts that lua-cjson accepts. They are a superset of JSON: strings may
// contain any byte but 0, and numbers may be written as in C.
type jsonReader struct {
	*jsonSettings
	L     *lua.State
	text  string
	at    int // position of the next token, or of an error in the current one
	steps int
	empty *lua.Table // metatable of empty lists, if they get one
}

// Kinds of tokens, with their names in errors.
const (
	objectBegin = "T_OBJ_BEGIN"
	objectEnd   = "T_OBJ_END"
	listBegin   = "T_ARR_BEGIN"
	listEnd     = "T_ARR_END"
	colon       = "T_COLON"
	comma       = "T_COMMA"
	textEnd     = "T_END"
	stringToken = "T_STRING"
	otherValue  = "T_NUMBER" // also true, false and null
)

type jsonToken struct {
	kind  string
	at    int
	value lua.Value
}

func (s *jsonSettings) decode(L *lua.State) int {
	if L.Top() != 1 {
		L.ArgError(1, "expected 1 argument")
	}
	r := jsonReader{jsonSettings: s, L: L, text: L.CheckString(1)}
	if len(r.text) >= 2 && (r.text[0] == 0 || r.text[1] == 0) {
		L.Fail("JSON parser does not support UTF-16 or UTF-32")
	}
	v := r.value(r.next(), 1)
	r.want(r.next(), textEnd, "the end")
	L.Push(v)
	return 1
}

// want ends the script with an error if a token is not of the given kind.
func (r *jsonReader) want(t jsonToken, kind, name string) {
	if t.kind != kind {
		r.L.Fail("Expected %s but found %s at character %d", name, t.kind, t.at+1)
	}
}

// byteAt returns the byte at an index, 0 at the end of the text.
func (r *jsonReader) byteAt(i int) byte {
	if i < len(r.text) {
		return r.text[i]
	}
	return 0
}

// next reads a token. For an invalid token, the field kind holds the description of the error.
func (r *jsonReader) next() jsonToken {
	r.steps++
	if r.steps%stepsPerLook == 0 {
		r.L.Poll()
	}
	for strings.IndexByte(" \t\n\r", r.byteAt(r.at)) >= 0 {
		r.at++
	}
	t := jsonToken{at: r.at}
	switch c := r.byteAt(r.at); c {
	case 0:
		t.kind = textEnd
		return t
	case '{':
		t.kind = objectBegin
	case '}':
		t.kind = objectEnd
	case '[':
		t.kind = listBegin
	case ']':
		t.kind = listEnd
	case ',':
		t.kind = comma
	case ':':
		t.kind = colon
	case '"':
		return r.string()
	default:
		return r.word(t)
	}
	r.at++
	return t
}

// word reads a number, true, false or null.
func (r *jsonReader) word(t jsonToken) jsonToken {
	rest := r.text[r.at:]
	for i, word := range [...]string{"true", "false", "null"} {
		if strings.HasPrefix(rest, word) {
			r.at += len(word)
			return jsonToken{otherValue, t.at, [...]lua.Value{lua.True, lua.False, lua.Null}[i]}
		}
	}
	plain := rest[0] == '-' || '0' <= rest[0] && rest[0] <= '9'
	switch odd := isOddNumber(rest); {
	case plain && odd && !r.invalidDecoded:
		t.kind = "invalid number"
		return t
	case !plain && (!odd || !r.invalidDecoded):
		t.kind = "invalid token"
		return t
	}
	f, size := lua.ReadNumber(rest)
	if size == 0 {
		t.kind = "invalid number"
		return t
	}
	r.at += size
	return jsonToken{otherValue, t.at, lua.Number(f)}
}

// isOddNumber reports whether a text begins like a number that JSON does not allow.
func isOddNumber(text string) bool {
	if text[0] == '+' {
		return true
	}
	text = strings.TrimPrefix(text, "-")
	if len(text) > 1 && text[0] == '0' {
		return text[1]|0x20 == 'x' || '0' <= text[1] && text[1] <= '9'
	}
	return len(text) >= 3 && (strings.EqualFold(text[:3], "inf") || strings.EqualFold(text[:3], "nan"))
}

// string reads a string.
func (r *jsonReader) string() jsonToken {
	begin := r.at
	r.at++
	from, b := r.at, []byte(nil) // b has the text before from, with resolved escapes
	for {
		switch c := r.byteAt(r.at); c {
		case 0:
			return jsonToken{kind: "unexpected end of string", at: r.at}
		case '"':
			r.at++
			text := r.text[from : r.at-1]
			if b != nil {
				text = string(append(b, text...))
			}
			return jsonToken{stringToken, begin, lua.String(text)}
		case '\\':
			b = append(b, r.text[from:r.at]...)
			var problem string
			if b, problem = r.escape(b); problem != "" {
				return jsonToken{kind: problem, at: r.at}
			}
			from = r.at
		default:
			r.at++
		}
	}
}

// escape reads an escape sequence.
func (r *jsonReader) escape(b []byte) (after []byte, problem string) {
	c := r.byteAt(r.at + 1)
	if c == 'u' {
		code, size := r.codePoint()
		if size == 0 {
			return b, "invalid unicode escape code"
		}
		r.at += size
		return utf8.AppendRune(b, code), ""
	}
	i := strings.IndexByte(`"\/btnfr`, c)
	if i < 0 || c == 0 {
		return b, "invalid escape code"
	}
	r.at += 2
	return append(b, "\"\\/\b\t\n\f\r"[i]), ""
}

// codePoint reads \uXXXX, or two of them that form one character. It returns the length of the
// text, 0 if it is invalid.
func (r *jsonReader) codePoint() (code rune, size int) {
	code = r.hex(r.at + 2)
	if code&^0x7ff != 0xd800 {
		if code < 0 {
			return 0, 0
		}
		return code, 6
	}
	low := r.hex(r.at + 8)
	if code&0x400 != 0 || r.byteAt(r.at+6) != '\\' || r.byteAt(r.at+7) != 'u' || low&^0x3ff != 0xdc00 {
		return 0, 0
	}
	return (code&0x3ff)<<10 + low&0x3ff + 0x10000, 12
}

// hex reads four hexadecimal digits. It returns -1 for any other text.
func (r *jsonReader) hex(at int) (n rune) {
	for i := range 4 {
		digit := strings.IndexByte("0123456789abcdef", r.byteAt(at+i)|0x20)
		if digit < 0 || r.byteAt(at+i) < '0' {
			return -1
		}
		n = n<<4 | rune(digit)
	}
	return n
}

// value returns the value that begins with the token t.
func (r *jsonReader) value(t jsonToken, depth int) lua.Value {
	if t.kind == stringToken || t.kind == otherValue {
		return t.value
	}
	if t.kind != objectBegin {
		r.want(t, listBegin, "value")
	}
	if depth > min(r.decodeDepth, deepestJSON) {
		r.L.Fail("Found too many nested data structures (%d) at character %d", depth, r.at)
	}
	if t.kind == objectBegin {
		return r.object(depth)
	}
	return r.list(depth)
}

func (r *jsonReader) object(depth int) lua.Value {
	v := r.L.NewTable(0, 0)
	t := r.next()
	if t.kind == objectEnd {
		return v.Value()
	}
	for {
		r.want(t, stringToken, "object key string")
		key := t.value
		r.want(r.next(), colon, "colon")
		r.L.Set(v, key, r.value(r.next(), depth+1))
		if t = r.next(); t.kind == objectEnd {
			return v.Value()
		}
		r.want(t, comma, "comma or object end")
		t = r.next()
	}
}

func (r *jsonReader) list(depth int) lua.Value {
	v := r.L.NewTable(0, 0)
	t := r.next()
	if t.kind == listEnd {
		if r.markEmpty {
			if r.empty == nil {
				r.empty = r.L.NewTable(0, 0)
				r.L.SetField(r.empty, arrayMark, lua.True)
			}
			v.Meta = r.empty
		}
		return v.Value()
	}
	for {
		r.L.Append(v, r.value(t, depth+1))
		if t = r.next(); t.kind == listEnd {
			return v.Value()
		}
		r.want(t, comma, "comma or array end")
		t = r.next()
	}
}
