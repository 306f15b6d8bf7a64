package fieldmap

import (
	"bytes"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/internal/btrees"
)

// large keeps the elements of a large hash in blocks. The blocks are in a tree that is copied on
// write. A block whose epoch is older than the hash's may be shared, and is copied before it
// changes.
//
// Elements are in the order of the XXH3-64 of their fields, without a seed, so that the order is
// the same on all nodes. A client could choose fields that all have the same XXH3 value. Such
// fields are sorted by their bytes, so they do not slow down lookups.
type large struct {
	epoch  uint64
	blocks *btrees.Tree[slot]
	due    *btrees.Tree[dueBlock] // blocks by earliest deadline; nil until a deadline is set
	bytes  int64                  // memory of the blocks
}

// slot is a block with its lower bound (sortKey). The block holds the elements from that bound up
// to the bound of the next block.
type slot struct {
	sortKey
	b *block
}

// sortKey is the lower bound of the elements of a block. The first block has the zero sortKey.
type sortKey struct {
	hash  uint64
	field []byte // set only if fields with the same hash are in two blocks
}

func (p sortKey) less(q sortKey) bool {
	return p.hash < q.hash || p.hash == q.hash && bytes.Compare(p.field, q.field) < 0
}

type dueBlock struct {
	ms int64
	sortKey
}

// Overheads for SizeBytes: the structs, and the places in trees whose nodes are two thirds full.
const (
	largeOverhead = 32 + 2*80
	blockOverhead = 80 + 40*3/2
	dueOverhead   = 40 * 3 / 2
)

func newLarge() *large {
	l := &large{}
	l.blocks = btrees.New(func(a, b slot) bool { return a.less(b.sortKey) })
	first := slot{b: &block{}}
	btrees.Of(l.blocks).Set(first)
	l.bytes = first.b.size()
	return l
}

// clone returns a copy. Afterwards, both l and the copy must duplicate a block before they change
// it.
func (l *large) clone() *large {
	l.epoch++
	c := *l
	c.blocks = btrees.Copy(l.blocks)
	if l.due != nil {
		c.due = btrees.Copy(l.due)
	}
	return &c
}

func (b *block) size() int64 {
	n := blockOverhead + 8*int64(cap(b.index)) + int64(cap(b.data))
	if b.dueMS != 0 {
		n += dueOverhead
	}
	return n
}

// seek returns the block that holds a field, or would hold it.
func (l *large) seek(hash uint64, field []byte) (s slot) {
	btrees.Of(l.blocks).Descend(slot{sortKey: sortKey{hash, field}}, func(found slot) bool {
		s = found
		return false
	})
	return s
}

func (l *large) get(field []byte) (e element, found bool) {
	hash := xxh3.Hash(field)
	b := l.seek(hash, field).b
	i, found := b.find(hash, field)
	if found {
		e = b.element(i)
	}
	return e, found
}

// edit prepares the block of s to be changed, and copies it if it is shared. Call done after the
// change.
func (l *large) edit(s *slot) {
	l.bytes -= s.b.size()
	if s.b.epoch == l.epoch {
		return
	}
	b := *s.b
	b.epoch = l.epoch
	b.index = append(make([]uint64, 0, len(b.index)+4), b.index...)
	b.data = append(room(len(b.data) + 32)[:0], b.data...)
	s.b = &b
	btrees.Of(l.blocks).Set(*s)
}

// roomyBytes is the size from which a hash preallocates room in the blocks that it splits. Blocks
// that grow step by step leave holes in the heap, which cannot be returned to the system. In a hash
// of this size, the holes would take more memory than the preallocated room. Such a hash fills the
// room of a neighbour before it splits a block (share.go). Tests set another size.
var roomyBytes int64 = 1 << 20

// done completes a change that edit began. It splits the block of s if the block has become too
// large.
func (l *large) done(s slot) {
	for s.b.full() {
		b := s.b.split(l.bytes >= roomyBytes)
		upper := slot{border(s.b, b), b}
		btrees.Of(l.blocks).Set(upper)
		if upper.b.full() {
			l.done(upper)
		} else {
			l.account(upper)
		}
	}
	l.account(s)
}

// border returns a sortKey for upper, the block behind lower. Neither may be empty.
func border(lower, upper *block) sortKey {
	first := upper.field(0)
	p := sortKey{hash: xxh3.Hash(first)}
	if xxh3.Hash(lower.field(len(lower.index)-1)) == p.hash {
		p.field = bytes.Clone(first)
	}
	return p
}

