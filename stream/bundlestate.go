package stream

import (
	"math/bits"
	"slices"
	"sort"
	"unsafe"
)

// bundleState is the part of a bundle that stays in memory: its name, and its deletions.
type bundleState struct {
	extent
	name    BundleName
	stored  uint32        // size of all blocks
	nodes   uint32        // nodes of the directory with a live entry; 0 after unfold
	changed []*blockState // the blocks that have lost entries, ascending
	words   int32         // number of words in the bitsets of changed
	letters bool          // see BundleInfo.Letters
	epoch   uint64
}

// blockState describes a block of a bundle that has lost entries.
type blockState struct {
	extent // zero if no entry is left
	n      int
	gone   bitset // by index in Block.ids; nil if no entry is left
	epoch  uint64
}

type bitset []uint64

func (s bitset) has(i int) bool { return s[i/64]&(1<<(i%64)) != 0 }

// below counts the set bits below i.
func (s bitset) below(i uint32) uint32 {
	n := 0
	for _, word := range s[:i/64] {
		n += bits.OnesCount64(word)
	}
	if i%64 != 0 {
		n += bits.OnesCount64(s[i/64] << (64 - i%64))
	}
	return uint32(n)
}

// deleted reports whether entry i of a block with live entries is gone. A nil state has lost none.
func (x *blockState) deleted(i int) bool { return x != nil && x.gone.has(i) }

// liveBelow counts the live entries with an index below i.
func (x *blockState) liveBelow(i uint32) uint32 {
	switch {
	case x == nil:
		return i
	case x.live == 0:
		return 0
	}
	return i - x.gone.below(i)
}

func (b *bundleState) memory() int64 {
	const perBundle, perBlock = unsafe.Sizeof(*b) + 8, unsafe.Sizeof(blockState{}) + 8
	return int64(perBundle) + int64(len(b.changed))*int64(perBlock) + 8*int64(b.words)
}

// own returns the state for writing in epoch.
func (b *bundleState) own(epoch uint64) *bundleState {
	if b.epoch == epoch {
		return b
	}
	c := *b
	c.changed, c.epoch = slices.Clone(b.changed), epoch
	return &c
}

func (b *bundleState) searchChanged(n int) (at int, found bool) {
	return slices.BinarySearchFunc(b.changed, n, func(x *blockState, n int) int { return x.n - n })
}

// stateOf returns the state of block n, nil if it has lost no entry.
func (b *bundleState) stateOf(n int) *blockState {
	if at, found := b.searchChanged(n); found {
		return b.changed[at]
	}
	return nil
}

// extentOf sums up the entries that block n has now.
func (b *bundleState) extentOf(d *Directory, n int) extent {
	if x := b.stateOf(n); x != nil {
		return x.extent
	}
	return d.blocks[n].extent
}

// blockFrom returns the first block with a live entry at or above id, d.Len() if there is none.
func (b *bundleState) blockFrom(d *Directory, id ID) int {
	if id.Less(b.first) {
		id = b.first
	}
	n := sort.Search(len(d.blocks), func(i int) bool { return !d.blocks[i].last.Less(id) })
	for n < len(d.blocks) && b.extentOf(d, n).last.Less(id) {
		n++
	}
	return n
}

// blockUpTo returns the last block with a live entry at or below id, -1 if there is none.
func (b *bundleState) blockUpTo(d *Directory, id ID) int {
	n := sort.Search(len(d.blocks), func(i int) bool { return id.Less(d.blocks[i].first) }) - 1
	for ; n >= 0; n-- {
		if x := b.extentOf(d, n); x.live > 0 && !id.Less(x.first) {
			break
		}
	}
	return n
}

// liveIn counts the live entries with ordinals from `from` to before `to`.
func (b *bundleState) liveIn(d *Directory, from, to uint32) (live uint32) {
	if len(b.changed) == 0 {
		return to - from
	}
	n := sort.Search(len(d.blocks), func(i int) bool { return d.blocks[i].ordinal > from }) - 1
	for ; from < to; n++ {
		listed, x := &d.blocks[n], b.stateOf(n)
		end := min(to, listed.ordinal+listed.live)
		live += x.liveBelow(end-listed.ordinal) - x.liveBelow(from-listed.ordinal)
		from = end
	}
	return live
}

// liveNodes counts the folded nodes that have a live entry, among those that overlap the ordinals
// from `from` to before `to`.
func (b *bundleState) liveNodes(d *Directory, from, to uint32) (count uint32) {
	if b.nodes == 0 {
		return 0
	}
	nodes := d.nodes
	i := sort.Search(len(nodes), func(i int) bool { return nodes[i].ordinal+nodes[i].live > from })
	for ; i < len(nodes) && nodes[i].ordinal < to; i++ {
		count += min(b.liveIn(d, nodes[i].ordinal, nodes[i].ordinal+nodes[i].live), 1)
	}
	return count
}

// ownBlock returns the state of block n for writing.
func (b *bundleState) ownBlock(d *Directory, n int) *blockState {
	at, found := b.searchChanged(n)
	if !found {
		whole := d.blocks[n].extent
		x := &blockState{whole, n, make(bitset, (whole.live+63)/64), b.epoch}
		b.changed = slices.Insert(b.changed, at, x)
		b.words += int32(len(x.gone))
	} else if x := b.changed[at]; x.epoch != b.epoch {
		b.changed[at] = &blockState{x.extent, n, slices.Clone(x.gone), b.epoch}
	}
	return b.changed[at]
}

// deleteIn deletes the entries of block n with the indexes from `from` to before `to`. The bundle
// must keep a live entry. If the block keeps none, loaded may be nil.
func (b *bundleState) deleteIn(d *Directory, n int, loaded *Block, from, to uint32) {
	ordinal := d.blocks[n].ordinal
	nodes := b.liveNodes(d, ordinal+from, ordinal+to)
	x := b.ownBlock(d, n)
	was := x.extent
	if x.liveBelow(to)-x.liveBelow(from) == x.live {
		b.words -= int32(len(x.gone))
		x.extent, x.gone = extent{}, nil
	} else {
		x.deleteSome(loaded, int(from), int(to))
	}
	b.live -= was.live - x.live
	b.data -= was.data - x.data
	b.nodes -= nodes - b.liveNodes(d, ordinal+from, ordinal+to)
	if was.first == b.first {
		b.first = b.extentOf(d, b.blockFrom(d, b.first)).first
	}
	if was.last == b.last {
		b.last = b.extentOf(d, b.blockUpTo(d, b.last)).last
	}
}

// deleteSome is deleteIn for a block that keeps a live entry.
func (x *blockState) deleteSome(loaded *Block, from, to int) {
	for i := from; i < to; i++ {
		if !x.gone.has(i) {
			x.gone[i/64] |= 1 << (i % 64)
			x.live--
			x.data -= loaded.sizeOf(i)
		}
	}
	first, last := loaded.search(x.first), loaded.search(x.last)
	for x.gone.has(first) {
		first++
	}
	for x.gone.has(last) {
		last--
	}
	x.first, x.last = loaded.ids[first], loaded.ids[last]
}
