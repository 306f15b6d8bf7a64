// Package decimal computes with decimal numbers exactly, as money needs it.
//
// Filters and totals read the numbers of entries with this package. Their results are state, so
// they must be the same on each processor and in each release. Numbers of up to 18 digits need no
// allocation.
package decimal

import (
	"cmp"
	"math"
	"math/big"
	"math/bits"
)

// Number is an integer divided by 10^scale. The zero value is 0. A Number never changes.
type Number struct {
	small int64    // the integer, if large is nil; never math.MinInt64
	large *big.Int // the integer, if small has no room for it
	scale int
}

// Int returns n as a Number.
func Int(n int64) Number {
	if n == math.MinInt64 {
		return Number{large: big.NewInt(n)}
	}
	return Number{small: n}
}

// fromBig returns units / 10^scale. The caller must not change units afterwards.
func fromBig(units *big.Int, scale int) Number {
	if units.BitLen() < 64 {
		return Number{small: units.Int64(), scale: scale}
	}
	return Number{large: units, scale: scale}
}

// powers has the powers of ten that fit into an int64.
var powers = func() (p [19]uint64) {
	p[0] = 1
	for i := 1; i < len(p); i++ {
		p[i] = 10 * p[i-1]
	}
	return p
}()

var ten = big.NewInt(10)

// largePowers has 10^0, 10^18, 10^36 and so on, as far as most calculations need them.
var largePowers = func() (p [40]big.Int) {
	p[0].SetInt64(1)
	for i := 1; i < len(p); i++ {
		p[i].Mul(&p[i-1], big.NewInt(1e18))
	}
	return p
}()

// tenTo returns 10^n.
func tenTo(n int) *big.Int {
	if n/18 >= len(largePowers) {
		return new(big.Int).Exp(ten, big.NewInt(int64(n)), nil)
	}
	return new(big.Int).Mul(&largePowers[n/18], big.NewInt(int64(powers[n%18])))
}

func abs(n int64) uint64 { return uint64(max(n, -n)) }

// times returns a*b. ok is false if the product does not fit into Number.small.
func times(a, b int64) (product int64, ok bool) {
	high, low := bits.Mul64(abs(a), abs(b))
	return a * b, high == 0 && low <= math.MaxInt64
}

// smallAt returns n * 10^scale. scale must not be below n.scale.
func (n Number) smallAt(scale int) (units int64, ok bool) {
	switch shift := scale - n.scale; {
	case n.large != nil || shift >= len(powers):
		return 0, n.IsZero()
	case shift > 0:
		return times(n.small, int64(powers[shift]))
	}
	return n.small, true
}

// bigAt is smallAt for numbers of any size. The caller may change the result.
func (n Number) bigAt(scale int) *big.Int {
	units := big.NewInt(n.small)
	if n.large != nil {
		units.Set(n.large)
	}
	if shift := scale - n.scale; shift > 0 {
		units.Mul(units, tenTo(shift))
	}
	return units
}

// aligned returns the integers of a and b at their larger scale. ok is false if one is too large.
func aligned(a, b Number) (x, y int64, scale int, ok bool) {
	scale = max(a.scale, b.scale)
	x, okA := a.smallAt(scale)
	y, okB := b.smallAt(scale)
	return x, y, scale, okA && okB
}

// IsZero reports whether n is 0.
func (n Number) IsZero() bool { return n.small == 0 && n.large == nil }

// SizeBytes returns the memory that n refers to.
func (n Number) SizeBytes() int64 {
	if n.large == nil {
		return 0
	}
	return 64 + int64(n.large.BitLen()/8)
}

// Steps returns the cost of a calculation with n in the steps of package budget, 0 if n has few
// digits. The result decides how far an op gets, so it must never change.
func (n Number) Steps() int {
	switch {
	case n.large != nil:
		return 2 + n.large.BitLen()/512 + n.scale/128
	case n.scale >= 2*len(powers):
		return 2 + n.scale/128
	}
	return 0
}

// Compare returns -1, 0 or 1 if n is less than, equal to or greater than other.
func (n Number) Compare(other Number) int {
	if n.large != nil || other.large != nil {
		scale := max(n.scale, other.scale)
		return n.bigAt(scale).Cmp(other.bigAt(scale))
	}
	x, y, _, ok := aligned(n, other)
	switch {
	case ok:
		return cmp.Compare(x, y)
	case n.scale < other.scale: // n has become too large
		return cmp.Compare(n.small, 0)
	}
	return cmp.Compare(0, other.small)
}

// Neg returns -n.
func (n Number) Neg() Number {
	n.small = -n.small
	if n.large != nil {
		n.large = new(big.Int).Neg(n.large)
	}
	return n
}

