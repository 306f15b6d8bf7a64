package groups

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

const (
	// maxSmallBytes bounds the memory of a small set.
	maxSmallBytes = 8 << 10
	// maxPlainConsumers bounds the consumers of each group that Plain accepts.
	maxPlainConsumers = 32
)

// Small reports whether the set has so little content that Encode and Decode take next to no time.
func (x *Set) Small() bool {
	return btrees.MapOf(&x.groups).Len() <= FewGroups && x.sizeBytes <= maxSmallBytes
}

// Plain reports whether src is exactly one valid encoding of a simple set: with few groups and
// consumers, and without options or NACKed entries. Millions of streams have such sets. It checks
// the encoding without decoding it to a Set.
func Plain(src []byte) bool { return eachPlain(src, func(plainGroup) {}) }

// plainGroup has the figures of a group in an encoding that Plain accepts.
type plainGroup struct {
	last, firstPending   stream.ID
	entriesRead, pending int64
	consumers            int
}

// eachPlain is Plain, and visits each group that it has checked.
func eachPlain(src []byte, visit func(plainGroup)) bool {
	if len(src) == 0 || len(src) > maxSmallBytes || src[0] != 1 {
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
		g := plainGroup{last: d.id(), entriesRead: d.int()}
		if !d.plainGroup(&g) {
			return false
		}
		visit(g)
	}
	return d.err == nil && len(d.src) == 0 && n <= uint64(FewGroups)
}

// plainGroup reads the part of a group's encoding that follows the entries-read counter.
func (d *decoder) plainGroup(g *plainGroup) bool {
	var pending, owned [maxPlainConsumers + 1]uint64
	consumers := d.count(4)
	if consumers > maxPlainConsumers {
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
	g.consumers, g.pending = int(consumers), int64(n)
	for i := range n {
		e := d.pending(consumers, before, i == 0)
		if d.err != nil || e.owner == 0 {
			return false
		}
		if i == 0 {
			g.firstPending = e.id
		}
		owned[e.owner]++
		before = e
	}
	return d.err == nil && owned == pending
}
