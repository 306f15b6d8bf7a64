package zset

import (
	"bytes"
	"slices"
)

// item is a text in a tree: its key and its slot. The key is in two halves, so that an item takes
// 12 bytes.
type item struct{ high, low, id uint32 }

const itemBytes = 12

func newItem(key uint64, id uint32) item { return item{uint32(key >> 32), uint32(key), id} }

func (i *item) key() uint64 { return uint64(i.high)<<32 | uint64(i.low) }

// node is a node of a tree, whose items are in the order (key, text). A nil node is an empty tree.
// No other node is empty.
type node struct {
	epoch    uint64     // the set's epoch when the node was made or copied
	items    []item     // set in a leaf
	children []childRef // set in an inner node
}

// childRef is an inner node's entry for one child.
type childRef struct {
	node  *node
	first item
	n     uint32 // number of items in the child's subtree
}

// With these limits, a full node takes about a kilobyte.
const (
	maxItems = 84
	maxKids  = 42
)

func (n *node) asKid() childRef {
	if n.children == nil {
		return childRef{n, n.items[0], uint32(len(n.items))}
	}
	k := childRef{node: n, first: n.children[0].first}
	for i := range n.children {
		k.n += n.children[i].n
	}
	return k
}

// before reports whether an item comes before (key, text). With `or`, an equal item counts, too.
func (x *texts) before(i *item, key uint64, text []byte, or bool) bool {
	if k := i.key(); k != key {
		return k < key
	}
	c := bytes.Compare(x.text(i.id), text)
	return c < 0 || or && c == 0
}

