package set

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var usual = Limits{IntsetEntries: 512, ListpackEntries: 128, ListpackValue: 64}

func membersOf(s *Set) []string {
	var all []string
	for c := s.Members(); c.Next(); {
		all = append(all, string(c.Text()))
	}
	return all
}

// image is a copy of a set, together with the members that it must have.
type image struct {
	s    *Set
	want []string
}

func (i image) check(t *testing.T) {
	t.Helper()
	if got := membersOf(i.s); !slices.Equal(got, i.want) {
		t.Fatalf("an image has %d members, had %d", len(got), len(i.want))
	}
}

// randomText returns one of `of` texts, so that many are members already. Some are integers, some
// are long.
func randomText(r *rand.Rand, of int) string {
	n := r.IntN(of)
	switch n % 8 {
	case 0, 1:
		return strconv.Itoa(n * 1000)
	case 2:
		return strings.Repeat("long", 60+n%50) + strconv.Itoa(n)
	}
	return "member " + strconv.Itoa(n)
}

// TestAgainstMap makes random changes and compares with a map. Images must stay as they were.
func TestAgainstMap(t *testing.T) {
	for seed, of := range []int{20, 150, 3000, 40000} {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		s, want := New(), map[string]bool{}
		var images []image
		for step := range 60000 {
			text := randomText(r, of)
			grow := step/15000%2 == 0
			switch {
			case r.IntN(10000) == 0:
				images = append(images, image{s.Freeze(), membersOf(s)})
			case r.IntN(10000) == 0:
				s = s.Clone()
			case r.IntN(10) < 7 == grow:
				if s.Add([]byte(text), &usual) == want[text] {
					t.Fatalf("step %d: Add(%.20q) of %v", step, text, want[text])
				}
				want[text] = true
			default:
				if s.Remove([]byte(text)) != want[text] {
					t.Fatalf("step %d: Remove(%.20q) of %v", step, text, want[text])
				}
				delete(want, text)
			}
			if probe := randomText(r, of); s.Has([]byte(probe)) != want[probe] || s.Len() != len(want) {
				t.Fatalf("step %d: %d members, want %d; Has(%.20q) is not %v", step, s.Len(), len(want), probe, want[probe])
			}
		}
		got := membersOf(s)
		if len(got) != len(want) {
			t.Fatalf("%d members, want %d", len(got), len(want))
		}
		for rank, text := range got {
			c := s.From(rank)
			if !want[text] || !c.Next() || string(c.Text()) != text {
				t.Fatalf("member %d is %.20q", rank, text)
			}
		}
		for _, i := range images {
			i.check(t)
		}
		if s.tree != nil {
			checkTree(t, s.tree)
		}
		for _, text := range got {
			if !s.Remove([]byte(text)) {
				t.Fatalf("%.20q is not there any more", text)
			}
		}
		if s.Len() != 0 {
			t.Fatalf("%d members left", s.Len())
		}
		s.Add([]byte("again"), &usual)
		if !slices.Equal(membersOf(s), []string{"again"}) {
			t.Fatal("a set that was emptied cannot be used again")
		}
	}
}

// checkTree checks that each node is right about the nodes below it, and that the sizes are right.
func checkTree(t *testing.T, tree *tree) {
	t.Helper()
	bytes := int64(0)
	var walk func(v *node) int
	walk = func(v *node) int {
		bytes += v.sizeBytes()
		if v.below == nil {
			return v.n
		}
		all := 0
		for i := range v.n {
			b := v.below[i]
			if n := walk(b.node); n != b.members || v.low[i] != b.low[0] || n == 0 {
				t.Fatalf("branch with %d members, %d counted; begins at %d, not %d", b.members, n, b.low[0], v.low[i])
			}
			all += b.members
		}
		return all
	}
	if n := walk(tree.root.node); n != tree.root.members || bytes != tree.bytes {
		t.Fatalf("%d members in %d bytes, want %d in %d", tree.root.members, tree.bytes, n, bytes)
	}
}

