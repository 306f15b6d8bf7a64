package machine

import (
	"math"
	"math/bits"
)

// tableGoal is the size that an import has announced for a table. A table that grows by itself
// copies its lists again and again, and leaves more garbage than the keys take. With a goal, each
// bucket gets its final depth and room at once.
type tableGoal struct {
	depth uint8 // depth of the buckets
	room  uint8 // room of their lists of packed keys
	keys  int32 // 0: there is no goal
}

const (
	// trustedFrom sets the fraction of the announced keys that must have arrived before a table
	// follows its goal. So a corrupt number wastes little memory.
	trustedFrom = 16
	// goalFill is the highest average number of keys in a bucket at the goal.
	goalFill = bucketRoom * 3 / 4
)

// Expect announces that db will soon have about the given number of keys. The state does not
// change.
func (m *Machine) Expect(db int, keys int64) {
	if db >= len(m.dbs) || keys <= int64(minFilled) || keys > math.MaxInt32 {
		return
	}
	depth := bits.Len64(uint64(keys-1) / goalFill)
	m.dbs[db].keys.goal = tableGoal{depth: uint8(depth), room: uint8(keys>>depth + 4), keys: int32(keys)}
}

// prepare brings b, the bucket of hash, into the form that it has at the goal. It returns the new
// bucket of hash.
func (t *table) prepare(b *bucket, hash uint64) *bucket {
	switch {
	case t.n >= int(t.goal.keys):
		t.goal = tableGoal{}
	case t.n >= int(t.goal.keys/trustedFrom):
		for b.depth < t.goal.depth {
			t.split(hash)
			b = t.bucket(hash)
		}
		if cap(b.packed) < int(t.goal.room) && len(b.entries) <= len(b.packed) { // large values are not packed
			b.packed = append(make([]packedKey, 0, t.goal.room), b.packed...)
		}
	}
	return b
}
