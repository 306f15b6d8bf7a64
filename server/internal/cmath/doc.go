// Package cmath has the mathematical functions of scripts. Redis takes them from the C library,
// whose results are nearly always the nearest float64. Go's are often a neighbour of it, and
// math.floor(8^(1/3)) shows that. So this package computes with more bits, and rounds once.
package cmath
