package zset

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine/packed"
)

// pair is a member with its score. The model is a slice of pairs in the order of the set.
type pair struct {
	member string
	score  float64
}

func order(a, b pair) int {
	return cmp.Or(cmp.Compare(a.score, b.score), strings.Compare(a.member, b.member))
}

type model []pair

func (m *model) set(member string, score float64) {
	m.remove(member)
	p := pair{member, score}
	i, _ := slices.BinarySearchFunc(*m, p, order)
	*m = slices.Insert(*m, i, p)
}

func (m *model) remove(member string) bool {
	i := slices.IndexFunc(*m, func(p pair) bool { return p.member == member })
	if i >= 0 {
		*m = slices.Delete(*m, i, i+1)
	}
	return i >= 0
}

// check compares a set with a model by all methods that read.
func check(t *testing.T, s *T, want model) {
	t.Helper()
	if s.Len() != len(want) {
		t.Fatalf("%d members, want %d", s.Len(), len(want))
	}
	i := 0
	for c := s.From(0); c.Next(); i++ {
		if string(c.Member) != want[i].member || c.Score != want[i].score {
			t.Fatalf("member %d is %.20q with %v, want %.20q with %v", i, c.Member, c.Score, want[i].member, want[i].score)
		}
	}
	if i != len(want) {
		t.Fatalf("a cursor gave %d of %d members", i, len(want))
	}
	for c := s.BackFrom(len(want) - 1); c.Next(); {
		i--
		if string(c.Member) != want[i].member {
			t.Fatalf("backwards, member %d is %.20q, want %.20q", i, c.Member, want[i].member)
		}
	}
	if i != 0 {
		t.Fatalf("a cursor left out %d members backwards", i)
	}
}

// checkRanks compares the results of all methods that find a place in the order.
func checkRanks(t *testing.T, s *T, want model, r *rand.Rand) {
	t.Helper()
	if len(want) == 0 {
		return
	}
	i := r.IntN(len(want))
	p := s.Find([]byte(want[i].member))
	if !p.Found || p.Score != want[i].score || s.Rank(p, []byte(want[i].member)) != i {
		t.Fatalf("member %d is found as %+v with rank %d", i, p, s.Rank(p, []byte(want[i].member)))
	}
	score := want[i].score + float64(r.IntN(3)-1)
	below, upTo := 0, 0
	for _, p := range want {
		if p.score < score {
			below++
		}
		if p.score <= score {
			upTo++
		}
	}
	if a, b := s.Below(score, false), s.Below(score, true); a != below || b != upTo {
		t.Fatalf("%d below %v, %d up to it; want %d, %d", a, score, b, below, upTo)
	}
	if c := s.From(i); !c.Next() || string(c.Member) != want[i].member {
		t.Fatalf("from rank %d: %.20q, want %.20q", i, c.Member, want[i].member)
	}
	if c := s.BackFrom(i); !c.Next() || string(c.Member) != want[i].member {
		t.Fatalf("back from rank %d: %.20q, want %.20q", i, c.Member, want[i].member)
	}
}

func text(r *rand.Rand, kinds int) string {
	n := r.IntN(kinds)
	return fmt.Sprintf("%d%s", n, strings.Repeat("x", []int{0, 1, 9, 40, 120, 200, 700}[n%7]*(1+n%3)))
}

