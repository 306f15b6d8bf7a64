package bitmap

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"
)

// random returns n bytes with runs of equal ones.
func random(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := 0; i < n; {
		c := [...]byte{0, 0xff, byte(r.Uint32())}[r.IntN(3)]
		for run := r.IntN(80); run >= 0 && i < n; run-- {
			b[i] = c
			i++
		}
	}
	return b
}

// bitsOf returns the bits of b one by one, as the model for all tests.
func bitsOf(b []byte) []int {
	all := make([]int, 0, 8*len(b))
	for _, c := range b {
		for i := 7; i >= 0; i-- {
			all = append(all, int(c>>i)&1)
		}
	}
	return all
}

func TestRanges(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		b := random(r, 1+r.IntN(200))
		model := bitsOf(b)
		first, last := r.IntN(len(model)), r.IntN(len(model))
		count, find := int64(0), [2]int64{-1, -1}
		for i := first; i <= last; i++ {
			count += int64(model[i])
			if find[model[i]] < 0 {
				find[model[i]] = int64(i)
			}
		}
		if n := CountRange(b, int64(first), int64(last)); n != count {
			t.Fatalf("%x: %d bits from %d to %d, want %d", b, n, first, last, count)
		}
		for bit, want := range find {
			if at := Find(b, bit, int64(first), int64(last)); at != want {
				t.Fatalf("%x: first %d from %d to %d is at %d, want %d", b, bit, first, last, at, want)
			}
		}
		if Get(b, int64(first)) != model[first] || Get(b, int64(len(model))) != 0 {
			t.Fatalf("%x: bit %d is %d", b, first, Get(b, int64(first)))
		}
		model[first] ^= 1
		Set(b, int64(first), model[first])
		if fmt.Sprint(bitsOf(b)) != fmt.Sprint(model) {
			t.Fatalf("%x: other bits after bit %d was set to %d", b, first, model[first])
		}
	}
}

// has returns the bit that an operation makes of the bits at one place.
func (o Operation) has(first, rest, all int) bool {
	switch o {
	case And:
		return all == first+rest
	case Or:
		return first+rest > 0
	case Xor:
		return (first+rest)%2 == 1
	case Not:
		return first == 0
	case Diff:
		return first == 1 && rest == 0
	case Diff1:
		return first == 0 && rest > 0
	case AndOr:
		return first == 1 && rest > 0
	}
	return first+rest == 1
}

func TestCombine(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for round := range 200 {
		longest := 200
		if round%50 == 0 {
			longest = 3 * piece
		}
		strings, size := make([][]byte, 1+r.IntN(5)), 0
		for i := range strings {
			strings[i] = random(r, r.IntN(longest))
			size = max(size, len(strings[i]))
		}
		for _, o := range Operations() {
			if !o.Takes(len(strings)) {
				continue
			}
			want := make([]byte, size)
			for at := range int64(8 * size) {
				rest := 0
				for _, s := range strings[1:] {
					rest += Get(s, at)
				}
				if o.has(Get(strings[0], at), rest, len(strings)) {
					Set(want, at, 1)
				}
			}
			if result := Combine(o, strings); !bytes.Equal(result, want) {
				t.Fatalf("%v of %x\nis   %x\nwant %x", o, strings, result, want)
			}
		}
	}
}

// TestInteger compares integers with those of arbitrary size.
func TestInteger(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 3))
	number := func() int64 { return int64(r.Uint64()) >> r.IntN(64) }
	for range 20000 {
		kind := Integer{1 + r.IntN(64), r.IntN(2) == 0}
		if !kind.Signed {
			kind.Bits = min(kind.Bits, 63)
		}
		b := random(r, 20)
		at, n, before := int64(r.IntN(90)), number(), bitsOf(b)
		kind.Put(b, at, n)
		for i, bit := range bitsOf(b) {
			place := kind.Bits - 1 - (i - int(at))
			if place >= 0 && place < kind.Bits {
				before[i] = int(n>>place) & 1
			}
			if bit != before[i] {
				t.Fatalf("%+v: bit %d is %d after %d was put at %d", kind, i, bit, n, at)
			}
		}

		least, most, modulus := new(big.Int), new(big.Int), new(big.Int).Lsh(big.NewInt(1), uint(kind.Bits))
		most.Sub(modulus, big.NewInt(1))
		if kind.Signed {
			least.Rsh(modulus, 1).Neg(least)
			most.Add(most, least)
		}
		n = kind.Get(b, at)
		by := number()
		sum := new(big.Int).Add(big.NewInt(n), big.NewInt(by))
		wrapped := new(big.Int).Sub(sum, least)
		wrapped.Mod(wrapped, modulus).Add(wrapped, least)
		nearest, fits := sum, true
		if sum.Cmp(least) < 0 {
			nearest, fits = least, false
		} else if sum.Cmp(most) > 0 {
			nearest, fits = most, false
		}
		if is, _ := kind.Add(n, by, Wrap); is != wrapped.Int64() {
			t.Fatalf("%+v: %d%+d wraps to %d, want %d", kind, n, by, is, wrapped)
		}
		if is, _ := kind.Add(n, by, Saturate); is != nearest.Int64() {
			t.Fatalf("%+v: %d%+d saturates at %d, want %d", kind, n, by, is, nearest)
		}
		if _, ok := kind.Add(n, by, Fail); ok != fits {
			t.Fatalf("%+v: %d%+d fits: %v, want %v", kind, n, by, ok, fits)
		}
	}
}

// TestSetNumber: a number that is set may be far outside of what there is room for.
func TestSetNumber(t *testing.T) {
	tests := []struct {
		kind          Integer
		n             int64
		wrap, nearest int64
	}{
		{Integer{8, false}, -1, 255, 255},
		{Integer{8, false}, 256, 0, 255},
		{Integer{8, true}, 255, -1, 127},
		{Integer{8, true}, -129, 127, -128},
		{Integer{63, false}, -1, 1<<63 - 1, 1<<63 - 1},
		{Integer{64, true}, -1 << 63, -1 << 63, -1 << 63},
	}
	for _, test := range tests {
		wrap, _ := test.kind.Add(test.n, 0, Wrap)
		nearest, _ := test.kind.Add(test.n, 0, Saturate)
		if wrap != test.wrap || nearest != test.nearest {
			t.Errorf("%+v: %d becomes %d and %d, want %d and %d",
				test.kind, test.n, wrap, nearest, test.wrap, test.nearest)
		}
	}
}

func BenchmarkCount(b *testing.B) {
	s := make([]byte, 64<<20)
	b.SetBytes(int64(len(s)))
	for b.Loop() {
		Count(s)
	}
}

func BenchmarkFind(b *testing.B) {
	s := make([]byte, 64<<20)
	b.SetBytes(int64(len(s)))
	for b.Loop() {
		Find(s, 1, 0, int64(8*len(s)-1))
	}
}

func BenchmarkCombine(b *testing.B) {
	strings := [][]byte{make([]byte, 64<<20), make([]byte, 64<<20)}
	for i := range strings[0] {
		strings[0][i], strings[1][i] = byte(i), byte(i>>8)
	}
	for _, o := range []Operation{And, Xor, Diff, One} {
		b.Run(o.String(), func(b *testing.B) {
			b.SetBytes(int64(len(strings[0])))
			for b.Loop() {
				Combine(o, strings)
			}
		})
	}
}
