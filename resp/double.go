package resp

import (
	"math"
	"strconv"
)

// AppendDouble appends f in the form in which Redis writes scores. Whole numbers up to 2^62 are
// written in full, and other numbers with enough digits to parse back to f. Very large and very
// small numbers have an exponent.
func AppendDouble(b []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(b, "nan"...)
	case math.IsInf(f, 0):
		if f < 0 {
			b = append(b, '-')
		}
		return append(b, "inf"...)
	case f == 0 && math.Signbit(f):
		return append(b, "-0"...)
	case f >= -1<<62 && f <= 1<<62 && f == math.Trunc(f):
		return strconv.AppendInt(b, int64(f), 10)
	}
	maxDigits := 18
	if f < 0 {
		b, f, maxDigits = append(b, '-'), -f, 17
	}
	var buf [32]byte
	digits, zeros := digitsOf(buf[:0], f)
	return appendDigits(b, digits, zeros, maxDigits)
}

// appendDigits appends the number digits * 10^zeros. If zeros is negative, -zeros digits come after
// the decimal point. maxDigits is the largest number of digits in the form with an exponent.
func appendDigits(b, digits []byte, zeros, maxDigits int) []byte {
	exponent := zeros + len(digits) - 1
	size := max(exponent, -exponent)
	switch {
	case zeros >= 0 && size < len(digits)+7:
		b = append(b, digits...)
		for range zeros {
			b = append(b, '0')
		}
		return b
	case zeros < 0 && (zeros > -7 || size < 4):
		whole := len(digits) + zeros
		if whole > 0 {
			return append(append(append(b, digits[:whole]...), '.'), digits[whole:]...)
		}
		b = append(b, "0."...)
		for ; whole < 0; whole++ {
			b = append(b, '0')
		}
		return append(b, digits...)
	}
	digits = digits[:min(len(digits), maxDigits)]
	b = append(b, digits[0])
	if len(digits) > 1 {
		b = append(append(b, '.'), digits[1:]...)
	}
	if exponent < 0 {
		b = append(b, "e-"...)
	} else {
		b = append(b, "e+"...)
	}
	return strconv.AppendInt(b, int64(size), 10)
}

// ParseDouble parses a whole text as strtod does: a decimal or hexadecimal number, or inf. ok is
// false for anything else, and for nan. f is infinite if the number is too large.
func ParseDouble(text []byte) (f float64, ok bool) {
	const exact = 15 // digits that a float64 can represent
	digits := text
	if len(digits) > 0 && digits[0] == '-' {
		digits = digits[1:]
	}
	if len(digits) > 0 && len(digits) <= exact && digits[0] != '0' {
		if n, isInt := ParseUint(digits); isInt { // the quick way: nearly all are short integers
			f = float64(n)
			if len(digits) < len(text) {
				f = -f
			}
			return f, true
		}
	}
	hex, power := false, false
	for _, c := range digits {
		switch c {
		case '_': // accepted by Go, but not by C
			return 0, false
		case 'x', 'X':
			hex = true
		case 'p', 'P':
			power = true
		}
	}
	if hex && !power {
		text = append(text[:len(text):len(text)], "p0"...) // required by Go
	}
	f, err := strconv.ParseFloat(string(text), 64)
	return f, (err == nil || math.IsInf(f, 0)) && !math.IsNaN(f)
}
