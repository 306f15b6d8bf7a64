package stream

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math"
	"sort"
	"unsafe"

	"github.com/zeebo/xxh3"
)

// An encoded directory has varints, ids as two of them, and bytes after their length:
//
//	version 1, number of blocks, number of nodes, number of live entries before the first node
//	block    first and last live id, live entries, their bytes, base id, start, size, XXH3-128
//	node     first id, last id, live, total, bytes, master fields (empty: as in the node before)
//
// The ms of a node's ids count from that of the id before it.
const directoryVersion = 1

// Directory lists the blocks of a bundle, and Redis's nodes that lie wholly inside them, as they
// were when the bundle was made. The entries that were live then have the ordinals 0, 1, 2 …
// A Directory never changes.
type Directory struct {
	name   BundleName
	blocks []listedBlock
	nodes  []listedNode
}

// extent sums up the live entries of a block or a bundle.
type extent struct {
	first, last ID
	live        uint32
	data        uint32 // the live entries' part of DataBytes
}

type listedBlock struct {
	extent
	base        ID
	start, size uint32
	sum         xxh3.Uint128
	ordinal     uint32 // ordinal of the first entry
}

type listedNode struct {
	node
	ordinal uint32 // ordinal of the first entry
}

func listBlock(b *block, ordinal uint32) listedBlock {
	own, size := *b, uint32(len(b.buf)) // a copy: lastLive writes to b, which an image may share
	live := extent{b.startID, own.lastLive(), b.live, size - b.start - b.dead}
	return listedBlock{live, b.base, b.start, size, xxh3.Hash128(b.buf), ordinal}
}

// listNodes adds a run of nodes that lie inside the blocks.
func (d *Directory) listNodes(nodes []node, blocks []*block) {
	below, _ := nodes[0].first.Prev()
	ordinal := uint32(0)
	for _, b := range blocks {
		ordinal += uint32(b.countLive(MinID, below))
	}
	d.nodes = make([]listedNode, len(nodes))
	for i, n := range nodes {
		d.nodes[i] = listedNode{n, ordinal}
		ordinal += n.live
	}
}

// seal encodes the directory and gives it its name.
func (d *Directory) seal() []byte {
	e := encoder{buf: make([]byte, 0, 64*len(d.blocks)+12*len(d.nodes))}
	e.num(directoryVersion)
	e.num(uint64(len(d.blocks)))
	e.num(uint64(len(d.nodes)))
	if len(d.nodes) == 0 {
		e.num(0)
	} else {
		e.num(uint64(d.nodes[0].ordinal))
	}
	for _, b := range d.blocks {
		e.extent(b.extent)
		e.id(b.base)
		e.num(uint64(b.start))
		e.num(uint64(b.size))
		e.num(b.sum.Hi)
		e.num(b.sum.Lo)
	}
	var ms uint64
	var names []byte
	for _, n := range d.nodes {
		e.id(ID{n.first.MS - ms, n.first.Seq})
		e.id(ID{n.last.MS - n.first.MS, n.last.Seq})
		ms = n.last.MS
		names = e.nodeSizes(&n.node, names)
	}
	d.name = sha256.Sum256(e.buf)
	return e.buf
}

func (e *encoder) extent(x extent) {
	e.id(x.first)
	e.id(x.last)
	e.num(uint64(x.live))
	e.num(uint64(x.data))
}

func (r *payload) uint32() uint32 { return uint32(r.count(math.MaxUint32)) }

func (r *payload) extent() extent {
	x := extent{r.id(), r.id(), r.uint32(), r.uint32()}
	r.bad = r.bad || x.last.Less(x.first) || x.data < x.live
	return x
}

// ParseDirectory verifies and decodes the directory of the bundle with this name. An error wraps
// ErrDamaged or ErrNewer. The result does not refer to encoded.
func ParseDirectory(name BundleName, encoded []byte) (*Directory, error) {
	if sha256.Sum256(encoded) != name {
		return nil, damaged("the directory of a bundle does not fit its name")
	}
	r, d := payload{buf: encoded}, &Directory{name: name}
	if version := r.num(); version > directoryVersion {
		return nil, fmt.Errorf("%w: a bundle of version %d, this streamd reads %d",
			ErrNewer, version, directoryVersion)
	}
	maxCount := uint64(len(encoded) / 8) // a node takes at least 8 bytes, a block more
	d.blocks = make([]listedBlock, r.count(maxCount))
	d.nodes = make([]listedNode, r.count(maxCount))
	before := r.uint32()
	entries := r.listedBlocks(d.blocks)
	if end := r.listedNodes(d.nodes, before); !r.done() || entries == 0 || end > entries {
		return nil, damaged("directory of a bundle")
	}
	return d, nil
}

