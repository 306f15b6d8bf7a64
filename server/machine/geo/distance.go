package geo

import (
	"math"
	"strconv"
	"strings"
)

// earthRadius is Redis's value for the radius of the earth, in metres.
const earthRadius = 6372797.560856

// radianPoint is a place in radians.
type radianPoint struct{ longitude, latitude, cosine float64 }

func (p Place) radians() radianPoint {
	latitude := radians(p.Latitude)
	return radianPoint{radians(p.Longitude), latitude, cosine(latitude)}
}

// Distance returns the metres between two places.
func Distance(p, q Place) float64 {
	from, to := p.radians(), q.radians()
	return from.distance(&to)
}

// distance returns the metres between two places, by the haversine formula.
func (s *radianPoint) distance(t *radianPoint) float64 {
	across := sine((t.longitude - s.longitude) / 2)
	if across == 0 {
		return s.northward(t)
	}
	up := sine((t.latitude - s.latitude) / 2)
	return arc(float64(up*up) + float64(s.cosine*t.cosine*across*across))
}

// northward returns the metres between the latitudes of two places.
func (s *radianPoint) northward(t *radianPoint) float64 {
	return float64(earthRadius * math.Abs(t.latitude-s.latitude))
}

// eastward returns the metres from s to the point with the latitude of s and the longitude of t.
func (s *radianPoint) eastward(t *radianPoint) float64 {
	across := sine((t.longitude - s.longitude) / 2)
	return arc(s.cosine * s.cosine * across * across)
}

// arc converts a, the haversine of the angle between two places, to their distance in metres.
func arc(a float64) float64 { return float64(2 * earthRadius * arcsine(min(math.Sqrt(a), 1))) }

// AppendDistance appends a distance with four digits after the point.
func AppendDistance(b []byte, distance float64) []byte {
	n := int64(math.RoundToEven(distance * 10000))
	b = strconv.AppendInt(b, n/10000, 10)
	b = append(b, '.')
	return append(b, strconv.Itoa(int(10000 + n%10000))[1:]...)
}

// units are the units of distances, in metres.
var units = []struct {
	name   string
	metres float64
}{{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}}

// Unit returns the length of a unit in metres. The name is case-insensitive. Unit returns 0 if
// there is no such unit.
func Unit(name string) (metres float64) {
	for _, unit := range units {
		if strings.EqualFold(unit.name, name) {
			return unit.metres
		}
	}
	return 0
}

// UnitName returns the name of the unit with this length in metres, or "" if there is none.
func UnitName(metres float64) string {
	for _, unit := range units {
		if unit.metres == metres {
			return unit.name
		}
	}
	return ""
}
