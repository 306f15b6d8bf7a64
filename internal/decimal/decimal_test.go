package decimal

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
)

func number(t *testing.T, text string) Number {
	t.Helper()
	n, ok := Parse([]byte(text))
	if !ok {
		t.Fatalf("%q is no number", text)
	}
	return n
}

func TestText(t *testing.T) {
	for given, want := range map[string]string{
		"0": "0", "-0": "0", "+7": "7", "007": "7", "10.50": "10.50", "-.5": "-0.5", "5.": "5", "1e3": "1000", "1.5E-3": "0.0015",
		"9223372036854775807": "9223372036854775807", "-9223372036854775808": "-9223372036854775808",
		"12345678901234567890.123": "12345678901234567890.123", "1e20": "100000000000000000000", "0e400": "0",
	} {
		if got := number(t, given).String(); got != want {
			t.Errorf("%s is read as %s, want %s", given, got, want)
		}
	}
	for _, text := range []string{
		"", "-", ".", "e3", "1e", "1e+", "1e401", "1.2.3", " 1", "1 ", "1,5",
		"0x10", "NaN", "inf", "1_000", "--1", strings.Repeat("1", 101),
	} {
		if n, ok := Parse([]byte(text)); ok {
			t.Errorf("%q is read as %s", text, n)
		}
	}
}

func TestResults(t *testing.T) {
	add := func(a, b Number) (Number, bool) { return a.Add(b), true }
	for _, c := range []struct {
		a    string
		op   func(a, b Number) (Number, bool)
		b    string
		want string // "": the calculation fails
	}{
		{"0.1", add, "0.2", "0.3"}, {"10.50", add, "0.5", "11.00"}, {"9223372036854775807", add, "1", "9223372036854775808"},
		{"10", Number.Quo, "3", "3.333333333333333"}, {"-2", Number.Quo, "3", "-0.6666666666666667"}, {"10.50", Number.Quo, "2", "5.25"},
		{"1", Number.Quo, "0.001", "1000"}, {"1", Number.Quo, "0.0", ""}, {"-7", Number.Rem, "2", "-1"}, {"7", Number.Rem, "0", ""},
		{"2", Number.Pow, "64", "18446744073709551616"}, {"2", Number.Pow, "-2.0", "0.25"}, {"2", Number.Pow, "0.5", ""},
		{"2", Number.Pow, "1000000000000", ""}, {"1", Number.Pow, "1000000000000", "1"}, {"1e400", Number.Mul, "1e400", ""},
	} {
		got, ok := c.op(number(t, c.a), number(t, c.b))
		if ok != (c.want != "") || ok && got.String() != c.want {
			t.Errorf("%s and %s give %s, %v; want %q", c.a, c.b, got, ok, c.want)
		}
	}
}

// The calculations agree with the fractions of math/big, above all near the limits of an int64.
func TestAgainstFractions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func() (Number, *big.Rat) {
		digits := []string{
			"0",
			"1",
			"9223372036854775807",
			"9223372036854775808",
			fmt.Sprint(r.Uint64() >> r.IntN(64)),
			fmt.Sprint(r.Uint64(), r.Uint32()),
		}[r.IntN(6)]
		text := fmt.Sprintf("%s%se%d", []string{"", "-"}[r.IntN(2)], strings.ReplaceAll(digits, " ", ""), (r.IntN(50)-25)*r.IntN(2))
		want, _ := new(big.Rat).SetString(text)
		return number(t, text), want
	}
	fraction := func(n Number) *big.Rat {
		if again, ok := ParseStored([]byte(n.String())); !ok || again.String() != n.String() {
			t.Fatalf("%s is read back as %s", n, again)
		}
		x, _ := new(big.Rat).SetString(n.String())
		return x
	}
	for range 5000 {
		a, x := random()
		b, y := random()
		product, _ := a.Mul(b)
		if a.Compare(b) != x.Cmp(y) || fraction(a.Add(b)).Cmp(new(big.Rat).Add(x, y)) != 0 ||
			fraction(product).Cmp(new(big.Rat).Mul(x, y)) != 0 {
			t.Fatalf("%s and %s: comparison %d, sum %s, product %s", a, b, a.Compare(b), a.Add(b), product)
		}
		if b.IsZero() {
			continue
		}
		want := new(big.Rat).Quo(x, y)
		quotient, _ := a.Quo(b)
		off := new(big.Rat).Sub(fraction(quotient), want)
		if off.Abs(off).Mul(off, big.NewRat(1e15, 1)).Cmp(new(big.Rat).Abs(want)) > 0 {
			t.Fatalf("%s / %s is %s", a, b, quotient)
		}
		whole := new(big.Rat).SetInt(new(big.Int).Quo(want.Num(), want.Denom()))
		if rest, _ := a.Rem(b); fraction(rest).Cmp(whole.Sub(x, whole.Mul(whole, y))) != 0 {
			t.Fatalf("%s %% %s is %s", a, b, rest)
		}
	}
}
