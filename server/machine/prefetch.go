package machine

import "github.com/zeebo/xxh3"

// MostPrefetched is how many keys Prefetch takes at a time.
const MostPrefetched = 16

// Prefetch brings the buckets of some keys into the processor's cache, for ops that follow. It does
// not change the state. In a large table each lookup has three cache misses in a row. Prefetch
// overlaps the misses of all keys.
func (m *Machine) Prefetch(db int, keys [][]byte) {
	if db >= len(m.dbs) {
		return
	}
	var hashes [MostPrefetched]uint64
	var buckets [MostPrefetched]*bucket
	for i, key := range keys {
		hashes[i] = xxh3.HashSeed(key, m.seed)
	}
	for i := range keys {
		buckets[i] = m.dbs[db].keys.bucket(hashes[i] >> 32 << 32)
	}
	var packed [MostPrefetched][]packedKey
	for i := range keys {
		packed[i] = buckets[i].packed
	}
	for _, list := range packed[:len(keys)] {
		for i := 0; i < len(list); i += 2 { // nearly three packed keys fit into a cache line
			m.prefetched += list[i].upper
		}
	}
}
