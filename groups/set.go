package groups

import (
	"sync/atomic"
	"unsafe"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Set holds the groups of one stream by name, in bytewise order. The zero value is an empty set. A Set must not be copied
// by value: its groups point back to it.
type Set struct {
	_ [0]atomic.Uint64 // aligns epoch on 32-bit systems

	// epoch is what own groups and segments are marked with. Freeze and Clone raise it, and then nothing is owned until
	// it is copied.
	epoch  uint64
	frozen bool

	groups btrees.Map[string, *Group]

	// lowest is the smallest LastID of all groups and atLowest how many groups are there; valid while atLowest > 0.
	lowest   stream.ID
	atLowest int

	// Marks are for whoever removes entries; see there.
	Marks Marks
	// keeping is nil for the zero value. Images share it, so it is replaced and never changed.
	keeping *Keeping

	sizeBytes int64

	// spare keeps a few emptied segments for the next ones that are needed; none of them is part of any group.
	spare []*segment

	// askedFrom says when groups were asked that have noted nothing, and whose consumers have not been
	// seen since it was set; see AskedMS. noted tells that a group may have noted when it was asked, or
	// is idle.
	askedFrom int64
	noted     bool

	retrying int32 // groups with RETRY

	leftovers leftovers

	freed    bool  // see TakeFreed
	tried    bool  // AppendUnheard may find a consumer
	verifies bool  // a group may have a VerifiedTo
	flows    int32 // groups with a flow

	filtering *btrees.Tree[string] // names of the groups with a filter; nil: none
	passes    passes

	index    *index // nil: there are few groups, or nobody has asked
	ruled    int32  // groups with rules
	watching int32  // groups with CONSUMERTTL or SINGLE
	stuck    int64  // stuck entries of all groups

	tallied [tallies]int64 // entries that each tally has counted

	found []*Group    // scratch of Update and updateSome
	walk  walkBuffers // scratch of the walks by time, absent while one uses it
}

// New returns an empty set.
func New() *Set { return &Set{} }

// maxSpare bounds the emptied segments a set keeps, 4 KiB each at most.
const maxSpare = 2

// groupOverheadBytes estimates a group without name, consumers and pending entries.
const groupOverheadBytes = 320

// text views a name as a string for a lookup; it must not outlive the call.
func text(name []byte) string { return unsafe.String(unsafe.SliceData(name), len(name)) }

// Len returns the number of groups.
func (x *Set) Len() int { return btrees.MapOf(&x.groups).Len() }

// Get returns the group of that name, or nil. The pointer may be used for changes until the next Freeze or Clone. On a
// frozen image the group is for reading only.
func (x *Set) Get(name []byte) *Group {
	g, ok := btrees.MapOf(&x.groups).Get(text(name))
	if !ok {
		return nil
	}
	return x.present(x.owned(g))
}

// owned returns g, or the copy that replaces it if g is shared with an image or a clone.
func (x *Set) owned(g *Group) *Group {
	if g.epoch == x.epoch && g.home == x || x.frozen {
		return g
	}
	g = g.copyFor(x)
	btrees.MapOf(&x.groups).Set(text(g.name), g)
	return g
}

// Create adds a group; the caller has checked that the name is free. entriesRead is -1 when unknown.
func (x *Set) Create(name []byte, last stream.ID, entriesRead int64) *Group {
	g := &Group{name: append([]byte{}, name...), home: x, epoch: x.epoch, last: last, entriesRead: entriesRead}
	g.charge(groupOverheadBytes + int64(len(name)))
	if _, replaced := btrees.MapOf(&x.groups).Set(text(g.name), g); replaced {
		panic("groups: a group was created twice")
	}
	switch {
	case btrees.MapOf(&x.groups).Len() == 1:
		x.lowest, x.atLowest = last, 1
	case x.atLowest > 0:
		x.arrived(last)
	}
	if x.index != nil {
		x.index.add(g)
	}
	return g
}

// Destroy removes a group with its consumers and pending entries, and tells whether it existed.
func (x *Set) Destroy(name []byte) bool {
	g, ok := btrees.MapOf(&x.groups).Delete(text(name))
	if !ok {
		return false
	}
	if g = x.present(g); x.index != nil {
		x.index.remove(g)
	}
	x.countRules(g.Rules(), -1)
	x.noteFilter(g, false)
	x.stuck -= g.NumStuck()
	if g.flowing() != nil {
		x.flows--
	}
	x.sizeBytes -= g.sizeBytes
	if x.atLowest > 0 && g.last == x.lowest {
		x.atLowest--
	}
	return true
}

// Ascend calls visit for each group in bytewise order of the names until it returns false. The groups are for reading
// only, and the set must not change during the walk.
func (x *Set) Ascend(visit func(*Group) bool) {
	btrees.MapOf(&x.groups).Scan(func(_ string, g *Group) bool { return visit(x.present(g)) })
}

// From returns the first group whose name is name or behind it, nil if there is none. It is for
// reading only.
func (x *Set) From(name string) (g *Group) {
	btrees.MapOf(&x.groups).Ascend(name, func(_ string, first *Group) bool {
		g = x.present(first)
		return false
	})
	return g
}

// Referenced reports whether a group has a LastID below id, or has id pending.
func (x *Set) Referenced(id stream.ID) bool {
	if btrees.MapOf(&x.groups).Len() == 0 {
		return false
	}
	return x.lowestLast().Less(id) || x.Pending(id)
}

// Pending tells whether a group has id pending.
func (x *Set) Pending(id stream.ID) (pending bool) {
	if ix := x.indexed(); ix != nil {
		return ix.isPending(x, id)
	}
	x.scan(func(_ string, g *Group) bool {
		pending = g.holds(id)
		return !pending
	})
	return pending
}

// UnreadFrom returns the lowest id that some group has not read yet, whether or not there is such an entry: Referenced is true from there on.
// It is 0-0 if there is none.
func (x *Set) UnreadFrom() stream.ID {
	if btrees.MapOf(&x.groups).Len() == 0 {
		return stream.ID{}
	}
	from, _ := x.lowestLast().Next()
	return from
}

// Drop removes id from the PEL of every group.
func (x *Set) Drop(id stream.ID) { x.UpdateHolding(id, func(g *Group) { g.Ack(id) }) }

// UpdateNeeding calls change, in the order of their names, for the groups that need the entry id.
func (x *Set) UpdateNeeding(id stream.ID, change func(*Group)) {
	if x.Referenced(id) {
		x.updateSome(func(g *Group) bool { return g.Needs(id) }, change)
	}
}

// updateSome calls change for each group for which wanted returns true.
func (x *Set) updateSome(wanted func(*Group) bool, change func(*Group)) {
	found := x.found[:0]
	x.scan(func(_ string, g *Group) bool {
		if wanted(g) {
			found = append(found, g)
		}
		return true
	})
	for _, g := range found {
		change(x.owned(g))
	}
	clear(found)
	x.found = found[:0]
}

// Update calls visit for each group, in no order. visit may change it.
func (x *Set) Update(visit func(*Group)) {
	shared := x.found[:0] // with an image or a clone
	x.scan(func(_ string, g *Group) bool {
		if g.epoch == x.epoch && g.home == x {
			visit(g)
		} else {
			shared = append(shared, g)
		}
		return true
	})
	for _, g := range shared {
		visit(x.owned(g))
	}
	clear(shared)
	x.found = shared[:0]
}

// Revive makes the groups forget which pending entries have no data: the stream may get entries of
// the same ids again.
func (x *Set) Revive() { x.Update(func(g *Group) { g.dataSince, g.verifiedTo = 0, stream.ID{} }) }

// lowestLast returns the smallest LastID of all groups; there is at least one.
func (x *Set) lowestLast() stream.ID {
	if x.atLowest == 0 {
		if x.indexed() != nil {
			return x.ReadTo(false)
		}
		x.lowest = stream.MaxID
		x.scan(func(_ string, g *Group) bool {
			x.arrived(g.last)
			return true
		})
	}
	return x.lowest
}

// arrived accounts for a group that came to stand at id.
func (x *Set) arrived(id stream.ID) {
	switch id.Compare(x.lowest) {
	case -1:
		x.lowest, x.atLowest = id, 1
	case 0:
		x.atLowest++
	}
}

// moved accounts for a group whose LastID went from one id to another.
func (x *Set) moved(from, to stream.ID) {
	if x.atLowest == 0 || from == to {
		return
	}
	left := from == x.lowest
	x.arrived(to)
	if left && from == x.lowest {
		x.atLowest--
	}
}

// SizeBytes estimates the memory of the set.
func (x *Set) SizeBytes() int64 {
	if n := btrees.MapOf(&x.groups).Len(); n > FewGroups {
		return x.sizeBytes + indexBytes*int64(n)
	}
	return x.sizeBytes
}

// Freeze returns an image that never changes, in constant time. Another goroutine may read it while x goes on: all that
// only reads, but for OldestSince, FirstRetry and the walks by time, which tidy up summaries. Pointers obtained from x before must be got again.
func (x *Set) Freeze() *Set {
	image := x.share()
	image.frozen = true
	return image
}

// Clone returns an independent set of the same content, in constant time. Pointers obtained from x before must be got
// again.
func (x *Set) Clone() *Set { return x.share() }

// share raises the epoch, so that both sets copy what they change.
func (x *Set) share() *Set {
	atomic.AddUint64(&x.epoch, 1) // see Group.paged
	c := &Set{
		groups: *btrees.CopyMap(&x.groups), epoch: x.epoch, lowest: x.lowest, atLowest: x.atLowest, sizeBytes: x.sizeBytes, Marks: x.Marks,
		ruled: x.ruled, watching: x.watching, flows: x.flows, stuck: x.stuck, askedFrom: x.askedFrom, noted: x.noted,
	}
	c.tallied, c.passes, c.verifies, c.leftovers = x.tallied, x.passes, x.verifies, x.leftovers
	c.keeping = x.keeping
	c.tried = x.tried
	c.retrying = x.retrying
	if x.filtering != nil {
		c.filtering = btrees.Copy(x.filtering)
	}
	return c
}
