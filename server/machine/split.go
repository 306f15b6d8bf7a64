package machine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/slots"
)

// splitStepKeys is how many keys a step of a split looks at. Tests have fewer.
var splitStepKeys = 2048

// maxImagedInSplit is how many keys a split walks to complete an image.
const maxImagedInSplit = 10_000

// Split hands the keys of some slots of database 0 to another machine. It moves values and copies
// none, so its cost is proportional to the number of keys. Both machines hash alike, so it reads
// and fills their tables in order, and hands over the table of each slot whole.
//
// No op, query or RollOut may use the parent until the last step. Until then the parent makes no
// new image, and still lists all streams with bundles.
type Split struct {
	parent, child *Machine
	give          slots.Set
	phases        []func() (done bool)

	imaged int       // keys that finishImage has walked
	cursor uint64    // position of moveKeys
	recent []*Object // state of moveRecent
	twice  string    // a key that the child had already
	joins  bool      // the child had keys
}

// BeginSplit begins a split that leaves the slots keep to m, and gives those of give to a new
// machine. Observers are not told.
func (m *Machine) BeginSplit(keep, give slots.Set) *Split {
	child := m.EmptyCopy()
	m.slots, child.slots = slotState{true, keep}, slotState{true, give}
	return m.splitInto(child, give)
}

// EmptyCopy returns a machine with all of the state that belongs to no slot.
func (m *Machine) EmptyCopy() *Machine {
	next := m.Sibling()
	next.params, next.policies, next.libraries = m.params, m.policies, m.libraries
	next.source, next.lastMS, next.ops, next.nowS = m.source, m.lastMS, m.ops, m.nowS
	next.imports, next.holds = m.imports, holds{restored: m.holds.restored}
	next.imports.notes = nil
	next.rollout = rollout{last: m.rollout.last, reached: m.rollout.last}
	for _, d := range next.dbs {
		d.walk.reached = m.rollout.last
	}
	return next
}

// MoveKeys moves the keys of some slots of database 0 to a machine with the same seed, whose
// policies govern them from now on. It is for machines that serve nobody. After an error, neither
// of them may be used.
func (m *Machine) MoveKeys(to *Machine, give slots.Set) error {
	if m.seed != to.seed {
		panic("machine: keys move only between machines that hash alike")
	}
	if m.encodePolicies() != to.encodePolicies() {
		m.atMS = m.lastMS
		m.SetPolicies(to.Policies(), slices.Concat(m.Policies().All(), to.Policies().All())...)
	}
	m.rollOutAll()
	to.rollOutAll()
	s := m.splitInto(to, give)
	for !s.Step() {
	}
	if s.twice != "" {
		return fmt.Errorf("two shards have the key %s", s.twice)
	}
	return nil
}

func (m *Machine) splitInto(child *Machine, give slots.Set) *Split {
	s := &Split{parent: m, child: child, give: give, joins: child.Len(0) > 0}
	from, to := &m.dbs[0].due, &child.dbs[0].due
	s.phases = []func() bool{
		s.finishImage, s.shareRollout, s.begin, s.moveKeys,
		s.moveDue(&from.fields, &to.fields), s.moveDue(&from.streams, &to.streams), s.moveDue(&from.spare, &to.spare),
		s.moveRecent, s.end,
	}
	m.splitting = true
	return s
}

// Step does about a millisecond of the work, and reports whether all is done.
func (s *Split) Step() (done bool) {
	for len(s.phases) > 0 && s.phases[0]() {
		s.phases = s.phases[1:]
	}
	return len(s.phases) == 0
}

// Child returns the new machine. It may be used when Step has reported the end.
func (s *Split) Child() *Machine { return s.child }

func (s *Split) moves(key string) bool { return s.give.Has(Slot([]byte(key))) }

