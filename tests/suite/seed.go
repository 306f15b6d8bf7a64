package suite

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// Seed returns the seed for a test's random choices, and logs it, so that a failure shows it. The
// seed is 1 unless the environment has SEED: a number, or "new" for a seed from the clock.
func Seed(t testing.TB) uint64 {
	t.Helper()
	var seed uint64
	switch value := os.Getenv("SEED"); value {
	case "":
		seed = 1
	case "new":
		seed = uint64(time.Now().UnixMilli())
	default:
		var err error
		if seed, err = strconv.ParseUint(value, 10, 64); err != nil {
			t.Fatalf("SEED=%s: give a number, or new", value)
		}
	}
	t.Logf("SEED=%d", seed)
	return seed
}
