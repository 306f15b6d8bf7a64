package machine

import "math/bits"

const (
	// bucketRoom is how many keys a bucket holds before it splits: half a kilobyte of entries, scanned linearly.
	bucketRoom = 32
	// segmentBits bounds a segment's directory to 1024 slots, so that no insert ever copies more than that (the top
	// directory, doubled once per thousandfold growth, has one slot per 20,000 keys).
	segmentBits = 10
	// depthSlack is how many bits deeper than an even spread needs a bucket may be. Hashes that agree in more bits make the
	// bucket longer instead: directories stay in proportion to the number of keys, whatever the hashes.
	depthSlack = 8
)

// table is the hash table of one database: two levels of extendible hashing by the leading bits of the hash.
//
//	top ──▶ segment ──▶ bucket      top: 1<<bits slots, a segment covers the slots that share its first depth bits
//	                                 segment: 1<<bits slots, a bucket covers those that share its first depth bits
//
// Buckets partition the hash space into ranges, in order. A cursor is therefore just the lower bound of the hashes not yet
// visited, and stays right whatever splits or merges meanwhile: a key present throughout is met exactly once.
//
// Invariant: every bucket's depth exceeds its segment's, unless it is the segment's only bucket (then bits is 0).
type table struct {
	bits uint8
	goal tableGoal
	top  []*segment
	n    int
	due  deadlines // of its keys; nothing in those of a slotIndex
}

type segment struct {
	depth uint8 // leading bits that select the segment
	bits  uint8
	deep  int // buckets of depth depth+bits: the directory halves when none is left
	slots []*bucket
}

type bucket struct {
	depth   uint8 // leading bits that all its hashes share
	entries []entry
	packed  []packedKey // keys without an object
	dueMS   int64       // no key expires before, 0: none ever does
}

type entry struct {
	hash uint64
	o    *Object
}

// newTable returns a table without keys. What it points to is one allocation: there may be a million databases.
func newTable() table {
	first := &struct {
		segment segment
		bucket  bucket
		top     [1]*segment
		slots   [1]*bucket
	}{}
	first.top[0], first.slots[0] = &first.segment, &first.bucket
	first.segment = segment{deep: 1, slots: first.slots[:]}
	return table{top: first.top[:]}
}

func (t *table) segment(hash uint64) *segment { return t.top[hash>>(64-t.bits)] }

func (s *segment) slot(hash uint64) int { return int(hash << s.depth >> (64 - s.bits)) }

func (t *table) bucket(hash uint64) *bucket {
	s := t.segment(hash)
	return s.slots[s.slot(hash)]
}

func (b *bucket) len() int { return len(b.entries) + len(b.packed) }

// hash returns that of one of len keys.
func (b *bucket) hash(i int) uint64 {
	if i < len(b.entries) {
		return b.entries[i].hash
	}
	return b.packed[i-len(b.entries)].hash()
}

// object returns that of one of len keys. One that is packed is unpacked for the caller alone.
func (b *bucket) object(i int) *Object {
	if i < len(b.entries) {
		return b.entries[i].o
	}
	return b.packed[i-len(b.entries)].unpack()
}

// head is object without the value of a stream that is packed.
func (b *bucket) head(i int) *Object {
	if i < len(b.entries) || b.packed[i-len(b.entries)].kind() != TypeStream {
		return b.object(i)
	}
	o := new(Object)
	b.packed[i-len(b.entries)].unpackHead(o)
	return o
}

// add appends an element to a list of a bucket. There are as many lists as keys in twenty, so they grow by little.
func add[E any](list []E, e E) []E {
	if len(list) == cap(list) {
		list = append(make([]E, 0, len(list)+8), list...)
	}
	return append(list, e)
}

// find returns the object of key, nil if it has none.
func (b *bucket) find(hash uint64, key []byte) *Object {
	for i := range b.entries {
		if e := &b.entries[i]; e.hash == hash && e.o.key == string(key) {
			return e.o
		}
	}
	return nil
}

