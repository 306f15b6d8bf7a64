package stream

import (
	"math/bits"
	"slices"
	"sort"
	"unsafe"
)

// delayIndex lists the entries of a bundle of delayed entries, ordered by id. It stays in memory, so
// only the fields of an entry need the disk. It never changes. A row has three little-endian numbers,
// each as wide as the largest of its column needs:
//
//	ms above base | seq above base | 2 × the entry's bytes in its block, 1 more with a note
//
// In its block, an entry with a note has it as the value of a further field.
type delayIndex struct {
	name    BundleName
	base    ID // the lowest ms and the lowest seq
	widths  [3]uint8
	seqBits uint8 // every seq is less than 1<<seqBits above that of base
	count   int
	stored  int64 // size of all blocks
	rows    []byte
}

// delayRow is a row of a delayIndex.
type delayRow struct {
	id    ID
	bytes int64
	noted bool
}

func (r delayRow) numbers(base ID) [3]uint64 {
	size := 2 * uint64(r.bytes)
	if r.noted {
		size++
	}
	return [3]uint64{r.id.MS - base.MS, r.id.Seq - base.Seq, size}
}

func newDelayIndex(name BundleName, rows []delayRow) *delayIndex {
	x := &delayIndex{name: name, base: rows[0].id, count: len(rows)}
	for _, r := range rows {
		x.base.Seq = min(x.base.Seq, r.id.Seq)
		x.stored += r.bytes
	}
	var all [3]uint64
	for _, r := range rows {
		for column, n := range r.numbers(x.base) {
			all[column] |= n
		}
	}
	for column, n := range all {
		x.widths[column] = uint8(bits.Len64(n)+7) / 8
	}
	x.seqBits = uint8(bits.Len64(all[1]))
	x.rows = make([]byte, 0, len(rows)*x.rowBytes())
	for _, r := range rows {
		for column, n := range r.numbers(x.base) {
			for at := range x.widths[column] {
				x.rows = append(x.rows, byte(n>>(8*at)))
			}
		}
	}
	return x
}

func (x *delayIndex) rowBytes() int { return int(x.widths[0] + x.widths[1] + x.widths[2]) }

func (x *delayIndex) row(i int) delayRow {
	var n [3]uint64
	p := x.rows[i*x.rowBytes():]
	for column, width := range x.widths {
		for at, b := range p[:width] {
			n[column] |= uint64(b) << (8 * at)
		}
		p = p[width:]
	}
	return delayRow{ID{x.base.MS + n[0], x.base.Seq + n[1]}, int64(n[2] / 2), n[2]%2 == 1}
}

// delayBundle is a delayIndex with its deletions. It has a live entry.
type delayBundle struct {
	*delayIndex
	first, last ID     // of the live entries
	from, to    int    // the live entries are in the rows from `from` to before `to`
	gone        bitset // the deleted rows between those; nil while there is none
	live, data  int64  // the number of live entries, and their bytes

	epoch, goneEpoch uint64 // the epochs that may write to the struct, and to gone
}

func newDelayBundle(x *delayIndex) *delayBundle {
	b := &delayBundle{delayIndex: x, to: x.count, live: int64(x.count), data: x.stored}
	b.first = x.row(0).id
	b.last = x.row(x.count - 1).id
	return b
}

func (b *delayBundle) memory() int64 {
	const items = 2 * (unsafe.Sizeof(headItem{}) + unsafe.Sizeof(seqItem{})) // the nodes of a tree are half full
	return int64(unsafe.Sizeof(*b)+unsafe.Sizeof(*b.delayIndex)+items) + int64(len(b.rows)+8*len(b.gone))
}

// liveFrom returns the first live row from i on, or else `to`.
func (b *delayBundle) liveFrom(i int) int {
	i = max(i, b.from)
	for b.gone != nil && i < b.to && b.gone.has(i) {
		i++
	}
	return min(i, b.to)
}

// search returns the first row from `from` on that is not below id, or else `to`.
func (b *delayBundle) search(id ID) int {
	return b.from + sort.Search(b.to-b.from, func(i int) bool { return !b.row(b.from + i).id.Less(id) })
}

// find returns the row of a live entry.
func (b *delayBundle) find(id ID) (i int, ok bool) {
	if id.Less(b.first) || b.last.Less(id) {
		return 0, false
	}
	i = b.search(id)
	return i, b.row(i).id == id && (b.gone == nil || !b.gone.has(i))
}

// remove deletes the live row i, which is not the only one. The caller owns b.
func (b *delayBundle) remove(i int) {
	b.live--
	b.data -= b.row(i).bytes
	switch i {
	case b.from:
		b.from = b.liveFrom(i + 1)
		b.first = b.row(b.from).id
	case b.to - 1:
		b.to--
		for b.gone != nil && b.gone.has(b.to-1) {
			b.to--
		}
		b.last = b.row(b.to - 1).id
	default:
		if b.gone == nil {
			b.gone = make(bitset, (b.count+63)/64)
		} else if b.goneEpoch != b.epoch {
			b.gone = slices.Clone(b.gone)
		}
		b.goneEpoch = b.epoch
		b.gone[i/64] |= 1 << (i % 64)
	}
}

// blockOf returns the block that has row i. d is the bundle's directory.
func blockOf(d *Directory, i int) int {
	return sort.Search(len(d.blocks), func(n int) bool { return int(d.blocks[n].ordinal) > i }) - 1
}

// blockInfo sums up the live entries of block n.
func (b *delayBundle) blockInfo(d *Directory, n int) BlockInfo {
	listed, info := &d.blocks[n], BlockInfo{N: n}
	end := min(int(listed.ordinal+listed.live), b.to)
	for i := b.liveFrom(int(listed.ordinal)); i < end; i = b.liveFrom(i + 1) {
		r := b.row(i)
		if info.Entries == 0 {
			info.First = r.id
		}
		info.Last = r.id
		info.Entries++
		info.DataBytes += r.bytes
	}
	return info
}

func (b *delayBundle) info() BundleInfo {
	return BundleInfo{
		Name:        b.name,
		First:       b.first,
		Last:        b.last,
		Entries:     b.live,
		DataBytes:   b.data,
		StoredBytes: b.stored,
		Delayed:     true,
		delayed:     b,
	}
}