// account updates the hash's memory count and its index of deadlines after a block has changed.
func (l *large) account(s slot) {
	if s.b.timed {
		ms := s.b.soonest()
		if ms != s.b.dueMS {
			l.unlist(s)
			if ms != 0 {
				btrees.Of(l.dues()).Set(dueBlock{ms, s.sortKey})
			}
			s.b.dueMS = ms
		}
		if ms == 0 {
			s.b.retime(false)
		}
	}
	l.bytes += s.b.size()
}

func (l *large) unlist(s slot) {
	if s.b.dueMS != 0 {
		btrees.Of(l.due).Delete(dueBlock{s.b.dueMS, s.sortKey})
		s.b.dueMS = 0
	}
}

func (l *large) dues() *btrees.Tree[dueBlock] {
	if l.due == nil {
		l.due = btrees.New(func(a, b dueBlock) bool {
			return a.ms < b.ms || a.ms == b.ms && a.less(b.sortKey)
		})
	}
	return l.due
}

func (l *large) set(e *element, keep bool) (created bool) {
	hash := xxh3.Hash(e.field)
	s := l.seek(hash, e.field)
	i, found := s.b.find(hash, e.field)
	if found && keep {
		e.deadlineMS = s.b.element(i).deadlineMS
	}
	switch long := e.size(true) > maxBytes; {
	case found && (long || s.b.alone()):
		l.cut(&s, i)
	case found:
		l.edit(&s)
		s.b.put(i, s.b.at(i), s.b.end(i), e)
		l.done(s)
		return false
	case s.b.alone():
		s, i = l.beside(s, i), 0
	default:
		l.edit(&s)
	}
	if e.size(true) > maxBytes {
		s, i = l.partAt(s, i, hash, e.field), 0
	}
	s.b.insert(i, hash, e)
	if len(s.b.index) > maxElements && l.bytes >= roomyBytes {
		s = l.share(s)
	}
	l.done(s)
	return !found
}

// give removes a block with a single long element, and returns it so that another hash can take it
// over. It returns nil if field is not in such a block, if the block is shared, if the length of
// the value is not size, or if the field has a deadline.
func (l *large) give(field []byte, size int) *block {
	hash := xxh3.Hash(field)
	s := l.seek(hash, field)
	i, found := s.b.find(hash, field)
	if !found || !s.b.alone() || s.b.timed || s.b.epoch != l.epoch || len(s.b.element(i).value) != size {
		return nil
	}
	b := s.b
	l.cut(&s, i)
	l.done(s)
	return b
}

// take adds a single-element block that give has returned. It reports whether the field is new.
func (l *large) take(b *block) (created bool) {
	field := b.field(0)
	hash := xxh3.Hash(field)
	s := l.seek(hash, field)
	i, found := s.b.find(hash, field)
	switch {
	case found:
		l.cut(&s, i)
	case s.b.alone():
		s, i = l.beside(s, i), 0
	default:
		l.edit(&s)
	}
	s = l.partAt(s, i, hash, field)
	b.epoch = l.epoch
	*s.b = *b
	l.done(s)
	return !found
}

// successor returns the sortKey immediately after a field: no other field sorts between the two.
func successor(hash uint64, field []byte) sortKey {
	return sortKey{hash, append(bytes.Clone(field), 0)}
}

// beside returns a new empty block next to s, whose single long element stays where it is. The new
// block goes before s if i is 0, otherwise after s. Call done after filling it.
func (l *large) beside(s slot, i int) slot {
	field := s.b.field(0)
	hash := xxh3.Hash(field)
	if i > 0 {
		return l.empty(successor(hash, field))
	}
	l.move(s, sortKey{hash, bytes.Clone(field)})
	return l.empty(s.sortKey)
}

// move gives a block another lower bound. The block's contents do not change.
func (l *large) move(s slot, to sortKey) slot {
	if ms := s.b.dueMS; ms != 0 {
		btrees.Of(l.due).Delete(dueBlock{ms, s.sortKey})
		btrees.Of(l.due).Set(dueBlock{ms, to})
	}
	btrees.Of(l.blocks).Delete(s)
	btrees.Of(l.blocks).Set(slot{to, s.b})
	return slot{to, s.b}
}

// empty adds an empty block at a sortKey. Call done after filling it.
func (l *large) empty(at sortKey) slot {
	s := slot{at, &block{epoch: l.epoch}}
	btrees.Of(l.blocks).Set(s)
	return s
}

// partAt returns an empty block for a long element that belongs at index i of s. It splits s there,
// so that the other elements can change without moving the long one.
func (l *large) partAt(s slot, i int, hash uint64, field []byte) slot {
	if i < len(s.b.index) {
		upper := slot{successor(hash, field), s.b.cutOff(i)}
		btrees.Of(l.blocks).Set(upper)
		l.done(upper)
	}
	if i == 0 {
		l.unlist(s)
		s.b.timed = false
		return s
	}
	l.done(s)
	return l.empty(sortKey{hash, bytes.Clone(field)})
}

