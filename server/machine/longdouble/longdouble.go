// Package longdouble reads, adds and writes numbers as Redis does on x86, where INCRBYFLOAT and the
// like compute with 80-bit long doubles.
package longdouble

import (
	"bytes"
	"math"
	"math/big"

	"github.com/streamd/streamd/resp"
)

const (
	// mantissaBits is the length of the mantissa of a long double.
	mantissaBits = 64
	// maxText bounds the length of a number as text. maxExponent and maxNegExponent are the decimal
	// exponents of the largest long double (1.19e4932) and of the smallest denormal one
	// (3.6e-4951). Computing with longer texts or larger exponents would take too long.
	maxText        = 5 << 10
	maxExponent    = 4932
	maxNegExponent = 4951
)

// ErrNaN is the answer to an increment that leads to no finite number.
const ErrNaN resp.Error = "ERR increment would produce NaN or Infinity"

// Max is the largest long double. Nobody may change it.
var Max = new(big.Float).SetMantExp(new(big.Float).SetUint64(math.MaxUint64), 16384-mantissaBits)

// New returns 0 with the precision of a long double.
func New() *big.Float { return new(big.Float).SetPrec(mantissaBits) }

// Add returns a+b as text, for INCRBYFLOAT and HINCRBYFLOAT.
func Add(a, b []byte) ([]byte, error) {
	x, err := Parse(a)
	if err != nil {
		return nil, err
	}
	y, err := Parse(b)
	if err != nil {
		return nil, err
	}
	if x.IsInf() || y.IsInf() {
		return nil, ErrNaN
	}
	sum := New().Add(x, y)
	if TooLarge(sum) {
		return nil, ErrNaN
	}
	return Text(sum), nil
}

// TooLarge reports whether x is infinite or would overflow a long double.
func TooLarge(x *big.Float) bool { return x.IsInf() || x.MantExp(nil) > 16384 }

// Text returns x with at most 17 decimals, without zeros at the end and without an exponent.
func Text(x *big.Float) []byte {
	text := x.Append(nil, 'f', 17)
	text = bytes.TrimRight(text, "0")
	text = bytes.TrimSuffix(text, []byte("."))
	if string(text) == "-0" {
		text = text[1:]
	}
	return text
}

// Parse reads a number as strtold does. The whole text has to be a number, which may be hexadecimal
// (0x1.8p3).
func Parse(text []byte) (*big.Float, error) {
	x := New()
	digits := text
	if len(digits) > 0 && (digits[0] == '-' || digits[0] == '+') {
		digits = digits[1:]
	}
	if bytes.EqualFold(digits, []byte("inf")) || bytes.EqualFold(digits, []byte("infinity")) {
		return x.SetInf(text[0] == '-'), nil
	}
	base := 10
	if len(digits) > 2 && digits[0] == '0' && digits[1]|0x20 == 'x' {
		base, digits = 0, digits[2:] // with base 0, big.Float.Parse reads the 0x prefix itself
	}
	if len(text) > maxText || !plain(digits, base != 10) {
		return nil, resp.ErrNotFloat
	}
	if _, _, err := x.Parse(string(text), base); err != nil {
		return nil, resp.ErrNotFloat
	}
	return x, nil
}

// plain reports whether text has nothing but digits, at most one point, and an exponent that a long
// double can have. With hex, the digits are hexadecimal.
func plain(text []byte, hex bool) bool {
	mantissa, exponent, mark := text, []byte(nil), "eE"
	if hex {
		mark = "pP"
	}
	if i := bytes.IndexAny(text, mark); i >= 0 {
		mantissa, exponent = text[:i], text[i+1:]
		limit := uint64(maxExponent)
		if len(exponent) > 0 && (exponent[0] == '+' || exponent[0] == '-') {
			if exponent[0] == '-' {
				limit = maxNegExponent
			}
			exponent = exponent[1:]
		}
		if n, ok := resp.ParseUint(exponent); !ok || n > limit {
			return false
		}
	}
	digits, points := 0, 0
	for _, c := range mantissa {
		switch {
		case c >= '0' && c <= '9', hex && c|0x20 >= 'a' && c|0x20 <= 'f':
			digits++
		case c == '.':
			points++
		default:
			return false
		}
	}
	return digits > 0 && points <= 1
}