// TestForms checks at which sizes a set changes its form.
func TestForms(t *testing.T) {
	l := Limits{IntsetEntries: 4, ListpackEntries: 3, ListpackValue: 5}
	for _, test := range []struct {
		members string
		form    string
		order   string
	}{
		{"3 1 2", "intset", "1 2 3"},
		{"70000 -1 5000000000 2", "intset", "-1 2 70000 5000000000"},
		{"3 1 2 4 5", "hashtable", ""},
		{"3 1 b", "listpack", "1 3 b"},
		{"3 1 2 b", "hashtable", ""},
		{"b 1 03", "listpack", "b 1 03"},
		{"b 123456", "hashtable", ""},
		{"123456 b", "hashtable", ""},
		{"b c d e", "hashtable", ""},
		{"abcdef", "hashtable", ""},
		{"-0 +1", "listpack", "-0 +1"},
		{"9223372036854775807 -9223372036854775808", "intset", "-9223372036854775808 9223372036854775807"},
	} {
		s := New()
		for _, text := range strings.Fields(test.members) {
			s.Add([]byte(text), &l)
		}
		if got := strings.Join(membersOf(s), " "); s.Encoding() != test.form || test.order != "" && got != test.order {
			t.Errorf("%s: %s with %s", test.members, s.Encoding(), got)
		}
	}
	for _, test := range []struct {
		first string
		n     int64
		form  string
	}{{"1", 4, "intset"}, {"1", 5, "hashtable"}, {"a", 3, "listpack"}, {"a", 4, "hashtable"}} {
		if s := NewFor([]byte(test.first), test.n, &l); s.Encoding() != test.form {
			t.Errorf("for %d members like %s: %s", test.n, test.first, s.Encoding())
		}
	}
	s := New()
	s.Add([]byte("1"), &l)
	s.Expect(5, &l)
	if s.Encoding() != "hashtable" || s.Len() != 1 {
		t.Errorf("%d members in %s", s.Len(), s.Encoding())
	}
}

// TestEqualBytes builds the same set in different ways. All encodings must be equal.
func TestEqualBytes(t *testing.T) {
	encode := func(s *Set) string {
		var b bytes.Buffer
		if err := s.EncodeTo(&b); err != nil {
			t.Fatal(err)
		}
		again, err := DecodeFrom(bytes.NewReader(b.Bytes()))
		if err != nil {
			t.Fatal(err)
		}
		if again.tree != nil {
			checkTree(t, again.tree)
		}
		if again.Encoding() != s.Encoding() || !slices.Equal(membersOf(again), membersOf(s)) {
			t.Fatalf("a set of %d members in %s comes back with %d in %s", s.Len(), s.Encoding(), again.Len(), again.Encoding())
		}
		var twice bytes.Buffer
		_ = again.EncodeTo(&twice)
		if !bytes.Equal(b.Bytes(), twice.Bytes()) {
			t.Fatal("encoded again, it is other bytes")
		}
		return b.String()
	}
	for _, text := range []string{"%d", "member %d", strings.Repeat("x", 300) + "%d"} {
		for _, n := range []int{1, 50, 500, 5000} {
			one, other := New(), New()
			for i := range n {
				one.Add(fmt.Appendf(nil, text, i), &usual)
			}
			r := rand.New(rand.NewPCG(3, uint64(n)))
			order := r.Perm(3 * n)
			if one.form == formFew {
				order = order[:0]
				for i := range 3 * n {
					order = append(order, i)
				}
			}
			large := usual
			if one.form == formInts {
				large.IntsetEntries = 1 << 30
			}
			for _, i := range order {
				other.Add(fmt.Appendf(nil, text, i), &large)
				if one.form == formFew && i >= n {
					other.Remove(fmt.Appendf(nil, text, i))
				}
			}
			for i := range 2 * n {
				other.Remove(fmt.Appendf(nil, text, n+i))
			}
			if encode(one) != encode(other) {
				t.Errorf("%d members like %.10s: bytes tell how the set was made", n, text)
			}
		}
	}
}

// TestScan adds and removes members between the steps of a scan. Members that stay must all be
// visited.
func TestScan(t *testing.T) {
	s := New()
	for i := range 5000 {
		s.Add(fmt.Appendf(nil, "stays %d", i), &usual)
	}
	r := rand.New(rand.NewPCG(5, 5))
	seen, steps := map[string]bool{}, 0
	for cursor := uint64(0); ; steps++ {
		c, next := s.Scan(cursor, 10)
		for c.Next() {
			seen[string(c.Text())] = true
		}
		cursor = next
		if cursor == 0 {
			break
		}
		for range 20 {
			s.Add([]byte(randomText(r, 10000)), &usual)
			s.Remove([]byte(randomText(r, 10000)))
		}
	}
	for i := range 5000 {
		if text := fmt.Sprintf("stays %d", i); !seen[text] {
			t.Fatalf("%q was not seen", text)
		}
	}
	if steps < 400 {
		t.Errorf("%d steps of about 10 members", steps)
	}
	if c, next := s.Scan(1<<40, 10); c.Left() != 0 || next != 0 {
		t.Error("there is something behind all hashes")
	}
}

