package cmath

import "math"

// The nearest float64 of two constants. Go computes the rest exactly.
const (
	ln2Head  = 0x1.62e42fefa39efp-1
	ln10Head = 0x1.26bb1bbb55516p+1
)

var (
	ln2  = wide{ln2Head, math.Ln2 - ln2Head}
	ln10 = wide{ln10Head, math.Ln10 - ln10Head}
)

// maxExponent is a bound above which e^x is infinite, and e^-x zero, as a float64.
const maxExponent = 800

// expm1 returns e^x - 1 for |x| up to about ln(2)/2.
func expm1(x wide) wide { return series(x, 1, 1).mul(x) }

// exp returns e^x as a fraction near 1 and a power of two.
func exp(x wide) (fraction wide, power int) {
	k := math.Round(x.hi / math.Ln2)
	return expm1(x.sub(ln2.mul(widen(k)))).add(widen(1)), int(k)
}

// log returns the logarithm of a positive, finite x. It corrects Go's by one step of Newton's
// method.
func log(x float64) wide {
	f, power := math.Frexp(x)
	if f < math.Sqrt2/2 {
		f, power = 2*f, power-1
	}
	guess := math.Log(f)
	missing := widen(f-1).sub(expm1(widen(guess))).hi / f
	return sum(guess, missing).add(ln2.mul(widen(float64(power))))
}

// Exp returns e^x.
func Exp(x float64) float64 {
	if !ordinary(x) || math.Abs(x) > maxExponent {
		return special(math.Exp(x), x, 0)
	}
	f, power := exp(widen(x))
	return math.Ldexp(f.hi, power)
}

// Log returns the natural logarithm of x.
func Log(x float64) float64 {
	if !ordinary(x) || x < 0 {
		return special(math.Log(x), x, 0)
	}
	return log(x).hi
}

// Log10 returns the decimal logarithm of x.
func Log10(x float64) float64 {
	switch {
	case x < 0:
		return NaN()
	case !ordinary(x):
		return Log(x)
	}
	return log(x).div(ln10).hi
}

// Pow returns x^y.
func Pow(x, y float64) float64 {
	whole := y == math.Trunc(y)
	if !ordinary(x) || !ordinary(y) || x < 0 && !whole {
		return special(math.Pow(x, y), x, y)
	}
	if whole && math.Abs(y) <= 64 {
		return wholePower(x, int(y))
	}
	r, l := 0.0, log(math.Abs(x))
	switch size := l.hi * y; {
	case size > maxExponent:
		r = math.Inf(1)
	case size > -maxExponent:
		f, power := exp(l.mul(widen(y)))
		r = math.Ldexp(f.hi, power)
	}
	if x < 0 && math.Mod(y, 2) != 0 {
		return -r
	}
	return r
}

// wholePower returns x^n for a small n. It is quicker than the way through the logarithm.
func wholePower(x float64, n int) float64 {
	f, power := math.Frexp(x)
	if f == 0.5 {
		return math.Ldexp(1, (power-1)*n)
	}
	r := widen(1)
	for square, bits := widen(f), max(n, -n); bits > 0; square, bits = square.mul(square), bits>>1 {
		if bits&1 != 0 {
			r = r.mul(square)
		}
	}
	if n < 0 {
		r = widen(1).div(r)
	}
	return math.Ldexp(r.hi, power*n)
}

// hyperbolic returns sinh(x) and cosh(x), each divided by 2^power. x is not NaN.
func hyperbolic(x float64) (sinh, cosh wide, power int) {
	if math.Abs(x) < 0.5 {
		square := product(x, x)
		return series(square, 1, 2).mul(widen(x)), series(square, 0, 2), 0
	}
	up, power := exp(widen(min(math.Abs(x), maxExponent)))
	down := widen(math.Ldexp(1, -2*power)).div(up)
	return up.sub(down).mul(widen(math.Copysign(1, x))), up.add(down), power - 1
}

// Sinh returns the hyperbolic sine of x.
func Sinh(x float64) float64 {
	if !ordinary(x) {
		return x
	}
	sinh, _, power := hyperbolic(x)
	return math.Ldexp(sinh.hi, power)
}

// Cosh returns the hyperbolic cosine of x.
func Cosh(x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	_, cosh, power := hyperbolic(x)
	return math.Ldexp(cosh.hi, power)
}

// Tanh returns the hyperbolic tangent of x.
func Tanh(x float64) float64 {
	if x == 0 || math.IsNaN(x) {
		return x
	}
	sinh, cosh, _ := hyperbolic(x)
	return sinh.div(cosh).hi
}
