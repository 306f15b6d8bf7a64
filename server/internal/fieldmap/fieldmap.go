package fieldmap

import "github.com/streamd/streamd/server/machine/packed"

// T is a hash.
type T struct {
	small []byte // the elements, as long as they are few and short
	large *large // the elements of a large hash; else nil
	n     uint32
	// timed says that the elements in small have deadlines. The earliest deadline comes first, and
	// elements without one are at the end.
	timed  bool
	shared bool // an image uses the bytes of small, too
}

// headBytes is the size of a T without its elements.
const headBytes = 56

// Limits holds the size limits of a small hash. A hash with more elements, or with a longer field
// or value, becomes large and stays large.
type Limits struct {
	Entries int // hash-max-listpack-entries
	Bytes   int // hash-max-listpack-value
}

// New returns an empty hash.
func New() *T { return &T{} }

// Expect reserves memory in an empty hash for pairs, a list of alternating fields and values. It
// does nothing if they are too long for a small hash.
func (t *T) Expect(pairs [][]byte) {
	n := 0
	for _, text := range pairs {
		n += packed.UvarintSize(uint64(len(text))) + len(text)
	}
	if n <= maxBytes {
		t.small = room(n)[:0]
	}
}

// Len returns the number of fields.
func (t *T) Len() int { return int(t.n) }

// SizeBytes returns about how much memory t takes.
func (t *T) SizeBytes() int64 {
	n := headBytes + int64(cap(t.small))
	if t.large != nil {
		n += largeOverhead + t.large.bytes
	}
	return n
}

// Encoding returns the answer of OBJECT ENCODING.
func (t *T) Encoding() string {
	switch {
	case t.large != nil:
		return "hashtable"
	case t.timed:
		return "listpackex"
	}
	return "listpack"
}

// Clone returns a copy. Both can be changed.
func (t *T) Clone() *T {
	t.shared = true
	c := *t
	if t.large != nil {
		c.large = t.large.clone()
	}
	return &c
}

// Freeze returns an image of t, which must not be changed.
func (t *T) Freeze() *T { return t.Clone() }

// Get returns the value of a field and its deadline, 0 for none.
func (t *T) Get(field []byte) (value []byte, deadlineMS int64, found bool) {
	var e element
	if t.large != nil {
		e, found = t.large.get(field)
	} else if at, next := t.find(field); next != 0 {
		e, _ = read(t.small, at, t.timed)
		found = true
	}
	return e.value, e.deadlineMS, found
}

// find returns where an element of a small hash begins and ends. It returns zeros if there is none.
func (t *T) find(field []byte) (at, next int) {
	b, more := t.small, 0
	if t.timed {
		more = deadlineBytes
	}
	for at = 0; at < len(b); at = next {
		f, v, start := lengths(b, at)
		next = start + f + v + more
		if f == len(field) && string(b[start:start+f]) == string(field) {
			return at, next
		}
	}
	return 0, 0
}

// Set gives a field a value, and reports whether the field is new. It removes the field's deadline
// unless keep is set.
func (t *T) Set(field, value []byte, keep bool, limits Limits) (created bool) {
	if t.large == nil && max(len(field), len(value)) > limits.Bytes {
		t.Enlarge()
	}
	e := element{field: field, value: value}
	if t.large != nil {
		created = t.large.set(&e, keep)
		if created {
			t.n++
		}
		return created
	}
	at, next := t.find(field)
	if next == 0 {
		t.n++
		t.put(len(t.small), len(t.small), &e)
		if t.Len() > limits.Entries {
			t.Enlarge()
		}
		return true
	}
	if t.timed {
		old, _ := read(t.small, at, true)
		e.deadlineMS = old.deadlineMS
		if !keep && e.deadlineMS != 0 {
			e.deadlineMS = 0
			t.cut(at, next)
			at, next = len(t.small), len(t.small)
		}
	}
	t.put(at, next, &e)
	return false
}

// Take is like Set, but moves a long value out of the hash `from` instead of copying it. Nobody
// else may use `from`. size is the length of the value. If ok is false, nothing was done, and the
// caller has to use Set.
func (t *T) Take(from *T, field []byte, size int) (created, ok bool) {
	if from.large == nil {
		return false, false
	}
	b := from.large.give(field, size)
	if b == nil {
		return false, false
	}
	t.Enlarge()
	if created = t.large.take(b); created {
		t.n++
	}
	return created, true
}