// Add returns n + other, with as many decimal places as the longer of the two has.
func (n Number) Add(other Number) Number {
	x, y, scale, ok := aligned(n, other)
	if sum := x + y; ok && (sum > x) == (y > 0) && sum != math.MinInt64 {
		return Number{small: sum, scale: scale}
	}
	units := n.bigAt(scale)
	return fromBig(units.Add(units, other.bigAt(scale)), scale)
}

// Limits of a product. They bound the time of each calculation.
const (
	maxBits  = 2048
	maxScale = 600
)

// Mul returns n * other. ok is false if the product has more than about 600 digits.
func (n Number) Mul(other Number) (product Number, ok bool) {
	scale := n.scale + other.scale
	if units, fits := times(n.small, other.small); fits && n.large == nil && other.large == nil {
		return Number{small: units, scale: scale}, scale <= maxScale
	}
	units := n.bigAt(n.scale)
	units.Mul(units, other.bigAt(other.scale))
	return fromBig(units, scale), scale <= maxScale && units.BitLen() <= maxBits
}

// Rem returns the remainder of n / other, with the sign of n. ok is false if other is 0.
func (n Number) Rem(other Number) (rest Number, ok bool) {
	if other.IsZero() {
		return rest, false
	}
	x, y, scale, fit := aligned(n, other)
	if fit {
		return Number{small: x % y, scale: scale}, true
	}
	units := n.bigAt(scale)
	return fromBig(units.Rem(units, other.bigAt(scale)), scale), true
}

// minQuotient is the smallest integer with 16 digits.
const minQuotient = 1e15

// Quo returns n / other. A quotient with more than 16 digits may be rounded, half away from zero.
// ok is false if other is 0, or if the quotient has more than about 600 digits.
func (n Number) Quo(other Number) (quotient Number, ok bool) {
	if other.IsZero() {
		return quotient, false
	}
	if n.large != nil || other.large != nil {
		quotient = bigQuo(n.bigAt(n.scale), other.bigAt(other.scale))
	} else {
		quotient = smallQuo(n.small, other.small)
	}
	quotient.scale += n.scale - other.scale
	if quotient.scale < 0 {
		quotient = quotient.whole()
	}
	return quotient, quotient.scale <= maxScale && (quotient.large == nil || quotient.large.BitLen() <= maxBits)
}

// whole turns a Number with a negative scale into a valid one.
func (n Number) whole() Number {
	if units, ok := n.smallAt(0); ok {
		return Number{small: units}
	}
	return fromBig(n.bigAt(0), 0)
}

func smallQuo(a, b int64) (n Number) {
	divisor := abs(b)
	q, rest := abs(a)/divisor, abs(a)%divisor
	for ; rest != 0 && q < minQuotient; n.scale++ {
		high, low := bits.Mul64(rest, 10)
		var digit uint64
		digit, rest = bits.Div64(high, low, divisor)
		q = 10*q + digit
	}
	if rest >= divisor-rest {
		q++
	}
	n.small = int64(q)
	if (a < 0) != (b < 0) {
		n.small = -n.small
	}
	return n
}

// bigQuo is smallQuo for integers of any size. It changes both.
func bigQuo(a, b *big.Int) Number {
	negative, scale, least := a.Sign() != b.Sign(), 0, big.NewInt(minQuotient)
	q, rest := new(big.Int).QuoRem(a.Abs(a), b.Abs(b), new(big.Int))
	// The quotient stays below minQuotient, which has 50 bits, for at least so many places.
	if places := (b.BitLen() - a.BitLen() + 48) * 301 / 1000; rest.Sign() != 0 && places > 0 {
		q.QuoRem(a.Mul(a, tenTo(places)), b, rest)
		for scale = places; rest.Sign() == 0 && q.Int64()%10 == 0; scale-- { // it was exact earlier
			q.SetInt64(q.Int64() / 10)
		}
	}
	for ; rest.Sign() != 0 && q.Cmp(least) < 0; scale++ {
		q.QuoRem(a.Mul(a, ten), b, rest)
	}
	if rest.Lsh(rest, 1).Cmp(b) >= 0 {
		q.Add(q, big.NewInt(1))
	}
	if negative {
		q.Neg(q)
	}
	return fromBig(q, scale)
}

// Pow returns n raised to a power. ok is false if the power is not a whole number, or if Mul or Quo
// fails.
func (n Number) Pow(power Number) (result Number, ok bool) {
	if power.large != nil || power.scale >= len(powers) || power.small%int64(powers[power.scale]) != 0 {
		return result, false
	}
	result, ok = Int(1), true
	for left := abs(power.small) / powers[power.scale]; left > 0 && ok; {
		if left%2 == 1 {
			result, ok = result.Mul(n)
		}
		left /= 2
		if left > 0 && ok {
			n, ok = n.Mul(n)
		}
	}
	if ok && power.small < 0 {
		return Int(1).Quo(result)
	}
	return result, ok
}
