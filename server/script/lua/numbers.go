package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/streamd/streamd/server/internal/cmath"
)

// Numbers are read and written as in C.

// AppendNumber writes a number as programs see it: with 14 digits, as C's %.14g does.
func AppendNumber(b []byte, f float64) []byte { return AppendRounded(b, f, 14) }

// Format returns the text of a number. It is valid until Reset.
func (L *State) Format(f float64) Value {
	var buf [32]byte
	return L.Copy(AppendNumber(buf[:0], f))
}

// AppendRounded writes a number with as many digits, as C's %g does with a precision.
func AppendRounded(b []byte, f float64, digits int) []byte {
	limit := math.Pow10(digits) // the least that gets an exponent
	switch {
	case f == math.Trunc(f) && math.Abs(f) < limit && (f != 0 || !math.Signbit(f)):
		return strconv.AppendInt(b, int64(f), 10)
	case math.IsNaN(f) || math.IsInf(f, 0):
		return appendSpecial(b, f)
	case f != 0 && math.Abs(f) < 0x1p-1022: // its shortest text has fewer digits than C writes
		return strconv.AppendFloat(b, f, 'g', digits, 64)
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(f, 'g', digits, 64), 64)
	if size := math.Abs(rounded); size >= 1e-4 && size < limit || f == 0 {
		return strconv.AppendFloat(b, rounded, 'f', -1, 64)
	}
	return strconv.AppendFloat(b, rounded, 'e', -1, 64)
}

// appendSpecial writes what is no finite number, as C does.
func appendSpecial(b []byte, f float64) []byte {
	if math.Signbit(f) {
		b = append(b, '-')
	}
	if math.IsNaN(f) {
		return append(b, "nan"...)
	}
	return append(b, "inf"...)
}

// ToString returns a string, or the text of a number. ok is false for other values.
func (v Value) ToString() (text string, ok bool) {
	if v.isNumber() {
		return string(AppendNumber(nil, v.float())), true
	}
	return v.AsString()
}

// ToNumber returns a number, or what a string means as one. ok is false for other values.
func (v Value) ToNumber() (f float64, ok bool) {
	if !v.is(StringKind) {
		return v.AsNumber()
	}
	text := v.text()
	if n, size := readDigits(text); size > 0 && size == len(text) {
		return float64(n), true
	}
	text, _, _ = strings.Cut(text, "\x00") // where C's strings end
	f, size := ReadNumber(text)
	return f, size > 0 && strings.Trim(text[size:], Blanks) == ""
}

// readDigits reads up to 15 digits, which a float64 represents exactly.
func readDigits(text string) (n int64, size int) {
	for ; size < min(len(text), 15) && text[size]-'0' <= 9; size++ {
		n = 10*n + int64(text[size]-'0')
	}
	return n, size
}

// Blanks are the bytes that may surround a number.
const Blanks = " \t\n\v\f\r"

// ReadNumber reads the number that a text begins with, after any blanks, as C's strtod does: also
// hexadecimal ones, inf and nan. It returns how long that is, 0 if there is none.
func ReadNumber(text string) (f float64, size int) {
	from := len(text) - len(strings.TrimLeft(text, Blanks))
	i := from
	if i < len(text) && (text[i] == '-' || text[i] == '+') {
		i++
	}
	rest := text[i:]
	for _, word := range [...]string{"infinity", "inf", "nan"} {
		if len(rest) >= len(word) && strings.EqualFold(rest[:len(word)], word) {
			f = math.Inf(1)
			if word == "nan" {
				f = cmath.NaN()
			}
			if text[from] == '-' {
				f = -f
			}
			return f, i + len(word)
		}
	}
	base, exponent := "0123456789", byte('e')
	if len(rest) > 2 && rest[0] == '0' && rest[1]|0x20 == 'x' {
		hex := "0123456789abcdefABCDEF"
		if strings.IndexByte(hex, rest[2]) >= 0 || rest[2] == '.' && len(rest) > 3 && strings.IndexByte(hex, rest[3]) >= 0 {
			base, exponent, i = hex, 'p', i+2
		}
	}
	digits := func() (n int) {
		for ; i < len(text) && strings.IndexByte(base, text[i]) >= 0; i++ {
			n++
		}
		return n
	}
	n := digits()
	if i < len(text) && text[i] == '.' {
		i++
		if digits()+n == 0 {
			return 0, 0
		}
	} else if n == 0 {
		return 0, 0
	}
	number := text[from:i]
	if i < len(text) && text[i]|0x20 == exponent {
		end := i
		i++
		if i < len(text) && (text[i] == '-' || text[i] == '+') {
			i++
		}
		base = "0123456789"
		if digits() == 0 {
			i = end
		}
		number = text[from:i]
	}
	if exponent == 'p' && !strings.ContainsAny(number, "pP") {
		number += "p0"
	}
	f, _ = strconv.ParseFloat(number, 64) // the error says that it is too large, or too small
	return f, i
}
