package rdb

import (
	"bytes"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/stream"
)

// Flags of an entry in a node.
const (
	entryDeleted    = 1
	entrySameFields = 2 // as the node's first has: their names are left out
)

// appendEntries writes a stream's nodes and counters. A node is the id of its first entry and a listpack: how many entries it has and how
// many were deleted, the number and the names of the first one's fields, 0, then the entries with their ids less that of the first.
func appendEntries(dst []byte, s *stream.Stream, kind byte) []byte {
	from := len(dst)
	dst = appendLength(dst, uint64(s.Nodes()))
	packNodes(s, func(master stream.ID, node []byte) bool {
		dst = appendID(append(dst, idBytes), master)
		dst = pages.Append(appendLength(pages.Room(dst, len(node)+numbersBehind), uint64(len(node))), node)
		return !tooLong(dst, from)
	})
	return appendCounters(dst, s, kind)
}

// packNodes calls visit with the first id and the listpack of each node, until it returns false.
func packNodes(s *stream.Stream, visit func(master stream.ID, node []byte) bool) {
	var node []byte
	var fields, names [][]byte
	s.EachNode(func(first, last stream.ID, entries int64) bool {
		p, master := newPacker(node[:0]), stream.ID{}
		for c := s.Scan(first, last); c.Next(); {
			fields = c.Fields(fields[:0])
			if p.elements == 0 {
				master = c.ID()
				names = p.begin(entries, fields, names[:0])
			}
			p.entry(master, c.ID(), fields, names)
		}
		node = p.finish()
		return visit(master, node)
	})
}

func appendCounters(dst []byte, s *stream.Stream, kind byte) []byte {
	dst = appendPair(appendLength(dst, uint64(s.Len())), s.LastID())
	if kind < typeStream70 {
		return dst
	}
	dst = appendPair(appendPair(dst, s.FirstID()), s.MaxDeletedID())
	return appendLength(dst, uint64(s.EntriesAdded()))
}

// begin writes what is in front of a node's entries and returns the names of the first one's fields, in room.
func (p *packer) begin(entries int64, fields, room [][]byte) [][]byte {
	p.number(entries)
	p.number(0)
	p.number(int64(len(fields) / 2))
	for i := 0; i < len(fields); i += 2 {
		p.text(fields[i])
		room = append(room, bytes.Clone(fields[i]))
	}
	p.number(0)
	return room
}

func (p *packer) entry(master, id stream.ID, fields, names [][]byte) {
	from := p.elements
	same := len(fields) == 2*len(names)
	for i := 0; same && i < len(names); i++ {
		same = bytes.Equal(fields[2*i], names[i])
	}
	if same {
		p.number(entrySameFields)
	} else {
		p.number(0)
	}
	p.number(int64(id.MS - master.MS))
	p.number(int64(id.Seq - master.Seq))
	if !same {
		p.number(int64(len(fields) / 2))
	}
	for i := 0; i < len(fields); i += 2 {
		if !same {
			p.text(fields[i])
		}
		p.text(fields[i+1])
	}
	p.number(int64(p.elements - from))
}

// entries reads what appendEntries writes, and what releases before 7.0 did.
func (r *reader) entries(kind byte) *stream.Stream {
	s := stream.New()
	for n := r.count(1 + idBytes + 1); n > 0 && !r.bad; n-- {
		master := r.text()
		if len(master) != idBytes {
			r.fail()
		}
		if !r.readNode(s, idOf(master), r.text()) {
			r.fail()
		}
	}
	live, last := r.number(), r.pair()
	added, deleted := live, stream.ID{}
	if kind >= typeStream70 {
		r.pair() // the first entry's id
		deleted = r.pair()
		added = int64(r.length()) // any number: it can be set so high that it overflows, as in Redis
	}
	if live != s.Len() || last.Less(s.LastEntryID()) {
		r.fail()
	}
	if added >= 0 {
		added = max(added, live)
	}
	s.SetID(last, deleted, added)
	return s
}

// readNode appends the entries of a node to s. Deleted ones are put there too and then deleted: they fill the node.
func (r *reader) readNode(s *stream.Stream, master stream.ID, packed []byte) bool {
	u := r.unpack(packed)
	live, deleted := u.number(), u.number()
	names := make([][]byte, 0, 8)
	for n := u.number(); n > 0 && !u.bad; n-- {
		names = append(names, u.text())
	}
	u.number()
	lim := stream.Limits{NodeMaxEntries: 1} // the first one begins a node here too
	var fields [][]byte
	var gone []stream.ID
	drop := func() {
		for _, id := range gone {
			s.Delete(id)
		}
		gone = gone[:0]
	}
	for len(u.b) > 0 {
		flags := u.number()
		id := stream.ID{MS: master.MS + uint64(u.number()), Seq: master.Seq + uint64(u.number())}
		fields = fields[:0]
		if flags&entrySameFields != 0 {
			for _, name := range names {
				fields = append(fields, name, u.text())
			}
		} else {
			for n := u.number(); n > 0 && !u.bad; n-- {
				fields = append(fields, u.text(), u.text())
			}
		}
		u.number() // of the elements before
		if u.bad {
			break
		}
		if !s.LastID().Less(id) { // XSETID went back to below what was deleted
			drop()
			s.SetID(s.LastEntryID(), stream.ID{}, 0)
		}
		if len(fields) == 0 || s.Append(id, fields, lim) != nil {
			return false
		}
		lim = stream.Limits{}
		if flags&entryDeleted != 0 {
			gone = append(gone, id)
			deleted--
		} else {
			live--
		}
	}
	drop()
	r.short = r.short || u.short
	return !u.bad && live == 0 && deleted == 0
}

// appendProducers writes the idempotent producers.
func appendProducers(dst []byte, x *stream.Idempotency) []byte {
	seconds, most := x.Config()
	dst = appendLength(appendLength(dst, uint64(seconds)), uint64(most))
	dst = appendLength(dst, uint64(x.Producers()))
	x.Each(func(pid []byte, iids []stream.Recorded) {
		dst = appendLength(appendText(dst, pid), uint64(len(iids)))
		for _, r := range iids {
			dst = appendPair(appendText(dst, []byte(r.IID)), r.ID)
		}
	})
	return appendLength(appendLength(dst, uint64(x.Added())), uint64(x.Duplicates()))
}

func (r *reader) producers(x *stream.Idempotency) {
	seconds, most := r.number(), r.number()
	if seconds < 1 || seconds > stream.MaxIdmpSeconds || most < 1 || most > stream.MaxIdmpSize {
		r.fail()
		return
	}
	x.SetConfig(seconds, most)
	for n := r.count(2); n > 0 && !r.bad; n-- {
		pid := r.text()
		for iids := r.count(3); iids > 0 && !r.bad; iids-- {
			iid, id := r.text(), r.pair()
			if _, known := x.Lookup(pid, iid); known {
				r.fail()
				return
			}
			x.Record(pid, iid, id)
		}
	}
	added, duplicates := r.number(), r.number()
	x.SetTotals(added, duplicates)
}
