package set

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/fieldmap"
	"github.com/streamd/streamd/server/machine/packed"
)

// form is how the members are kept. The numbers are frozen, because snapshots store them.
type form uint8

const (
	formInts form = 1
	formFew  form = 2
	formMany form = 3
)

// Limits has the sizes up to which a set stays small.
type Limits struct {
	IntsetEntries   int64 // set-max-intset-entries
	ListpackEntries int64 // set-max-listpack-entries
	ListpackValue   int64 // set-max-listpack-value: the longest member, in bytes
}

// Bounds that no setting can raise, as in Redis.
const (
	maxInts     = 1 << 30
	maxFewBytes = 1 << 30
)

// Set is a set of texts. Only one goroutine may use a Set while it changes. Other goroutines may
// read an image, which Freeze returns.
type Set struct {
	small []byte // for formInts and formFew
	tree  *tree  // for formMany
	// deadlines is a hash with one empty-valued field for each member that has a deadline. It is
	// nil for formInts. For formFew it is a small hash, which is kept even when it becomes empty
	// (listpackex). For formMany it is a large hash, or nil if no member has a deadline.
	deadlines *fieldmap.T
	n         uint32 // for formFew: the number of members
	form      form
	size      uint8 // for formInts: bytes of each integer
	shared    bool  // a copy uses the same bytes in small, so they must not change
}

// New returns an empty set.
func New() *Set { return &Set{form: formInts, size: 2} }

// NewFor returns an empty set for about n members, in the form that a new set has in Redis. first
// is one of the members.
func NewFor(first []byte, n int64, l *Limits) *Set {
	s := New()
	if _, ok := resp.ParseInt(first); ok && n <= l.IntsetEntries {
		return s
	}
	if n <= l.ListpackEntries {
		s.form = formFew
	} else {
		s.becomeMany()
	}
	return s
}

// Expect prepares s for up to n more members. Like Redis, it converts s to formMany in advance if n
// exceeds the limit of the current form.
func (s *Set) Expect(n int64, l *Limits) {
	if s.form == formFew && n > l.ListpackEntries || s.form == formInts && n > l.IntsetEntries {
		s.becomeMany()
	}
}

// Len returns the number of members.
func (s *Set) Len() int {
	switch s.form {
	case formInts:
		return len(s.small) / int(s.size)
	case formFew:
		return int(s.n)
	}
	return s.tree.root.members
}

// Memory that Go allocates for a Set, and for a tree.
const (
	setBytes  = 48
	treeBytes = 32
)

// SizeBytes estimates the memory that s takes.
func (s *Set) SizeBytes() int64 {
	size := setBytes + int64(cap(s.small))
	if s.tree != nil {
		size += treeBytes + s.tree.bytes
	}
	if s.deadlines != nil {
		size += s.deadlines.SizeBytes()
	}
	return size
}

// Encoding returns the answer of OBJECT ENCODING.
func (s *Set) Encoding() string {
	switch s.form {
	case formInts:
		return "intset"
	case formFew:
		if s.deadlines != nil {
			return "listpackex"
		}
		return "listpack"
	}
	return "hashtable"
}

// Freeze returns an image of s. Another goroutine may read the image while s changes.
func (s *Set) Freeze() *Set { return s.Clone() }

// Clone returns a copy that can change, too. It takes constant time for a large set.
func (s *Set) Clone() *Set {
	s.shared = true
	c := *s
	if s.tree != nil {
		c.tree = s.tree.copy()
	}
	if s.deadlines != nil {
		c.deadlines = s.deadlines.Clone()
	}
	return &c
}

// write copies s.small if it is shared, so that it can be changed.
func (s *Set) write() {
	if s.shared {
		s.small, s.shared = bytes.Clone(s.small), false
	}
}

func (s *Set) ints() ints { return ints{s.small, int(s.size)} }

func (s *Set) setInts(list ints) { s.small, s.size = list.b, uint8(list.size) }

// Has reports whether text is a member.
func (s *Set) Has(text []byte) bool {
	switch s.form {
	case formInts:
		n, ok := resp.ParseInt(text)
		if ok {
			_, ok = s.ints().find(n)
		}
		return ok
	case formFew:
		_, end := s.findFew(text)
		return end > 0
	}
	return s.tree.has(text)
}

// findFew returns where text begins and ends in s.small. end is 0 if text is not a member.
func (s *Set) findFew(text []byte) (from, end int) {
	for at := 0; at < len(s.small); {
		member, next := packed.Next(s.small, at)
		if len(member) == len(text) && string(member) == string(text) {
			return at, next
		}
		at = next
	}
	return 0, 0
}

