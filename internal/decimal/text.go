package decimal

import (
	"bytes"
	"math"
	"math/big"
	"slices"
	"strconv"
)

// Limits of what Parse accepts. Each float64 in its shortest form is within them.
const (
	maxText     = 100
	maxExponent = 400
	// maxStored bounds the text of a sum of such numbers.
	maxStored = 4 * (maxText + maxExponent)
)

// Parse reads a number such as 12, -0.50, 007 or 1e-7. It has at most 100 bytes.
func Parse(text []byte) (n Number, ok bool) {
	if len(text) > maxText {
		return n, false
	}
	return parse(text)
}

// ParseStored reads what Append has written for a sum, which may be longer than Parse allows.
func ParseStored(text []byte) (n Number, ok bool) {
	if len(text) > maxStored {
		return n, false
	}
	return parse(text)
}

func parse(text []byte) (n Number, ok bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative || len(text) > 0 && text[0] == '+' {
		text = text[1:]
	}
	end, digits, point, fits := 0, 0, false, true
	for ; end < len(text); end++ {
		digit := int64(text[end] - '0')
		if digit > 9 {
			if text[end] != '.' || point {
				break
			}
			point = true
			continue
		}
		fits = fits && (n.small < math.MaxInt64/10 || n.small == math.MaxInt64/10 && digit <= math.MaxInt64%10)
		n.small, digits = 10*n.small+digit, digits+1
		if point {
			n.scale++
		}
	}
	exponent, ok := parseExponent(text[end:])
	if digits == 0 || !ok {
		return Number{}, false
	}
	if !fits {
		units, _ := new(big.Int).SetString(string(bytes.Replace(text[:end], []byte("."), nil, 1)), 10)
		n = fromBig(units, n.scale)
	}
	n.scale -= exponent
	if n.scale < 0 {
		n = n.whole()
	}
	if negative {
		n = n.Neg()
	}
	return n, true
}

// parseExponent reads the end of a number, which is empty or like e-7.
func parseExponent(text []byte) (exponent int, ok bool) {
	if len(text) == 0 {
		return 0, true
	}
	if len(text) < 2 || text[0] != 'e' && text[0] != 'E' {
		return 0, false
	}
	digits := text[1:]
	if digits[0] == '-' || digits[0] == '+' {
		digits = digits[1:]
	}
	for _, c := range digits {
		exponent = 10*exponent + int(c-'0')
		if c-'0' > 9 || exponent > maxExponent {
			return 0, false
		}
	}
	if text[1] == '-' {
		exponent = -exponent
	}
	return exponent, len(digits) > 0
}

// Append appends n with all its decimal places, and without an exponent.
func (n Number) Append(dst []byte) []byte {
	start := len(dst)
	if n.large != nil {
		dst = n.large.Append(dst, 10)
	} else {
		dst = strconv.AppendInt(dst, n.small, 10)
	}
	if n.scale == 0 {
		return dst
	}
	if dst[start] == '-' {
		start++
	}
	if missing := n.scale + 1 - (len(dst) - start); missing > 0 {
		dst = slices.Insert(dst, start, bytes.Repeat([]byte("0"), missing)...)
	}
	return slices.Insert(dst, len(dst)-n.scale, '.')
}

// String returns the text that Append writes.
func (n Number) String() string { return string(n.Append(nil)) }
