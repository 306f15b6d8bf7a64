package list

import "slices"

// partNodes is how many nodes a part has at most.
const partNodes = 64

// rest has the elements before the tail of a long list.
type rest struct {
	sums
	epoch uint64
	parts []part // no part is empty
	spare []byte // memory of a node that became empty, kept for the next new node
}

// part is a group of nodes with their totals. The totals help to find the i-th element without
// looking at every node.
type part struct {
	sums
	*chunk
}

type chunk struct {
	epoch uint64
	nodes []node // no node is empty
}

// own returns l.rest ready to be changed, and copies it first if it is shared. The nodes of each
// part stay shared until rest.own copies them.
func (l *List) own() *rest {
	switch r := l.rest; {
	case r == nil:
		l.rest = &rest{epoch: l.epoch}
	case r.epoch != l.epoch:
		l.rest = &rest{sums: r.sums, epoch: l.epoch, parts: slices.Clone(r.parts)}
	}
	return l.rest
}

// own returns the nodes of part i ready to be changed, copied if they are shared.
func (r *rest) own(i int) *chunk {
	if c := r.parts[i].chunk; c.epoch != r.epoch {
		r.parts[i].chunk = &chunk{r.epoch, slices.Clone(c.nodes)}
	}
	return r.parts[i].chunk
}

// changed updates the totals after a change in part i. before and after are the totals of the
// changed nodes.
func (r *rest) changed(i int, before, after sums) {
	r.sub(before)
	r.add(after)
	r.parts[i].sub(before)
	r.parts[i].add(after)
}

// keep keeps the memory of a node that became empty, if another node can use it.
func (r *rest) keep(nd node) {
	if nd.epoch == r.epoch && cap(nd.b) == nodeBytes {
		r.spare = nd.b[:0]
	}
}

// fresh returns an empty node for an element of size bytes. In longer lists, the node is allocated
// at full size right away.
func (r *rest) fresh(size int, front bool) node {
	nd := node{epoch: r.epoch}
	switch {
	case size > nodeBytes:
	case r.spare != nil:
		nd.b, r.spare = r.spare, nil
	case r.bytes >= 4*nodeBytes:
		nd.b = make([]byte, 0, nodeBytes)
	}
	if front {
		nd.b = nd.b[:cap(nd.b)]
		nd.from = uint32(len(nd.b))
	}
	return nd
}

// append adds a node at the end.
func (r *rest) append(nd node) {
	last := len(r.parts) - 1
	if last < 0 || len(r.parts[last].nodes) >= partNodes {
		r.parts = append(r.parts, part{chunk: &chunk{epoch: r.epoch}})
		last++
	}
	c := r.own(last)
	c.nodes = append(c.nodes, nd)
	r.changed(last, sums{}, nd.sums())
}

// takeLast removes the last node and returns it.
func (r *rest) takeLast() node {
	last := len(r.parts) - 1
	c := r.own(last)
	nd := cut(&c.nodes, false)
	r.changed(last, nd.sums(), sums{})
	if len(c.nodes) == 0 {
		cut(&r.parts, false)
	}
	return nd
}

// prepend adds a node at the front.
func (r *rest) prepend(nd node) {
	if len(r.parts) == 0 || len(r.parts[0].nodes) >= partNodes {
		r.parts = slices.Insert(r.parts, 0, part{chunk: &chunk{epoch: r.epoch}})
	}
	c := r.own(0)
	c.nodes = slices.Insert(c.nodes, 0, nd)
	r.changed(0, sums{}, nd.sums())
}

func (r *rest) pushFront(text []byte, size int) {
	if r.n == 0 || !r.parts[0].nodes[0].fits(size, true) {
		if r.n > 0 {
			r.own(0).nodes[0].fit(r.epoch)
		}
		r.prepend(r.fresh(size, true))
	}
	nd := &r.own(0).nodes[0]
	before := nd.sums()
	nd.push(text, true, r.epoch)
	r.changed(0, before, nd.sums())
}

func (r *rest) popFront() []byte {
	nd := &r.own(0).nodes[0]
	before := nd.sums()
	text := nd.pop(true)
	r.changed(0, before, nd.sums())
	if nd.n == 0 {
		r.keep(*nd)
		r.cutNode()
	}
	return text
}

// cutNode removes the first node. The totals must not include its elements any more.
func (r *rest) cutNode() {
	c := r.own(0)
	cut(&c.nodes, true)
	if len(c.nodes) == 0 {
		cut(&r.parts, true)
	}
}

// dropFront removes up to n elements from the first part, and returns how many.
func (r *rest) dropFront(n int) int {
	if all := r.parts[0].sums; all.n <= n {
		r.sub(all)
		cut(&r.parts, true)
		return all.n
	}
	nd := &r.own(0).nodes[0]
	before := nd.sums()
	if before.n <= n {
		r.changed(0, before, sums{})
		r.cutNode()
		return before.n
	}
	for range n {
		nd.pop(true)
	}
	r.changed(0, before, nd.sums())
	return n
}

// cut removes the first or last value of s and returns it.
func cut[T any](s *[]T, front bool) (t T) {
	at := len(*s) - 1
	if front {
		at = 0
	}
	t, (*s)[at] = (*s)[at], t
	if front {
		*s = (*s)[1:]
	} else {
		*s = (*s)[:at]
	}
	return t
}
