package rdb

import (
	"sort"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// largeStream reads a stream in parts. The first parts each contain some of its nodes. The next
// parts each contain some pending entries of its groups. The last part has the final counters. Each
// part carries the last id and the counters of the stream up to and including that part, but its
// entry count covers only its own nodes.
type largeStream struct {
	file  *File
	kind  byte
	nodes uint64 // number of nodes that are not read yet

	length      uint64 // entries in the nodes read so far; in the end, in the whole stream
	first, last stream.ID
	deleted     stream.ID // highest deleted id
	added       int64

	groups    uint64 // number of groups that are not read yet
	group     groupInFile
	consumers uint64 // unread consumers of group; from typeStream88 on, plus one for NACKed entries
	consumer  *consumerInFile
	pending   uint64 // number of consumer's pending ids that are not read yet

	progress []groupProgress // progress of all groups read so far
}

// groupProgress says how far a group has read.
type groupProgress struct {
	name []byte
	last stream.ID
	read int64
}

type groupInFile struct {
	groupProgress
	entries []pending // sorted by id; claim sets `given` in each
	at      int       // index after the entry that claim returned last
	left    int       // number of entries that claim has not returned yet
}

// consumerInFile is a consumer. If nobody is true, it stands for the list of NACKed entries, which
// have no owner.
type consumerInFile struct {
	nobody           bool
	name             []byte
	seenMS, activeMS int64
}

func (f *File) streamParts(kind byte) func() (more bool) { return f.largeStream(kind).next }

func (f *File) largeStream(kind byte) *largeStream {
	x := &largeStream{file: f, kind: kind, nodes: f.in.length()}
	if x.nodes == 0 {
		x.numbers()
	}
	return x
}

var (
	nodeFields, _     = compileOne("tt")
	producerFields, _ = compileOne(layoutOfProducers)
)

// next makes the next part and reports whether another one follows.
func (x *largeStream) next() (more bool) {
	if x.nodes > 0 {
		x.nodesPart()
		if x.nodes == 0 {
			x.numbers()
		}
		return true
	}
	s, g := stream.New(), groups.New()
	if more = x.takeGroups(g); !more {
		x.finishGroups(g)
	}
	if !more && x.kind >= typeStream86 {
		x.file.in.keep(noLimit)
		x.file.in.passFields(producerFields)
		r := reader{b: x.file.in.kept()}
		r.producers(s.Idmp())
		if r.bad {
			x.file.in.fail()
		}
	}
	s.SetID(x.last, x.deleted, x.added)
	x.file.part.Payload = AppendStream(nil, s, g, x.kind < typeStream86)
	return more
}

// nodesPart makes a part of the next nodes.
func (x *largeStream) nodesPart() {
	in := &x.file.in
	n := x.file.keepElements(&x.nodes, nodeFields)
	value := in.counted([]byte{typeStream72}, n)
	if in.err != nil {
		return
	}
	length := x.count(value[1:])
	value = appendPair(appendLength(value, length), x.last)
	value = appendPair(appendPair(value, x.first), stream.ID{})
	value = appendLength(value, x.length)
	x.file.payload(appendLength(value, 0)) // the part has 0 groups
}

// count counts the entries of nodes, and notes the first and the last id.
func (x *largeStream) count(nodes []byte) (length uint64) {
	r := reader{b: nodes, noShort: x.file.WithoutShortLengths}
	for n := r.length(); n > 0 && !r.bad; n-- {
		id, node := idOf(r.text()), r
		length += r.entriesOfNode()
		if x.first.IsZero() || n == 1 {
			s := stream.New()
			if !r.readNode(s, id, node.text()) {
				r.fail()
			}
			if x.first.IsZero() {
				x.first = s.FirstID()
			}
			x.last = s.LastID()
		}
	}
	if r.bad {
		x.file.in.fail()
	}
	x.length += length
	return length
}

// numbers reads the counters between the nodes and the groups.
func (x *largeStream) numbers() {
	in := &x.file.in
	in.length() // Redis before 5.0.0 could miscount this length
	x.last, x.added = in.pair(), int64(x.length)
	if x.kind >= typeStream70 {
		in.pair() // the first entry's id
		x.deleted = in.pair()
		x.added = int64(in.length())
	}
	x.groups = in.length()
}

func (in *input) pair() stream.ID {
	ms := in.length()
	return stream.ID{MS: ms, Seq: in.length()}
}

// pendingBytes is about the size of a pending entry in a payload.
const pendingBytes = idBytes + 8 + 2 + idBytes

// takeGroups adds the next groups, consumers and pending entries to set, as many as a part has room
// for. It reports whether more follow.
func (x *largeStream) takeGroups(set *groups.Set) (more bool) {
	in := &x.file.in
	var g *groups.Group
	var c *groups.Consumer
	for size := 0; size < x.file.portion && in.err == nil; size += pendingBytes {
		switch {
		case x.pending > 0:
			if g == nil {
				g = set.Create(x.group.name, stream.ID{}, 0)
			}
			if c == nil {
				c = x.consumer.addTo(g)
			}
			x.pending--
			if p := x.claim(); p != nil && c != nil {
				g.Put(p.id, c, p.sinceMS, p.count)
			} else if p != nil {
				g.Nack(p.id, p.count)
			}
		case x.consumers > 0:
			if g == nil {
				g = set.Create(x.group.name, stream.ID{}, 0)
			}
			x.consumers--
			x.readConsumer()
			c = x.consumer.addTo(g)
			size += len(x.consumer.name)
		case x.group.left > 0:
			in.fail() // these pending entries belong to no consumer
		case x.groups > 0:
			x.groups--
			x.readGroup()
			if set.Get(x.group.name) != nil {
				in.fail()
				break
			}
			g = set.Create(x.group.name, stream.ID{}, 0)
			size += len(x.group.name)
		default:
			return false
		}
	}
	return true
}

// finishGroups puts the read positions of the groups into the last part. In earlier parts the
// groups appear to have read nothing. So no entry counts as acknowledged before all pending entries
// have arrived.
func (x *largeStream) finishGroups(set *groups.Set) {
	for _, p := range x.progress {
		g := set.Get(p.name)
		if g == nil {
			g = set.Create(p.name, p.last, p.read)
		}
		g.SetLastID(p.last)
		g.SetEntriesRead(p.read)
	}
}

func (x *largeStream) readGroup() {
	in := &x.file.in
	g := groupInFile{groupProgress: groupProgress{name: in.text(nil), last: in.pair()}}
	if x.kind >= typeStream70 {
		g.read = int64(in.length())
		if x.added >= 0 {
			g.read = min(g.read, x.added)
		}
	} else {
		g.read = x.estimate(g.last)
	}
	for n := in.length(); n > 0 && in.err == nil; n-- {
		p := pending{id: idOf(in.take(idBytes)), sinceMS: in.ms(), count: int64(in.length())}
		if p.count < 0 || len(g.entries) > 0 && !g.entries[len(g.entries)-1].id.Less(p.id) {
			in.fail()
		}
		g.entries = append(g.entries, p)
	}
	g.left = len(g.entries)
	x.group, x.consumers = g, in.length()
	x.progress = append(x.progress, g.groupProgress)
	if x.kind >= typeStream88 {
		x.consumers++
	}
}

// estimate returns how many entries were added up to id, or -1 if that is unknown. It is for old
// files, which do not store the number.
func (x *largeStream) estimate(id stream.ID) int64 {
	switch {
	case id == x.last || x.length == 0 && x.last.Less(id):
		return x.added
	case id.Less(x.first):
		return 0
	case id == x.first:
		return 1
	}
	return -1
}

func (x *largeStream) readConsumer() {
	in := &x.file.in
	c := &consumerInFile{nobody: x.kind >= typeStream88 && x.consumers == 0}
	if !c.nobody {
		c.name, c.seenMS = in.text(nil), in.ms()
		c.activeMS = c.seenMS
		if x.kind >= typeStream72 {
			c.activeMS = in.ms()
		}
	}
	x.consumer, x.pending = c, in.length()
}

// addTo adds the consumer to g, unless g has it already. It returns nil if c.nobody is true.
func (c *consumerInFile) addTo(g *groups.Group) *groups.Consumer {
	if c.nobody {
		return nil
	}
	if known := g.Consumer(c.name); known != nil {
		return known
	}
	added := g.AddConsumer(c.name, c.seenMS)
	added.ActiveMS = c.activeMS
	return added
}

// claim reads an id and returns the pending entry of the group with that id. Claiming an entry
// twice is a format error.
func (x *largeStream) claim() *pending {
	id, g := idOf(x.file.in.take(idBytes)), &x.group
	if g.at >= len(g.entries) || g.entries[g.at].id != id {
		g.at = sort.Search(len(g.entries), func(i int) bool { return !g.entries[i].id.Less(id) })
	}
	if g.at == len(g.entries) || g.entries[g.at].id != id || g.entries[g.at].given {
		x.file.in.fail()
		return nil
	}
	p := &g.entries[g.at]
	p.given = true
	g.at++
	g.left--
	return p
}
