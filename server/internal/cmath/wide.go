package cmath

import "math"

// wide is a number of about 106 bits: the sum of hi, which is the nearest float64, and lo.
type wide struct{ hi, lo float64 }

func widen(x float64) wide { return wide{hi: x} }

// sum returns a + b exactly.
func sum(a, b float64) wide {
	s := a + b
	ofB := s - a
	return wide{s, (a - (s - ofB)) + (b - ofB)}
}

// product returns a * b exactly.
func product(a, b float64) wide {
	p := float64(a * b) // the conversion keeps the compiler from fusing this with a later addition
	return wide{p, math.FMA(a, b, -p)}
}

func (a wide) neg() wide { return wide{-a.hi, -a.lo} }

func (a wide) add(b wide) wide {
	s := sum(a.hi, b.hi)
	return sum(s.hi, s.lo+(a.lo+b.lo))
}

func (a wide) sub(b wide) wide { return a.add(b.neg()) }

func (a wide) mul(b wide) wide {
	p := product(a.hi, b.hi)
	return sum(p.hi, p.lo+(a.hi*b.lo+a.lo*b.hi))
}

func (a wide) div(b wide) wide {
	q := a.hi / b.hi
	return sum(q, a.sub(b.mul(widen(q))).hi/b.hi)
}

func (a wide) sqrt() wide {
	r := math.Sqrt(a.hi)
	return sum(r, a.sub(product(r, r)).hi/(2*r))
}

// inverseFactorials has 1/n! at index n.
var inverseFactorials = func() (all [24]wide) {
	all[0] = widen(1)
	for n := 1; n < len(all); n++ {
		all[n] = all[n-1].div(widen(float64(n)))
	}
	return all
}()

// series returns the sum of x^i / (first + i*step)! for i from 0 on, for a small x. Only the first
// terms need all bits.
func series(x wide, first, step int) wide {
	const wideTerms = 6
	i, tail := (len(inverseFactorials)-1-first)/step, 0.0
	for ; i >= wideTerms; i-- {
		tail = tail*x.hi + inverseFactorials[first+i*step].hi
	}
	s := widen(tail)
	for ; i >= 0; i-- {
		s = s.mul(x).add(inverseFactorials[first+i*step])
	}
	return s
}

// ordinary reports whether x is finite and not zero.
func ordinary(x float64) bool { return x != 0 && math.Abs(x) <= math.MaxFloat64 }

// NaN returns the NaN of C. Go's has its lowest bit set, which struct.pack would show.
func NaN() float64 { return math.Float64frombits(0x7FF8 << 48) }

// special returns r, Go's result for the arguments x and y. It gives a NaN the sign that it has in
// C on amd64, because scripts print the sign. That is the sign of an argument that is NaN, or else
// minus.
func special(r, x, y float64) float64 {
	switch {
	case !math.IsNaN(r):
		return r
	case math.IsNaN(x):
		return x
	case math.IsNaN(y):
		return y
	}
	return math.Copysign(NaN(), -1)
}

// Sqrt returns the square root of x.
func Sqrt(x float64) float64 { return special(math.Sqrt(x), x, 0) }

// Mod returns the remainder of x / y, with the sign of x.
func Mod(x, y float64) float64 { return special(math.Mod(x, y), x, y) }
