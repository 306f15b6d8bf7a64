// Package geo implements the arithmetic of Redis's GEO commands. It encodes places as scores of
// sorted sets, computes distances, and finds the score ranges that cover an area.
//
//	place.go     a place and its score, and the text of GEOHASH
//	distance.go  distances in metres
//	sine.go      sine, cosine and arcsine
//	area.go      circles and boxes: is a place inside, and how far from the centre
//	cells.go     the ranges of scores that cover an area
//
// A score has 52 bits: 26 of the longitude and 26 of the latitude, interleaved. All places that
// share the first 2n bits form a cell, so that a cell is one range of scores:
//
//	lon lat lon lat …      each pair of bits cuts a cell into four
//	 1   0   1   1  …
//
// Results are stored, and every node of a cluster has to compute the same ones. The compiler may
// fuse a multiplication and an addition into one operation, which rounds once instead of twice. It
// does so only on some processors. Converting a product to float64 prevents the fusion, so each
// product that is added to something is written float64(a*b).
package geo
