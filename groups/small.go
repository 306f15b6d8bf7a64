package groups

import "github.com/streamd/streamd/internal/btrees"

const (
	// mostSmallBytes bounds the memory of a small set.
	mostSmallBytes = 8 << 10
	// mostPlainConsumers bounds the consumers of each group that Plain accepts.
	mostPlainConsumers = 32
)

// Small reports whether the set has so little content that Encode and Decode take next to no time.
func (x *Set) Small() bool {
	return btrees.MapOf(&x.groups).Len() <= FewGroups && x.sizeBytes <= mostSmallBytes
}

// Plain reports whether src is exactly one valid encoding of a simple set: with few groups and
// consumers, and without options or NACKed entries. Millions of streams have such sets. It checks
// the encoding without decoding it to a Set.
func Plain(src []byte) bool {
	if len(src) == 0 || len(src) > mostSmallBytes || src[0] != 1 {
		return false
	}
	d := decoder{src: src[1:], version: 1}
	var before []byte
	n := d.count(6)
	for i := range n {
		name := d.name()
		if i > 0 && string(name) <= string(before) {
			return false
		}
		before = name
		d.id()
		d.int()
		if !d.plainGroup() {
			return false
		}
	}
	return d.err == nil && len(d.src) == 0 && n <= uint64(FewGroups)
}

// plainGroup checks the part of a group's encoding that follows the entries-read counter.
func (d *decoder) plainGroup() bool {
	var pending, owned [mostPlainConsumers + 1]uint64
	consumers := d.count(4)
	if consumers > mostPlainConsumers {
		return false
	}
	var last []byte
	for i := uint64(1); i <= consumers; i++ {
		name := d.name()
		if i > 1 && string(name) <= string(last) {
			return false
		}
		last = name
		d.int()
		d.int()
		pending[i] = d.uint()
	}
	before := entry{}
	n := d.count(4)
	for i := range n {
		e := d.pending(consumers, before, i == 0)
		if d.err != nil || e.owner == 0 {
			return false
		}
		owned[e.owner]++
		before = e
	}
	return d.err == nil && owned == pending
}
