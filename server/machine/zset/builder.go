package zset

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/zeebo/xxh3"
)

// Builder builds a set from distinct members, given in any order. For very many members it takes a
// fraction of the time that Set would, because it sorts them and builds the trees at the end.
type Builder struct {
	t       *T
	limits  Limits
	byScore []item // members that are not in the trees yet
	byHash  []item
}

// NewBuilder returns a builder for a set with the encoding skiplist, however few members are added.
func NewBuilder(limits Limits) *Builder { return &Builder{t: &T{many: true}, limits: limits} }

// Add adds a member, which must be new.
func (b *Builder) Add(member []byte, score float64) {
	x := b.t.large
	if x == nil {
		b.t.Add(member, score, b.limits)
		return
	}
	id := x.texts.add(score, member)
	b.byScore = append(b.byScore, newItem(keyOf(score), id))
	b.byHash = append(b.byHash, newItem(xxh3.Hash(member), id))
	b.t.n++
}

// Set returns the finished set. The builder must not be used any more.
func (b *Builder) Set() *T {
	x := b.t.large
	if len(b.byScore) > 0 {
		x.byScore = x.texts.treeOf(append(b.byScore, x.byScore.all()...))
		x.byHash = x.texts.treeOf(append(b.byHash, x.byHash.all()...))
	}
	return b.t
}

// all returns the items of a tree in their order.
func (n *node) all() (list []item) {
	if n.children == nil {
		return n.items
	}
	for i := range n.children {
		list = append(list, n.children[i].node.all()...)
	}
	return list
}

// treeOf sorts items and returns a tree of them. Its nodes are three quarters full, the average
// after insertions in random order.
func (x *texts) treeOf(items []item) *node {
	slices.SortFunc(items, func(a, b item) int {
		if c := cmp.Compare(a.key(), b.key()); c != 0 {
			return c
		}
		return bytes.Compare(x.text(a.id), x.text(b.id))
	})
	level := make([]childRef, 0, len(items)/(maxItems*3/4)+1)
	for part := range slices.Chunk(items, maxItems*3/4) {
		n := &node{epoch: x.epoch, items: append(make([]item, 0, maxItems), part...)}
		level = append(level, n.asKid())
	}
	for len(level) > 1 {
		above := make([]childRef, 0, len(level)/(maxKids*3/4)+1)
		for part := range slices.Chunk(level, maxKids*3/4) {
			n := &node{epoch: x.epoch, children: append(make([]childRef, 0, maxKids), part...)}
			above = append(above, n.asKid())
		}
		level = above
	}
	return level[0].node
}
