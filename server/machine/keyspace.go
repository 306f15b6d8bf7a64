package machine

import (
	"unsafe"

	"github.com/zeebo/xxh3"
)

// Object is a key and its value.
//
// Owner: the machine. A pointer to it is good until the next op. Machine.WillChange comes before each
// change.
type Object struct {
	key         string
	str         []byte     // TypeString
	*StreamBody            // TypeStream, else nil
	Items       Collection // lists, hashes, sets and sorted sets, else nil
	home        *database
	deadlineMS  int64  // Unix ms at which the key expires, 0 never
	counted     int64  // its part of database.bytes
	listedMS    int64  // its time in dueQueue.fields: when its next element expires; 0 never
	epoch       uint32 // of the machine when it was made or last given to an image
	usedS       uint32 // Unix s of the last access; no part of the state
	kind        ValueType
	form        uint8
	shared      bool // an image shares str: its bytes must not be overwritten
	open        bool // in Machine.open
	recent      bool // in Machine.recent
	copied      bool // from a packed key, for a query
	saved       bool // the savepoint knows how it was
	still       bool // unchanged since PartsOf made an image of it
}

// Overheads for sizeBytes: the object, and its table entry at the usual fill.
const (
	objectOverhead = 112 + 24
	packedOverhead = 32
	streamOverhead = int64(unsafe.Sizeof(StreamBody{}))
)

// sizeBytes estimates the memory o takes.
func (o *Object) sizeBytes() int64 {
	if o.kind != TypeStream {
		if n := o.packedBytes(); n != 0 {
			return packedOverhead + int64(allocated(n)) // as it soon will be
		}
	}
	n := objectOverhead + int64(len(o.key)) + int64(cap(o.str))
	if o.StreamBody != nil {
		n += streamOverhead + o.Stream.SizeBytes() + o.Groups.SizeBytes()
	} else if o.Items != nil {
		n += o.Items.SizeBytes()
	}
	return n
}

// Key returns the name of the key.
func (o *Object) Key() string { return o.key }

// database is one of the SELECTable keyspaces.
type database struct {
	keys   table
	due    dueQueue
	bytes  int64      // sum of sizeBytes of the keys and their marks, as they were before the op under way
	frozen int        // its number when the last image was taken
	slots  *slotIndex // nil: not asked for
	walk   rolloutWalk

	blessed *blessedNames // nil: no key has the mark of BLESS
	census  *streamCensus // nil: its streams are not counted
	large   *largeStreams // nil: it never had a large stream

	summaries *summaries // nil: nobody has asked about all streams
}

func (m *Machine) newDatabase() *database {
	d := &database{keys: newTable(), walk: rolloutWalk{reached: m.rollout.last}}
	if m.slotted {
		d.slots = &slotIndex{}
	}
	return d
}

// hash returns that of a key. Its lower half is 0: packed keys have only the other.
func (m *Machine) hash(key string) uint64 { return xxh3.HashStringSeed(key, m.seed) >> 32 << 32 }

// Find returns the object of key whether or not its deadline has passed.
func (m *Machine) Find(db int, key []byte) *Object {
	o, p, b := m.seek(db, key)
	switch {
	case p == nil:
		if o != nil && o.kind == TypeStream && o.seen != m.rollout.last {
			m.catchUp(o)
		}
		return o
	case m.readMS == 0 || m.behind(m.dbs[db], p, m.rollout.last):
		if o = m.unpack(m.dbs[db], b, p); o.kind == TypeStream {
			m.catchUp(o)
		}
		return o
	}
	o = p.unpack()
	if o.home, o.copied = m.dbs[db], true; o.kind == TypeStream {
		m.governUnpacked(o, p.hash())
	}
	return o
}

// seek returns key as it is kept, an object or packed in b: nils if there is none.
func (m *Machine) seek(db int, key []byte) (o *Object, p *packedKey, b *bucket) {
	d := m.dbs[db]
	if o = m.last; o != nil && o.home == d && o.key == string(key) {
		return o, nil, nil
	}
	hash := xxh3.HashSeed(key, m.seed) >> 32 << 32
	b = d.keys.bucket(hash)
	if o = b.find(hash, key); o != nil {
		m.last = o
	} else if len(b.packed) > 0 {
		p = findPacked(b, hash, key)
	}
	return o, p, b
}

// Lookup returns the object at key, nil if there is none. For a query, a key whose deadline has passed
// does not exist. Apply looks at no clock.
func (m *Machine) Lookup(db int, key []byte) *Object {
	o := m.Find(db, key)
	if o != nil && o.deadlineMS|o.listedMS != 0 && !m.live(o) {
		return nil
	}
	return o
}

// Miss raises the event of a command that reads a missing key.
func (m *Machine) Miss(db int, key []byte) { m.Event(db, 'm', "keymiss", key) }

// Touch notes an access for OBJECT IDLETIME.
func (m *Machine) Touch(o *Object) {
	if !m.NoTouch {
		m.use(o)
	}
}

func (m *Machine) use(o *Object) {
	o.usedS = m.nowS
	if o.copied {
		hash := m.hash(o.key)
		findPacked(o.home.keys.bucket(hash), hash, o.key).use(m.nowS)
	}
}

// insert puts a new object into the keyspace.
func (m *Machine) insert(db int, o *Object) {
	o.home, o.usedS = m.dbs[db], m.nowS
	if o.kind == TypeStream {
		o.seen = m.rollout.last
		streams().Govern(m, o)
	}
	m.put(o.home, o)
	if m.saved.on {
		m.saved.created(o)
	}
}

