package decimal

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

// TestLargeQuotients compares bigQuo with a division that finds one digit after the other.
func TestLargeQuotients(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	number := func() *big.Int {
		n := big.NewInt([]int64{2, 5, 9, 10}[r.IntN(4)])
		n.Exp(n, big.NewInt(r.Int64N(1<<r.IntN(11))), nil)
		return n.Mul(n, big.NewInt(1+r.Int64N(1<<r.IntN(12))))
	}
	for range 5000 {
		a, b := number(), number()
		got, scale := bigQuo(new(big.Int).Set(a), b), 0
		q, rest := new(big.Int).QuoRem(a, b, new(big.Int))
		for ; rest.Sign() != 0 && q.Cmp(big.NewInt(minQuotient)) < 0; scale++ {
			q.QuoRem(a.Mul(a, ten), b, rest)
		}
		if rest.Lsh(rest, 1).Cmp(b) >= 0 {
			q.Add(q, big.NewInt(1))
		}
		if want := fromBig(q, scale); got.String() != want.String() {
			t.Fatalf("%ve-%d / %v: got %v, want %v", a, scale, b, got, want)
		}
	}
}
