package cmath

import "math"

// Three float64 whose sum is π/2.
const (
	quarterHead   = 0x1.921fb54442d18p+0
	quarterMiddle = 0x1.1a62633145c07p-54
	quarterTail   = math.Pi/2 - quarterHead - quarterMiddle
)

// reducible reports whether sincos takes x. For other angles Go's results are used.
func reducible(x float64) bool { return x != 0 && math.Abs(x) < 1<<48 }

func sincos(x float64) (sin, cos wide) {
	k := math.Round(x / quarterHead)
	r := widen(x).sub(product(k, quarterHead)).sub(product(k, quarterMiddle)).sub(product(k, quarterTail))
	square := r.mul(r).neg()
	sin, cos = series(square, 1, 2).mul(r), series(square, 0, 2)
	for range int64(k) & 3 {
		sin, cos = cos, sin.neg()
	}
	return sin, cos
}

// Sin returns the sine of x.
func Sin(x float64) float64 {
	if !reducible(x) {
		return special(math.Sin(x), x, 0)
	}
	sin, _ := sincos(x)
	return sin.hi
}

// Cos returns the cosine of x.
func Cos(x float64) float64 {
	if !reducible(x) {
		return special(math.Cos(x), x, 0)
	}
	_, cos := sincos(x)
	return cos.hi
}

// Tan returns the tangent of x.
func Tan(x float64) float64 {
	if !reducible(x) {
		return special(math.Tan(x), x, 0)
	}
	sin, cos := sincos(x)
	return sin.div(cos).hi
}

// angle returns the angle of the point (x, y). It corrects Go's by one step of Newton's method.
func angle(y, x wide) float64 {
	guess := math.Copysign(math.Atan2(y.hi, x.hi), y.hi)
	if math.Abs(guess) < 0x1p-500 {
		return guess
	}
	sin, cos := sincos(guess)
	return guess + y.mul(cos).sub(x.mul(sin)).hi/(x.hi*cos.hi+y.hi*sin.hi)
}

// Atan2 returns the angle of the point (x, y).
func Atan2(y, x float64) float64 {
	if !ordinary(x) || !ordinary(y) {
		return special(math.Atan2(y, x), x, y)
	}
	if x > 0 && math.Abs(y/x) < 0x1p-500 {
		return y / x
	}
	_, power := math.Frexp(max(math.Abs(x), math.Abs(y)))
	return angle(widen(math.Ldexp(y, -power)), widen(math.Ldexp(x, -power)))
}

// Atan returns the arc tangent of x.
func Atan(x float64) float64 { return Atan2(x, 1) }

// otherLeg returns the root of 1 - x², for |x| below 1.
func otherLeg(x float64) wide { return sum(1, -x).mul(sum(1, x)).sqrt() }

// Asin returns the arc sine of x.
func Asin(x float64) float64 {
	if math.Abs(x) >= 1 {
		return math.Asin(x)
	}
	if !ordinary(x) {
		return x
	}
	return angle(widen(x), otherLeg(x))
}

// Acos returns the arc cosine of x.
func Acos(x float64) float64 {
	if math.Abs(x) >= 1 {
		return math.Acos(x)
	}
	if math.IsNaN(x) {
		return x
	}
	return angle(otherLeg(x), widen(x))
}