// Add adds a copy of text, and reports whether it is new. An existing member keeps its deadline.
func (s *Set) Add(text []byte, l *Limits) bool {
	switch s.form {
	case formInts:
		if n, ok := resp.ParseInt(text); ok {
			return s.addInt(n, l)
		}
		if s.fitsFew(text, l) && int64(s.ints().longest()) <= l.ListpackValue {
			s.becomeFew()
			s.addFew(text)
			return true
		}
	case formFew:
		if _, end := s.findFew(text); end > 0 {
			return false
		}
		if s.fitsFew(text, l) {
			s.addFew(text)
			return true
		}
	default:
		return s.tree.add(text)
	}
	s.becomeMany()
	return s.tree.add(text)
}

func (s *Set) addInt(n int64, l *Limits) bool {
	list := s.ints()
	at, found := list.find(n)
	if found {
		return false
	}
	s.write()
	s.setInts(ints{s.small, list.size}.insert(at, n))
	if int64(s.Len()) > min(l.IntsetEntries, maxInts) {
		s.becomeMany()
	}
	return true
}

// fitsFew reports whether text can be added without exceeding the limits of formFew.
func (s *Set) fitsFew(text []byte, l *Limits) bool {
	return int64(s.Len()) < l.ListpackEntries && int64(len(text)) <= l.ListpackValue && len(s.small)+len(text) < maxFewBytes
}

func (s *Set) addFew(text []byte) {
	s.write()
	s.small = packed.Insert(s.small, len(s.small), text)
	s.n++
}

// Remove removes text with its deadline, and reports whether it was a member.
func (s *Set) Remove(text []byte) bool {
	found := s.remove(text)
	if found && s.deadlines != nil {
		s.dropDeadline(text)
	}
	return found
}

// remove is Remove, but leaves the deadlines as they are.
func (s *Set) remove(text []byte) bool {
	switch s.form {
	case formInts:
		n, ok := resp.ParseInt(text)
		if !ok {
			return false
		}
		at, found := s.ints().find(n)
		if found {
			s.write()
			s.setInts(s.ints().remove(at))
		}
		return found
	case formFew:
		from, end := s.findFew(text)
		if end > 0 {
			s.write()
			s.small = packed.Delete(s.small, from, end)
			s.n--
		}
		return end > 0
	}
	return s.tree.remove(text)
}

// becomeFew converts an intset to formFew.
func (s *Set) becomeFew() {
	var small []byte
	var digits [20]byte
	list := s.ints()
	for i := range list.len() {
		small = packed.Append(small, strconv.AppendInt(digits[:0], list.at(i), 10))
	}
	s.n, s.form, s.small, s.shared = uint32(list.len()), formFew, small, false
}

// becomeMany converts a set to a tree (formMany).
func (s *Set) becomeMany() {
	if s.form == formMany {
		return
	}
	t := newTree()
	for c := s.Members(); c.Next(); {
		t.add(c.Text())
	}
	deadlines := s.deadlines
	*s = Set{tree: t, form: formMany}
	if deadlines != nil && deadlines.Len() > 0 {
		deadlines.Enlarge()
		s.deadlines = deadlines
	}
}

// becomeInts converts a set to an intset (formInts), unless it has too many members. All members
// must be integers without a deadline.
func (s *Set) becomeInts(l *Limits) {
	if s.form == formInts || int64(s.Len()) > min(l.IntsetEntries, maxInts) {
		return
	}
	numbers := make([]int64, 0, s.Len())
	for c := s.Members(); c.Next(); {
		n, _ := resp.ParseInt(c.Text())
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	*s = Set{form: formInts}
	s.setInts(intsOf(numbers))
}

// Integers returns the members of an intset (formInts). They are ascending and little-endian, and
// all have the same size, the smallest in which all fit. size is 0 if s has another form.
func (s *Set) Integers() (size int, ints []byte) {
	if s.form != formInts {
		return 0, nil
	}
	list := s.ints()
	if n := list.len(); n > 0 && max(sizeOf(list.at(0)), sizeOf(list.at(n-1))) < list.size {
		numbers := make([]int64, n)
		for i := range numbers {
			numbers[i] = list.at(i)
		}
		list = intsOf(numbers)
	}
	return list.size, list.b
}

// Load adds members that are not in the set yet. The set gets the form that Redis gives it when it
// reads all of its members from a file or payload. `packed` says that the source stored them as a
// listpack. In that case a long member does not make the set large.
func (s *Set) Load(members [][]byte, packed bool, l *Limits) {
	limits := *l
	if packed {
		limits.ListpackValue = math.MaxInt64
		if s.Len() == 0 {
			s.form = formFew
		}
	} else if s.form != formMany && int64(s.Len()+len(members)) > min(l.IntsetEntries, maxInts) {
		s.becomeMany()
	}
	for _, text := range members {
		s.Add(text, &limits)
	}
}