// insert adds o, whose key is not there yet.
func (t *table) insert(hash uint64, o *Object) {
	b := t.grow(hash)
	b.entries = add(b.entries, entry{hash, o})
}

// grow returns the bucket for one more key, which the caller puts there.
func (t *table) grow(hash uint64) *bucket {
	b := t.bucket(hash)
	if t.goal.keys != 0 {
		b = t.prepare(b, hash)
	}
	for b.len() >= bucketRoom && t.maySplit(b) {
		t.split(hash)
		b = t.bucket(hash)
	}
	t.n++
	return b
}

// maySplit reports whether b is not too deep for the number of keys.
func (t *table) maySplit(b *bucket) bool { return int(b.depth) < bits.Len(uint(t.n))+depthSlack }

// remove takes o out, which is there.
func (t *table) remove(hash uint64, o *Object) {
	s := t.segment(hash)
	s.slots[s.slot(hash)].cut(o)
	if t.n--; t.n == 0 {
		*t = newTable()
		return
	}
	for t.merge(s, hash) {
	}
}

// cut takes o out of the entries.
func (b *bucket) cut(o *Object) {
	for i := range b.entries {
		if b.entries[i].o == o {
			last := len(b.entries) - 1
			b.entries[i] = b.entries[last]
			b.entries[last] = entry{}
			b.entries = b.entries[:last]
			return
		}
	}
}

// split divides the bucket of hash in two.
func (t *table) split(hash uint64) {
	s := t.segment(hash)
	b := s.slots[s.slot(hash)]
	if b.depth == s.depth+s.bits {
		if s.bits == segmentBits {
			t.splitSegment(hash)
			s = t.segment(hash)
		}
		if b.depth == s.depth+s.bits {
			s.double()
		}
	}
	b.depth++
	left, right := bucket{depth: b.depth, dueMS: b.dueMS}, &bucket{depth: b.depth}
	if len(b.packed) > 0 {
		room := len(b.packed)/2 + 4
		left.packed, right.packed = make([]packedKey, 0, room), make([]packedKey, 0, room)
	}
	half := func(hash uint64) *bucket {
		if hash<<(b.depth-1)>>63 == 1 {
			return right
		}
		return &left
	}
	for _, e := range b.entries {
		to := half(e.hash)
		to.entries = add(to.entries, e)
	}
	for _, p := range b.packed {
		to := half(p.hash())
		to.packed = add(to.packed, p)
	}
	*b = left
	t.list(right, hash|1<<(64-b.depth), b.dueMS)
	span := 1 << (s.depth + s.bits - b.depth) // slots of each half
	first := s.slot(hash) &^ (2*span - 1)
	for i := first + span; i < first+2*span; i++ {
		s.slots[i] = right
	}
	if b.depth == s.depth+s.bits {
		s.deep += 2
	}
}

// double gives the directory one more bit.
func (s *segment) double() {
	slots := make([]*bucket, 2*len(s.slots))
	for i, b := range s.slots {
		slots[2*i], slots[2*i+1] = b, b
	}
	s.slots, s.deep = slots, 0
	s.bits++
}

// merge joins the bucket of hash, which is in s, with its neighbour if both together are less than half full.
func (t *table) merge(s *segment, hash uint64) bool {
	i := s.slot(hash)
	b := s.slots[i]
	if b.depth == s.depth {
		return false
	}
	span := 1 << (s.depth + s.bits - b.depth)
	other := s.slots[i^span]
	if other.depth != b.depth || b.len()+other.len() > bucketRoom/2 {
		return false
	}
	if b.depth == s.depth+s.bits {
		s.deep -= 2
	}
	dueMS := b.dueMS
	if dueMS == 0 || other.dueMS != 0 && other.dueMS < dueMS {
		dueMS = other.dueMS
	}
	t.list(b, hash, 0)
	t.list(other, hash^1<<(64-b.depth), 0)
	b.entries = append(b.entries, other.entries...)
	b.packed = append(b.packed, other.packed...)
	b.depth--
	t.list(b, hash, dueMS)
	first := i &^ (2*span - 1)
	for j := first; j < first+2*span; j++ {
		s.slots[j] = b
	}
	s.settle()
	return true
}