// cut removes element i from s. Call done or shrunk after that.
func (l *large) cut(s *slot, i int) {
	if s.b.alone() { // edit might copy the long element
		l.bytes -= s.b.size()
		if s.b.dueMS != 0 {
			btrees.Of(l.due).Delete(dueBlock{s.b.dueMS, s.sortKey})
		}
		*s = l.empty(s.sortKey)
		return
	}
	l.edit(s)
	s.b.cut(i, i+1)
}

func (l *large) delete(field []byte) bool {
	hash := xxh3.Hash(field)
	s := l.seek(hash, field)
	i, found := s.b.find(hash, field)
	if !found {
		return false
	}
	l.cut(&s, i)
	l.shrunk(s)
	return true
}

// shrunk is like done, for a block that has lost elements. It joins the block to a neighbour if few
// elements are left, and removes the block if it is empty.
func (l *large) shrunk(s slot) {
	if len(s.b.index) >= minElements {
		l.done(s)
		return
	}
	prev, next := l.neighbours(s)
	switch empty := len(s.b.index) == 0; {
	case empty && prev.b != s.b:
		l.unlist(s)
		btrees.Of(l.blocks).Delete(s)
		return
	case empty && next.b != s.b:
		l.unlist(s)
		l.move(next, s.sortKey)
		return
	case next.b != s.b && s.b.fits(next.b):
		l.join(s, next)
		return
	case prev.b != s.b && prev.b.fits(s.b):
		l.edit(&prev)
		l.bytes += s.b.size() // join subtracts it, but edit or cut has done so already
		l.join(prev, s)
		return
	}
	l.done(s)
}

// neighbours returns the blocks before and after s, or s where there is none.
func (l *large) neighbours(s slot) (prev, next slot) {
	prev, next = s, s
	btrees.Of(l.blocks).Ascend(s, func(x slot) bool {
		next = x
		return x.b == s.b
	})
	btrees.Of(l.blocks).Descend(s, func(x slot) bool {
		prev = x
		return x.b == s.b
	})
	return prev, next
}

// fits reports whether the elements of upper can be joined to b.
func (b *block) fits(upper *block) bool {
	return len(b.index)+len(upper.index) <= maxElements*3/4 && len(b.data)+len(upper.data) <= maxBytes*3/4
}

// join moves the elements of next, the block after s, into s. The caller must have called edit for
// s.
func (l *large) join(s, next slot) {
	l.bytes -= next.b.size()
	btrees.Of(l.blocks).Delete(next)
	if next.b.dueMS != 0 {
		btrees.Of(l.due).Delete(dueBlock{next.b.dueMS, next.sortKey})
	}
	s.b.join(next.b)
	l.done(s)
}

func (l *large) setDeadline(field []byte, ms int64) {
	hash := xxh3.Hash(field)
	s := l.seek(hash, field)
	i, found := s.b.find(hash, field)
	if !found || s.b.element(i).deadlineMS == ms {
		return
	}
	l.edit(&s)
	s.b.addDeadlines()
	e := s.b.element(i)
	e.deadlineMS = ms
	at := s.b.at(i)
	appendElement(s.b.data[at:at], &e, true) // in the same place
	l.done(s)
}

func (l *large) nextDue() int64 {
	if l.due == nil || btrees.Of(l.due).Len() == 0 {
		return 0
	}
	first, _ := btrees.Of(l.due).Min()
	return first.ms
}

func (l *large) soonest() []byte {
	first, _ := btrees.Of(l.due).Min()
	s, _ := btrees.Of(l.blocks).Get(slot{sortKey: first.sortKey})
	for i := 0; ; i++ {
		if e := s.b.element(i); e.deadlineMS == first.ms {
			return e.field
		}
	}
}

func (l *large) countDue(nowMS int64, limit int) (n int) {
	if l.due == nil {
		return 0
	}
	btrees.Of(l.due).Scan(func(x dueBlock) bool {
		if x.ms > nowMS {
			return false
		}
		s, _ := btrees.Of(l.blocks).Get(slot{sortKey: x.sortKey})
		for i := range s.b.index {
			if e := s.b.element(i); e.due(nowMS) {
				n++
			}
		}
		return n < limit
	})
	return min(n, limit)
}

func (l *large) expire(nowMS int64, limit int, gone func(field []byte)) (n int) {
	for n < limit {
		ms := l.nextDue()
		if ms == 0 || ms > nowMS {
			break
		}
		first, _ := btrees.Of(l.due).Min()
		s, _ := btrees.Of(l.blocks).Get(slot{sortKey: first.sortKey})
		l.edit(&s)
		n += s.b.expire(nowMS, limit-n, gone)
		l.shrunk(s)
	}
	return n
}
