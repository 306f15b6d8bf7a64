package hyperloglog

import (
	"encoding/binary"
	"math"
)

// histogram counts, for each value, the registers that hold it.
type histogram [64]uint32

// addDense counts the registers of the dense encoding. It reads eight 6-bit registers from every
// six bytes.
func (h *histogram) addDense(b []byte) {
	var other histogram // a second histogram avoids CPU stalls on repeated increments of a counter
	var last [8]byte
	copy(last[:], b[len(b)-6:])
	for i := 0; i < registers; i += 8 {
		eight := binary.LittleEndian.Uint64(last[:])
		if len(b) >= 8 {
			eight = binary.LittleEndian.Uint64(b)
		}
		h[eight&63]++
		other[eight>>6&63]++
		h[eight>>12&63]++
		other[eight>>18&63]++
		h[eight>>24&63]++
		other[eight>>30&63]++
		h[eight>>36&63]++
		other[eight>>42&63]++
		b = b[6:]
	}
	for value, n := range other {
		h[value] += n
	}
}

// estimate returns about how many elements were added. It is the estimator of Otmar Ertl, "New
// cardinality estimation algorithms for HyperLogLog sketches" (arXiv:1702.01284).
func (h *histogram) estimate() int64 {
	const m, alpha = float64(registers), 0.721347520444481703680 // 1/(2 ln 2)
	z := m * tau(1-float64(h[valueBits+1])/m)
	for value := valueBits; value >= 1; value-- {
		z = (z + float64(h[value])) / 2
	}
	z += m * sigma(float64(h[0])/m)
	return int64(math.Round(alpha * m * m / z))
}

// sigma corrects for registers that are 0.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	for sum, y := x, 1.0; ; y += y {
		x *= x
		next := sum + x*y
		if next == sum {
			return sum
		}
		sum = next
	}
}

// tau corrects for registers that have the largest value.
func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	for sum, y := 1-x, 1.0; ; {
		x = math.Sqrt(x)
		y /= 2
		next := sum - (1-x)*(1-x)*y
		if next == sum {
			return sum / 3
		}
		sum = next
	}
}
