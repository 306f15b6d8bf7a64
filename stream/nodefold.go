package stream

import (
	"slices"
	"sort"
)

// The nodes that lie wholly inside a bundle are stored in its directory. In the node list, one
// folded node stands for them: it has their range, the sum of their live entries, and a total of 0.
// A node that reaches beyond its bundle stays in the list, and so does the newest node, which still
// grows.

func (n *node) folded() bool { return n.total == 0 }

// eachFrom is each for the nodes that do not end below id.
func (l *nodeList) eachFrom(id ID, visit func(*node) bool) {
	r, _ := l.find(id)
	for _, c := range l.chunks[r.chunk:] {
		for i := max(c.head, r.at); i < len(c.recs); i++ {
			if n := &c.recs[i]; !n.last.Less(id) && !visit(n) {
				return
			}
		}
		r.at = 0
	}
}

// fold replaces the nodes inside the range from first to last by a folded node, and returns them.
func (l *nodeList) fold(first, last ID, epoch uint64) (inner []node) {
	newest, live := l.newest(), uint32(0)
	l.eachFrom(first, func(n *node) bool {
		if n == newest || last.Less(n.last) {
			return false
		}
		if !n.first.Less(first) {
			inner, live = append(inner, *n), live+n.live
		}
		return true
	})
	if len(inner) < 2 {
		return nil
	}
	all := node{first: inner[0].first, last: inner[len(inner)-1].last, master: inner[0].master, live: live}
	l.replace(all.first, all.last, []node{all}, epoch)
	return inner
}

// replace replaces the nodes from the one with the id `first` to the one with `last` by the given
// nodes.
func (l *nodeList) replace(first, last ID, nodes []node, epoch uint64) {
	from, _ := l.find(first)
	to, _ := l.find(last)
	low, high := l.chunks[from.chunk], l.chunks[to.chunk]
	nodes = slices.Concat(low.recs[low.head:from.at], nodes, high.recs[to.at+1:])
	var chunks []*nodeChunk
	for recs := range slices.Chunk(nodes, chunkNodes) {
		c := &nodeChunk{epoch: epoch, recs: slices.Clone(recs)}
		for i := range recs {
			c.live += int64(recs[i].live)
		}
		chunks = append(chunks, c)
	}
	l.tally(from.chunk, to.chunk+1, -1)
	l.chunks = slices.Replace(l.chunks, from.chunk, to.chunk+1, chunks...)
	l.tally(from.chunk, from.chunk+len(chunks), 1)
}

// tally adds the nodes and masters of chunks[from:to] to the counts, or subtracts them if sign is
// -1. It includes the two neighbouring chunks, which may share masters with them.
func (l *nodeList) tally(from, to int, sign int64) {
	var shared *master
	for _, c := range l.chunks[max(from-1, 0):min(to+1, len(l.chunks))] {
		for _, n := range c.recs[c.head:] {
			l.count += sign
			if n.master != shared {
				shared = n.master
				l.names += sign * shared.memory()
			}
		}
	}
}

// takeAt is take for count live entries from a position on, which may be in several nodes.
func (l *nodeList) takeAt(position, count int64, epoch uint64) (newestGone bool) {
	for count > 0 {
		r, skip := nodeRef{}, position
		for ; l.chunks[r.chunk].live <= skip; r.chunk++ {
			skip -= l.chunks[r.chunk].live
		}
		c := l.chunks[r.chunk]
		for r.at = c.head; int64(c.recs[r.at].live) <= skip; r.at++ {
			skip -= int64(c.recs[r.at].live)
		}
		n := min(count, int64(c.recs[r.at].live)-skip)
		newestGone = l.take(r, uint32(n), epoch)
		count -= n
	}
	return newestGone
}

// eachNode visits Redis's nodes that do not begin below from, until visit returns false. It reads
// the directories on its way.
func (s *Stream) eachNode(from ID, visit func(*node) bool) {
	s.nodes.eachFrom(from, func(n *node) bool {
		if n.folded() {
			return s.eachInner(n, from, visit)
		}
		return n.first.Less(from) || visit(n)
	})
}

// eachInner is eachNode within a folded node. It reports whether visit wants more.
func (s *Stream) eachInner(all *node, from ID, visit func(*node) bool) bool {
	b := s.disk().ceiling(all.first)
	d := s.Source().Directory(b.name)
	at := sort.Search(len(d.nodes), func(i int) bool {
		return !d.nodes[i].first.Less(from) && !d.nodes[i].last.Less(b.first)
	})
	var n node
	for _, listed := range d.nodes[at:] {
		n = listed.node
		if all.last.Less(n.last) {
			n.last = all.last // see push
		}
		n.live = b.liveIn(d, listed.ordinal, listed.ordinal+n.live)
		if n.live > 0 && !visit(&n) {
			return false
		}
	}
	return true
}

// unfold moves the nodes of a bundle back into the list.
func (s *Stream) unfold(b *bundleState) {
	if b.nodes == 0 {
		return
	}
	var all node
	s.nodes.eachFrom(b.first, func(n *node) bool {
		all = *n
		return !n.folded()
	})
	inner := make([]node, 0, b.nodes)
	s.eachInner(&all, MinID, func(n *node) bool {
		inner = append(inner, *n)
		return true
	})
	s.nodes.replace(all.first, all.first, inner, s.epoch)
	s.disk().change(b, s.epoch, func(b *bundleState) { b.nodes = 0 })
}

// lostNewestNode is called when the newest node has lost its last entry. The node before it may
// grow again, so it has to be in memory: Append reads no bundle.
func (s *Stream) lostNewestNode() {
	s.masterForm = -1
	if n := s.nodes.newest(); n != nil && n.folded() {
		s.unfold(s.disk().newest())
	}
}
