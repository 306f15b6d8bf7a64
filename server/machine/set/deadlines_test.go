package set

import (
	"bytes"
	"encoding/hex"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine/packed"
)

func deadlinesOf(s *Set) map[string]int64 {
	all := map[string]int64{}
	for text, ms := range s.Timed() {
		all[string(text)] = ms
	}
	return all
}

func encoded(t *testing.T, s *Set) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := s.EncodeTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// expireBoth lets some members of s expire, and of a copy that was read from its encoding. Both
// must lose the same members in the same order, the earliest first.
func expireBoth(t *testing.T, s *Set, want map[string]int64, nowMS int64, limit int) {
	t.Helper()
	read, err := DecodeFrom(bytes.NewReader(encoded(t, s)))
	if err != nil {
		t.Fatal(err)
	}
	var gone, alike []string
	due := s.Due(nowMS, limit)
	s.Expire(nowMS, limit, func(text []byte) { gone = append(gone, string(text)) })
	read.Expire(nowMS, limit, func(text []byte) { alike = append(alike, string(text)) })
	if len(gone) != due || !slices.Equal(gone, alike) || !bytes.Equal(encoded(t, s), encoded(t, read)) {
		t.Fatalf("%d members were due, %d went, and %d or other ones from the copy", due, len(gone), len(alike))
	}
	for _, text := range gone {
		if ms := want[text]; ms == 0 || ms > nowMS || s.NextDue() != 0 && ms > s.NextDue() {
			t.Fatalf("a member with the deadline %d went at %d; the next is %d", ms, nowMS, s.NextDue())
		}
		delete(want, text)
	}
}

// checkChanges checks that Same and Changes know of every member that differs from an image.
func checkChanges(t *testing.T, s, image *Set) {
	t.Helper()
	changed, ok := s.Changes(image, 1<<30)
	if !ok {
		return
	}
	now, then := deadlinesOf(s), deadlinesOf(image)
	if s.Same(image) && !maps.Equal(now, then) {
		t.Fatal("a set is the same as an image with other deadlines")
	}
	for _, text := range changed {
		delete(now, string(text))
		delete(then, string(text))
	}
	if !maps.Equal(now, then) {
		t.Fatal("Changes misses a member")
	}
}

// TestDeadlinesAgainstMap makes random changes of members and deadlines, and compares with a map.
func TestDeadlinesAgainstMap(t *testing.T) {
	wide := Limits{IntsetEntries: 512, ListpackEntries: 128, ListpackValue: 1000}
	for seed, of := range []int{8, 100, 200, 3000} {
		r := rand.New(rand.NewPCG(uint64(seed), 2))
		s, want := New(), map[string]int64{}
		image, had := s.Freeze(), maps.Clone(want)
		for step := range 2500 {
			text := randomText(r, of)
			_, found := want[text]
			switch n := r.IntN(200); {
			case n == 0 && s.Len() > 0:
				expireBoth(t, s, want, r.Int64N(12), 1+r.IntN(20))
			case n == 1:
				checkChanges(t, s, image)
				if !maps.Equal(deadlinesOf(image), had) {
					t.Fatalf("step %d: an image has changed", step)
				}
				image, had = s.Freeze(), maps.Clone(want)
			case n < 10 && s.Len() > 0:
				s.RemoveRank(r.IntN(s.Len()), func(text []byte) { delete(want, string(text)) })
			case n < 30:
				s.Remove([]byte(text))
				delete(want, text)
			case !found:
				s.Add([]byte(text), &wide)
				want[text] = 0
			default:
				want[text] = r.Int64N(10)
				s.SetDeadline([]byte(text), want[text], &wide)
			}
			wantMS, wantFound := want[text]
			if ms, found := s.Find([]byte(text)); ms != wantMS || found != wantFound || s.Len() != len(want) {
				t.Fatalf("step %d: %.20q has %d, %v, want %d, %v", step, text, ms, found, wantMS, wantFound)
			}
		}
		if !maps.Equal(deadlinesOf(s), want) {
			t.Fatal("other deadlines than the map has")
		}
		if s.tree != nil {
			checkTree(t, s.tree)
		}
	}
}

// TestGoldenDeadlines: only a set with deadlines has version 2, which release 0.2.0 refuses.
func TestGoldenDeadlines(t *testing.T) {
	for _, test := range []struct {
		limits                Limits
		plain, timed, cleared string
	}{
		{usual, "0102 04000000 0161 0162 00000000", "0202 07000000 0162ac02 016100 00000000", "0202 06000000 016100 016200 00000000"},
		{Limits{}, "0103 04000000 0162 0161 00000000", "0203 07000000 0162ac02 016100 00000000", "0103 04000000 0162 0161 00000000"},
	} {
		s := New()
		check := func(want string) {
			t.Helper()
			if got := hex.EncodeToString(encoded(t, s)); got != strings.ReplaceAll(want, " ", "") {
				t.Errorf("%s: %s, want %s", s.Encoding(), got, want)
			}
		}
		s.Add([]byte("a"), &test.limits)
		s.Add([]byte("b"), &test.limits)
		check(test.plain)
		s.SetDeadline([]byte("b"), 300, &test.limits)
		check(test.timed)
		s.SetDeadline([]byte("b"), 0, &test.limits)
		check(test.cleared)
	}
}

func TestDamagedDeadlines(t *testing.T) {
	for what, text := range map[string]string{
		"integers":         "0201 01000000 02 00000000",
		"cut off":          "0202 02000000 0161 00000000",
		"too late":         "0202 0c000000 0161ffffffffffffffffff01 00000000",
		"descending":       "0202 06000000 016102 016201 00000000",
		"behind none":      "0202 06000000 016100 016201 00000000",
		"a member twice":   "0202 06000000 016101 016102 00000000",
		"many without any": "0203 03000000 016100 00000000",
	} {
		b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := DecodeFrom(bytes.NewReader(b)); !errors.Is(err, packed.ErrDamaged) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
