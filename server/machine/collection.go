package machine

import (
	"errors"
	"io"
	"iter"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine/packed"
)

// Collection is the value of a list, hash, set or sorted set. A key is deleted when its collection
// becomes empty.
type Collection interface {
	Len() int
	SizeBytes() int64
	Encoding() string
	EncodeTo(w io.Writer) error
	PackedBytes() int               // bytes that AppendPacked appends; 0: cannot be packed
	AppendPacked(dst []byte) []byte // appends the value in the form for a packedKey
}

// Fields is the value of a hash as SORT sees it.
type Fields interface {
	Get(field []byte) (value []byte, deadlineMS int64, found bool)
}

// Members is the value of a set as ZUNION and the like see it.
type Members interface {
	Len() int
	Has(member []byte) bool
	All() iter.Seq[[]byte]
	// Image returns a copy that never changes, in constant time.
	Image() Members
	// UnchangedSince reports whether the set is certainly the same as an earlier image of it.
	UnchangedSince(image Members) bool
	// ChangesSince returns the members in which the set and an earlier image may differ. ok is
	// false if they are more than limit, or too costly to find.
	ChangesSince(image Members, limit int) (members [][]byte, ok bool)
}

// CollectionOf is a collection that can be copied, and shared with an image, in constant time.
type CollectionOf[C any] interface {
	Collection
	Freeze() C
	Clone() C
}

// CollectionSpec describes a type whose values are collections.
type CollectionSpec[C CollectionOf[C]] struct {
	Type    ValueType
	Name    string // the answer of TYPE
	Awaited bool   // clients can wait for keys of this type
	Ops     map[Kind]OpSpec
	Queries map[Kind]QuerySpec

	Decode func(io.Reader) (C, error)        // reads what EncodeTo wrote
	Unpack func([]byte) C                    // reads the output of AppendPacked; never modifies it
	Dump   func(dst []byte, v C) []byte      // appends the payload of DUMP; nil: DUMP refuses
	New    func() C                          // makes an empty value
	Parts  func(C) iter.Seq[[]byte]          // splits a value into payloads that Join reassembles
	Join   func(C, *rdb.Value, *Params) C    // adds the elements of a payload of DUMP; returns the value
	Sort   SortSpec[C]                       // for SORT; empty: the type cannot be sorted
	Sorted func(texts [][]byte, p *Params) C // makes the list that SORT with STORE stores
}

// Row returns the TypeSpec to pass to Register.
func (s CollectionSpec[C]) Row() TypeSpec {
	t := TypeSpec{
		number:   s.Type,
		name:     s.Name,
		awaited:  s.Awaited,
		ops:      s.Ops,
		queries:  s.Queries,
		encoding: func(o *Object) string { return o.Items.Encoding() },
		weight:   func(o *Object) int64 { return int64(o.Items.Len()) },
		freeze:   func(o *Object, f *Frozen) { f.items = o.Items.(C).Freeze() },
		clone:    func(from, to *Object) { to.Items = from.Items.(C).Clone() },
		unpack:   func(o *Object, b []byte) { o.Items = s.Unpack(b) },
		write:    func(x *objectWriter, f *Frozen) { x.encoded(f.items) },
		read:     s.read,
		dump:     s.dump,
		load:     func(o *Object, v *rdb.Value, p *Params) { o.Items = s.Join(s.New(), v, p) },
		join:     s.join,
		parts:    func(f *Frozen, _ *Params) iter.Seq[[]byte] { return s.Parts(f.items.(C)) },
		note:     func(t *trace, o *Object, _ []byte) { t.note(uint64(o.Items.Len())) },
		sort:     s.sortSpec(),
	}
	if s.Dump == nil {
		t.dump = func(*Frozen, *Params) ([]byte, error) {
			return nil, resp.Error("ERR DUMP has no form for values of type " + s.Name + ", which Redis does not have")
		}
	}
	if s.Sorted != nil {
		t.ofTexts = func(texts [][]byte, p *Params) Collection { return s.Sorted(texts, p) }
	}
	return t
}

// dump allocates the payload at once, because a growing one needs more than twice its size.
func (s CollectionSpec[C]) dump(f *Frozen, _ *Params) ([]byte, error) {
	size := min(f.items.SizeBytes(), MaxStringBytes)
	return s.Dump(make([]byte, 0, size+size/64), f.items.(C)), nil
}

// join is Join for the value of a key.
func (s CollectionSpec[C]) join(m *Machine, o *Object, v *rdb.Value) error {
	m.WillChange(o)
	o.Items = s.Join(o.Items.(C), v, &m.params)
	return nil
}

