package resp

import (
	"math"
	"math/big"
	"math/bits"
)

// Redis finds the digits of a number with the algorithm Grisu2 (Florian Loitsch, 2010). These
// digits always parse back to the same number. But for one number in 2,000 they are not the
// shortest or not the closest such digits. strconv gives the shortest, so with strconv clients
// would see different text than with Redis.

// scaled is the number bits * 2^exp.
type scaled struct {
	bits uint64
	exp  int
}

// normal returns the same number with the highest bit set.
func (s scaled) normal() scaled {
	shift := bits.LeadingZeros64(s.bits)
	return scaled{s.bits << shift, s.exp - shift}
}

// times returns the product, rounded to 64 bits.
func (s scaled) times(by scaled) scaled {
	high, low := bits.Mul64(s.bits, by.bits)
	return scaled{high + low>>63, s.exp + by.exp + 64}
}

const (
	firstPower = -348 // decimal exponent of powers[0]
	powerStep  = 8
	// minScale and maxScale bound the exponent of a number that was multiplied by a power of
	// ten. Then its whole part has at most 32 bits.
	minScale = -60
	maxScale = -32
)

// powers has every eighth power of ten.
var powers = func() (list [87]scaled) {
	ten := big.NewInt(10)
	for i := range list {
		n := firstPower + i*powerStep
		f := new(big.Float).SetInt(new(big.Int).Exp(ten, big.NewInt(int64(max(n, -n))), nil))
		if n < 0 {
			f = new(big.Float).SetPrec(64).Quo(big.NewFloat(1), f)
		}
		f.SetPrec(64)
		mantissa := new(big.Float)
		exp := f.MantExp(mantissa)
		whole, _ := mantissa.SetMantExp(mantissa, 64).Uint64()
		list[i] = scaled{whole, exp - 64}
	}
	return list
}()

// powerFor returns the power of ten that scales a number with the binary exponent exp to between
// minScale and maxScale. ten is the decimal exponent of that power.
func powerFor(exp int) (power scaled, ten int) {
	i := (int(float64(-(exp+len(powers)))*math.Log10(2)) - firstPower) / powerStep
	for {
		switch scale := exp + powers[i].exp + 64; {
		case scale < minScale:
			i++
		case scale > maxScale:
			i--
		default:
			return powers[i], firstPower + i*powerStep
		}
	}
}

// digitsOf appends the digits of f, which is positive and finite, and returns how many zeros follow
// them. If zeros is negative, that many digits come after the decimal point.
func digitsOf(digits []byte, f float64) (all []byte, zeros int) {
	const hidden = 1 << 52
	raw := math.Float64bits(f)
	value := scaled{raw & (hidden - 1), int(raw>>52) - 1075}
	if raw>>52 > 0 {
		value.bits |= hidden
	} else {
		value.exp++
	}
	// Every number between the two bounds is read as f.
	upper := scaled{value.bits<<1 + 1, value.exp - 1}.normal()
	lower := scaled{value.bits<<1 - 1, value.exp - 1}
	if value.bits == hidden {
		lower = scaled{value.bits<<2 - 1, value.exp - 2}
	}
	lower = scaled{lower.bits << (lower.exp - upper.exp), upper.exp}

	power, ten := powerFor(upper.exp)
	value, upper, lower = value.normal().times(power), upper.times(power), lower.times(power)
	upper.bits--
	lower.bits++
	return generate(digits, value, upper, upper.bits-lower.bits, -ten)
}

// generate appends digits of upper until what is left of it is below room, and then moves the last
// digit towards value.
func generate(digits []byte, value, upper scaled, room uint64, zeros int) ([]byte, int) {
	first, shift := len(digits), -upper.exp
	one := uint64(1) << shift
	above := upper.bits - value.bits
	whole, rest := upper.bits>>shift, upper.bits&(one-1)
	unit := uint64(1_000_000_000)
	for left := 9; left >= 0; left-- {
		if digit := whole / unit; digit > 0 || len(digits) > first {
			digits = append(digits, '0'+byte(digit))
		}
		whole %= unit
		if behind := whole<<shift + rest; behind <= room {
			approach(digits, room, behind, unit<<shift, above)
			return digits, zeros + left
		}
		unit /= 10
	}
	for scale := uint64(10); ; scale *= 10 {
		rest, room, zeros = rest*10, room*10, zeros-1
		if digit := rest >> shift; digit > 0 || len(digits) > first {
			digits = append(digits, '0'+byte(digit))
		}
		rest &= one - 1
		if rest < room {
			approach(digits, room, rest, one, above*scale)
			return digits, zeros
		}
	}
}

// approach decrements the last digit as long as the digits get closer to the exact value and stay
// within room of the upper bound. unit is the weight of the last digit. `above` is the distance
// from the exact value to the upper bound, and `behind` is the distance from the digits to that
// bound.
func approach(digits []byte, room, behind, unit, above uint64) {
	for behind < above && room-behind >= unit && (behind+unit < above || above-behind > behind+unit-above) {
		digits[len(digits)-1]--
		behind += unit
	}
}