// TestAgainstModel makes random changes and compares with a model. Images must stay as they were.
func TestAgainstModel(t *testing.T) {
	type image struct {
		set  *T
		want model
	}
	for seed := range uint64(6) {
		r := rand.New(rand.NewPCG(seed, 1))
		kinds := []int{20, 200, 3000}[seed%3]
		s, want := New(), model(nil)
		var images []image
		growing := true
		for step := range 4000 {
			if step%1000 == 0 {
				growing = !growing || step == 0
			}
			member := text(r, kinds)
			switch p := s.Find([]byte(member)); {
			case r.IntN(10) < 3 == growing:
				if want.remove(member) != p.Found {
					t.Fatalf("Find(%.20q) = %v", member, p.Found)
				}
				if p.Found {
					s.Delete(p, []byte(member))
				}
			case r.IntN(200) == 0:
				from := r.IntN(len(want) + 1)
				to := from + r.IntN(min(len(want)-from, 50)+1)
				s.DeleteRange(from, to)
				want = slices.Delete(want, from, to)
			default:
				score := float64(r.IntN(50) - 25)
				s.Set(p, []byte(member), score, Limits{128, 64})
				want.set(member, score)
			}
			checkRanks(t, s, want, r)
			if r.IntN(300) == 0 {
				images = append(images, image{s.Freeze(), slices.Clone(want)})
			}
			if r.IntN(500) == 0 { // go on with a copy, and keep the original as an image
				images = append(images, image{s, slices.Clone(want)})
				s = s.Clone()
			}
		}
		for _, i := range append(images, image{s, want}) {
			check(t, i.set, i.want)
			checkCodec(t, i.set)
		}
	}
}

func encoded(t *testing.T, s *T) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := s.EncodeTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// checkCodec encodes a set, decodes it, and encodes the result again. The bytes must be equal.
func checkCodec(t *testing.T, s *T) {
	t.Helper()
	b := encoded(t, s)
	r := bytes.NewReader(append(b[:len(b):len(b)], "more"...))
	again, err := DecodeFrom(r)
	if err != nil || r.Len() != len("more") {
		t.Fatalf("%v, %d bytes left", err, r.Len())
	}
	if again.Encoding() != s.Encoding() || !bytes.Equal(encoded(t, again), b) {
		t.Fatal("a decoded set is encoded otherwise")
	}
}

func add(s *T, member string, score float64) {
	s.Set(s.Find([]byte(member)), []byte(member), score, Limits{128, 64})
}

func TestEncoding(t *testing.T) {
	s := New()
	for i := range 128 {
		add(s, fmt.Sprint(i), 0)
	}
	if s.Encoding() != "listpack" {
		t.Error("128 members are many")
	}
	add(s, "one more", 0)
	if s.Encoding() != "skiplist" {
		t.Error("129 members are few")
	}
	s = New()
	add(s, strings.Repeat("x", 64), 1)
	if s.Encoding() != "listpack" {
		t.Error("64 bytes are many")
	}
	add(s, strings.Repeat("x", 65), 1)
	if s.Encoding() != "skiplist" {
		t.Error("65 bytes are few")
	}
	s = New()
	s.Expect(129, 1, Limits{128, 64})
	if s.Encoding() != "skiplist" {
		t.Error("129 expected members are few")
	}
}

// TestNegativeZero: a set has -0 where it has one in Redis, which is not in listpacks.
func TestNegativeZero(t *testing.T) {
	s := New()
	add(s, "a", math.Copysign(0, -1))
	if p := s.Find([]byte("a")); math.Signbit(p.Score) {
		t.Error("-0 in a listpack")
	}
	s.Expect(1000, 0, Limits{128, 64})
	add(s, "b", math.Copysign(0, -1))
	if p := s.Find([]byte("b")); !math.Signbit(p.Score) {
		t.Error("0 instead of -0")
	}
	if s.Below(0, false) != 0 || s.Below(0, true) != 2 {
		t.Error("0 and -0 are not equal")
	}
	checkCodec(t, s)
}

// TestScores: scores of all sizes stay exact in both forms.
func TestScores(t *testing.T) {
	scores := []float64{0, 1.5, math.Inf(1), math.Inf(-1), math.MaxFloat64, 5e-324, 1e18, -1e18}
	for shift := range 54 {
		scores = append(scores, float64(int64(1)<<shift), float64(int64(1)<<shift-1),
			-float64(int64(1)<<shift), -float64(int64(1)<<shift+1))
	}
	few, many := New(), New()
	for i := range 200 {
		add(many, fmt.Sprint("other", i), 0)
	}
	for _, score := range scores {
		add(few, "m", score)
		add(many, "m", score)
		if a, b := few.Find([]byte("m")), many.Find([]byte("m")); a.Score != score || b.Score != score {
			t.Errorf("%v became %v and %v", score, a.Score, b.Score)
		}
	}
}

