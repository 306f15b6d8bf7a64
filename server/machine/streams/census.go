package streams

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Each machine counts the entries that lack a field which an option or a total names. It counts
// them as they arrive, because DELETEACKED deletes filtered entries at once. The counts are not
// part of the state. They begin with the newest entries that the stream has.

const (
	// recentEntries is how many entries in a row must lack a field for a warning.
	recentEntries = 100
	// sampleBytes bounds the size of the existing entries that a new count examines.
	sampleBytes = 64 << 10
	// maxCensuses bounds the streams of a machine that have counts, maxCounted the fields of each
	// stream, and maxCensusKey the bytes of its key.
	maxCensuses  = 4096
	maxCounted   = 32
	maxCensusKey = 1024
	// censusIdleMS is the time without new entries after which a stream's counts may be evicted for
	// another stream.
	censusIdleMS = 60_000
)

// fieldCount counts the entries of a stream for one path.
type fieldCount struct {
	path    field.Path
	wider   field.Path // a path that matches more than path does; empty if there is none
	seen    int64
	lacking int64
	inARow  int64 // newest entries that all lack the field
	hidden  int64 // lacking entries in which `wider` finds a value
}

// add counts an entry, and reports whether it has the field.
func (n *fieldCount) add(memo *field.Memo, e field.Entry, room *field.Room) (has bool) {
	n.seen++
	if _, has = memo.Of(n.path, e, room); has {
		return true
	}
	n.lacking++
	if n.wider.Text != "" {
		if _, found := memo.Of(n.wider, e, room); found {
			n.hidden++
		}
	}
	return false
}

// allLack reports whether all recent entries lack the field.
func (n *fieldCount) allLack() bool { return n.seen > 0 && n.inARow >= min(n.seen, recentEntries) }

// sample begins the count for a path.
func sample(s *stream.Stream, p field.Path, room *field.Room) fieldCount {
	n := fieldCount{path: p}
	if wider, ok := p.Widened(); ok {
		n.wider = wider
	}
	machine.ReadIfPossible.Read(s, func() {
		c := s.ScanReverse(stream.MinID, stream.MaxID)
		for left := sampleBytes; left > 0 && n.seen < recentEntries && c.Next(); left -= c.PackedBytes() {
			if !n.add(nil, &c, room) && n.lacking == n.seen {
				n.inARow++
			}
		}
	})
	return n
}

// census has the counts of one stream.
type census struct {
	counts []fieldCount
	// added and last are the stream's entries-added and last id at the newest count. If they do not
	// match the stream, another stream has taken the key.
	added  int64
	last   stream.ID
	usedMS int64
}

func (c *census) find(p field.Path) *fieldCount {
	if i := slices.IndexFunc(c.counts, func(n fieldCount) bool { return n.path.Equal(p) }); i >= 0 {
		return &c.counts[i]
	}
	return nil
}

// follow updates c to count the fields that the options and totals of o name now.
func (c *census) follow(o *machine.Object, room *field.Room) {
	before := census{counts: c.counts}
	c.counts = nil
	add := func(_ string, p field.Path) {
		switch n := before.find(p); {
		case len(c.counts) == maxCounted || c.find(p) != nil:
		case n != nil:
			c.counts = append(c.counts, *n)
		default:
			c.counts = append(c.counts, sample(o.Stream, p, room))
		}
	}
	eachStreamPath(o, add)
	o.Groups.Ascend(func(g *groups.Group) bool {
		eachGroupPath(g, add)
		return len(c.counts) < maxCounted
	})
	o.Surveyed, o.NamesNoField = true, len(c.counts) == 0
}

// eachStreamPath visits the fields that the options and the totals of o name.
func eachStreamPath(o *machine.Object, visit func(about string, p field.Path)) {
	if r := o.Rules; r != nil {
		eachPath(visit, "DELAYFIELD", r.DelayPath)
		eachPath(visit, "TTLFIELD", r.TTLPath)
		eachPath(visit, "UNIQUEFIELD", r.UniquePath)
	}
	for _, t := range o.Stream.Totals() {
		eachPath(visit, "total "+t.Name, t.Paths()...)
	}
}

// eachGroupPath visits the fields that the options of g name.
func eachGroupPath(g *groups.Group, visit func(about string, p field.Path)) {
	if r := g.Rules(); r != nil {
		eachPath(visit, "KEYFIELD", r.KeyPath)
		eachPath(visit, "FILTER", r.Filter.Paths()...)
	}
}

