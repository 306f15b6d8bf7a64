package set

import "bytes"

const (
	// fan is the maximum number of members in a leaf, and of branches in an inner node. With 62 a
	// node takes 448 bytes, which is a size that Go allocates without waste.
	fan = 62
	// fewest is the number of members or branches below which a node is joined with a neighbour, if
	// the neighbour has room.
	fewest = fan / 3
	// shortBytes is the maximum length of a text that is stored inline in a leaf. Inline texts must
	// be quick to move.
	shortBytes = 255
	// isLong marks a member whose text is in node.long. For such a member, node.texts holds one
	// byte: the index into node.long.
	isLong = 1 << 15
)

// node is a node of a tree (tree.go): a leaf with members, or an inner node with children. Fields
// with pointers come first, because the garbage collector looks no further than the last pointer.
type node struct {
	texts []byte       // of a leaf: the short texts, one after the other
	long  [][]byte     // of a leaf: the long texts, in any order; they never change
	below *[fan]branch // nil for a leaf
	epoch uint64       // the tree's epoch when the node was made or copied
	n     int          // number of members or branches
	low   [fan]uint32  // hash of each member, or of the first member below each branch
	end   [fan]uint16  // of a leaf: where each text ends in texts
}

// branch is a child node with the number of members in its subtree.
type branch struct {
	*node
	members int
}

// Memory that Go allocates for a leaf, and for an inner node.
const (
	leafBytes  = 448
	innerBytes = leafBytes + 1024
)

// sizeBytes returns the memory of v without the nodes below.
func (v *node) sizeBytes() int64 {
	if v.below != nil {
		return innerBytes
	}
	size := leafBytes + int64(cap(v.texts)) + int64(cap(v.long))*24
	for _, text := range v.long {
		size += int64(len(text))
	}
	return size
}

// branch returns v as a branch for the node above.
func (v *node) branch() branch {
	if v.below == nil {
		return branch{v, v.n}
	}
	n := 0
	for i := range v.n {
		n += v.below[i].members
	}
	return branch{v, n}
}

// start returns where text i begins in texts.
func (v *node) start(i int) int {
	if i == 0 {
		return 0
	}
	return int(v.end[i-1] &^ isLong)
}

// text returns the text of member i. It is valid until the leaf changes.
func (v *node) text(i int) []byte {
	start, end := v.start(i), int(v.end[i])
	if end&isLong != 0 {
		return v.long[v.texts[start]]
	}
	return v.texts[start:end:end]
}

// first returns the text of member i, or that of the first member below branch i.
func (v *node) first(i int) []byte {
	for v.below != nil {
		v, i = v.below[i].node, 0
	}
	return v.text(i)
}

// upTo returns how many members come before text or are equal to it. h is the hash of text. In an
// inner node, it counts branches by their first members.
func (v *node) upTo(h uint32, text []byte) int {
	from, to := 0, v.n
	for from < to {
		middle := int(uint(from+to) / 2)
		if low := v.low[middle]; low < h || low == h && bytes.Compare(v.first(middle), text) <= 0 {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return from
}

// find returns the index of text in a leaf, or the index at which it would be inserted. h is the
// hash of text.
func (v *node) find(h uint32, text []byte) (at int, found bool) {
	at = v.upTo(h, text)
	if at > 0 && v.low[at-1] == h && bytes.Equal(v.text(at-1), text) {
		return at - 1, true
	}
	return at, false
}

// put inserts text as member i of a leaf, which must have room.
func (v *node) put(i int, h uint32, text []byte) {
	if len(text) > shortBytes {
		v.putLong(i, h, bytes.Clone(text))
		return
	}
	v.open(i, h, text, 0)
}

// putLong is put for a long text. The leaf keeps the text itself, not a copy.
func (v *node) putLong(i int, h uint32, text []byte) {
	v.long = append(v.long, text)
	v.open(i, h, []byte{byte(len(v.long) - 1)}, isLong)
}

// open inserts member i. `short` is what v.texts stores for the member, and mark is 0 or isLong.
func (v *node) open(i int, h uint32, short []byte, mark uint16) {
	start, size, old := v.start(i), len(short), len(v.texts)
	if old+size > cap(v.texts) {
		v.resize(old + size + (old+size)/16)
	}
	v.texts = v.texts[:old+size]
	copy(v.texts[start+size:], v.texts[start:old])
	copy(v.texts[start:], short)
	copy(v.low[i+1:v.n+1], v.low[i:v.n])
	v.low[i] = h
	for j := v.n; j > i; j-- {
		v.end[j] = v.end[j-1] + uint16(size)
	}
	v.end[i] = uint16(start+size) | mark
	v.n++
}

// resize gives texts a capacity of n bytes, rounded up to what Go allocates anyway.
func (v *node) resize(n int) {
	v.texts = append(append([]byte(nil), make([]byte, n)...)[:0], v.texts...)
}

// cut removes member i from a leaf.
func (v *node) cut(i int) {
	start, end := v.start(i), int(v.end[i]&^isLong)
	if v.end[i]&isLong != 0 {
		v.cutLong(v.texts[start])
	}
	size := uint16(end - start)
	v.texts = append(v.texts[:start], v.texts[end:]...)
	copy(v.low[i:], v.low[i+1:v.n])
	for j := i + 1; j < v.n; j++ {
		v.end[j-1] = v.end[j] - size
	}
	v.n--
}

// cutLong removes a text from v.long. The last text takes its place.
func (v *node) cutLong(place byte) {
	last := len(v.long) - 1
	for i := range v.n {
		if at := v.start(i); v.end[i]&isLong != 0 && int(v.texts[at]) == last {
			v.texts[at] = place
			break
		}
	}
	v.long[place], v.long[last] = v.long[last], nil
	v.long = v.long[:last]
}

// insertBranch inserts kid as branch `at` of v.
func (v *node) insertBranch(at int, kid *node) {
	copy(v.below[at+1:], v.below[at:v.n])
	copy(v.low[at+1:], v.low[at:v.n])
	v.below[at], v.low[at] = kid.branch(), kid.low[0]
	v.n++
}

// drop removes branch `at`.
func (v *node) drop(at int) {
	copy(v.below[at:], v.below[at+1:v.n])
	copy(v.low[at:], v.low[at+1:v.n])
	v.n--
	v.below[v.n] = branch{}
}

// moveTo moves the members or branches of v, starting at index i, to the end of the node `to`. That
// node must have room for them.
func (v *node) moveTo(to *node, i int) {
	if v.below != nil {
		copy(to.below[to.n:], v.below[i:v.n])
		copy(to.low[to.n:], v.low[i:v.n])
		to.n += v.n - i
		clear(v.below[i:v.n])
		v.n = i
		return
	}
	if more := len(v.texts) - v.start(i); len(to.texts)+more > cap(to.texts) {
		to.resize(len(to.texts) + more)
	}
	for j := i; j < v.n; j++ {
		text := v.text(j)
		if v.end[j]&isLong != 0 {
			to.putLong(to.n, v.low[j], text)
		} else {
			to.open(to.n, v.low[j], text, 0)
		}
	}
	for v.n > i {
		v.cut(v.n - 1)
	}
}

// fit frees the capacity that texts does not need.
func (v *node) fit() {
	if need := len(v.texts) + len(v.texts)/8 + 32; cap(v.texts) > need+need/4 {
		v.resize(len(v.texts))
	}
}
