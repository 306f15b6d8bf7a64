package resp

import (
	"math"
	"testing"
)

func TestAppendDouble(t *testing.T) {
	for _, tt := range []struct {
		f    float64
		want string
	}{
		{0, "0"},
		{math.Copysign(0, -1), "-0"},
		{1, "1"},
		{-17, "-17"},
		{1.5, "1.5"},
		{-0.25, "-0.25"},
		{0.1, "0.1"},
		{3.14159, "3.14159"},
		{1700000000000, "1700000000000"},
		{1e15, "1000000000000000"},
		{1e18, "1000000000000000000"},
		{1 << 62, "4611686018427387904"},
		{1e19, "1e+19"},
		{-1e20, "-1e+20"},
		{1.2345678901234568e22, "12345678901234568000000"},
		{1.5e300, "1.5e+300"},
		{math.MaxFloat64, "1.7976931348623157e+308"},
		{0.000001, "0.000001"},
		{1e-7, "1e-7"},
		{1.5e-5, "0.000015"},
		{1.25e-5, "1.25e-5"},
		{1.25e-8, "1.25e-8"},
		{5e-324, "5e-324"},
		{0.0012345678, "0.0012345678"},
		{0.00012345678, "1.2345678e-4"},
		{1700000000.125, "1700000000.125"},
		{1700000000.1234567, "1.7000000001234567e+9"},
		// Fewer or nearer digits would identify these.
		{0.005834459537367422, "0.0058344595373674216"},
		{4724.668865957658, "4724.6688659576585"},
		{802946204.3611253, "8.029462043611254e+8"},
		{math.Inf(1), "inf"},
		{math.Inf(-1), "-inf"},
		{math.NaN(), "nan"},
	} {
		if got := string(AppendDouble(nil, tt.f)); got != tt.want {
			t.Errorf("%g is written %q, want %q", tt.f, got, tt.want)
		}
	}
}

func TestParseDouble(t *testing.T) {
	for text, want := range map[string]float64{
		"0":                  0,
		"-0":                 0,
		"1":                  1,
		"-12":                -12,
		"+3":                 3,
		"007":                7,
		"1.5":                1.5,
		".5":                 0.5,
		"5.":                 5,
		"1e3":                1000,
		"123456789012345678": 123456789012345678,
		"inf":                math.Inf(1),
		"+inf":               math.Inf(1),
		"-Infinity":          math.Inf(-1),
		"1e999":              math.Inf(1),
		"0x10":               16,
		"0x1p4":              16,
	} {
		if got, ok := ParseDouble([]byte(text)); !ok || got != want {
			t.Errorf("%q is %v, %v; want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "-", "+", "a", "1a", " 1", "1 ", "nan", "-nan", "1_0", "0x", "1e", "--1", "infinit", "0x_1p1"} {
		if got, ok := ParseDouble([]byte(text)); ok {
			t.Errorf("%q is %v, want none", text, got)
		}
	}
	if f, _ := ParseDouble([]byte("-0")); !math.Signbit(f) {
		t.Error("-0 has lost its sign")
	}
}

func TestDoubleDoesNotAllocate(t *testing.T) {
	b, text := make([]byte, 0, 64), []byte("1700000000.123")
	if got := testing.AllocsPerRun(100, func() {
		f, _ := ParseDouble(text)
		b = AppendDouble(b[:0], f)
	}); got != 0 {
		t.Errorf("%v allocations, want 0", got)
	}
}
