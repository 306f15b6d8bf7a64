package field

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func find(name string, texts ...string) (string, bool) {
	var fields [][]byte
	for _, text := range texts {
		fields = append(fields, []byte(text))
	}
	value, ok := Find(name, func(name string) ([]byte, bool) { return Get(fields, name) })
	return string(value), ok
}

func TestFind(t *testing.T) {
	const missing = "(missing)"
	for _, c := range []struct {
		name, want string
		fields     []string
	}{
		{"a", "2", []string{"a", "1", "a", "2"}},
		{"a", "", []string{"a", ""}},
		{"b", missing, []string{"a", "b"}},
		{"d.c", "whole", []string{"d", `{"c":"path"}`, "d.c", "whole"}},
		{"d.c", "ann", []string{"d", ` { "x" : [1, {"c": "no"}, "]"], "c" : "ann" } `}},
		{"d.c", "2", []string{"d", `{"c":1,"c":2}`}},
		{"d.c", "-1.5e3", []string{"d", `{"c":-1.5e3}`}},
		{"d.c", `{"e": 1}`, []string{"d", `{"c":{"e": 1}}`}},
		{"d.c", "", []string{"d", `{"c":""}`}},
		{"d.c", missing, []string{"d", `{"c":null}`}},
		{"d.c", "null", []string{"d", `{"c":"null"}`}},
		{"d.é", "a\"\n/😀", []string{"d", `{"\u00e9":"a\"\n\/\ud83d\ude00"}`}},
		{"d.d.o", "7", []string{"d", `{"d":{"o":7}}`}},
		{"d.d.o", "7", []string{"d", `{"d":"{\"o\":7}"}`}},
		{"a.b.c", "long", []string{"a", `{"b":{"c":"short"}}`, "a.b", `{"c":"long"}`}},
		{"d.c.e", missing, []string{"d", `{"c":7}`}},
		{"d.c", missing, []string{"d", `[{"c":1}]`}},
		{"d.c", missing, []string{"d", `{"c":1`}},
		{"d.c", missing, []string{"d", `{"c":"1}`}},
		{"d.c", missing, []string{"d", `{"c":}`}},
		{"d.c", missing, []string{"d", `{}`}},
		{"d.c", "1", []string{"d", `{"x":` + strings.Repeat("[", 1e6) + strings.Repeat("]", 1e6) + `,"c":1}`}},
	} {
		got, ok := find(c.name, c.fields...)
		if !ok {
			got = missing
		}
		if got != c.want {
			t.Errorf("%s in %.80q is %q, want %q", c.name, c.fields, got, c.want)
		}
	}
}

func TestFindAllocatesNothing(t *testing.T) {
	fields := [][]byte{[]byte("data"), []byte(`{"id":"x","data":{"order":"17"}}`)}
	n := testing.AllocsPerRun(10, func() {
		Find("data.data.order", func(name string) ([]byte, bool) { return Get(fields, name) })
	})
	if n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// FuzzMember compares with encoding/json wherever the input is valid.
func FuzzMember(f *testing.F) {
	f.Add([]byte(`{"a":"\ud83d\u0041\\","b":[{}]}`), "a")
	f.Add([]byte(`{"a":x"\`), "a")
	f.Fuzz(func(t *testing.T, object []byte, name string) {
		inJSON(object, name)
		var members map[string]json.RawMessage
		if !utf8.Valid(object) || json.Unmarshal(object, &members) != nil {
			return
		}
		got, _ := member(object, name)
		if !bytes.Equal(got, members[name]) {
			t.Fatalf("%q, want %q", got, members[name])
		}
		var text string
		if bytes.HasPrefix(got, []byte(`"`)) && json.Unmarshal(got, &text) == nil && string(unquote(got)) != text {
			t.Fatalf("%q, want %q", unquote(got), text)
		}
	})
}
