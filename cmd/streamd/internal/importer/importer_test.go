package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/machine"
)

func texts(words string) (all [][]byte) {
	for _, word := range strings.Fields(words) {
		all = append(all, []byte(word))
	}
	return all
}

func TestValueDifference(t *testing.T) {
	count := func(cache string) []byte { return []byte("HYLL\x01\x00\x00\x00" + cache + "registers") }
	for _, test := range []struct {
		name string
		a, b rdb.Value
		want string
	}{
		{"the order of a set", rdb.Value{Type: rdb.Set, Texts: texts("a b c")}, rdb.Value{Type: rdb.Set, Texts: texts("c a b")}, ""},
		{
			"the order of a list",
			rdb.Value{Type: rdb.List, Texts: texts("a b")},
			rdb.Value{Type: rdb.List, Texts: texts("b a")},
			"a different value",
		},
		{"the order of a hash", rdb.Value{Type: rdb.Hash, Texts: texts("a 1 b 2")}, rdb.Value{Type: rdb.Hash, Texts: texts("b 2 a 1")}, ""},
		{
			"values that change places",
			rdb.Value{Type: rdb.Hash, Texts: texts("a 1 b 2")},
			rdb.Value{Type: rdb.Hash, Texts: texts("a 2 b 1")},
			"a different value",
		},
		{
			"a field's deadline",
			rdb.Value{Type: rdb.Hash, Texts: texts("a 1")},
			rdb.Value{Type: rdb.Hash, Texts: texts("a 1"), DeadlinesMS: []int64{5}},
			"a different value",
		},
		{
			"no field has a deadline",
			rdb.Value{Type: rdb.Hash, Texts: texts("a 1")},
			rdb.Value{Type: rdb.Hash, Texts: texts("a 1"), DeadlinesMS: []int64{0}},
			"",
		},
		{
			"a member's deadline",
			rdb.Value{Type: rdb.Set, Texts: texts("a")},
			rdb.Value{Type: rdb.Set, Texts: texts("a"), DeadlinesMS: []int64{1 << 45}},
			"a different value",
		},
		{"deadlines of members in another order", rdb.Value{Type: rdb.Set, Texts: texts("a b"), DeadlinesMS: []int64{0, 1 << 45}},
			rdb.Value{Type: rdb.Set, Texts: texts("b a"), DeadlinesMS: []int64{1 << 45, 0}}, ""},
		{
			"a member that has expired",
			rdb.Value{Type: rdb.Set, Texts: texts("a b"), DeadlinesMS: []int64{5, 0}},
			rdb.Value{Type: rdb.Set, Texts: texts("b")},
			"",
		},
		{
			"a score",
			rdb.Value{Type: rdb.SortedSet, Texts: texts("a"), Scores: []float64{1}},
			rdb.Value{Type: rdb.SortedSet, Texts: texts("a"), Scores: []float64{2}},
			"a different value",
		},
		{"a type", rdb.Value{Type: rdb.Set, Texts: texts("a")}, rdb.Value{Type: rdb.List, Texts: texts("a")}, "a different type"},
		{"the cache of PFCOUNT", rdb.Value{Text: count("12345678")}, rdb.Value{Text: count("\x00\x00\x00\x00\x00\x00\x00\x80")}, ""},
		{"another string", rdb.Value{Text: []byte("12345678abcdefgh")}, rdb.Value{Text: []byte("1234567812345678")}, "a different value"},
	} {
		if got := valueDifference(&test.a, &test.b, true); got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

// TestTemporaryName: a value that is put together under another name can be renamed in a cluster.
func TestTemporaryName(t *testing.T) {
	for _, key := range []string{"k", "{tag}k", "a}b{c", "{}k", ""} {
		name := temporary([]byte(key))
		if machine.Slot([]byte(name)) != machine.Slot([]byte(key)) || !strings.HasSuffix(string(name), ":"+key) {
			t.Errorf("%q becomes %q", key, name)
		}
	}
}

func TestSome(t *testing.T) {
	var names []string
	for i := range maxNamed + 3 {
		names = append(names, fmt.Sprint(i))
	}
	if got := some(names[:2]) + "; " + some(names); got != "0, 1; 0, 1, 2, 3, 4 and 4 more" {
		t.Error(got)
	}
}
