package protocol

import (
	"fmt"
	"math"
	"strconv"
)

// geoMakers make commands on places.
var geoMakers = []maker{{30, (*gen).geoadd}, {20, (*gen).geolook}, {40, (*gen).geosearch}, {20, (*gen).georadius}, {4, (*gen).zkey}}

// spot returns a longitude and a latitude, mostly near one of a few places.
func (g *gen) spot() []string {
	if g.chance(2) {
		return g.pickWords([]string{"180", "0"}, []string{"-180", "85.05112878"}, []string{"181", "0"},
			[]string{"0", "-85.06"}, []string{"x", "1"}, []string{"1", "inf"}, []string{"1e400", "1"})
	}
	near := [][2]float64{{13.4, 38.1}, {13.4, 38.1}, {-179.99, 10}, {179.999, -16}, {0, 0}, {-70, -33}, {25, 69}}[g.IntN(7)]
	far := math.Pow(10, g.Float64()*5-4)
	longitude, latitude := near[0]+(g.Float64()-0.5)*far, near[1]+(g.Float64()-0.5)*far
	if longitude < -180 || longitude > 180 {
		longitude = -longitude
	}
	digits := 9 + g.IntN(6) // no two have the same distance: Redis returns such in any order
	return []string{strconv.FormatFloat(longitude, 'f', digits, 64), strconv.FormatFloat(latitude, 'f', digits, 64)}
}

func (g *gen) geoadd() [][]string {
	w := append([]string{"GEOADD", g.zset()}, g.options(opt(8, "NX"), opt(8, "XX"), opt(20, "CH"))...)
	n := 1 + g.IntN(4)
	if g.chance(10) {
		n = 100
	}
	for range n {
		w = append(append(w, g.spot()...), g.member())
	}
	return lineOf(g.damage(w)...)
}

func (g *gen) unitOfLength() string { return g.pick("m", "km", "km", "KM", "ft", "mi", "Mi") }

func (g *gen) geolook() [][]string {
	key := g.zset()
	switch g.IntN(4) {
	case 0:
		return lineOf(append([]string{"GEOHASH", key}, g.someMembers()...)...)
	case 1:
		return lineOf(append([]string{"GEOPOS", key}, g.someMembers()...)...)
	case 2:
		return lineOf(g.damage([]string{"GEODIST", key, g.member(), g.member(), g.unitOfLength()})...)
	}
	return lineOf("GEODIST", key, g.member(), g.member())
}

// length returns a length up to some thousand kilometres, and its unit.
func (g *gen) length() (n, unit string) {
	if g.chance(2) {
		return g.pick("0", "-1", "x", "-0", ""), g.pick("m", "cm")
	}
	metres := math.Pow(10, g.Float64()*8-1)
	if unit = g.unitOfLength(); unit == "km" || unit == "KM" {
		metres /= 1000
	}
	return fmt.Sprintf("%.*f", g.IntN(5), metres), unit
}

func (g *gen) searchOptions() []string {
	count := opt(30, "COUNT", g.count())
	if g.chance(50) {
		count.words = append(count.words, "ANY")
	}
	order := opt(70, g.pick("ASC", "DESC"))
	return g.options(count, order)
}

func (g *gen) with() []string {
	return g.options(opt(40, "WITHDIST"), opt(20, "WITHHASH"), opt(20, "WITHCOORD"))
}

func (g *gen) geosearch() [][]string {
	from := append([]string{"FROMLONLAT"}, g.spot()...)
	if g.chance(50) {
		from = []string{"FROMMEMBER", g.member()}
	}
	n, unit := g.length()
	by := []string{"BYRADIUS", n, unit}
	if g.chance(50) {
		height, _ := g.length()
		by = []string{"BYBOX", n, height, unit}
	}
	w := append(append(from, by...), g.searchOptions()...)
	if g.chance(20) {
		return [][]string{
			g.damage(append(append([]string{"GEOSEARCHSTORE", "found", g.zset()}, w...), g.options(opt(50, "STOREDIST"))...)),
			{"ZRANGE", "found", "0", "-1", "WITHSCORES"},
		}
	}
	return lineOf(g.damage(append(append([]string{"GEOSEARCH", g.zset()}, w...), g.with()...))...)
}

func (g *gen) georadius() [][]string {
	w := append([]string{"GEORADIUS", g.zset()}, g.spot()...)
	if g.chance(50) {
		w = []string{"GEORADIUSBYMEMBER", g.zset(), g.member()}
	}
	n, unit := g.length()
	w = append(append(w, n, unit), g.searchOptions()...)
	switch g.IntN(4) {
	case 0:
		return [][]string{g.damage(append(w, g.pick("STORE", "STOREDIST"), "found")), {"ZRANGE", "found", "0", "-1", "WITHSCORES"}}
	case 1:
		w[0] += "_RO"
	}
	return lineOf(g.damage(append(w, g.with()...))...)
}
