package geo

import "math"

// The trigonometric functions of package math differ in their last digit between processors, and
// also differ from Redis's. The functions in this file give the same results everywhere. All but
// about one result in 100,000 are rounded correctly, so stored distances have the same digits as in
// Redis.

// sum is the extended-precision number high+low. low is smaller than the last digit of high.
type sum struct{ high, low float64 }

func (s sum) round() float64 { return s.high + s.low }

// twoSum adds two numbers without rounding.
func twoSum(a, b float64) sum {
	high := a + b
	part := high - a
	return sum{high, (a - (high - part)) + (b - part)}
}

// twoProduct multiplies two numbers without rounding.
func twoProduct(a, b float64) sum {
	high := float64(a * b)
	return sum{high, math.FMA(a, b, -high)}
}

func (s sum) plus(t sum) sum {
	all := twoSum(s.high, t.high)
	return twoSum(all.high, all.low+(s.low+t.low))
}

func (s sum) times(t sum) sum {
	all := twoProduct(s.high, t.high)
	return twoSum(all.high, all.low+(float64(s.high*t.low)+float64(s.low*t.high)))
}

func (s sum) negative() sum { return sum{-s.high, -s.low} }

// perRadian is the number of entries per radian in the table `turns`.
const perRadian = 128

// pi is π in extended precision.
var pi = sum{math.Pi, 1.2246467991473532e-16}

// turn has the sine and cosine of an angle.
type turn struct{ sin, cos sum }

// turns is a table of sines and cosines for the angles 0, 1/128, 2/128 … up to π/2.
var turns = makeTurns()

func makeTurns() (all [perRadian*11/7 + 2]turn) {
	step := turn{sum{0.0078124205273828315, -4.102755709382617e-19}, sum{0.9999694825770951, 5.427791428371788e-17}}
	all[0].cos.high = 1
	for i := 1; i < len(all); i++ {
		last := &all[i-1]
		all[i].sin = last.sin.times(step.cos).plus(last.cos.times(step.sin))
		all[i].cos = last.cos.times(step.cos).plus(last.sin.times(step.sin).negative())
	}
	return all
}

// split returns the table entry nearest to an angle between 0 and π/2, and the small remaining
// angle `rest`. sin is sin(rest)-rest, and cos is cos(rest)-1.
func split(angle float64) (near *turn, rest, sin, cos float64) {
	n := int(float64(angle*perRadian) + 0.5)
	rest = angle - float64(n)/perRadian
	square := float64(rest * rest)
	sin = -rest * square * (1./6 - float64(square*(1./120-square/5040)))
	cos = -square * (1./2 - float64(square*(1./24-square/720)))
	return &turns[n], rest, sin, cos
}

// sine returns the sine of an angle between -π and π.
func sine(angle float64) float64 {
	from := sum{math.Abs(angle), 0}
	if from.high > math.Pi/2 {
		from = pi.plus(from.negative())
	}
	near, rest, sin, cos := split(from.high)
	main := twoProduct(near.cos.high, rest)
	all := twoSum(near.sin.high, main.high)
	all.low += main.low + near.sin.low + float64(near.cos.low*rest) +
		float64(near.cos.high*from.low) + float64(near.sin.high*cos) + float64(near.cos.high*sin)
	return math.Copysign(all.round(), angle)
}

// cosine returns the cosine of an angle between -π/2 and π/2.
func cosine(angle float64) float64 {
	near, rest, sin, cos := split(math.Abs(angle))
	main := twoProduct(near.sin.high, -rest)
	all := twoSum(near.cos.high, main.high)
	all.low += main.low + near.cos.low - float64(near.sin.low*rest) + float64(near.cos.high*cos) - float64(near.sin.high*sin)
	return all.round()
}

// arcsine returns the angle between 0 and π/2 whose sine is s, a number between 0 and 1.
func arcsine(s float64) float64 {
	n := 0
	for jump := 128; jump > 0; jump /= 2 {
		if at := n + jump; at < len(turns) && turns[at].sin.high <= s && turns[at].cos.high > 0 {
			n = at
		}
	}
	near := &turns[n]
	rest := s // the sine of what is left of the angle
	low := 0.
	if n > 0 {
		left := sum{s, 0}.times(near.cos).plus(rootOf(s).times(near.sin).negative())
		rest, low = left.high, left.low
	}
	square := float64(rest * rest)
	low += float64(rest * square * (1./6 + float64(square*(3./40+float64(square*(15./336+float64(square*(105./3456))))))))
	all := twoSum(float64(n)/perRadian, rest)
	return all.high + (all.low + low)
}

// rootOf returns the square root of 1-s², the cosine of the angle whose sine is s.
func rootOf(s float64) sum {
	square := twoProduct(s, s)
	left := twoSum(1, -square.high)
	left.low -= square.low
	if left.high <= 0 {
		return sum{}
	}
	root := math.Sqrt(left.round())
	back := twoProduct(root, root)
	return twoSum(root, ((left.high-back.high)-back.low+left.low)/(2*root))
}
