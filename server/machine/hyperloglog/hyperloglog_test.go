package hyperloglog

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/tests/race"
)

// TestBytesOfRedis: the strings are those that Redis 8.0 made of the same elements. Long ones are
// given by their SHA-256.
func TestBytesOfRedis(t *testing.T) {
	tests := []struct {
		elements, size int
		count          int64
		want           string
	}{
		{0, 18, 0, "48594c4c0100000000000000000000807fff"},
		{1, 21, 1, "48594c4c01000000000000000000008056c6806937"},
		{3, 27, 3, "48594c4c01000000000000000000008056c6804bf184588e8844b4"},
		{10, 48, 10, "48594c4c0100000000000000000000804738944110804329804b4f804bf18441808440ac884254904dcf8846378844b4"},
		{100, 287, 100, "b6df680383e1f51340807b2c3999c358f4e0269a1f887bdaa63883dc616a60a4"},
		{1000, 1910, 1003, "585298cf9b4288056ec186942af9edf59d18ba948cc4b7158db7b1659c509a2c"},
		{1300, 2399, 1300, "59a0722a35cc067dd226af1d4071432a0577171ed12dc75a8dfbc02753d4e7dc"},
		{1500, 2709, 1499, "9a76abb8ba4b3c1a9827608c7c5319d278cf1c14551c48ff094f517a0165b0a2"},
		{10000, 12304, 10008, "9e9665222db0013ea9373a3dacfa136d2a1057e22caef000a9cc905f155a09b2"},
		{1000000, 12304, 1009054, "92c9513b5ab5449c12605189785815b776d35c42dc436132b6584b435d578457"},
	}
	b, n := New(), 0
	for _, test := range tests {
		if race.Enabled && test.elements > 10000 {
			break // takes seconds, and there is only one goroutine
		}
		for ; n < test.elements; n++ {
			b = add(b, fmt.Sprintf("element %d", n))
		}
		is := hex.EncodeToString(b)
		if len(b) > 60 {
			sum := sha256.Sum256(b)
			is = hex.EncodeToString(sum[:])
		}
		if is != test.want || len(b) != test.size || Count(b) != test.count {
			t.Errorf("%d elements: %d bytes, count %d, %s\nRedis has %d, %d, %s",
				n, len(b), Count(b), is, test.size, test.count, test.want)
		}
	}
}

// add adds an element to b itself.
func add(b []byte, element string) []byte {
	b, _, _ = Add(b, [][]byte{[]byte(element)}, func() []byte { return b })
	return b
}

// valuesOf reads all registers of a string.
func valuesOf(b []byte) [registers]uint8 {
	var r Registers
	r.Merge(b)
	return r.values
}

// TestRaise compares both encodings with an array of registers.
func TestRaise(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 20 {
		model, thin, wide := [registers]uint8{}, New(), toDense(New())
		near := 1 + random.IntN(registers) // few registers make long runs of equal ones
		for range 1500 {
			i, value := random.IntN(near), uint8(1+random.IntN(1+round*2))
			for _, b := range []*[]byte{&thin, &wide} {
				at := start
				if (*b)[atEncoding] == sparse {
					at, _ = seek(*b, i, start)
				}
				if is := valueAt(*b, i, at); is != model[i] {
					t.Fatalf("register %d is %d, want %d", i, is, model[i])
				}
				if value > model[i] {
					*b = raise(*b, i, value, at)
				}
			}
			model[i] = max(model[i], value)
		}
		if Check(thin) != nil || valuesOf(thin) != model || valuesOf(wide) != model {
			t.Fatalf("round %d: other registers than the model (%v)", round, Check(thin))
		}
		if thin[atEncoding] == sparse && len(thin) > maxSparse {
			t.Fatalf("sparse with %d bytes", len(thin))
		}
	}
}

