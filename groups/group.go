package groups

import (
	"slices"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Group is one consumer group. See the package comment for how long a pointer to it is valid.
type Group struct {
	name  []byte // never changes; shared by copies
	home  *Set   // the set this copy belongs to
	epoch uint64 // the home's epoch in which this copy was made

	last        stream.ID // last-delivered-id
	entriesRead int64     // -1 unknown

	// names finds a consumer's number; table and pages hold the consumers by number, nil where a
	// number is vacant. Number 0 is nobody. Invariant: a vacant number owns no pending entry, so
	// that it may be given again.
	names  btrees.Map[string, uint32]
	table  []*Consumer
	pages  []*consumerPage
	vacant *vacancy

	pending int64 // all pending entries, NACKed ones included

	// tail is the segment that holds the highest ids and takes appends; nil before the first one. It is in no tree.
	tail *segment
	// sealed holds the segments before the tail by their first id; nil while there never was one.
	sealed *btrees.Tree[sealedSegment]
	// age orders the sealed segments that have an entry of a kind by segment.oldest; nil while there never was one.
	age [kinds]*btrees.Tree[agedSegment]
	// recent is the sealed segment of the last change, a shortcut for changes in id order.
	recent *segment
	// hint is the slot at which the next change is expected, in whatever segment it is.
	hint int

	// dataSince: see DataSince. It is no part of the state: a group that was read from a snapshot has 0.
	dataSince int64

	// oldestSeenMS is a lower bound for the SeenMS of all consumers if it is positive. It is no part
	// of the state either.
	oldestSeenMS int64

	verifiedTo stream.ID // see VerifiedTo

	// zone holds the NACKed entries by the position at which they were given back; nil while there never was one.
	zone     *btrees.Map[uint64, stream.ID]
	nextZone uint64 // the position given next, minus 1

	// version counts the changes to the layout: a cursor that finds another one seeks its place again.
	version uint64

	sizeBytes int64

	// ext is what the group has beyond those of Redis; nil in most groups.
	ext *extension
}

// sealedSegment is an item of Group.sealed. Invariant: first is at most the first id of the segment, and above the last
// id of the segment before.
type sealedSegment struct {
	first stream.ID
	seg   *segment
}

// agedSegment is an item of Group.age.
type agedSegment struct {
	oldest int64
	first  stream.ID
}

func sealedLess(a, b sealedSegment) bool { return a.first.Less(b.first) }

func agedLess(a, b agedSegment) bool {
	return a.oldest < b.oldest || a.oldest == b.oldest && a.first.Less(b.first)
}

// Name returns the name; the caller must not change it.
func (g *Group) Name() []byte { return g.name }

// LastID returns the last-delivered-id.
func (g *Group) LastID() stream.ID { return g.last }

// SetLastID moves the last-delivered-id, also backwards. All entries above id become unread.
func (g *Group) SetLastID(id stream.ID) {
	g.moveLast(id)
	if f := g.flowing(); f != nil {
		f.Rewind(id)
		g.restarted(f)
	}
}

func (g *Group) moveLast(id stream.ID) {
	g.mustOwn()
	g.home.moved(g.last, id)
	g.last = id
	if g.ext != nil {
		g.forgetPassed()
	}
}

// EntriesRead returns the read counter, -1 when unknown.
func (g *Group) EntriesRead() int64 { return g.entriesRead }

// SetEntriesRead sets the read counter, -1 for unknown.
func (g *Group) SetEntriesRead(n int64) {
	g.mustOwn()
	g.entriesRead = n
}

// DataSince returns a time before which no pending entry was delivered that has data in the stream, as far as SetDataSince told.
func (g *Group) DataSince() int64 { return g.dataSince }

// SetDataSince notes what a walk found: sinceMS is the smallest delivery time of a pending entry with data, math.MaxInt64 if none has
// any. What is delivered or given back later lowers it; ids that may come again are the caller's to tell, with Set.Revive.
func (g *Group) SetDataSince(sinceMS int64) {
	g.mustOwn()
	g.dataSince = sinceMS
}

// mustOwn is called before each change. Most sets have no index, so it is small enough to be
// inlined.
func (g *Group) mustOwn() {
	if x := g.home; g.epoch != x.epoch || x.frozen || x.index != nil {
		g.begin()
	}
}

// begin stops a change through a pointer that outlived a Freeze or Clone, for it would change the
// image, and tells the index of others.
func (g *Group) begin() {
	if g.epoch != g.home.epoch || g.home.frozen {
		panic("groups: change through a stale or frozen group")
	}
	if g.home.index.touched != g {
		g.home.index.touch(g.home.present(g)) // the caller may have kept g during an append
	}
}

// charge accounts for memory taken (or given back, if negative).
func (g *Group) charge(sizeBytes int64) {
	g.sizeBytes += sizeBytes
	g.home.sizeBytes += sizeBytes
}

// copyFor returns the copy of a shared group that x may change. Segments and trees stay shared and are copied on their
// own first change; so are the consumers in pages.
func (g *Group) copyFor(x *Set) *Group {
	c := *g
	c.home, c.epoch = x, x.epoch
	c.names = *btrees.CopyMap(&c.names) // CopyMap writes to its argument, and an image may read g
	c.table = make([]*Consumer, len(g.table))
	slab := make([]Consumer, min(g.NumConsumers(), tableConsumers-1))
	for number, consumer := range g.table {
		if consumer != nil {
			slab[0] = *consumer
			c.table[number], slab = &slab[0], slab[1:]
		}
	}
	c.pages = slices.Clone(g.pages)
	if g.sealed != nil {
		c.sealed = btrees.Copy(g.sealed)
	}
	for k, age := range g.age {
		if age != nil {
			c.age[k] = btrees.Copy(age)
		}
	}
	if g.ext != nil {
		c.ext = g.ext.copy()
	}
	if g.zone != nil {
		c.zone = btrees.CopyMap(g.zone)
	}
	c.version++
	return &c
}
