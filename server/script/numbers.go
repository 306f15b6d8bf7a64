package script

import (
	"math"
	"strconv"
	"strings"

	"github.com/streamd/streamd/server/script/lua"
)

// appendNumber writes a number as Redis gives it to commands: whole ones without a point or exponent, others with as many digits as they
// need.
func appendNumber(b []byte, f float64) []byte {
	switch {
	case f == math.Trunc(f) && math.Abs(f) <= 1<<62:
		return strconv.AppendInt(b, int64(f), 10)
	case math.IsNaN(f) || math.IsInf(f, 0):
		return lua.AppendNumber(b, f)
	case f < 0:
		b, f = append(b, '-'), -f
	}
	var room [32]byte
	digits, power, _ := strings.Cut(string(strconv.AppendFloat(room[:0], f, 'e', -1, 64)), "e")
	digits = strings.Replace(digits, ".", "", 1)
	high, _ := strconv.Atoi(power) // the power of ten of the first digit
	low := high - len(digits) + 1  // and of the last
	if low >= 0 && high < len(digits)+7 || low < 0 && (low > -7 || -4 < high && high < 4) {
		return strconv.AppendFloat(b, f, 'f', -1, 64)
	}
	b = append(b, digits[0])
	if len(digits) > 1 {
		b = append(append(b, '.'), digits[1:]...)
	}
	b = append(b, 'e')
	if high > 0 {
		b = append(b, '+')
	}
	return strconv.AppendInt(b, int64(high), 10)
}

// unsigned is what C makes of a number where it wants one without a sign.
func unsigned(f float64) uint64 {
	if f < 1<<63 || math.IsNaN(f) {
		return uint64(int64(f))
	}
	return uint64(int64(f-1<<63)) + 1<<63
}
