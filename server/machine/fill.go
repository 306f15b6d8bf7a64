package machine

import (
	"cmp"
	"slices"
)

// filler puts a very large number of packed keys into a table while a snapshot is read. A table
// keeps its keys in the order of their hashes, so inserting them one by one would touch memory at
// random. A filler first partitions the keys by hash. Then it builds the buckets of one part while
// they are in the processor's cache, each with exactly the room that it needs.
type filler struct {
	d     *database
	parts [1 << fillBits]fillPart
	n     int
}

// fillPart has the keys whose hashes begin with the same bits, in slices of fillChunk.
type fillPart struct {
	full [][]packedKey
	open []packedKey
}

const (
	fillBits  = 10
	fillChunk = 128 // 3 KB, which Go allocates without waste
)

// minFilled is the minimum number of keys for which a database is read with a filler. Tests lower
// it.
var minFilled = 1 << 13

func (f *filler) add(p packedKey) {
	part := &f.parts[p.upper>>(32-fillBits)]
	if len(part.open) == cap(part.open) {
		if part.open != nil {
			part.full = append(part.full, part.open)
		}
		part.open = make([]packedKey, 0, fillChunk)
	}
	part.open = append(part.open, p)
	f.n++
}

// finish puts all keys into the table. It returns the name of a duplicate key, or "" if there is
// none.
func (f *filler) finish() (twice string) {
	t := &f.d.keys
	t.n += f.n
	var keys []packedKey
	for i := range f.parts {
		part := &f.parts[i]
		keys = keys[:0]
		for _, chunk := range part.full {
			keys = append(keys, chunk...)
		}
		keys = append(keys, part.open...)
		*part = fillPart{}
		slices.SortFunc(keys, func(a, b packedKey) int { return cmp.Compare(a.upper, b.upper) })
		if twice, found := t.fill(keys); found {
			return twice
		}
		if f.d.slots != nil {
			for _, p := range keys {
				b := f.d.slots.table(p.key()).grow(p.hash())
				b.packed = add(b.packed, p)
			}
		}
	}
	return ""
}

// fill puts keys into the table. The keys must be sorted by hash and already counted in t.n. If
// there is a duplicate key, fill returns it, and the table cannot be used any more.
func (t *table) fill(keys []packedKey) (twice string, found bool) {
	for len(keys) > 0 {
		hash := keys[0].hash()
		b := t.bucket(hash)
		last, n := b.after(hash)-1, 1
		for n < len(keys) && keys[n].hash() <= last {
			n++
		}
		if b.len()+n > bucketRoom && t.maySplit(b) {
			t.split(hash)
			continue
		}
		for i := range n {
			if b.has(&keys[i], keys[i+1:n]) {
				return keys[i].key(), true
			}
		}
		b.packed = append(slices.Clip(b.packed), keys[:n]...)
		t.expireAll(b, keys[:n])
		keys = keys[n:]
	}
	return "", false
}

// has reports whether the key of p is in b or in next, whose keys are in the order of their hashes.
func (b *bucket) has(p *packedKey, next []packedKey) bool {
	for i := 0; i < len(next) && next[i].upper == p.upper; i++ {
		if next[i].key() == p.key() {
			return true
		}
	}
	return len(b.entries) > 0 && b.find(p.hash(), []byte(p.key())) != nil ||
		len(b.packed) > 0 && findPacked(b, p.hash(), p.key()) != nil
}

// expireAll adds the deadlines of keys that were put into b.
func (t *table) expireAll(b *bucket, keys []packedKey) {
	first := int64(0)
	for i := range keys {
		if ms := keys[i].deadlineMS(); ms != 0 {
			t.due.keys++
			if first == 0 || ms < first {
				first = ms
			}
		}
	}
	if first != 0 && (b.dueMS == 0 || first < b.dueMS) {
		t.list(b, keys[0].hash(), first)
	}
}
