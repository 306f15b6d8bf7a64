package script

import (
	"math"
	"strconv"

	"github.com/streamd/streamd/server/script/lua"
)

// jsonWriter writes a value as lua-cjson does.
type jsonWriter struct {
	*jsonSettings
	L *lua.State
	b []byte
}

func (s *jsonSettings) encode(L *lua.State) int {
	if L.Top() != 1 {
		L.ArgError(1, "expected 1 argument")
	}
	w := jsonWriter{s, L, nil}
	w.value(L.Get(1), 1)
	L.Push(lua.Bytes(w.b))
	return 1
}

func (w *jsonWriter) refuse(v lua.Value, why string) {
	w.L.Fail("Cannot serialise %s: %s", v.Kind(), why)
}

func (w *jsonWriter) value(v lua.Value, depth int) {
	switch t := v.AsTable(); v.Kind() {
	case lua.StringKind:
		w.text(v.String())
	case lua.NumberKind:
		w.number(v)
	case lua.BoolKind:
		w.b = strconv.AppendBool(w.b, v.IsTrue())
	case lua.NilKind, lua.UserKind:
		w.b = append(w.b, "null"...)
	case lua.TableKind:
		w.L.Poll()
		if depth > min(w.encodeDepth, deepestJSON) {
			w.L.Fail("Cannot serialise, excessive nesting (%d)", depth)
		}
		if n := w.listLength(t); n > 0 || n == 0 && isMarkedList(t) {
			w.list(t, n, depth)
		} else {
			w.object(t, depth)
		}
	default:
		w.refuse(v, "type not supported")
	}
	if w.L.TooLong(len(w.b)) {
		w.L.Fail(lua.TooLarge)
	}
}

// listLength returns the highest index of a table whose keys are all positive integers, -1 for any
// other table.
func (w *jsonWriter) listLength(t *lua.Table) int {
	highest, n, list := 0, 0, true
	for key := range t.All {
		f, _ := key.AsNumber()
		list = f >= 1 && f == math.Trunc(f)
		if !list {
			break
		}
		highest, n = max(highest, int(f)), n+1
	}
	if list && w.sparseRatio > 0 && highest > w.sparseSafe && highest > n*w.sparseRatio {
		list = false
		if !w.convertSparse {
			w.refuse(t.Value(), "excessively sparse array")
		}
	}
	if !list {
		return -1
	}
	return highest
}

func isMarkedList(t *lua.Table) bool { return t.Meta != nil && t.Meta.Field(arrayMark).IsTrue() }

func (w *jsonWriter) list(t *lua.Table, n, depth int) {
	w.b = append(w.b, '[')
	for i := 1; i <= n; i++ {
		if i > 1 {
			w.b = append(w.b, ',')
		}
		if i%stepsPerLook == 0 {
			w.L.Poll()
		}
		w.value(t.At(i), depth+1)
	}
	w.b = append(w.b, ']')
}

// object writes the fields in the order in which they were set.
func (w *jsonWriter) object(t *lua.Table, depth int) {
	w.b = append(w.b, '{')
	start := len(w.b)
	for key, value := range t.All {
		if len(w.b) > start {
			w.b = append(w.b, ',')
		}
		switch key.Kind() {
		case lua.StringKind:
			w.text(key.String())
		case lua.NumberKind:
			w.b = append(w.b, '"')
			w.number(key)
			w.b = append(w.b, '"')
		default:
			w.refuse(key, "table key must be a number or string")
		}
		w.b = append(w.b, ':')
		w.value(value, depth+1)
	}
	w.b = append(w.b, '}')
}

func (w *jsonWriter) number(v lua.Value) {
	f, _ := v.AsNumber()
	switch invalid := math.IsNaN(f) || math.IsInf(f, 0); {
	case invalid && w.invalidEncoded == 0:
		w.refuse(v, "must not be NaN or Inf")
	case invalid && w.invalidEncoded == 2:
		w.b = append(w.b, "null"...)
	case math.IsNaN(f):
		w.b = append(w.b, "nan"...)
	default:
		w.b = lua.AppendRounded(w.b, f, w.precision)
	}
}

// text writes a quoted string. Bytes that are not valid UTF-8 are written unchanged.
func (w *jsonWriter) text(s string) {
	const hex, piece = "0123456789abcdef", 1 << 20
	b := append(w.b, '"')
	for i := range len(s) {
		switch c := s[i]; c {
		case '"', '\\', '/':
			b = append(b, '\\', c)
		case '\b':
			b = append(b, `\b`...)
		case '\f':
			b = append(b, `\f`...)
		case '\n':
			b = append(b, `\n`...)
		case '\r':
			b = append(b, `\r`...)
		case '\t':
			b = append(b, `\t`...)
		default:
			if c < ' ' || c == 0x7f {
				b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
			} else {
				b = append(b, c)
			}
		}
		if i%piece == 0 && w.L.TooLong(len(b)) { // b can become six times as long as s
			w.L.Fail(lua.TooLarge)
		}
	}
	w.b = append(b, '"')
}
