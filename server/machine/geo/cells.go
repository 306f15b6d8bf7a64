package geo

import "math"

// Range is a range of scores, from First (inclusive) to End (exclusive).
type Range struct{ First, End float64 }

// cell is one rectangle of a grid that divides the map into 2^n columns and 2^n rows.
type cell struct {
	x, y uint32
	n    int
}

// next returns the cell that is `east` columns and `north` rows away. The grid wraps around at the
// edges of the map.
func (c cell) next(east, north int) cell {
	last := uint32(1)<<c.n - 1
	if east != 0 {
		c.x = (c.x + uint32(east)) & last
	}
	if north != 0 {
		c.y = (c.y + uint32(north)) & last
	}
	return c
}

func (c cell) scores() Range {
	bits, low := interleave(c.x, c.y), 2*(steps-c.n)
	return Range{float64(bits << low), float64((bits + 1) << low)}
}

func (c cell) southWest() (west, south float64) { return corner(c.x, c.y, c.n) }
func (c cell) northEast() (east, north float64) { return corner(c.x+1, c.y+1, c.n) }

// bounds is the bounding box of an area, in degrees. It may extend beyond the edges of the map.
type bounds struct{ west, south, east, north float64 }

func (a *Area) bounds() bounds {
	height := a.radius
	if a.box {
		height = a.height / 2
	}
	up := height / earthRadius / degree
	b := bounds{west: -math.MaxFloat64, south: a.centre.Latitude - up, east: math.MaxFloat64, north: a.centre.Latitude + up}
	if far := max(-b.south, b.north); far < 90 {
		side := a.side(cosine(radians(far))) / degree
		b.west, b.east = a.centre.Longitude-side, a.centre.Longitude+side
	}
	return b
}

// side returns how far the area can reach to the east and west, in radians. far is the cosine of
// the area's latitude that is closest to a pole.
func (a *Area) side(far float64) float64 {
	if !a.box {
		return a.radius / earthRadius / far
	}
	// The shortest path between two places on one latitude does not follow that latitude. So a wide
	// box spans more longitude than its width would, measured along the latitude.
	if across := sine(min(a.width/4/earthRadius, math.Pi/2)) / far; across < 1 {
		return 2 * arcsine(across)
	}
	return math.MaxFloat64 * degree
}

// neighbours lists a cell and the eight cells around it, in the order in which Redis searches them.
// Each entry is an offset in columns to the east and rows to the north.
var neighbours = [...]struct{ east, north int }{{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}}

// Ranges returns the score ranges that cover the area: the ranges of the centre's cell and of its
// neighbours. The size and order of the cells are the same as in Redis, because they determine the
// order of unsorted replies.
func (a *Area) Ranges() []Range {
	b := a.bounds()
	n := a.cuts()
	if n > 1 && !a.cell(n).reaches(&b) {
		n--
	}
	centre := a.cell(n)
	west, south := centre.southWest()
	east, north := centre.northEast()
	var all []Range
	var last cell
	for i, to := range neighbours {
		if n > 1 && (to.north < 0 && south < b.south || to.north > 0 && north > b.north ||
			to.east < 0 && west < b.west || to.east > 0 && east > b.east) {
			continue
		}
		next := centre.next(to.east, to.north)
		if i > 0 && next == last { // with two columns, east and west are the same cell
			continue
		}
		all, last = append(all, next.scores()), next
	}
	return all
}

func (a *Area) cell(n int) cell {
	x, y := a.centre.at(n, maxLatitude)
	return cell{x, y, n}
}

// cuts returns n such that, in a grid of 2^n columns, a cell is about as large as the area.
func (a *Area) cuts() int {
	const halfMap = 20037726.37 // metres on the map from its middle to an edge
	if a.radius == 0 {
		return steps
	}
	n := -1
	for size := a.radius; size < halfMap; size *= 2 {
		n++
	}
	if far := math.Abs(a.centre.Latitude); far > 80 {
		n -= 2
	} else if far > 66 {
		n--
	}
	return min(max(n, 1), steps)
}

// reaches reports whether the neighbours of a cell go as far as the bounds.
func (c cell) reaches(b *bounds) bool {
	_, north := c.next(0, 1).northEast()
	_, south := c.next(0, -1).southWest()
	east, _ := c.next(1, 0).northEast()
	west, _ := c.next(-1, 0).southWest()
	return north >= b.north && south <= b.south && east >= b.east && west <= b.west
}
