package stream

import "sort"

// blockTrim is the part of a Trim with ByBlock that removes whole bundles and blocks. It reads a
// block only if some of its entries may stay. The methods take the stream as an argument, because a
// field would move every Trim to the heap.
type blockTrim struct {
	*Trim
	// length is the length that s would have if no entry had stayed. A Trim ends after the first
	// node that it cannot take whole, and counting this way never passes that node.
	length int64
	from   ID // entries below it are done

	run      extent // removed entries that the nodes and the length of s still count
	position int64  // position of the first entry of run
}

// trimBlocks trims from a node on, and returns the first id of the node at which Trim goes on.
func (s *Stream) trimBlocks(from ID, t *Trim) ID {
	w := blockTrim{Trim: t, length: s.length, from: from}
	for b := s.disk().ceiling(from); b != nil && w.bundle(s, b); {
		b = s.disk().ceiling(w.from)
	}
	for s.disk().ceiling(w.from) == nil && w.dropFromMemory(s) {
	}
	if next := s.nodeStart(w.from); from.Less(next) {
		return next
	}
	return from
}

// nodeStart returns the first id of the node that id divides, or else id.
func (s *Stream) nodeStart(id ID) ID {
	s.nodes.eachFrom(id, func(n *node) bool {
		if n.folded() && n.first.Less(id) {
			inner := s.Source().Directory(s.disk().ceiling(n.first).name).nodes
			n = &inner[sort.Search(len(inner), func(i int) bool { return !inner[i].last.Less(id) })].node
		}
		if n.first.Less(id) {
			id = n.first
		}
		return false
	})
	return id
}

// covers reports whether the Trim would ask about all entries of x, which come next.
func (w *blockTrim) covers(s *Stream, x extent) bool {
	return w.takesWhole(&node{last: x.last, live: x.live}, w.length) && x.last != s.lastLive &&
		(w.KeptFrom.IsZero() || x.last.Less(w.KeptFrom))
}

func (w *blockTrim) pass(x extent) {
	w.length -= int64(x.live)
	w.from, _ = x.last.Next()
}

// bundle trims the blocks of b that the Trim covers, and reports whether it covers all of them.
func (w *blockTrim) bundle(s *Stream, b *bundleState) bool {
	l, all := s.disk(), b.extent
	if w.covers(s, all) && s.trimWhole(b, w.Trim) {
		w.pass(all)
		return true
	}
	if !w.covers(s, extent{last: all.first, live: 1}) {
		return false
	}
	d := l.source.Directory(b.name)
	w.position = l.below(b.extentOf(d, b.blockFrom(d, w.from)).first)
	for !all.last.Less(w.from) {
		b = l.ceiling(w.from)
		n := b.blockFrom(d, w.from)
		x := b.extentOf(d, n)
		if !w.covers(s, x) {
			break
		}
		w.pass(x)
		switch {
		case w.Unasked(x.first, x.last):
			w.remove(s, d, n, nil, 0, int(d.blocks[n].live), x)
		case w.keepsAll(x):
			w.keep(s, x.live)
		default:
			w.divide(s, d, n, b.stateOf(n))
		}
	}
	w.keep(s, 0)
	return all.last.Less(w.from)
}

// dropFromMemory removes the next block in memory if all of it goes, and reports whether it has.
func (w *blockTrim) dropFromMemory(s *Stream) bool {
	c := s.Scan(w.from, MaxID)
	if !c.Next() {
		return false
	}
	b := s.own(c.b)
	x := extent{first: b.startID, last: b.lastLive(), live: b.live}
	if !w.covers(s, x) || !w.Unasked(x.first, x.last) {
		return false
	}
	position := s.below(x.first)
	s.drop(b)
	s.trimmed(x, position)
	w.pass(x)
	return true
}

// keepsAll reports whether it is known without a read that the entries of x stay.
func (t *Trim) keepsAll(x extent) bool {
	return x.live <= 2 && t.Keep != nil && t.Keep(x.first) && t.Keep(x.last)
}

// divide decides for each entry of block n whether it stays.
func (w *blockTrim) divide(s *Stream, d *Directory, n int, state *blockState) {
	loaded, from := s.disk().excerpt(d, n, ID{}), 0
	var gone extent
	for i, id := range loaded.ids {
		switch {
		case state.deleted(i):
		case w.Keep != nil && w.Keep(id):
			w.remove(s, d, n, loaded, from, i, gone)
			w.keep(s, 1)
			from, gone = i+1, extent{}
		default:
			gone.extend(extent{first: id, last: id, live: 1})
			if w.Removed != nil {
				w.Removed(id)
			}
		}
	}
	w.remove(s, d, n, loaded, from, len(loaded.ids), gone)
}

// extend adds the range and the count of the following entries to x.
func (x *extent) extend(next extent) {
	if x.live == 0 {
		x.first = next.first
	}
	x.last, x.live = next.last, x.live+next.live
}

// remove is bundleState.deleteIn for the entries of x, which may be none, or all of the bundle.
func (w *blockTrim) remove(s *Stream, d *Directory, n int, loaded *Block, from, to int, x extent) {
	if x.live == 0 {
		return
	}
	w.run.extend(x)
	l := s.disk()
	if b := l.ceiling(x.first); b.live == x.live {
		s.dropBundle(b)
	} else {
		l.change(b, s.epoch, func(b *bundleState) { b.deleteIn(d, n, loaded, uint32(from), uint32(to)) })
	}
}

// keep commits the current run of removed entries, and skips n entries that stay.
func (w *blockTrim) keep(s *Stream, n uint32) {
	if w.run.live > 0 {
		s.trimmed(w.run, w.position)
	}
	w.run, w.position = extent{}, w.position+int64(n)
}

// wantDivided is Want for the blocks in which a Trim will meet pending entries.
func (s *Stream) wantDivided(t *Trim) {
	src := s.missed()
	if src == nil {
		return
	}
	var blocks []WantedBlock
	w, byBlock := blockTrim{Trim: t, length: s.length}, t.ByBlock && t.Limit == 0
	for b := range s.disk().from(MinID) {
		if !w.covers(s, b.extent) || t.Limit > 0 && s.length-w.length > t.Limit {
			break
		}
		w.pass(b.extent)
		for id := t.NextPending(b.first); !b.last.Less(id); id = t.NextPending(id) {
			d := src.WantDirectory(b.name)
			if d == nil {
				break
			}
			n := b.blockFrom(d, id)
			x := b.extentOf(d, n)
			id, _ = x.last.Next()
			if !byBlock || !t.keepsAll(x) {
				blocks = append(blocks, WantedBlock{Directory: d, N: n})
			}
		}
	}
	if byBlock {
		src.Want(blocks, 1)
	} else {
		src.Want(blocks, 0)
	}
}
