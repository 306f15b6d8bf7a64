package script

import (
	"math"
	"strconv"
	"strings"
)

// conversion is a conversion of string.format for a number. It writes as C's printf does: Go's fmt
// differs in signs, prefixes and padding.
type conversion struct {
	flags     string
	width     int
	precision int // -1: none
	letter    byte
}

// newConversion reads how, which stands between '%' and the letter.
func newConversion(how string, letter byte) conversion {
	size := strings.TrimLeft(how, "-+ #0")
	wide, precise, cut := strings.Cut(size, ".")
	c := conversion{flags: how[:len(how)-len(size)], precision: -1, letter: letter}
	if wide != "" {
		c.width, _ = strconv.Atoi(wide) // formatLength has checked the digits
	}
	if cut {
		c.precision, _ = strconv.Atoi(precise) // no digits mean 0
	}
	return c
}

func (c conversion) has(flag byte) bool { return strings.IndexByte(c.flags, flag) >= 0 }

func (c conversion) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case c.has('+'):
		return "+"
	case c.has(' '):
		return " "
	}
	return ""
}

// pad writes a number in the width. zeros reports whether the flag 0 applies to it.
func (c conversion) pad(b []byte, prefix, digits string, zeros bool) []byte {
	if c.letter < 'a' {
		prefix, digits = strings.ToUpper(prefix), strings.ToUpper(digits)
	}
	switch missing := max(c.width-len(prefix)-len(digits), 0); {
	case c.has('-'):
		digits += strings.Repeat(" ", missing)
	case c.has('0') && zeros:
		prefix += strings.Repeat("0", missing)
	default:
		prefix = strings.Repeat(" ", missing) + prefix
	}
	return append(append(b, prefix...), digits...)
}

// appendWhole carries out %d, %i, %u, %o, %x and %X.
func (c conversion) appendWhole(b []byte, f float64) []byte {
	n, base, prefix := unsigned(f), 10, ""
	switch c.letter {
	case 'd', 'i':
		signed := int64(f)
		n, prefix = uint64(max(signed, -signed)), c.sign(signed < 0)
	case 'o':
		base = 8
	case 'x', 'X':
		base = 16
		if c.has('#') && n != 0 {
			prefix = "0x"
		}
	}
	digits := ""
	if n != 0 || c.precision != 0 {
		digits = strconv.FormatUint(n, base)
	}
	digits = strings.Repeat("0", max(c.precision-len(digits), 0)) + digits
	if base == 8 && c.has('#') && !strings.HasPrefix(digits, "0") {
		prefix = "0"
	}
	return c.pad(b, prefix, digits, c.precision < 0)
}

// appendFloat carries out %e, %E, %f, %g and %G.
func (c conversion) appendFloat(b []byte, f float64) []byte {
	sign := c.sign(math.Signbit(f))
	switch {
	case math.IsNaN(f):
		return c.pad(b, sign, "nan", false)
	case math.IsInf(f, 0):
		return c.pad(b, sign, "inf", false)
	}
	form, places := c.letter|0x20, c.precision
	if places < 0 {
		places = 6
	}
	general := form == 'g'
	if general {
		form, places = 'e', max(places-1, 0)
		_, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'e', places, 64), "e")
		if power, _ := strconv.Atoi(exponent); -4 <= power && power <= places {
			form, places = 'f', places-power
		}
	}
	text := strconv.FormatFloat(math.Abs(f), form, places, 64)
	digits, _, _ := strings.Cut(text, "e")
	exponent := text[len(digits):]
	if c.has('#') && places == 0 {
		digits += "."
	} else if general && !c.has('#') && places > 0 {
		digits = strings.TrimSuffix(strings.TrimRight(digits, "0"), ".")
	}
	return c.pad(b, sign, digits+exponent, true)
}