// settle halves the directory as often as no bucket needs its last bit.
func (s *segment) settle() {
	for s.deep == 0 {
		slots := make([]*bucket, len(s.slots)/2)
		s.bits--
		for i := range slots {
			slots[i] = s.slots[2*i]
			if slots[i].depth == s.depth+s.bits {
				s.deep++
			}
		}
		s.slots = slots
	}
}

// splitSegment divides the segment of hash, whose directory is full, in two.
func (t *table) splitSegment(hash uint64) {
	s := t.segment(hash)
	if s.depth == t.bits {
		top := make([]*segment, 2*len(t.top))
		for i, x := range t.top {
			top[2*i], top[2*i+1] = x, x
		}
		t.top = top
		t.bits++
	}
	half := len(s.slots) / 2
	left := s.part(s.slots[:half])
	right := s.part(s.slots[half:])
	span := 1 << (t.bits - left.depth)
	first := int(hash>>(64-t.bits)) &^ (2*span - 1)
	for i := range span {
		t.top[first+i], t.top[first+span+i] = left, right
	}
}

// part makes a segment of one half of s.
func (s *segment) part(slots []*bucket) *segment {
	p := &segment{depth: s.depth + 1, bits: s.bits - 1, slots: append([]*bucket(nil), slots...)}
	for _, b := range p.slots {
		if b.depth == p.depth+p.bits {
			p.deep++
		}
	}
	p.settle()
	return p
}

// after returns the lower bound of the hashes behind b, which holds hash; 0 when b is the last bucket.
func (b *bucket) after(hash uint64) uint64 {
	return (hash | (1<<(64-b.depth) - 1)) + 1
}

// walk visits about count objects whose hashes are at least cursor, in hash order between batches, and returns where to go
// on; 0 means all were visited. It looks at no more than 10 buckets per object wanted. visit must not change the table. Packed streams come
// without their values.
func (t *table) walk(cursor uint64, count int, visit func(*Object)) uint64 {
	return t.visit(cursor, count, func(b *bucket, i int) { visit(b.head(i)) })
}

// visit is walk for who wants to see the keys as they are kept: as those of a bucket.
func (t *table) visit(cursor uint64, count int, visit func(b *bucket, i int)) uint64 {
	for looks := 10 * count; count > 0 && looks > 0; looks-- {
		b := t.bucket(cursor)
		next := b.after(cursor)
		n := 0
		for i := range b.len() {
			if b.hash(i) >= cursor {
				n++
			}
		}
		if n > count {
			next = (b.bound(cursor, count) + ScanTags) &^ ScanTags // a bucket covers more than that
		}
		for i := range b.len() {
			if hash := b.hash(i); hash >= cursor && hash <= next-1 {
				visit(b, i)
			}
		}
		count -= n
		cursor = next
		if cursor == 0 {
			break
		}
	}
	return cursor
}

// each visits all objects, with their values.
func (t *table) each(visit func(*Object)) {
	for cursor := uint64(0); ; {
		if cursor = t.visit(cursor, t.n+1, func(b *bucket, i int) { visit(b.object(i)) }); cursor == 0 {
			return
		}
	}
}

// bound returns the smallest bound such that at least count hashes of b lie in [cursor, bound).
func (b *bucket) bound(cursor uint64, count int) uint64 {
	for low := cursor; ; {
		least := ^uint64(0)
		for i := range b.len() {
			if h := b.hash(i); h >= low && h < least {
				least = h
			}
		}
		for i := range b.len() {
			if b.hash(i) == least {
				count--
			}
		}
		low = least + 1
		if count <= 0 || low == 0 {
			return low
		}
	}
}
