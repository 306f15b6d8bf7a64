package script

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script/lua"
)

// replyReader turns a reply of the server's own, which is known to be well formed, into a value.
type replyReader struct {
	L *lua.State
	b []byte
}

// line takes the rest of the present line.
func (r *replyReader) line() []byte {
	end := bytes.IndexByte(r.b, '\r')
	line := r.b[:end]
	r.b = r.b[end+2:]
	return line
}

func (r *replyReader) number() int64 {
	n, _ := resp.ParseInt(r.line())
	return n
}

// value takes the next value. What Lua has no type for is a table with one field that names the type.
func (r *replyReader) value() lua.Value {
	kind := r.b[0]
	r.b = r.b[1:]
	switch kind {
	case ':':
		return lua.Number(r.number())
	case '$':
		if n := r.number(); n >= 0 {
			return r.L.Copy(r.take(n))
		}
		return lua.False
	case '*', '>':
		return r.array(r.number())
	case '+':
		return named(r.L, "ok", r.L.Copy(r.line()))
	case '-':
		t := r.L.NewTable(0, 2)
		r.L.SetField(t, countedField, lua.True)
		r.L.SetField(t, "err", r.L.Copy(r.line()))
		return t.Value()
	case '_':
		r.line()
		return lua.Nil
	case '#':
		return lua.Bool(r.line()[0] == 't')
	case ',':
		f, _ := strconv.ParseFloat(string(r.line()), 64)
		return named(r.L, "double", lua.Number(f))
	case '(':
		return named(r.L, "big_number", r.L.Copy(r.line()))
	case '=':
		text := r.take(r.number())
		t := named(r.L, "format", r.L.Copy(text[:3]))
		r.L.SetField(t.AsTable(), "string", r.L.Copy(text[4:]))
		return named(r.L, "verbatim_string", t)
	case '%':
		n := r.number()
		t := r.L.NewTable(0, int(n))
		for range n {
			key := r.value()
			value := r.value()
			if !key.IsNil() {
				r.L.Set(t, key, value)
			}
		}
		return named(r.L, "map", t.Value())
	case '~':
		n := r.number()
		t := r.L.NewTable(0, int(n))
		for range n {
			if member := r.value(); !member.IsNil() {
				r.L.Set(t, member, lua.True)
			}
		}
		return named(r.L, "set", t.Value())
	}
	panic(fmt.Sprintf("script: a reply that begins with %q", kind))
}

// take takes n bytes and the end of the line behind them.
func (r *replyReader) take(n int64) []byte {
	text := r.b[:n]
	r.b = r.b[n+2:]
	return text
}

func (r *replyReader) array(n int64) lua.Value {
	if n < 0 {
		return lua.False
	}
	t := r.L.NewTable(int(n), 0)
	for i := range int(n) {
		r.L.SetAt(t, i+1, r.value())
	}
	return t.Value()
}

// deepestReply is how deep tables may be nested in what a script returns; one that contains itself has no end.
const deepestReply = 1000

// reply writes what a script returned.
type reply struct {
	w        *resp.Writer
	booleans bool         // the script asked for RESP3, so true and false are not 1 and null
	end      int          // no value begins behind it in w: a table that contains itself twice could fill any memory
	ended    func() error // no table begins once it returns an error
	failed   func(resp.Error)
}

// countedField marks the errors of commands, as Redis does: INFO errorstats has them already.
const countedField = "ignore_error_stats_update"

// writeReply writes v, or an error if that takes more than most bytes. Once ended fails, it writes no further tables. failed, if it is not nil, hears of errors
// that are not those of commands.
func writeReply(ended func() error, w *resp.Writer, v lua.Value, booleans bool, most int, failed func(resp.Error)) {
	from := w.Len()
	r := reply{w, booleans, from + most, ended, failed}
	if r.value(v, 0); w.Len() > r.end {
		w.Rewind(from)
		r.fail(errReplyTooLarge)
	}
}

func (r reply) fail(err resp.Error) {
	if r.w.Error(err); r.failed != nil {
		r.failed(r.w.LastError)
	}
}

const errReplyTooLarge resp.Error = "ERR the reply of a script can have 512 MiB"

func (r reply) value(v lua.Value, depth int) {
	w := r.w
	if depth > deepestReply {
		r.fail("ERR reached lua stack limit")
		return
	}
	if w.Len() > r.end || v.Kind() == lua.TableKind && r.ended() != nil {
		return
	}
	switch v.Kind() {
	case lua.StringKind:
		w.BulkString(v.String())
	case lua.NumberKind:
		f, _ := v.AsNumber()
		w.Int(int64(f))
	case lua.BoolKind:
		switch is := v.IsTrue(); {
		case r.booleans && w.RESP3:
			w.Raw([]byte(map[bool]string{true: "#t\r\n", false: "#f\r\n"}[is]))
		case r.booleans || is:
			w.Bool(is)
		default:
			w.Null()
		}
	case lua.TableKind:
		r.table(v.AsTable(), depth+1)
	default:
		w.Null()
	}
}

func (r reply) table(t *lua.Table, depth int) {
	w := r.w
	if text, ok := t.Field("err").AsString(); ok {
		if err := resp.Error(strings.Clone(text)).Safe(); t.Field(countedField).IsTrue() {
			w.Error(err)
		} else {
			r.fail(err)
		}
		return
	}
	if text, ok := t.Field("ok").AsString(); ok {
		w.Simple(oneLine(text))
		return
	}
	if f, ok := t.Field("double").AsNumber(); ok {
		w.Double(f)
		return
	}
	if digits, ok := t.Field("big_number").AsString(); ok {
		if w.RESP3 {
			w.Raw([]byte("(" + oneLine(digits) + "\r\n"))
		} else {
			w.BulkString(oneLine(digits))
		}
		return
	}
	if verbatim := t.Field("verbatim_string").AsTable(); verbatim != nil {
		format, hasFormat := verbatim.Field("format").AsString()
		text, ok := verbatim.Field("string").AsString()
		if ok && hasFormat {
			writeVerbatim(w, format, text)
			return
		}
	}
	if pairs := t.Field("map").AsTable(); pairs != nil {
		at, n := w.Begin(), 0
		for key, value := range pairs.All {
			r.value(key, depth)
			r.value(value, depth)
			n++
		}
		w.EndMap(at, n)
		return
	}
	if members := t.Field("set").AsTable(); members != nil {
		at, n := w.Begin(), 0
		for member := range members.All {
			r.value(member, depth)
			n++
		}
		w.EndSet(at, n)
		return
	}
	at, n := w.Begin(), 0
	for ; ; n++ {
		v := t.At(n + 1)
		if v.IsNil() {
			break
		}
		r.value(v, depth)
	}
	w.End(at, n)
}

func writeVerbatim(w *resp.Writer, format, text string) {
	if !w.RESP3 {
		w.BulkString(text)
		return
	}
	format = (format + "   ")[:3]
	w.Raw(fmt.Appendf(nil, "=%d\r\n%s:%s\r\n", len(text)+4, format, text))
}

// oneLine is a text that can stand in a line of the protocol.
func oneLine(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r", " "), "\n", " ")
}
