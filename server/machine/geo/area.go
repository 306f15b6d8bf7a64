package geo

import "math"

// Area is a circle or a box on the earth.
type Area struct {
	centre Place
	from   radianPoint // the centre
	radius float64
	box    bool
	width  float64 // for a box, whose radius is the distance from centre to corner
	height float64
}

// Circle returns the area of all places that are at most radius metres from the centre.
func Circle(centre Place, radius float64) *Area {
	return &Area{centre: centre, from: centre.radians(), radius: radius}
}

// Box returns a box around the centre. A place is inside if it is at most height/2 north or south
// of the centre, and at most width/2 east or west of it, measured along the place's own latitude.
// width and height are in metres.
func Box(centre Place, width, height float64) *Area {
	return &Area{centre: centre, from: centre.radians(), box: true, width: width, height: height, radius: math.Hypot(width/2, height/2)}
}

// Distance returns the metres from the centre to a place, and whether the place is in the area.
func (a *Area) Distance(p Place) (metres float64, inside bool) {
	up := earthRadius * math.Abs(radians(p.Latitude)-a.from.latitude)
	if a.box && up > a.height/2 || up > a.radius*1.000001 { // the margin allows for rounding
		return 0, false
	}
	to := p.radians()
	if a.box && to.eastward(&a.from) > a.width/2 {
		return 0, false
	}
	metres = a.from.distance(&to)
	return metres, a.box || metres <= a.radius
}