// listedBlocks fills blocks, and returns the number of their entries.
func (r *payload) listedBlocks(blocks []listedBlock) (entries uint64) {
	var last ID
	for i := range blocks {
		b := listedBlock{extent: r.extent(), base: r.id(), start: r.uint32(), size: r.uint32()}
		b.sum, b.ordinal = xxh3.Uint128{Hi: r.num(), Lo: r.num()}, uint32(entries)
		entries += uint64(b.live)
		r.bad = r.bad || b.live == 0 || b.size > maxPacked || b.data > b.size ||
			!last.Less(b.first) || entries > math.MaxUint32
		blocks[i], last = b, b.last
	}
	return entries
}

// listedNodes fills nodes, which begin at an ordinal, and returns the ordinal after the last of
// them.
func (r *payload) listedNodes(nodes []listedNode, ordinal uint32) (end uint64) {
	var before node
	end = uint64(ordinal)
	for i := range nodes {
		n := node{first: r.id(), last: r.id(), live: r.uint32(), total: r.uint32()}
		n.first.MS += before.last.MS
		n.last.MS += n.first.MS
		n.bytes, n.master = r.count(math.MaxInt64/2), before.master
		if names := r.bytes(); len(names) > 0 {
			n.master = &master{bytes.Clone(names)}
			r.bad = r.bad || !n.master.sound()
		}
		r.bad = r.bad || n.master == nil || n.live == 0 || n.live > n.total ||
			n.last.Less(n.first) || !before.last.Less(n.first)
		nodes[i], before = listedNode{n, uint32(end)}, n
		end += uint64(n.live)
	}
	return end
}

// Name returns the name of the bundle.
func (d *Directory) Name() BundleName { return d.name }

// Len returns the number of blocks.
func (d *Directory) Len() int { return len(d.blocks) }

// BlockBytes returns the uncompressed size of block n.
func (d *Directory) BlockBytes(n int) int { return int(d.blocks[n].size) }

// Range returns the ids of the first and the last entry that block n was made with.
func (d *Directory) Range(n int) (first, last ID) { return d.blocks[n].first, d.blocks[n].last }

// SizeBytes estimates the memory of the directory.
func (d *Directory) SizeBytes() int64 {
	size := int64(unsafe.Sizeof(*d)) + int64(cap(d.blocks))*int64(unsafe.Sizeof(listedBlock{}))
	for i := range d.nodes {
		if m := d.nodes[i].master; i == 0 || m != d.nodes[i-1].master {
			size += m.memory()
		}
	}
	return size + int64(cap(d.nodes))*int64(unsafe.Sizeof(listedNode{}))
}

// VerifyBlock returns an error that wraps ErrDamaged if raw is not block n.
func (d *Directory) VerifyBlock(n int, raw []byte) error {
	if b := &d.blocks[n]; len(raw) != int(b.size) || xxh3.Hash128(raw) != b.sum {
		return damaged("checksum of block %d of a bundle is wrong", n)
	}
	return nil
}

// Block is a block of a bundle, ready to be read. It never changes: a stream notes deletions in a
// blockState of its own.
type Block struct {
	packed  block
	whole   extent
	ids     []ID     // ids of the entries that were live when the bundle was made
	offsets []uint32 // offsets of the entries in ids
	sizes   []uint32 // sizes of the entries in ids; nil unless this is an excerpt
}

// ParseBlock verifies block n and prepares it for reading. The result refers to raw.
func (d *Directory) ParseBlock(n int, raw []byte) (*Block, error) {
	if err := d.VerifyBlock(n, raw); err != nil {
		return nil, err
	}
	listed := &d.blocks[n]
	x := &Block{packed: block{base: listed.base, start: listed.start, buf: raw}, whole: listed.extent}
	b := &x.packed
	if _, err := b.inspect(nil); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	x.ids, x.offsets = make([]ID, 0, b.live), make([]uint32, 0, b.live)
	for off, id := b.begin(); off < len(raw); {
		flags, body, end := b.head(off)
		id, _ = b.idAt(flags, body, id)
		if flags&flagDeleted == 0 {
			x.ids, x.offsets = append(x.ids, id), append(x.offsets, uint32(off))
		}
		off = end
	}
	if x.whole != (extent{x.ids[0], x.ids[b.live-1], b.live, listed.size - b.start - b.dead}) {
		return nil, damaged("block %d of a bundle differs from its directory", n)
	}
	return x, nil
}

// SizeBytes estimates the memory of the block.
func (x *Block) SizeBytes() int64 {
	return x.packed.memory() + int64(len(x.ids))*int64(unsafe.Sizeof(ID{})+4) + 4*int64(len(x.sizes))
}

// search returns the index of the first entry that is not below id.
func (x *Block) search(id ID) int {
	return sort.Search(len(x.ids), func(i int) bool { return !x.ids[i].Less(id) })
}
