package set

import (
	"slices"

	"github.com/zeebo/xxh3"
)

// tree has the members of a large set. They are sorted by hash, then by text, so that clients
// cannot slow the set down with colliding texts. Each node knows how many members are below it, so
// a member can also be found by its rank.
//
//	     node  low | members | node …
//	    ╱    ╲
//	leaf      leaf   low | text …
//
// Copies share nodes. Each node records the tree's epoch at the time the node was created or
// copied. A node of an earlier epoch is copied before it changes.
type tree struct {
	root  branch
	epoch uint64
	bytes int64 // memory of the nodes
}

// hashOf returns the part of the hash that determines the order.
func hashOf(text []byte) uint32 { return uint32(xxh3.Hash(text) >> 32) }

func newTree() *tree { return &tree{root: branch{node: &node{}}, bytes: leafBytes} }

// copy returns a tree with the same members. Later changes to either tree do not affect the other.
func (t *tree) copy() *tree {
	t.epoch++
	c := *t
	return &c
}

// own returns v if t may change it, else a copy that t may change.
func (t *tree) own(v *node) *node {
	if v.epoch == t.epoch {
		return v
	}
	mine := *v
	mine.epoch = t.epoch
	if v.below != nil {
		below := *v.below
		mine.below = &below
	} else {
		mine.texts, mine.long = nil, append([][]byte(nil), v.long...)
		mine.texts = append(append([]byte(nil), make([]byte, len(v.texts)+len(v.texts)/16+16)...)[:0], v.texts...)
		t.bytes += mine.sizeBytes() - v.sizeBytes()
	}
	return &mine
}

func (t *tree) has(text []byte) bool {
	h, v := hashOf(text), t.root.node
	for v.below != nil {
		v = v.below[max(v.upTo(h, text)-1, 0)].node
	}
	_, found := v.find(h, text)
	return found
}

// touch copies the shared nodes on the path to text, as if the member had changed. This lets Same
// and Changes notice a change of only the member's deadline.
func (t *tree) touch(text []byte) {
	h, v := hashOf(text), t.own(t.root.node)
	for t.root.node = v; v.below != nil; {
		b := &v.below[max(v.upTo(h, text)-1, 0)]
		b.node = t.own(b.node)
		v = b.node
	}
}

// add adds a copy of text, and reports whether it is new.
func (t *tree) add(text []byte) bool {
	left, right := t.insert(t.root.node, hashOf(text), text)
	if left == nil {
		return false
	}
	if right != nil {
		root := t.above()
		root.insertBranch(0, left)
		root.insertBranch(1, right)
		left = root
	}
	t.root = branch{left, t.root.members + 1}
	return true
}

// above returns a new inner node.
func (t *tree) above() *node {
	t.bytes += innerBytes
	return &node{epoch: t.epoch, below: new([fan]branch)}
}

// insert adds text to v or below it, and returns what replaces v. left is nil if text was a member
// already. right is not nil if v had to be split.
func (t *tree) insert(v *node, h uint32, text []byte) (left, right *node) {
	if v.below == nil {
		at, found := v.find(h, text)
		if found {
			return nil, nil
		}
		left = t.own(v)
		if left.n == fan {
			right = t.split(left)
			if at > left.n {
				t.put(right, at-left.n, h, text)
				return left, right
			}
		}
		t.put(left, at, h, text)
		return left, right
	}
	at := max(v.upTo(h, text)-1, 0)
	kid, more := t.insert(v.below[at].node, h, text)
	if kid == nil {
		return nil, nil
	}
	left = t.own(v)
	if more == nil {
		left.below[at] = branch{kid, v.below[at].members + 1}
		left.low[at] = kid.low[0]
		return left, nil
	}
	left.below[at], left.low[at] = kid.branch(), kid.low[0]
	to := left
	at++
	if left.n == fan {
		right = t.split(left)
		if at > left.n {
			to, at = right, at-left.n
		}
	}
	to.insertBranch(at, more)
	return left, right
}

func (t *tree) put(leaf *node, at int, h uint32, text []byte) {
	t.bytes -= leaf.sizeBytes()
	leaf.put(at, h, text)
	t.bytes += leaf.sizeBytes()
}

// In a set of roomyBytes, both halves of a split leaf keep room for a full leaf, unless its texts
// have more than roomyTexts bytes. Leaves that grow step by step leave more garbage behind than
// that room takes.
const (
	roomyBytes = 1 << 20
	roomyTexts = 2 << 10
)

