package choice

import (
	"math/bits"
	"slices"
)

// Choice is a random sequence of positions in a collection. Each position occurs once, unless
// `again` allows repeats.
type Choice struct {
	random Random
	places uint64
	again  bool      // a position may occur more than once
	come   uint64    // positions returned so far; unused with `again`
	keys   [6]uint64 // select the permutation of the positions
}

// One returns a random position.
func One(seed uint64, places int) int {
	r := Random(seed)
	return r.Below(uint64(places))
}

// Many returns a Choice of several positions. If `again` is set, positions may repeat.
func Many(seed uint64, places int, again bool) Choice {
	c := Choice{random: Random(seed), places: uint64(places), again: again}
	for i := range c.keys {
		c.keys[i] = c.random.Next()
	}
	return c
}

// Next returns the next position. If positions may not repeat, the caller must stop once Next has
// returned all of them.
func (c *Choice) Next() int {
	if c.again {
		return c.random.Below(c.places)
	}
	c.come++
	return int(permuted(c.come-1, c.places, &c.keys))
}

// Sorted returns the next count positions in ascending order.
func (c *Choice) Sorted(count int) []int {
	all := make([]int, count)
	for i := range all {
		all[i] = c.Next()
	}
	slices.Sort(all)
	return all
}

// permuted maps i to another number below n, a different one for each i. The permutation is a
// Feistel network over the next power of four. A result of n or more goes through the network
// again.
func permuted(i, n uint64, keys *[6]uint64) uint64 {
	half := max(bits.Len64(n-1)+1, 2) / 2
	mask := uint64(1)<<half - 1
	for {
		left, right := i>>half, i&mask
		for _, key := range keys {
			left, right = right, left^(right+key)*(key|1)>>(64-half)
		}
		i = left<<half | right
		if i < n {
			return i
		}
	}
}

// Random is a generator of random numbers, SplitMix64.
type Random uint64

// Next returns the next random number.
func (r *Random) Next() uint64 {
	*r += 0x9E3779B97F4A7C15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xBF58476D1CE4E5B9
	z = (z ^ z>>27) * 0x94D049BB133111EB
	return z ^ z>>31
}

// Below returns a random number from 0 to n-1.
func (r *Random) Below(n uint64) int {
	high, _ := bits.Mul64(r.Next(), n)
	return int(high)
}
