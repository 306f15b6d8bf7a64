package lua

// No value outlives the run of a program. So the first tables of each run take their memory from
// buffers that the next run uses again. Strings are cut from a buffer too, but its bytes are used
// only once, because a Go string must never change.
type arena struct {
	bytes     slab[byte]
	values    slab[Value]
	pairs     slab[pair]
	tables    slab[Table]
	functions slab[Function]
}

// stringBytes is the size of a buffer for strings. Each run begins with at least a quarter of it
// free.
const stringBytes = 32 << 10

func newArena() arena {
	return arena{newSlab[byte](stringBytes), newSlab[Value](1024), newSlab[pair](512), newSlab[Table](128), newSlab[Function](64)}
}

func (a *arena) reset() {
	if a.bytes.used > stringBytes*3/4 {
		a.bytes = newSlab[byte](stringBytes)
	}
	a.values.reset()
	a.pairs.reset()
	a.tables.reset()
	a.functions.reset()
}

// slab hands out parts of one buffer, and then memory of the heap.
type slab[T any] struct {
	all  []T
	used int
}

func newSlab[T any](n int) slab[T] { return slab[T]{all: make([]T, n)} }

func (s *slab[T]) take(n int) []T {
	if n > len(s.all)-s.used {
		return make([]T, n)
	}
	s.used += n
	return s.all[s.used-n : s.used : s.used]
}

func (s *slab[T]) reset() {
	clear(s.all[:s.used])
	s.used = 0
}

// Copy returns a string with the bytes of b.
func (L *State) Copy(b []byte) Value {
	room := L.arena.bytes.take(len(b))
	copy(room, b)
	return Bytes(room)
}

// NewTable returns a table with room for a list and for other pairs. It is valid until Reset.
func (L *State) NewTable(list, pairs int) *Table {
	t := &L.arena.tables.take(1)[0]
	t.room = roomFor(pairs)
	if list > 0 {
		t.list = L.arena.values.take(list)
	}
	return t
}

// Fill makes t a list of copies of some strings, whatever it was before. It is valid until Reset.
func (L *State) Fill(t *Table, items [][]byte) {
	*t = Table{list: L.arena.values.take(len(items))}
	for i, item := range items {
		t.list[i] = L.Copy(item)
	}
}
