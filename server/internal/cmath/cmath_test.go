package cmath_test

import (
	"testing"

	"github.com/streamd/streamd/server/internal/cmath"
)

// TestAsInC compares with results of glibc, bit for bit.
func TestAsInC(t *testing.T) {
	for i, tt := range []struct{ got, want float64 }{
		{cmath.Pow(8, 0.3333333333333333), 2.0},
		{cmath.Pow(-1.5, 101), -6.098417663028229e+17},
		{cmath.Pow(7, -30), 4.436687086236306e-26},
		{cmath.Pow(2, 1023), 8.98846567431158e+307},
		{cmath.Pow(1.0000001, 1000000000.0), 2.6881038582144647e+43},
		{cmath.Pow(10, 308), 1e+308},
		{cmath.Pow(0.5, 1000000000.0), 0.0},
		{cmath.Exp(1), 2.718281828459045},
		{cmath.Exp(-700.25), 7.678723813110872e-305},
		{cmath.Log(1e-310), -713.8013788281542},
		{cmath.Log(1.0000001), 9.999999505838704e-08},
		{cmath.Log(3), 1.0986122886681098},
		{cmath.Log10(1000), 3.0},
		{cmath.Log10(1e-05), -5.0},
		{cmath.Log10(2), 0.3010299956639812},
		{cmath.Sin(3.141592653589793), 1.2246467991473532e-16},
		{cmath.Sin(-1000000000000.0), 0.6112387023768895},
		{cmath.Cos(1.5707963267948966), 6.123233995736766e-17},
		{cmath.Cos(100), 0.8623188722876839},
		{cmath.Tan(0.7853981633974483), 0.9999999999999999},
		{cmath.Asin(0.5), 0.5235987755982989},
		{cmath.Asin(-0.9999999), -1.5703491131957876},
		{cmath.Acos(0.5), 1.0471975511965979},
		{cmath.Acos(0), 1.5707963267948966},
		{cmath.Atan(3), 1.2490457723982544},
		{cmath.Atan2(-1e+300, -3e+300), -2.819842099193151},
		{cmath.Sinh(-1), -1.1752011936438014},
		{cmath.Sinh(1e-09), 1e-09},
		{cmath.Cosh(1), 1.5430806348152437},
		{cmath.Tanh(0.5), 0.46211715726000974},
		{cmath.Tanh(-1000), -1.0},
	} {
		if tt.got != tt.want {
			t.Errorf("row %d: %v, want %v", i+1, tt.got, tt.want)
		}
	}
}
