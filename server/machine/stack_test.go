package machine

import (
	"fmt"
	"testing"
)

// TestRollbackOfManyKeys undoes more changes than fit one chunk. The keys must not stay unpacked,
// because nothing counts the memory that they would take.
func TestRollbackOfManyKeys(t *testing.T) {
	x := newWorld(t)
	const keys = 2*chunkLen + 10
	for i := range keys {
		x.fill(fmt.Sprint("k", i), "v")
	}
	want := x.m.Digest()
	x.m.Savepoint()
	for i := range keys {
		x.do(on(Del, "", fmt.Sprint("k", i)))
	}
	x.m.Rollback()
	if x.m.Digest() != want || !x.packs("k1000") {
		t.Errorf("the state differs, or a key is not packed")
	}
}