// split moves half of v into a new right sibling.
func (t *tree) split(v *node) *node {
	var right *node
	if v.below != nil {
		right = t.above()
	} else {
		right = &node{epoch: t.epoch}
	}
	t.bytes -= v.sizeBytes()
	roomy := v.below == nil && t.bytes >= roomyBytes && len(v.texts) <= roomyTexts
	if roomy {
		right.resize(len(v.texts))
	}
	v.moveTo(right, fan/2)
	if !roomy {
		v.fit()
	}
	t.bytes += v.sizeBytes()
	if v.below == nil {
		t.bytes += right.sizeBytes()
	}
	return right
}

// remove removes text, and reports whether it was a member.
func (t *tree) remove(text []byte) bool {
	v := t.delete(t.root.node, hashOf(text), text)
	if v == nil {
		return false
	}
	t.shrink(v)
	return true
}

// removeAt removes the member with the given rank. If `see` is not nil, removeAt first calls it
// with the member.
func (t *tree) removeAt(rank int, see func(text []byte)) {
	t.shrink(t.deleteAt(t.root.node, rank, see))
}

// shrink makes v the root, after a member was removed.
func (t *tree) shrink(v *node) {
	for v.below != nil && v.n <= 1 {
		t.bytes -= innerBytes
		if v.n == 0 {
			v = &node{epoch: t.epoch}
			t.bytes += leafBytes
			break
		}
		v = v.below[0].node
	}
	t.root = branch{v, t.root.members - 1}
}

// delete removes text from v or below it, and returns what replaces v. It returns nil if text was
// not a member.
func (t *tree) delete(v *node, h uint32, text []byte) *node {
	if v.below == nil {
		at, found := v.find(h, text)
		if !found {
			return nil
		}
		return t.cut(v, at)
	}
	at := max(v.upTo(h, text)-1, 0)
	kid := t.delete(v.below[at].node, h, text)
	if kid == nil {
		return nil
	}
	return t.shorten(v, at, kid)
}

// deleteAt removes the member with the given rank from v or below it, and returns what replaces v.
func (t *tree) deleteAt(v *node, rank int, see func(text []byte)) *node {
	if v.below == nil {
		if see != nil {
			see(v.text(rank))
		}
		return t.cut(v, rank)
	}
	at := 0
	for ; rank >= v.below[at].members; at++ {
		rank -= v.below[at].members
	}
	return t.shorten(v, at, t.deleteAt(v.below[at].node, rank, see))
}

// cut removes member `at` from a leaf, and returns what replaces the leaf.
func (t *tree) cut(leaf *node, at int) *node {
	leaf = t.own(leaf)
	t.bytes -= leaf.sizeBytes()
	leaf.cut(at)
	leaf.fit()
	t.bytes += leaf.sizeBytes()
	return leaf
}

// shorten replaces branch `at` of v with kid, which has one member less, and returns what replaces
// v.
func (t *tree) shorten(v *node, at int, kid *node) *node {
	v = t.own(v)
	if kid.n == 0 {
		t.bytes -= kid.sizeBytes()
		v.drop(at)
		return v
	}
	v.below[at] = branch{kid, v.below[at].members - 1}
	v.low[at] = kid.low[0]
	if kid.n < fewest {
		t.join(v, at)
	}
	return v
}

// join joins branch `at` of v, which has few members left, with a neighbour that has room.
func (t *tree) join(v *node, at int) {
	for _, left := range [2]int{at - 1, at} {
		right := left + 1
		if left < 0 || right >= v.n || v.below[left].n+v.below[right].n > fan*3/4 {
			continue
		}
		to, from := t.own(v.below[left].node), t.own(v.below[right].node)
		t.bytes -= to.sizeBytes() + from.sizeBytes()
		from.moveTo(to, 0)
		t.bytes += to.sizeBytes()
		v.below[left] = branch{to, v.below[left].members + v.below[right].members}
		v.drop(right)
		return
	}
}

// at returns the leaf that holds the member with the given rank, and the member's index in that
// leaf.
func (t *tree) at(rank int) (leaf *node, i int) {
	v := t.root.node
	for v.below != nil {
		i = 0
		for ; rank >= v.below[i].members; i++ {
			rank -= v.below[i].members
		}
		v = v.below[i].node
	}
	return v, rank
}

// rankOf returns how many members have a hash below h.
func (t *tree) rankOf(h uint32) int {
	rank := 0
	for v := t.root.node; ; {
		i, _ := slices.BinarySearch(v.low[:v.n], h)
		if v.below == nil {
			return rank + i
		}
		// The last branch that begins below h may also have members whose hash is h or higher.
		i = max(i-1, 0)
		for _, b := range v.below[:i] {
			rank += b.members
		}
		v = v.below[i].node
	}
}
