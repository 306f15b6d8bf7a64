package filter

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/field"
)

// TestIndexAgreesWithMatch also shows that a shared Memo changes no result.
func TestIndexAgreesWithMatch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	term := func() string {
		path, value := pick(".a", ".b", ".d.a", ".d.b", ".d.c.a"), pick("0", "1", "10", "1.50", "1e30", `"1"`, `"x"`, `""`)
		return pick(path+" == "+value, value+" == "+path, path+" != "+value, "not "+path+" == "+value,
			path+" in [1, 1.0, "+value+"]", path+" in []", path+` in "x1"`, value+" in "+path, path+" == .b", path+" == true")
	}
	value := func() string { return pick("-0.0", "1", "01", "1e1", "10.0", "1.5", "10e29", "x", "", `"x"`, "null") }
	var x Index[int]
	var items [40]*Item[int]
	shared := Matcher{Memo: &field.Memo{}}
	for range 1500 {
		i := r.IntN(len(items))
		if items[i] != nil {
			x.Remove(items[i])
		}
		f, err := ParseAs(term()+pick("", " and "+term(), " or "+term())+pick("", " and "+term()), field.Grammar(r.IntN(2)))
		if err != nil {
			t.Fatal(err)
		}
		items[i] = x.Add(f, i)
		object := pick("", " ", "\xef\xbb\xbf") + `{"a":0,"pad":"` + strings.Repeat("x", r.IntN(2000)) +
			`","a":` + value() + `,"\u0062":` + value() + `,"c":{"a":` + value() + "}}"
		e := field.List{[]byte(pick("a", "d.a")), []byte(value()), []byte("b"), []byte(value()), []byte("d"), []byte(object)}
		var want []int
		for i, it := range items {
			if it != nil && (&Matcher{entry: &e, grammar: it.filter.grammar}).holds(it.filter.root) {
				want = append(want, i)
			}
		}
		shared.Memo.Reset()
		got := x.Match(nil, &shared, &e)
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("%q: got %v, want %v", e, got, want)
		}
	}
	for _, it := range items {
		x.Remove(it)
	}
	if len(x.paths)+len(x.untagged.links) > 0 {
		t.Errorf("an empty index has %+v", x)
	}
}