// finishImage completes the walk of an image, which must see all keys. It invalidates the image if
// many keys are left, because clients are waiting.
func (s *Split) finishImage() bool {
	img, count := s.parent.image, max(1, splitStepKeys/streamSteps)
	if img == nil || img.Step(count) {
		return true
	}
	s.imaged += count
	if s.imaged >= maxImagedInSplit {
		img.spoilt = true
		img.Abandon()
	}
	return img.spoilt
}

// shareRollout lets the child go on with the parent's rollout. Its keys keep their hashes, so the
// same cursor tells which of them have caught up.
func (s *Split) shareRollout() bool {
	if m, child := s.parent, s.child; m.RollingOut() {
		child.rollout.changes, child.rollout.reached = slices.Clone(m.rollout.changes), m.rollout.reached
		child.dbs[0].walk = m.dbs[0].walk
	}
	return true
}

func (s *Split) begin() bool {
	m, child := s.parent, s.child
	s.recent = append(m.recentStreams, m.recent...)
	m.recent, m.recentStreams, m.last = nil, nil, nil
	child.epoch, child.lastMS = max(child.epoch, m.epoch), max(child.lastMS, m.lastMS)
	if m.slotted && !s.joins {
		keys := int64(0)
		for _, r := range s.give {
			for slot := r.First; slot <= r.Last; slot++ {
				keys += m.CountKeysInSlot(slot)
			}
		}
		child.Expect(0, keys)
	}
	return true
}

func (s *Split) moveKeys() bool {
	t := &s.parent.dbs[0].keys
	for count := 0; count < splitStepKeys; {
		b := t.bucket(s.cursor)
		count += 1 + len(b.packed) + streamSteps*len(b.entries)
		b.entries = slices.DeleteFunc(b.entries, s.moveObject)
		b.packed = slices.DeleteFunc(b.packed, s.movePacked)
		next := b.after(s.cursor)
		for t.merge(t.segment(s.cursor), s.cursor) { // a merged bucket may be looked at again
		}
		s.cursor = next
		if next == 0 {
			return true
		}
	}
	return false
}

// moveObject gives a key to the child if it belongs there, and reports whether it did.
func (s *Split) moveObject(e entry) bool {
	o := e.o
	if o.kind == TypeStream {
		o.Surveyed = false // end drops Machine.Scratch
	}
	if !s.moves(o.key) {
		return false
	}
	b := s.placeFor(e.hash, o.key, o.deadlineMS, o.counted)
	b.entries = add(b.entries, e)
	from, to := o.home, s.child.dbs[0]
	o.home = to
	if o.kind == TypeStream {
		o.seen += s.child.rollout.last - s.parent.rollout.last
		from.due.recount(o.key, int64(o.schedules), 0)
		to.due.recount(o.key, 0, int64(o.schedules))
	}
	return true
}

// movePacked is moveObject for a packed key.
func (s *Split) movePacked(p packedKey) bool {
	if text := p.text(); !s.give.Has(Slot(text[2 : 2+int(text[1])])) {
		return false
	}
	size := p.size()
	if p.kind() != TypeStream && *p.first&hasEpoch != 0 {
		size -= 4 // Object.sizeBytes does not count the epoch
	}
	b := s.placeFor(p.hash(), p.key(), p.deadlineMS(), packedOverhead+int64(allocated(size)))
	b.packed = add(b.packed, p)
	return true
}

// placeFor moves the counts and marks of a key, and returns its bucket in the child.
func (s *Split) placeFor(hash uint64, key string, deadlineMS, size int64) *bucket {
	from, to := s.parent.dbs[0], s.child.dbs[0]
	if s.joins && to.keys.head(hash, key) != nil {
		s.twice = fmt.Sprintf("%q", key)
	}
	b := to.keys.grow(hash)
	from.keys.n--
	from.bytes, to.bytes = from.bytes-size, to.bytes+size
	if deadlineMS != 0 {
		from.keys.due.keys--
		to.keys.expires(hash, deadlineMS)
	}
	if from.blessed != nil && from.unbless(hash, key) {
		s.child.bless(to, key)
	}
	if n, stuck := from.due.stuck[key]; stuck {
		delete(from.due.stuck, key)
		(&Object{key: key, home: to}).countStuck(n)
	}
	return b
}