func eachPath(visit func(about string, p field.Path), about string, paths ...field.Path) {
	paths = paths[:min(len(paths), maxCounted)]
	for i, p := range paths {
		if p.Text != "" && !slices.ContainsFunc(paths[:i], p.Equal) {
			visit(about, p)
		}
	}
}

// invalidateCensus is called when the set of fields to count for o may have changed.
func invalidateCensus(o *machine.Object) { o.Surveyed, o.NamesNoField = false, false }

// streamName names a stream of a machine.
type streamName struct {
	db  int
	key string
}

// censusTable has the counts of a machine.
type censusTable struct {
	streams map[streamName]*census
	fields  field.List
	room    field.Room
}

// hasRoom reports whether b can take another stream. If b is full, it tries to evict one stream
// chosen at random.
func (b *censusTable) hasRoom(key string, nowMS int64) bool {
	if len(b.streams) == maxCensuses {
		for name, c := range b.streams {
			if c.usedMS+censusIdleMS < nowMS {
				delete(b.streams, name)
			}
			break
		}
	}
	return len(b.streams) < maxCensuses && len(key) <= maxCensusKey
}

// censusOf returns the counts of o. It has none if o names no field, or if the book is full.
func censusOf(m *machine.Machine, db int, o *machine.Object) census {
	b, name := &scratchOf(m).censuses, streamName{db, o.Key()}
	c := b.streams[name]
	saveCensus(m, db, o, c)
	switch {
	case c != nil && c.added == o.Stream.EntriesAdded() && c.last == o.Stream.LastID():
		if !o.Surveyed {
			c.follow(o, &b.room)
		}
		return *c
	case o.NamesNoField || c == nil && !b.hasRoom(name.key, m.LastMS()):
		return census{}
	}
	begun := census{added: o.Stream.EntriesAdded(), last: o.Stream.LastID(), usedMS: m.LastMS()}
	begun.follow(o, &b.room)
	if !o.NamesNoField {
		if b.streams == nil {
			b.streams = map[streamName]*census{}
		}
		kept := begun
		b.streams[streamName{db, strings.Clone(name.key)}] = &kept // the key may be part of a packed stream
	}
	return begun
}

// countFields counts the entry that was just appended to o.
func countFields(m *machine.Machine, db int, o *machine.Object, fields [][]byte) {
	if o.Rules == nil && !o.Groups.Flows() && o.Stream.Totals() == nil {
		o.NamesNoField = true
		return
	}
	b := &scratchOf(m).censuses
	c := b.streams[streamName{db, o.Key()}]
	saveCensus(m, db, o, c)
	if c == nil || c.added+1 != o.Stream.EntriesAdded() || !c.last.Less(o.Stream.LastID()) {
		delete(b.streams, streamName{db, o.Key()})
		censusOf(m, db, o)
		return
	}
	b.fields, c.added, c.last, c.usedMS = fields, c.added+1, o.Stream.LastID(), m.LastMS()
	memo := memoOf(m, o)
	for i := range c.counts {
		n := &c.counts[i]
		n.inARow++
		if n.add(memo, &b.fields, &b.room) {
			n.inARow = 0
		}
	}
	m.Spend(memo.TakeSteps())
	b.fields = nil
	if !o.Surveyed {
		c.follow(o, &b.room)
	}
}

// eachCount visits the counts for the fields that the stream or group of op names.
func eachCount(m *machine.Machine, op *machine.Op, o *machine.Object, visit func(about string, n *fieldCount)) {
	count := func(about string, p field.Path) {
		c := censusOf(m, op.DB, o)
		n := c.find(p)
		if n == nil {
			sampled := sample(o.Stream, p, new(field.Room))
			n = &sampled
		}
		visit(about, n)
	}
	if op.Group == nil {
		eachStreamPath(o, count)
	} else if g := o.Groups.Get(op.Group); g != nil {
		eachGroupPath(g, count)
	}
}

// withoutField returns the highest count of entries that lacked a field, among the fields that op's
// stream or group names.
func withoutField(m *machine.Machine, op *machine.Op, o *machine.Object) (highest int64) {
	eachCount(m, op, o, func(_ string, n *fieldCount) { highest = max(highest, n.lacking) })
	return highest
}
