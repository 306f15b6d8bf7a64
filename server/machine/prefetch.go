package machine

import "github.com/zeebo/xxh3"

// MostPrefetched is how many keys Prefetch takes at a time.
const MostPrefetched = 16

// Prefetch brings the buckets of some keys into the processor's cache, for ops that follow. It
// changes nothing of the state. In a large table each lookup waits for the memory three times in a
// row; here the waits of all keys overlap.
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
		for i := 0; i < len(list); i += 2 { // nearly three fit into a line of the cache
			m.prefetched += list[i].upper
		}
	}
}
