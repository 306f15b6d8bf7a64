package machine

import (
	"runtime"
	"strconv"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestExpectedKeys: a table that knows its size leaves little garbage, and a wrong size wastes
// nothing.
func TestExpectedKeys(t *testing.T) {
	suite.Long(t, "it loads 100,000 keys several times")
	const keys = 100_000
	fill := func(expected int64) (*Machine, uint64) {
		m := New(1)
		m.Expect(0, expected)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		op := Op{Logged: Logged{Kind: Set, AtMS: 1, Args: list("v")}}
		for i := range keys {
			op.Key = strconv.AppendInt(op.Key[:0], int64(i), 10)
			m.Apply(&op, nil)
		}
		runtime.ReadMemStats(&after)
		return m, after.TotalAlloc - before.TotalAlloc
	}
	plain, usual := fill(0)
	for expected, most := range map[int64]uint64{keys: usual * 2 / 3, keys / 2: usual, 1 << 30: usual * 11 / 10} {
		m, allocated := fill(expected)
		if m.Digest() != plain.Digest() || allocated > most {
			t.Errorf("%d keys expected: %d bytes allocated, %d without; equal states: %v",
				expected, allocated, usual, m.Digest() == plain.Digest())
		}
	}
}
