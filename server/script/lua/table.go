package lua

import (
	"hash/maphash"
	"math"
	"math/bits"
	"unsafe"
)

// Table is a table of Lua. The values of the keys 1 to n are in a list, and the other pairs are in
// the order in which their keys were first set.
//
// The list grows and shrinks at the same moments as in the Lua of Redis. So the length of a table
// with holes is the same as there.
type Table struct {
	list  []Value // may have nils
	pairs []pair  // a removed key keeps its pair until the next resize, with the value nil
	index []int32 // open addressing: an index in pairs plus 1; nil while the pairs are few
	Meta  *Table

	room    int32 // pairs at which the next new key makes the table resize
	numbers bool  // a key in pairs may be a number
	// Locked makes programs fail when they assign to the table. A locked table has no list.
	Locked bool
}

type pair struct{ key, value Value }

// fewPairs is how many pairs are searched one by one.
const fewPairs = 8

// Value returns t as a value.
func (t *Table) Value() Value { return Value{unsafe.Pointer(t), uint64(TableKind)} }

var seed = maphash.MakeSeed()

func hashOf(key Value) uint64 {
	switch key.Kind() {
	case StringKind:
		return maphash.String(seed, key.text())
	case NumberKind:
		return maphash.Comparable(seed, key.bits)
	}
	return maphash.Comparable(seed, uintptr(key.p))
}

// find returns the pair of a key, nil if there is none. The key is neither -0 nor NaN.
func (t *Table) find(key Value) *pair {
	if t.index == nil {
		for i := range t.pairs {
			if p := &t.pairs[i]; same(p.key, key) {
				return p
			}
		}
		return nil
	}
	mask := uint64(len(t.index) - 1)
	for at := hashOf(key) & mask; t.index[at] != 0; at = (at + 1) & mask {
		if p := &t.pairs[t.index[at]-1]; same(p.key, key) {
			return p
		}
	}
	return nil
}

// slot returns where the list has the value of a key, nil if the key does not belong there.
func (t *Table) slot(key Value) *Value {
	if i := int(key.float()); key.isNumber() && uint(i-1) < uint(len(t.list)) && float64(i) == key.float() {
		return &t.list[i-1]
	}
	return nil
}

// plain turns -0 into 0, which is the same key.
func plain(key Value) Value {
	if key == number(math.Copysign(0, -1)) {
		return number(0)
	}
	return key
}

// Get returns the value of a key.
func (t *Table) Get(key Value) Value {
	if v := t.slot(key); v != nil {
		return *v
	}
	return t.field(plain(key))
}

// field is Get for a key that does not belong into the list.
func (t *Table) field(key Value) Value {
	if p := t.find(key); p != nil {
		return p.value
	}
	return Nil
}

// Field is Get for a string.
func (t *Table) Field(name string) Value { return t.field(String(name)) }

// At is Get for an integer.
func (t *Table) At(i int) Value {
	if uint(i-1) < uint(len(t.list)) {
		return t.list[i-1]
	}
	if !t.numbers {
		return Nil
	}
	return t.field(Number(i))
}

// Len returns the result of the operator #: an index that has a value, while the next has none.
func (t *Table) Len() int {
	low, high := 0, len(t.list)
	if high == 0 || !t.list[high-1].IsNil() {
		for low, high = high, high+1; !t.At(high).IsNil(); {
			low = high
			high = 2 * high
			if high > math.MaxInt32 { // the keys were chosen to be slow
				low, high = 0, 1
				for ; !t.At(high).IsNil(); high++ {
					low++
				}
			}
		}
	}
	for high-low > 1 {
		if middle := (low + high) / 2; t.At(middle).IsNil() {
			high = middle
		} else {
			low = middle
		}
	}
	return low
}

// Step returns the first pair from a position on, and the position after it. Positions begin at 0.
// At the end the key is nil.
func (t *Table) Step(at int) (key, value Value, next int) {
	for ; at < len(t.list); at++ {
		if v := t.list[at]; !v.IsNil() {
			return Number(at + 1), v, at + 1
		}
	}
	for ; at-len(t.list) < len(t.pairs); at++ {
		if p := &t.pairs[at-len(t.list)]; !p.value.IsNil() {
			return p.key, p.value, at + 1
		}
	}
	return Nil, Nil, at
}

// All yields the pairs of t.
func (t *Table) All(yield func(key, value Value) bool) {
	for key, value, at := t.Step(0); !key.IsNil() && yield(key, value); {
		key, value, at = t.Step(at)
	}
}

// after returns the position for Step that follows a key. ok is false if t never had the key.
func (t *Table) after(key Value) (at int, ok bool) {
	if key.IsNil() || t.slot(key) != nil {
		return int(key.float()), true
	}
	p := t.find(plain(key))
	if p == nil {
		return 0, false
	}
	offset := uintptr(unsafe.Pointer(p)) - uintptr(unsafe.Pointer(&t.pairs[0]))
	return len(t.list) + int(offset/unsafe.Sizeof(*p)) + 1, true
}