// moveDue returns the phase that divides a tree of the due queue. It builds both parts in order,
// which is quicker than to delete from one and insert into the other.
func (s *Split) moveDue(from, to *dueTree) func() bool {
	var kept dueTree
	var next due
	return func() bool {
		if from.Len() == 0 {
			return true
		}
		left := splitStepKeys
		btrees.Of(from.items).Ascend(next, func(x due) bool {
			left--
			switch {
			case left < 0:
				next = x
			case s.moves(x.key):
				to.Load(x)
			default:
				kept.Load(x)
			}
			return left >= 0
		})
		if left >= 0 {
			*from = kept
		}
		return left >= 0
	}
}

func (s *Split) moveRecent() bool {
	count := min(len(s.recent), 4*splitStepKeys)
	for _, o := range s.recent[:count] {
		if o.home == s.child.dbs[0] {
			s.child.noteRecent(o)
		} else {
			s.parent.noteRecent(o)
		}
	}
	s.recent = s.recent[count:]
	return len(s.recent) == 0
}

func (s *Split) end() bool {
	s.moveSlotIndex()
	s.moveLarge()
	s.moveHolds()
	s.moveNotes()
	for _, m := range []*Machine{s.parent, s.child} {
		m.dbs[0].census, m.dbs[0].summaries = nil, nil
		m.Scratch, m.streamDue, m.splitting = nil, 0, false
	}
	return true
}

func (s *Split) moveSlotIndex() {
	from, to := s.parent.dbs[0].slots, s.child.dbs[0].slots
	if to != nil && (from == nil || s.joins) {
		s.child.IndexSlots()
		to = nil
	}
	if from == nil {
		return
	}
	for _, r := range s.give {
		if to != nil {
			copy(to.tables[r.First:], from.tables[r.First:r.Last+1])
		}
		clear(from.tables[r.First : r.Last+1])
	}
}

func (s *Split) moveLarge() {
	from, to := s.parent.dbs[0], s.child.dbs[0]
	if from.large == nil {
		return
	}
	if s.child.disk.source == nil {
		s.child.disk.source = s.parent.disk.source
	}
	for _, l := range slices.Backward(from.large.list) {
		if l.home != to {
			continue
		}
		from.large.remove(l.Object)
		s.child.atMS = l.AddedMS
		s.child.indexLarge(l.Object)
		if l.bundled {
			l.Stream.SetSource(s.child.disk.source)
		}
	}
}

func (s *Split) moveHolds() {
	m, child := s.parent, s.child
	moves := func(h Hold) bool { return h.DB == 0 && s.moves(h.Key) }
	for _, h := range m.holds.list {
		if moves(h) {
			child.holds.list = append(child.holds.list, h)
		}
	}
	m.holds.list = slices.DeleteFunc(slices.Clone(m.holds.list), moves)
	for _, l := range m.rollout.lagging {
		if l.home == m.dbs[0] && s.moves(l.key) {
			child.rollout.lagging = append(child.rollout.lagging, skippedStream{child.dbs[0], l.key})
			child.rollout.changes = slices.Clone(m.rollout.changes)
		}
	}
}

// moveNotes moves the notes of imports, which are routed by their names as keys are.
func (s *Split) moveNotes() {
	kept, given := importNotes(nil), slices.Clone(s.child.imports.notes)
	for _, n := range s.parent.imports.notes {
		if s.moves(n.name) {
			given = append(given, n)
		} else {
			kept = append(kept, n)
		}
	}
	slices.SortFunc(given, func(a, b importNote) int { return strings.Compare(a.name, b.name) })
	s.parent.imports.notes, s.child.imports.notes = kept, given
}