// TestAlgebra compares unions, intersections and differences with maps, for sets of all forms.
func TestAlgebra(t *testing.T) {
	r := rand.New(rand.NewPCG(8, 8))
	for range 400 {
		sets, maps := make([]*Set, 1+r.IntN(4)), make([]map[string]bool, 4)
		for i := range sets {
			if r.IntN(12) == 0 {
				continue
			}
			if i > 0 && r.IntN(12) == 0 {
				sets[i], maps[i] = sets[0], maps[0]
				continue
			}
			sets[i], maps[i] = New(), map[string]bool{}
			integers, n := r.IntN(2) == 0, []int{3, 40, 300, 1000}[r.IntN(4)]
			for range n {
				text := randomText(r, n*2)
				if integers {
					text = strconv.Itoa(r.IntN(n * 2))
				}
				sets[i].Add([]byte(text), &usual)
				maps[i][text] = true
			}
		}
		inter, union, diff := map[string]bool{}, map[string]bool{}, map[string]bool{}
		for _, m := range maps[:len(sets)] {
			for text := range m {
				union[text] = true
				all := true
				for _, other := range maps[:len(sets)] {
					all = all && other[text]
				}
				if all {
					inter[text] = true
				}
			}
		}
		for text := range maps[0] {
			if !slices.ContainsFunc(maps[1:len(sets)], func(m map[string]bool) bool { return m[text] }) {
				diff[text] = true
			}
		}
		check := func(what string, s *Set, want map[string]bool) {
			t.Helper()
			if s.Len() != len(want) {
				t.Fatalf("%s of %d sets: %d members, want %d", what, len(sets), s.Len(), len(want))
			}
			for _, text := range membersOf(s) {
				if !want[text] {
					t.Fatalf("%s: %q is too much", what, text)
				}
			}
		}
		check("intersection", StoredInter(sets, &usual), inter)
		check("intersection", Inter(sets), inter)
		if n := InterCard(sets, 3); n != min(3, int64(len(inter))) {
			t.Fatalf("%d of at most 3 members, there are %d", n, len(inter))
		}
		for _, stored := range []bool{false, true} {
			check("union", Union(sets, stored, &usual), union)
			check("difference", Diff(sets, stored, &usual), diff)
		}
	}
}

// FuzzDecode decodes damaged bytes. It wants either an error or a set that works.
func FuzzDecode(f *testing.F) {
	for _, text := range []string{"%d", "m%d"} {
		for _, n := range []int{3, 200} {
			s := New()
			for i := range n {
				s.Add(fmt.Appendf(nil, text, i), &usual)
			}
			var b bytes.Buffer
			_ = s.EncodeTo(&b)
			f.Add(bytes.Clone(b.Bytes()))
			s.SetDeadline(fmt.Appendf(nil, text, 1), 1000, &usual)
			b.Reset()
			_ = s.EncodeTo(&b)
			f.Add(b.Bytes())
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeFrom(bytes.NewReader(b))
		if err != nil {
			return
		}
		if s.tree != nil {
			checkTree(t, s.tree)
		}
		all := membersOf(s)
		for _, text := range all {
			if !s.Remove([]byte(text)) {
				t.Fatalf("%q is listed, but not found", text)
			}
		}
		if s.Len() != 0 {
			t.Fatal("there are more members than are listed")
		}
	})
}

// TestSizes: SizeBytes counts as much for each struct as Go allocates.
func TestSizes(t *testing.T) {
	for _, test := range []struct{ size, room uintptr }{
		{reflect.TypeFor[node]().Size(), leafBytes}, {reflect.TypeFor[[fan]branch]().Size(), innerBytes - leafBytes},
		{reflect.TypeFor[Set]().Size(), setBytes}, {reflect.TypeFor[tree]().Size(), treeBytes},
	} {
		if test.size > test.room || test.size < test.room*7/8-4 {
			t.Errorf("%d bytes, counted as %d", test.size, test.room)
		}
	}
}