// Set sets the value of a key, which is neither nil nor NaN. It ignores Locked.
func (L *State) Set(t *Table, key, value Value) {
	if v := t.slot(key); v != nil {
		*v = value
		return
	}
	key = plain(key)
	if p := t.find(key); p != nil {
		p.value = value
		return
	}
	if len(t.pairs) >= int(t.room) {
		L.resize(t, key)
		if v := t.slot(key); v != nil {
			*v = value
			return
		}
	}
	L.add(t, key, value)
}

// SetField is Set for a string.
func (L *State) SetField(t *Table, name string, value Value) { L.Set(t, String(name), value) }

// SetAt is Set for an integer.
func (L *State) SetAt(t *Table, i int, value Value) {
	if uint(i-1) < uint(len(t.list)) {
		t.list[i-1] = value
	} else {
		L.Set(t, Number(i), value)
	}
}

// add appends a pair, for which t has room.
func (L *State) add(t *Table, key, value Value) {
	if len(t.pairs) == cap(t.pairs) {
		L.ask(int(t.room) * int(unsafe.Sizeof(pair{})))
		t.pairs = append(L.arena.pairs.take(max(int(t.room), 4))[:0], t.pairs...)
	}
	t.pairs, t.numbers = append(t.pairs, pair{key, value}), t.numbers || key.isNumber()
	if t.index != nil {
		t.enter(len(t.pairs) - 1)
	} else if len(t.pairs) > fewPairs {
		t.reindex()
	}
}

func (t *Table) enter(i int) {
	mask := uint64(len(t.index) - 1)
	at := hashOf(t.pairs[i].key) & mask
	for t.index[at] != 0 {
		at = (at + 1) & mask
	}
	t.index[at] = int32(i + 1)
}

func (t *Table) reindex() {
	t.index = nil
	if len(t.pairs) > fewPairs {
		t.index = make([]int32, 2*t.room)
		for i := range t.pairs {
			t.enter(i)
		}
	}
}

// roomFor returns the lowest power of two that is n or more, 0 for 0.
func roomFor(n int) int32 {
	if n == 0 {
		return 0
	}
	return 1 << bits.Len(uint(n-1))
}

// resize makes room for a new key. The list gets the largest size, among the powers of two, that
// is more than half used.
func (L *State) resize(t *Table, key Value) {
	size := len(t.list)
	if key.isNumber() || t.numbers {
		size = t.listSize(key)
	}
	for i := size; i < len(t.list); i++ {
		if !t.list[i].IsNil() {
			t.pairs = append(t.pairs, pair{Number(i + 1), t.list[i]})
		}
	}
	L.setListSize(t, size)
	kept, removed := t.pairs[:0], false
	t.numbers = false
	for _, p := range t.pairs {
		if v := t.slot(p.key); p.value.IsNil() {
			removed = true
		} else if v != nil {
			*v = p.value
		} else {
			kept, t.numbers = append(kept, p), t.numbers || p.key.isNumber()
		}
	}
	clear(t.pairs[len(kept):])
	need := len(kept)
	if t.slot(key) == nil {
		need++
	}
	if removed { // keys come and go: the next resize must not follow at once
		need += (need + size/8) / 4
	}
	t.pairs, t.room = kept, roomFor(need)
	t.reindex()
}

// listSize returns the size that the list of t should have with one more key.
func (t *Table) listSize(key Value) (size int) {
	var counts [28]int // keys up to each power of two, and above the one before
	count := func(key Value) {
		if i := int(key.float()); key.isNumber() && float64(i) == key.float() && i > 0 && i < 1<<(len(counts)-1) {
			counts[bits.Len(uint(i-1))]++
		}
	}
	for i := range t.list {
		if !t.list[i].IsNil() {
			counts[bits.Len(uint(i))]++
		}
	}
	for i := range t.pairs {
		if !t.pairs[i].value.IsNil() {
			count(t.pairs[i].key)
		}
	}
	count(key)
	for power, used, total := 0, 0, len(t.list)+len(t.pairs)+1; power < len(counts) && 1<<power/2 < total; power++ {
		used += counts[power]
		if counts[power] > 0 && used > 1<<power/2 {
			size = 1 << power
		}
	}
	return size
}

// setListSize cuts the list of t, or fills it up with nils.
func (L *State) setListSize(t *Table, size int) {
	switch {
	case size > cap(t.list), size < cap(t.list)/4:
		L.ask(size * int(unsafe.Sizeof(Nil)))
		list := L.arena.values.take(max(size, 4))[:size]
		copy(list, t.list)
		t.list = list
	case size < len(t.list):
		clear(t.list[size:])
		fallthrough
	default:
		t.list = t.list[:size]
	}
}

// Append appends a value to a table that only has a list, however the list has grown.
func (L *State) Append(t *Table, value Value) {
	if n := len(t.list); n == cap(t.list) {
		L.ask(2 * n * int(unsafe.Sizeof(Nil)))
		t.list = append(L.arena.values.take(max(2*n, 4))[:0], t.list...)
	}
	t.list = append(t.list, value)
}