// read reads a value from a snapshot.
func (s CollectionSpec[C]) read(in *snapshotReader, o *Object) error {
	body := chunkReader{in: in}
	v, err := s.Decode(&body)
	if err == nil {
		err = body.end()
	}
	if err == nil && v.Len() == 0 {
		err = errNoElements
	}
	if errors.Is(err, packed.ErrNewer) {
		err = newer("%v", err)
	}
	if err != nil {
		return in.damaged(s.Name, o.key, err)
	}
	o.Items = v
	return nil
}

// SortSpec says how SORT reads the values of a type.
type SortSpec[C any] struct {
	// Elements returns the elements at positions from … to-1. If back is true, positions count from
	// the end.
	Elements func(v C, from, to int, back bool) iter.Seq[[]byte]
	// Same reports whether v is unchanged since image was made of it.
	Same func(v, image C) bool
	// Unordered says that the elements have no order of their own, as in sets. BY with a constant
	// tells SORT not to sort. As in Redis, SORT still sorts unordered elements if the result is
	// stored or goes to a script.
	Unordered bool
}

// sortSpec is the SortSpec of any type, together with the function that makes an image.
type sortSpec struct {
	SortSpec[Collection]
	image func(Collection) Collection
}

// sortSpec returns Sort in a form that works for the values of any type.
func (s CollectionSpec[C]) sortSpec() (all sortSpec) {
	if s.Sort.Elements == nil {
		return all
	}
	all.Unordered = s.Sort.Unordered
	all.Elements = func(v Collection, from, to int, back bool) iter.Seq[[]byte] {
		return s.Sort.Elements(v.(C), from, to, back)
	}
	all.Same = func(v, image Collection) bool { return s.Sort.Same(v.(C), image.(C)) }
	all.image = func(v Collection) Collection { return v.(C).Freeze() }
	return all
}

// ItemsAt returns the object at key and its value, a collection of type C. Both are nil if the key
// does not exist. The error is resp.ErrWrongType if the value has another type.
func ItemsAt[C Collection](m *Machine, db int, key []byte) (o *Object, items C, err error) {
	o = m.Lookup(db, key)
	if o == nil {
		return nil, items, nil
	}
	items, ok := o.Items.(C)
	if !ok {
		return nil, items, resp.ErrWrongType
	}
	m.Touch(o)
	return o, items, nil
}

// ReadItems is ItemsAt for queries: a missing key raises the event keymiss.
func ReadItems[C Collection](m *Machine, db int, key []byte) (o *Object, items C, err error) {
	o, items, err = ItemsAt[C](m, db, key)
	if o == nil && err == nil {
		m.Miss(db, key)
	}
	return o, items, err
}

// QueryLen answers LLEN and ZCARD.
func QueryLen[C Collection](m *Machine, op *Op, w *resp.Writer) Result {
	o, items, err := ReadItems[C](m, op.DB, op.Key)
	switch {
	case err != nil:
		return Refuse(w, err)
	case o == nil:
		w.Int(0)
	default:
		w.Int(int64(items.Len()))
	}
	return 0
}

// Create puts a new value at key, which must not exist.
func (m *Machine) Create(db int, key []byte, kind ValueType, items Collection) *Object {
	o := &Object{key: string(key), kind: kind, Items: items}
	m.insert(db, o)
	m.Event(db, 'n', "new", key)
	return o
}

// Store puts a value at key and replaces what was there. It tells the observer of the change; the
// caller adds the event of the command.
func (m *Machine) Store(db int, key []byte, kind ValueType, items Collection) {
	old := m.Lookup(db, key)
	if old == nil {
		m.Changed(db, key, m.Create(db, key, kind, items).came())
		return
	}
	blessed := m.remove(old)
	o := &Object{key: string(key), kind: kind, Items: items}
	m.insert(db, o)
	m.blessIf(blessed, o)
	m.overwritten(db, key, old.kind, kind)
	m.Changed(db, key, old.gone()|o.came())
}

// Shrunk is Changed for an op that has removed elements from o. It deletes the key if no element is
// left. Call it after the event of the command.
func (m *Machine) Shrunk(db int, key []byte, o *Object) {
	if o.Items.Len() == 0 {
		m.Delete(db, key, o)
		return
	}
	m.Changed(db, key, Dirty)
}

// RankRange converts the two indexes of a command to the positions from … to-1. Negative indexes
// count from the end; with reverse, all indexes do.
func RankRange(first, last int64, size int, reverse bool) (from, to int) {
	n := int64(size)
	if first < 0 {
		first = max(first+n, 0)
	}
	if last < 0 {
		last += n
	}
	last = min(last, n-1)
	if first > last {
		return 0, 0
	}
	if reverse {
		first, last = n-1-last, n-1-first
	}
	return int(first), int(last) + 1
}