// put replaces the bytes of a small hash between two positions with e.
func (t *T) put(from, to int, e *element) {
	size := e.size(t.timed)
	t.small = splice(t.small, from, to, size, t.shared)
	t.shared = false
	appendElement(t.small[from:from:from+size], e, t.timed)
}

// cut removes the bytes of a small hash between two positions.
func (t *T) cut(from, to int) {
	t.small = splice(t.small, from, to, 0, t.shared)
	t.shared = false
}

// IsLarge reports whether t has the large form.
func (t *T) IsLarge() bool { return t.large != nil }

// Enlarge makes t a large hash, however few elements it has.
func (t *T) Enlarge() {
	if t.large != nil {
		return
	}
	t.large = newLarge()
	for at := 0; at < len(t.small); {
		var e element
		e, at = read(t.small, at, t.timed)
		t.large.set(&e, false)
	}
	t.small, t.timed, t.shared = nil, false, false
}

// Delete removes a field, and reports whether it existed.
func (t *T) Delete(field []byte) bool {
	if t.large != nil {
		if !t.large.delete(field) {
			return false
		}
	} else {
		at, next := t.find(field)
		if next == 0 {
			return false
		}
		t.cut(at, next)
	}
	t.n--
	return true
}

// SetDeadline gives an existing field a deadline. 0 removes it.
func (t *T) SetDeadline(field []byte, ms int64) {
	if t.large != nil {
		t.large.setDeadline(field, ms)
		return
	}
	if !t.timed {
		if ms == 0 {
			return
		}
		t.small, t.timed, t.shared = retime(t.small, false, true), true, false
	}
	at, next := t.find(field)
	if next == 0 {
		return
	}
	var buf [256]byte
	e, _ := read(append(buf[:0], t.small[at:next]...), 0, true)
	e.deadlineMS = ms
	t.cut(at, next)
	to := len(t.small)
	if ms != 0 {
		to = t.before(ms)
	}
	t.put(to, to, &e)
}

// before returns the offset in a small hash just past the last element whose deadline is earlier
// than ms.
func (t *T) before(ms int64) int {
	for at := 0; at < len(t.small); {
		e, next := read(t.small, at, true)
		if e.deadlineMS == 0 || e.deadlineMS >= ms {
			return at
		}
		at = next
	}
	return len(t.small)
}

// NextDue returns the earliest deadline, 0 if there is none.
func (t *T) NextDue() int64 {
	switch {
	case t.large != nil:
		return t.large.nextDue()
	case t.timed && len(t.small) > 0:
		e, _ := read(t.small, 0, true)
		return e.deadlineMS
	}
	return 0
}

// Due returns how many elements have expired at nowMS. It counts up to limit.
func (t *T) Due(nowMS int64, limit int) int {
	if t.large != nil {
		return t.large.countDue(nowMS, limit)
	}
	n, _ := t.smallDue(nowMS, limit)
	return n
}

// smallDue is Due for a small hash. It also returns where the expired elements end.
func (t *T) smallDue(nowMS int64, limit int) (n, end int) {
	if !t.timed {
		return 0, 0
	}
	for n < limit && end < len(t.small) {
		e, next := read(t.small, end, true)
		if !e.due(nowMS) {
			break
		}
		n, end = n+1, next
	}
	return n, end
}

// Expire removes up to limit elements that have expired at nowMS, and returns how many it removed.
// If gone is not nil, Expire calls it with each removed field. The field is valid only during that
// call.
func (t *T) Expire(nowMS int64, limit int, gone func(field []byte)) (n int) {
	if t.large != nil {
		n = t.large.expire(nowMS, limit, gone)
	} else {
		var end int
		if n, end = t.smallDue(nowMS, limit); n > 0 {
			for at := 0; gone != nil && at < end; {
				var e element
				e, at = read(t.small, at, true)
				gone(e.field)
			}
			t.cut(0, end)
		}
	}
	t.n -= uint32(n)
	return n
}

// Soonest returns the field with the earliest deadline; NextDue must not be 0. If several fields
// have that deadline, Soonest returns the first in the hash's order. The result does not depend on
// the block boundaries.
func (t *T) Soonest() []byte {
	if t.large != nil {
		return t.large.soonest()
	}
	e, _ := read(t.small, 0, true)
	return e.field
}