func TestLexOrder(t *testing.T) {
	for _, n := range []int{5, 1000} {
		s, want := New(), []string(nil)
		for i := range n {
			add(s, fmt.Sprint(i), 7)
			want = append(want, fmt.Sprint(i))
		}
		slices.Sort(want)
		for _, text := range []string{"", "0", "3", "33", "4z", "999", "a"} {
			at, found := slices.BinarySearch(want, text)
			upTo := at
			if found {
				upTo++
			}
			if a, b := s.Before([]byte(text), false), s.Before([]byte(text), true); a != at || b != upTo {
				t.Errorf("%q of %d: %d before, %d up to it; want %d, %d", text, n, a, b, at, upTo)
			}
		}
	}
}

// TestScan changes the set between the steps of a scan. Members that stay must be visited.
func TestScan(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	s := New()
	for i := range 3000 {
		add(s, fmt.Sprint("stays ", i), float64(i))
	}
	seen := map[string]bool{}
	for cursor, first := uint64(0), true; first || cursor != 0; first = false {
		cursor = s.Scan(cursor, 10, func(member []byte, score float64) { seen[string(member)] = true })
		for range 10 {
			add(s, fmt.Sprint("comes ", r.IntN(100)), float64(r.IntN(100)))
			add(s, fmt.Sprint("stays ", r.IntN(3000)), float64(r.IntN(10000)))
			if gone := []byte(fmt.Sprint("comes ", r.IntN(100))); s.Find(gone).Found {
				s.Delete(s.Find(gone), gone)
			}
		}
	}
	for i := range 3000 {
		if !seen[fmt.Sprint("stays ", i)] {
			t.Fatalf("%d was not seen", i)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	s := New()
	add(s, "a", 1)
	add(s, "b", 1)
	good := encoded(t, s)
	change := func(at int, b byte) []byte {
		c := slices.Clone(good)
		c[at] = b
		return c
	}
	for name, b := range map[string][]byte{
		"nothing": {}, "no version": change(0, 0), "cut off": good[:len(good)-1], "too few": change(2, 1), "a short run": change(3, 5),
		"twice the same": change(len(good)-1, 'a'), "wrong order": change(len(good)-1, 'A'), "too many": change(2, 200),
	} {
		if _, err := DecodeFrom(bytes.NewReader(b)); !errors.Is(err, packed.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := DecodeFrom(bytes.NewReader(change(0, 2))); !errors.Is(err, packed.ErrNewer) {
		t.Errorf("a later version: %v", err)
	}
	if _, err := DecodeFrom(io.MultiReader(bytes.NewReader(good[:5]), failing{})); !errors.Is(err, errFailing) {
		t.Errorf("a reader that fails: %v", err)
	}
}

var errFailing = errors.New("failed")

type failing struct{}

func (failing) Read([]byte) (int, error) { return 0, errFailing }

// FuzzDecode decodes damaged bytes. It wants either an error or a set that is encoded to the same
// bytes.
func FuzzDecode(f *testing.F) {
	s := New()
	for i := range 200 {
		if i%50 == 0 {
			var b bytes.Buffer
			_ = s.EncodeTo(&b)
			f.Add(b.Bytes())
		}
		add(s, fmt.Sprint(i%7, i), float64(i%7))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewReader(b)
		if s, err := DecodeFrom(r); err == nil && !bytes.Equal(encoded(t, s), b[:len(b)-r.Len()]) {
			t.Fatal("it is encoded otherwise")
		}
	})
}

// TestNoAllocations: changing a score allocates nothing if the set has room.
func TestNoAllocations(t *testing.T) {
	for _, n := range []int{20, 2000} {
		s := New()
		for i := range n {
			add(s, fmt.Sprint(i), float64(i))
		}
		member, score := []byte("7"), 0.0
		if got := testing.AllocsPerRun(200, func() {
			score = float64(int(score+37) % n)
			s.Set(s.Find(member), member, score, Limits{128, 64})
		}); got != 0 {
			t.Errorf("%d members: %v allocations a change, want 0", n, got)
		}
	}
}