// TestAddTo: merged strings have the largest of each register, and are dense if one of them was.
func TestAddTo(t *testing.T) {
	a, b, both := New(), New(), New()
	for i := range 100 {
		element := fmt.Sprint(i)
		both = add(both, element)
		if i%3 == 0 {
			a = add(a, element)
		} else {
			b = add(b, element)
		}
	}
	for _, from := range [][]byte{b, toDense(b)} {
		var r Registers
		r.Merge(a)
		r.Merge(from)
		sum := r.AddTo(bytes.Clone(a))
		if valuesOf(sum) != valuesOf(both) || Count(sum) != 100 || r.Count() != 100 {
			t.Errorf("count %d and %d, want 100", Count(sum), r.Count())
		}
		if sum[atEncoding] != from[atEncoding] {
			t.Errorf("encoding %d after a merge with %d", sum[atEncoding], from[atEncoding])
		}
	}
}

func TestCheck(t *testing.T) {
	wide := add(toDense(New()), "a")
	tests := []struct {
		name string
		b    []byte
		want error
	}{
		{"empty", New(), nil},
		{"dense", wide, nil},
		{"no text", nil, ErrOther},
		{"another text", []byte("HYLL"), ErrOther},
		{"another name", append([]byte("HYLK"), New()[4:]...), ErrOther},
		{"unknown encoding", append([]byte("HYLL\x02"), New()[5:]...), ErrOther},
		{"dense and too short", wide[:denseBytes-1], ErrOther},
		{"dense and too long", append(bytes.Clone(wide), 0), ErrOther},
		{"no registers", New()[:headBytes], ErrCorrupt},
		{"half a run", New()[:headBytes+1], ErrCorrupt},
		{"too many registers", append(New(), 0), ErrCorrupt},
	}
	for _, test := range tests {
		if err := Check(test.b); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", test.name, err, test.want)
		}
	}
}

// FuzzAdd: a string that passes Check can be used, whatever made it.
func FuzzAdd(f *testing.F) {
	f.Add(add(New(), "a"), []byte("b"))
	f.Add([]byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x40\x00\x7f\xfe"), []byte("c"))
	f.Fuzz(func(t *testing.T, b, element []byte) {
		was := bytes.Clone(b)
		after, changed, err := Add(b, [][]byte{element}, func() []byte { return bytes.Clone(b) })
		if Check(b) != nil {
			if changed {
				t.Fatal("changed a damaged string")
			}
			return
		}
		err = errors.Join(err, Check(after))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(b, was) || changed != (valuesOf(after) != valuesOf(b)) {
			t.Fatalf("changed: %v, want %v; or it wrote to the old string", changed, !changed)
		}
		if _, twice, _ := Add(after, [][]byte{element}, nil); twice {
			t.Fatal("the same element changed it again")
		}
		Count(after)
	})
}

func BenchmarkAdd(b *testing.B) {
	for _, n := range []int{100, 1000, 100000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			s, texts := New(), make([][]byte, 1024)
			for i := range n {
				s = add(s, fmt.Sprint(i))
			}
			for i := range texts {
				texts[i] = fmt.Append(nil, i%n)
			}
			for i := 0; b.Loop(); i++ {
				i %= len(texts)
				s, _, _ = Add(s, texts[i:i+1], nil)
			}
		})
	}
}

func BenchmarkCount(b *testing.B) {
	s := New()
	for i := range 100000 {
		s = add(s, fmt.Sprint(i))
	}
	for b.Loop() {
		Count(s)
	}
}

// TestAddToIsAdding: merged registers make the same string as elements that come in the order of
// their registers.
func TestAddToIsAdding(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 5))
	for range 8 {
		var r Registers
		one, all := New(), New()
		for range random.IntN(1500) {
			r.values[random.IntN(1+random.IntN(registers))] = uint8(1 + random.IntN(4))
		}
		for i, value := range r.values {
			at, _ := seek(one, i, start)
			if value > 0 {
				one = raise(one, i, value, at)
			}
		}
		all = r.AddTo(all)
		if !bytes.Equal(one, all) {
			t.Fatalf("%d and %d bytes", len(one), len(all))
		}
	}
}