// put puts an object into a database.
func (m *Machine) put(d *database, o *Object) {
	o.home, o.epoch, o.open = d, m.epoch, true
	m.open = append(m.open, o)
	hash := m.hash(o.key)
	d.keys.insert(hash, o)
	if o.kind == TypeStream {
		d.outdate(hash)
	}
	if d.slots != nil {
		d.slots.insert(hash, o)
	}
	if o.deadlineMS != 0 {
		d.keys.expires(hash, o.deadlineMS)
	}
}

// remove takes o out of the keyspace. Its value may go on living under another object. It
// reports whether the key had the mark of BLESS.
func (m *Machine) remove(o *Object) (blessed bool) {
	m.WillChange(o)
	if len(m.holds.list) > 0 {
		m.endHold(o)
	}
	d := o.home
	hash := m.hash(o.key)
	if o.deadlineMS != 0 {
		d.keys.due.keys--
	}
	d.keys.remove(hash, o)
	if o.kind == TypeStream {
		d.outdate(hash)
	}
	if d.slots != nil {
		d.slots.remove(hash, o)
	}
	m.unschedule(o)
	o.leaveLarge()
	d.bytes -= o.counted
	o.home, o.counted = nil, 0
	return d.blessed != nil && d.unbless(hash, o.key)
}

// WillChange must be called before anything of o changes. Images and savepoints that need the old
// value get it. After the op the memory of o is counted again.
func (m *Machine) WillChange(o *Object) {
	m.save(o)
	m.changePart(o)
}

// save gives a savepoint o as it is.
func (m *Machine) save(o *Object) {
	if m.saved.on && !o.saved {
		m.saved.save(o, m.isBlessed(o))
	}
}

// changePart is change for an op that has told the savepoint itself how it is taken back.
func (m *Machine) changePart(o *Object) {
	m.show(o)
	o.still = false
	if !o.open {
		if m.counted(o) {
			o.home.census.leave(o)
		}
		o.open = true
		m.open = append(m.open, o)
	}
}

// show gives an image that has not seen o yet its frozen value.
func (m *Machine) show(o *Object) {
	if o.epoch != m.epoch {
		if m.image != nil {
			m.image.take(o)
		}
		o.epoch = m.epoch
	}
}

// mostOpen bounds the room kept for the next op.
const mostOpen = 1024

// settle ends an op: what was open is accounted again.
func (m *Machine) settle() {
	for i, o := range m.open {
		o.open = false
		if m.counted(o) {
			o.home.census.enter(o)
		}
		m.settled(o)
		m.open[i] = nil
	}
	if m.open = m.open[:0]; cap(m.open) > mostOpen { // MSET may open very many
		m.open = nil
	}
}

// settled accounts for o as an op has left it.
func (m *Machine) settled(o *Object) {
	if o.home == nil {
		o.str, o.StreamBody, o.Items = nil, nil, nil // it may still be among the recent ones
		return
	}
	if o.kind == TypeStream && o.summed {
		o.summed = false
		o.home.outdate(m.hash(o.key))
	}
	was := o.counted
	o.counted = o.sizeBytes()
	o.home.bytes += o.counted - was
	if o.kind == TypeStream && (o.large != 0 || m.isLarge(o)) {
		m.indexLarge(o)
	}
	if !o.recent && o.mayPack() {
		m.noteRecent(o)
	}
	if o.kind == TypeStream {
		m.Spend(o.Groups.TakeSteps())
	}
	switch {
	case o.kind == TypeStream && o.timed():
		if m.Schedule(o); o.Groups.TakeFreed() {
			m.ready(o, o.Groups.TakeFreedGroup())
		}
	case o.kind == TypeHash || o.kind == TypeSet:
		o.listElements(o.Items.(Expiring).NextDue())
	}
}

// Type returns the type of the value.
func (o *Object) Type() ValueType { return o.kind }

// DeadlineMS returns when the key expires, 0 for never.
func (o *Object) DeadlineMS() int64 { return o.deadlineMS }

// SetDeadline makes o expire at ms, or never if ms is 0. Call WillChange before.
func (m *Machine) SetDeadline(o *Object, ms int64) {
	if o.deadlineMS == ms {
		return
	}
	if o.deadlineMS != 0 {
		o.home.keys.due.keys--
	}
	if o.deadlineMS = ms; ms != 0 {
		o.home.keys.expires(m.hash(o.key), ms)
	}
}

// Changed tells the observer what has happened to a key. Each op that returns Changed calls it.
func (m *Machine) Changed(db int, key []byte, c Change) {
	if m.Observer != nil {
		m.Observer.Changed(db, key, c)
	}
}

// Event raises a keyspace event. Its class is a letter of notify-keyspace-events.
func (m *Machine) Event(db int, class byte, name string, key []byte) {
	if m.Observer != nil {
		m.Observer.Event(db, class, name, key, nil)
	}
}

// ElementsEvent raises an event about fields or members of the value at the key of op.
func (m *Machine) ElementsEvent(op *Op, class byte, name string, elements [][]byte) {
	if m.Observer != nil {
		m.Observer.Event(op.DB, class, name, op.Key, elements)
	}
}

// FieldsEvent is ElementsEvent for a hash.
func (m *Machine) FieldsEvent(op *Op, name string, fields [][]byte) {
	m.ElementsEvent(op, 'h', name, fields)
}

// HearsFields reports whether fields or members have to be gathered for ElementsEvent.
func (m *Machine) HearsFields() bool { return m.Observer != nil && m.Observer.HearsFields() }

// gone is what an observer hears when o is deleted, replaced or renamed away.
func (o *Object) gone() Change {
	if o.kind == TypeStream { // only who reads with a group hears of it
		return Dirty | Gone
	}
	return Dirty
}

// came is what an observer hears when o appears at a key other than by its own commands.
func (o *Object) came() Change {
	if valueTypes[o.kind].awaited {
		return Dirty | Ready
	}
	return Dirty
}
