package list

import (
	"slices"

	"github.com/streamd/streamd/server/machine/packed"
)

// position locates an element: element i of a node of a part. The tail counts as the only
// node of one more part at the end.
type position struct{ part, node, i int }

// locate returns the position of the i-th element.
func (l *List) locate(i int) position {
	if l.alone() || i >= l.rest.n {
		if l.alone() {
			return position{i: i}
		}
		return position{part: len(l.rest.parts), i: i - l.rest.n}
	}
	at := position{}
	for ; i >= l.rest.parts[at.part].n; at.part++ {
		i -= l.rest.parts[at.part].n
	}
	for nodes := l.rest.parts[at.part].nodes; i >= int(nodes[at.node].n); at.node++ {
		i -= int(nodes[at.node].n)
	}
	at.i = i
	return at
}

// node returns the node at a position, nil if the part has no such node.
func (l *List) node(at position) *node {
	parts := 0
	if l.rest != nil {
		parts = len(l.rest.parts)
	}
	switch {
	case at.part == parts && at.node == 0:
		return &l.tail
	case at.part >= parts || at.node >= len(l.rest.parts[at.part].nodes):
		return nil
	}
	return &l.rest.parts[at.part].nodes[at.node]
}

// At returns the i-th element, which must exist.
func (l *List) At(i int) []byte {
	at := l.locate(i)
	nd := l.node(at)
	text, _ := packed.Next(nd.b, nd.place(at.i))
	return text
}

// Set replaces the i-th element, which must exist.
func (l *List) Set(limit Limit, i int, text []byte) {
	l.grow(limit, text)
	l.replace(l.locate(i), 1, text)
	l.shrink(limit)
}

// Insert puts text before the first element that equals pivot, or after it if `behind` is set. It
// returns false if no element equals pivot.
func (l *List) Insert(limit Limit, pivot, text []byte, behind bool) bool {
	at := position{}
	for nd := l.node(at); ; nd = l.node(at) {
		if nd == nil { // the part has no more nodes
			at = position{part: at.part + 1}
			continue
		}
		at.i = nd.find(pivot)
		if at.i >= 0 {
			break
		}
		if nd == &l.tail {
			return false
		}
		at.node++
	}
	if behind {
		at.i++
	}
	l.grow(limit, text)
	l.replace(at, 0, text)
	return true
}

// replace puts text at a position. With n = 1 it replaces the element there, with n = 0 it inserts.
func (l *List) replace(at position, n int, text []byte) {
	if l.node(at) == &l.tail {
		l.tail.replace(at.i, n, text, l.epoch)
		if pieces := l.tail.split(l.epoch); len(pieces) > 1 {
			r := l.own()
			for _, nd := range pieces[:len(pieces)-1] {
				r.append(nd)
			}
			l.tail = pieces[len(pieces)-1]
		}
		return
	}
	r := l.own()
	c := r.own(at.part)
	nd := &c.nodes[at.node]
	before := nd.sums()
	nd.replace(at.i, n, text, l.epoch)
	r.changed(at.part, before, nd.sums())
	if pieces := nd.split(l.epoch); len(pieces) > 1 {
		c.nodes = slices.Replace(c.nodes, at.node, at.node+1, pieces...)
		r.halve(at.part)
	}
}

// halve splits part i if it has too many nodes.
func (r *rest) halve(i int) {
	c := r.own(i)
	if len(c.nodes) <= partNodes {
		return
	}
	half := len(c.nodes) / 2
	second := part{chunk: &chunk{r.epoch, slices.Clone(c.nodes[half:])}}
	for _, nd := range second.nodes {
		second.add(nd.sums())
	}
	clear(c.nodes[half:])
	c.nodes = c.nodes[:half]
	r.parts[i].sub(second.sums)
	r.parts = slices.Insert(r.parts, i+1, second)
}

// Remove removes up to maxCount elements that are equal to text, and returns how many it removed.
// It starts at the front, or at the back if `last` is set.
func (l *List) Remove(limit Limit, text []byte, maxCount int, last bool) int {
	left := maxCount
	if last {
		left -= l.tail.remove(text, left, last, l.epoch)
	}
	if !l.alone() {
		parts := len(l.rest.parts)
		for i := range parts {
			if left == 0 {
				break
			}
			if last {
				i = parts - 1 - i
			}
			left -= l.removeIn(i, text, left, last)
		}
		if left < maxCount {
			r := l.own()
			r.parts = slices.DeleteFunc(r.parts, func(p part) bool { return p.n == 0 })
		}
	}
	if !last && left > 0 {
		left -= l.tail.remove(text, left, last, l.epoch)
	}
	if left < maxCount {
		l.refill()
		l.shrink(limit)
	}
	return maxCount - left
}

// removeIn is Remove for one part. The part may be empty after that.
func (l *List) removeIn(i int, text []byte, limit int, last bool) int {
	left := limit
	nodes := len(l.rest.parts[i].nodes)
	for k := range nodes {
		if left == 0 {
			break
		}
		if last {
			k = nodes - 1 - k
		}
		// nd is a copy: the part itself is copied for the change only if something is removed.
		nd := l.rest.parts[i].nodes[k]
		before := nd.sums()
		if removed := nd.remove(text, left, last, l.epoch); removed > 0 {
			left -= removed
			r := l.own()
			r.own(i).nodes[k] = nd
			r.changed(i, before, nd.sums())
		}
	}
	if left < limit {
		l.rest.own(i).tidy(l.epoch)
	}
	return limit - left
}

// tidy removes empty nodes, and joins nodes that have become small.
func (c *chunk) tidy(epoch uint64) {
	kept := c.nodes[:0]
	for _, nd := range c.nodes {
		if last := len(kept) - 1; last >= 0 && kept[last].size()+nd.size() <= nodeBytes/2 {
			to := &kept[last]
			to.own(epoch)
			to.b = append(to.b, nd.b[nd.from:]...)
			to.n += nd.n
			to.redis += nd.redis
		} else if nd.n > 0 {
			nd.fit(epoch)
			kept = append(kept, nd)
		}
	}
	clear(c.nodes[len(kept):])
	c.nodes = kept
}
