package field

import (
	"strconv"
	"strings"
	"testing"
)

const none = "(missing)"

func valueAt(p Path, texts ...string) string {
	var fields [][]byte
	for _, text := range texts {
		fields = append(fields, []byte(text))
	}
	if value, ok := p.In(fields); ok {
		return string(value)
	}
	return none
}

var pathEntry = []string{
	"order", "7", "a.b", `{"c":1}`, ".own", "dot", "tags[]", "form", "user[id]", "3", "$", `{"z":9}`, "list", `[[1,2],"x",null]`,
	"d",
	`{"attr":{"service.name":"api","service":{"name":"nested"}},"items":[{"sku":"A"},{"sku":"B"}],"codes":{"200":5},"@type":"T","a b":1}`,
	"p", strconv.Quote(`{"id":4}`), "pp", strconv.Quote(strconv.Quote(`{"id":5}`)), "bom", "\ufeff" + `{"id":6,"in":"\ufeff[8]"}`,
	"wide", "\xff\xfe[\x001\x00]\x00",
}

func TestPathsInBothGrammars(t *testing.T) {
	for _, c := range []struct {
		text, original, revised string
		difference              Difference
	}{
		{"order", "7", "7", Same},
		{"tags[]", "form", "form", Same},
		{"user[id]", "3", "3", Same},
		{"a.b.c", "1", "1", Wider},
		{"d.@type", "T", "T", Wider},
		{"d.a b", "1", "1", Wider},
		{"d.attr.service.name", "nested", "nested", Wider},
		{"p.id", none, "4", Wider},
		{"pp.id", none, "5", Wider},
		{"bom.id", none, "6", Wider},
		{"list.x", none, none, Wider},
		{".order", none, "7", Other},
		{"$.order", none, "7", Other},
		{`"order"`, none, "7", Other},
		{".own", "dot", "dot", Other},
		{"$.z", "9", "9", Other},
		{`.d.attr."service.name"`, none, "api", Other},
		{`d.attr['service.name']`, none, "api", Other},
		{`."a.b".c`, none, "1", Other},
		{".d.items.0.sku", none, "A", Other},
		{"d.items[1].sku", none, "B", Other},
		{".d.items[-1].sku", none, "B", Other},
		{"d.codes.200", "5", "5", Other},
		{".list[0][1]", none, "2", Other},
		{".list.2", none, none, Other},
		{".list.3", none, none, Other},
		{".list[-4]", none, none, Other},
		{".bom.in.0", none, "8", Other},
		{".wide.[0]", none, "1", Other},
	} {
		p, d, err := Parse(c.text)
		old := valueAt(Path{Text: c.text}, pathEntry...)
		now := valueAt(p, pathEntry...)
		if err != nil || old != c.original || now != c.revised || d != c.difference {
			t.Errorf("%s finds %s and %s, difference %d, %v; want %+v", c.text, old, now, d, err, c)
		}
		if c.text[0] == '.' && c.original == none {
			if p, _, end, err := Scan(c.text+"==1", 0); err != nil || end != len(c.text) || valueAt(p, pathEntry...) != c.revised {
				t.Errorf("%s in a filter ends at %d and finds %s, %v", c.text, end, valueAt(p, pathEntry...), err)
			}
		}
	}
}

func TestMalformedPaths(t *testing.T) {
	for text, want := range map[string]string{
		".":              "a dot goes before",
		"a..b":           "a dot goes before",
		"a.":             "a dot goes before",
		`a."b`:           "closing quote",
		`a."b"c`:         "between two names",
		"d.items[*].sku": "one value",
		"d.items[].sku":  "one value",
		"d.items[0":      "one value",
		"d.items.*.sku":  "one value",
	} {
		if _, _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// FuzzPath: the grammars differ no more than Parse says.
func FuzzPath(f *testing.F) {
	f.Add("d.a", `{"a":[1]}`)
	f.Add(`.d[0]["a"]`, `"[{\"a\":1}]"`)
	f.Fuzz(func(t *testing.T, text, value string) {
		p, d, err := Parse(text)
		old := valueAt(Path{Text: text}, "d", value)
		now := valueAt(p, "d", value)
		if err == nil && old != now && (d == Same || d == Wider && old != none) {
			t.Errorf("%q finds %q and %q, with difference %d", text, old, now, d)
		}
	})
}