// search returns how many items of a leaf come before (key, text). With `or`, an equal item counts,
// too.
func (x *texts) search(items []item, key uint64, text []byte, or bool) int {
	low, high := 0, len(items)
	for low < high {
		if mid := int(uint(low+high) / 2); x.before(&items[mid], key, text, or) {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return low
}

// searchChildren returns the child in which (key, text) belongs: the last one that begins before
// it. With `or`, a child may also begin with an equal item.
func (x *texts) searchChildren(children []childRef, key uint64, text []byte, or bool) int {
	low, high := 1, len(children)
	for low < high {
		if mid := int(uint(low+high) / 2); x.before(&children[mid].first, key, text, or) {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return low - 1
}

// rank returns how many items come before (key, text). With `or`, an equal item counts, too.
func (x *texts) rank(n *node, key uint64, text []byte, or bool) (rank int) {
	if n == nil {
		return 0
	}
	for n.children != nil {
		i := x.searchChildren(n.children, key, text, or)
		for j := range i {
			rank += int(n.children[j].n)
		}
		n = n.children[i].node
	}
	return rank + x.search(n.items, key, text, or)
}

// find returns the slot of (key, text).
func (x *texts) find(n *node, key uint64, text []byte) (id uint32, ok bool) {
	if n == nil {
		return 0, false
	}
	for n.children != nil {
		n = n.children[x.searchChildren(n.children, key, text, true)].node
	}
	i := x.search(n.items, key, text, false)
	if i == len(n.items) || n.items[i].key() != key || string(x.text(n.items[i].id)) != string(text) {
		return 0, false
	}
	return n.items[i].id, true
}

// at returns the slot of the item with the given rank.
func (n *node) at(rank int) uint32 {
	items, i := n.leaf(rank)
	return items[i].id
}

// leaf returns the leaf that holds the item with the given rank, and the item's index in that leaf.
func (n *node) leaf(rank int) (items []item, at int) {
	for n.children != nil {
		i := 0
		for ; rank >= int(n.children[i].n); i++ {
			rank -= int(n.children[i].n)
		}
		n = n.children[i].node
	}
	return n.items, rank
}

// own returns n if it has the current epoch of the set. Otherwise it returns a copy, because other
// sets may use n.
func (n *node) own(epoch uint64) *node {
	if n.epoch == epoch {
		return n
	}
	c := &node{epoch: epoch}
	if n.children == nil {
		c.items = append(make([]item, 0, cap(n.items)), n.items...)
	} else {
		c.children = append(make([]childRef, 0, maxKids), n.children...)
	}
	return c
}

// insert adds an item with its text to a tree, which must not have it yet.
func (x *texts) insert(root **node, it item, text []byte) {
	if *root == nil {
		*root = &node{epoch: x.epoch, items: []item{it}}
		return
	}
	left, right := x.insertAt(*root, it, text)
	if right != nil {
		left = &node{epoch: x.epoch, children: append(make([]childRef, 0, maxKids), left.asKid(), right.asKid())}
	}
	*root = left
}

// insertAt adds an item to n or below it, and returns what replaces n: one node, or two if there
// was no room.
func (x *texts) insertAt(n *node, it item, text []byte) (left, right *node) {
	n = n.own(x.epoch)
	if n.children == nil {
		i := x.search(n.items, it.key(), text, false)
		n.items, right = insertInto(n.items, i, it, maxItems, x.epoch, func(r *node, items []item) { r.items = items })
		return n, right
	}
	i := x.searchChildren(n.children, it.key(), text, false)
	k := &n.children[i]
	low, high := x.insertAt(k.node, it, text)
	if high == nil {
		k.node, k.first = low, low.first()
		k.n++
		return n, nil
	}
	*k = low.asKid()
	n.children, right = insertInto(n.children, i+1, high.asKid(), maxKids,
		x.epoch, func(r *node, children []childRef) { r.children = children })
	return n, right
}

func (n *node) first() item {
	if n.children == nil {
		return n.items[0]
	}
	return n.children[0].first
}

// insertInto inserts e at i. If there is no room, a second node gets some of the items. Usually it
// gets half. If e goes at the end, as when items arrive in order, the second node gets only e, so
// that nodes become full.
func insertInto[E any](all []E, i int, e E, limit int, epoch uint64, fill func(*node, []E)) ([]E, *node) {
	if len(all) < limit {
		if len(all) == cap(all) {
			all = append(make([]E, 0, min(2*len(all)+2, limit)), all...)
		}
		return slices.Insert(all, i, e), nil
	}
	cut := limit / 2
	if i == limit {
		cut = limit
	}
	right := append(make([]E, 0, limit), all[cut:]...)
	clear(all[cut:])
	all = all[:cut]
	if i > cut || i == limit {
		right = slices.Insert(right, i-cut, e)
	} else {
		all = slices.Insert(all, i, e)
	}
	n := &node{epoch: epoch}
	fill(n, right)
	return all, n
}

// delete removes an item, which the tree must have.
func (x *texts) delete(root **node, key uint64, text []byte) {
	n := x.deleteAt(*root, key, text)
	for n != nil && len(n.children) == 1 {
		n = n.children[0].node
	}
	*root = n
}

// deleteAt removes an item from n or below it, and returns what replaces n. It returns nil if
// nothing is left.
func (x *texts) deleteAt(n *node, key uint64, text []byte) *node {
	n = n.own(x.epoch)
	if n.children == nil {
		i := x.search(n.items, key, text, false)
		n.items = slices.Delete(n.items, i, i+1)
		if len(n.items) == 0 {
			return nil
		}
		return n
	}
	i := x.searchChildren(n.children, key, text, true)
	k := &n.children[i]
	k.node = x.deleteAt(k.node, key, text)
	if k.node == nil {
		n.children = slices.Delete(n.children, i, i+1)
		if len(n.children) == 0 {
			return nil
		}
		return n
	}
	k.first = k.node.first()
	k.n--
	x.join(n, i)
	return n
}

// join joins child i of n, which has become small, with a neighbour, if the result has room for
// more.
func (x *texts) join(n *node, i int) {
	if k := n.children[i].node; len(k.items) > maxItems/4 || len(k.children) > maxKids/4 || len(n.children) == 1 {
		return
	}
	if i == len(n.children)-1 {
		i--
	}
	left, right := n.children[i].node, n.children[i+1].node
	if len(left.items)+len(right.items) > maxItems*3/4 || len(left.children)+len(right.children) > maxKids*3/4 {
		return
	}
	left = left.own(x.epoch)
	if left.children == nil {
		left.items = append(left.items, right.items...)
	} else {
		left.children = append(left.children, right.children...)
	}
	n.children[i] = left.asKid()
	n.children = slices.Delete(n.children, i+1, i+2)
}

// walker walks the items of a tree, beginning at a given rank.
type walker struct {
	root  *node
	item  *item
	items []item // the remaining items of the leaf
	at    int    // rank of the next item
	left  int    // number of items to come
	back  bool
}

func (w *walker) next() bool {
	if w.left <= 0 {
		return false
	}
	w.left--
	if len(w.items) == 0 {
		items, i := w.root.leaf(w.at)
		w.items = items[i:]
		if w.back {
			w.items = items[:i+1]
		}
	}
	if w.back {
		last := len(w.items) - 1
		w.item, w.items = &w.items[last], w.items[:last]
		w.at--
		return true
	}
	w.item, w.items = &w.items[0], w.items[1:]
	w.at++
	return true
}
