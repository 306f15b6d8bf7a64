package set

import (
	"bytes"

	"github.com/streamd/streamd/server/machine/packed"
)

// buildFill is how many members or branches a node gets when a tree is built in order. The rest of
// its room is for later members, so that the node does not have to be split soon.
const buildFill = fan * 7 / 8

// treeBuilder builds a tree from members that come in order. That is quicker than searching the
// tree for each member's position.
type treeBuilder struct {
	leaves []*node
	last   uint32 // hash of the last member
}

// add adds a copy of text. It returns an error if text does not sort after the previous member.
func (b *treeBuilder) add(text []byte) error {
	h := hashOf(text)
	var leaf *node
	if len(b.leaves) > 0 {
		leaf = b.leaves[len(b.leaves)-1]
		if h < b.last || h == b.last && bytes.Compare(leaf.text(leaf.n-1), text) >= 0 {
			return packed.Damaged("its members are not in order")
		}
	}
	if leaf == nil || leaf.n == buildFill {
		if leaf != nil {
			leaf.fit()
		}
		leaf = &node{}
		b.leaves = append(b.leaves, leaf)
	}
	leaf.put(leaf.n, h, text)
	b.last = h
	return nil
}

// tree returns the finished tree. The builder must not be used any more.
func (b *treeBuilder) tree() *tree {
	t := newTree()
	level := b.leaves
	if len(level) == 0 {
		return t
	}
	t.bytes = 0
	for _, leaf := range level {
		t.bytes += leaf.sizeBytes()
	}
	for len(level) > 1 {
		var above []*node
		for i, v := range level {
			if i%buildFill == 0 {
				above = append(above, t.above())
			}
			up := above[len(above)-1]
			up.insertBranch(up.n, v)
		}
		level = above
	}
	t.root = level[0].branch()
	return t
}
