package geo

import "math"

// Only places within these limits have a score. They are the edges of the square Web Mercator map.
const (
	maxLongitude = 180
	maxLatitude  = 85.05112878
)

// steps is how many times a score halves the map along each axis.
const steps = 26

// Place is a place on the earth, in degrees.
type Place struct{ Longitude, Latitude float64 }

// Valid reports whether the place has a score.
func (p Place) Valid() bool {
	return p.Longitude >= -maxLongitude && p.Longitude <= maxLongitude && p.Latitude >= -maxLatitude && p.Latitude <= maxLatitude
}

// Score returns the score of a valid place.
func (p Place) Score() float64 {
	x, y := p.at(steps, maxLatitude)
	return float64(interleave(x, y))
}

// at returns the column and row of a place in a grid of 2^n columns and rows. The map ends at
// ±latitude. As in Redis, a place exactly on the upper limit gets column or row 2^n.
func (p Place) at(n int, latitude float64) (x, y uint32) {
	count := float64(uint64(1) << n)
	return uint32((p.Longitude + maxLongitude) / (2 * maxLongitude) * count), uint32((p.Latitude + latitude) / (2 * latitude) * count)
}

// PlaceOf returns the place that a score stands for: the middle of the smallest cell. It accepts
// any score, even a score that Score never returns.
func PlaceOf(score float64) Place {
	x, y := separate(bitsOf(score))
	west, south := corner(x, y, steps)
	east, north := corner(x+1, y+1, steps)
	return Place{
		Longitude: min(max((west+east)/2, -maxLongitude), maxLongitude),
		Latitude:  min(max((south+north)/2, -maxLatitude), maxLatitude),
	}
}

// corner returns the south-west corner of a cell, if the map is cut into 2^n columns and rows.
func corner(x, y uint32, n int) (west, south float64) {
	count := float64(uint64(1) << n)
	return -maxLongitude + float64(float64(x)/count*(2*maxLongitude)), -maxLatitude + float64(float64(y)/count*(2*maxLatitude))
}

// bitsOf converts a score to an integer. For negative and very large scores, the result in Redis
// depends on the processor. bitsOf always returns what Redis gets on most processors.
func bitsOf(score float64) uint64 {
	const half = 1 << 63
	switch {
	case score >= -half && score < half:
		return uint64(int64(score))
	case score >= half && score < 2*half:
		return uint64(int64(score-half)) + half
	case score >= 2*half:
		return 0
	}
	return half
}

// interleave alternates the bits of x and y. In each pair, the bit of x is the higher one.
func interleave(x, y uint32) uint64 { return spread(x)<<1 | spread(y) }

// separate is the reverse of interleave.
func separate(bits uint64) (x, y uint32) { return gather(bits >> 1), gather(bits) }

// spread puts a zero before each bit.
func spread(n uint32) uint64 {
	b := uint64(n)
	b = (b | b<<16) & 0x0000ffff0000ffff
	b = (b | b<<8) & 0x00ff00ff00ff00ff
	b = (b | b<<4) & 0x0f0f0f0f0f0f0f0f
	b = (b | b<<2) & 0x3333333333333333
	return (b | b<<1) & 0x5555555555555555
}

// gather returns every second bit, the lowest included.
func gather(b uint64) uint32 {
	b &= 0x5555555555555555
	b = (b | b>>1) & 0x3333333333333333
	b = (b | b>>2) & 0x0f0f0f0f0f0f0f0f
	b = (b | b>>4) & 0x00ff00ff00ff00ff
	b = (b | b>>8) & 0x0000ffff0000ffff
	return uint32(b | b>>16)
}

// AppendHash appends the standard geohash of a place: 11 characters, on a map that ends at the
// poles. The last character is always 0, because there are no more bits.
func (p Place) AppendHash(b []byte) []byte {
	const alphabet = "0123456789bcdefghjkmnpqrstuvwxyz"
	x, y := p.at(steps, 90)
	bits := interleave(x, y)
	for at := 2*steps - 5; at >= 0; at -= 5 {
		b = append(b, alphabet[bits>>at&31])
	}
	return append(b, '0')
}

// degree is one degree in radians.
const degree = math.Pi / 180

// radians converts degrees to radians.
func radians(degrees float64) float64 { return float64(degrees * degree) }
