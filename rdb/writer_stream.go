package rdb

import (
	"cmp"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// keeperName is the consumer that gets the pending entries without an owner, which Redis 7.2
// refuses.
const keeperName = "streamd-returned"

// Stream writes a stream with its groups, one node at a time. Neither changes.
func (w *Writer) Stream(k Key, s *stream.Stream, all *groups.Set) {
	err := s.EncodeRest(restWriter{w})
	if all.SizeBytes() < flushBytes {
		w.rest = all.Encode(w.rest)
	} else if err == nil {
		err = all.EncodeTo(restWriter{w})
	}
	w.err = cmp.Or(w.err, err)
	w.flushRest()

	w.key(k, typeStream72)
	w.put(appendLength(w.buf, uint64(s.Nodes())))
	packNodes(s, func(master stream.ID, node []byte) bool {
		w.put(appendLength(appendID(append(w.buf, idBytes), master), uint64(len(node))))
		w.raw(node)
		return w.err == nil
	})
	w.put(appendLength(appendCounters(w.buf, s, typeStream72), uint64(all.Len())))
	all.Ascend(func(g *groups.Group) bool {
		w.group(g, s.EntriesAdded())
		return w.err == nil
	})
}

// restWriter divides the rest of a stream among notes.
type restWriter struct{ w *Writer }

func (r restWriter) Write(p []byte) (int, error) {
	for piece := range slices.Chunk(p, flushBytes) {
		if len(r.w.rest) >= portionBytes {
			r.w.flushRest()
		}
		r.w.rest = append(r.w.rest, piece...)
	}
	return len(p), r.w.err
}

func (w *Writer) flushRest() {
	w.ownNote(noteStream, w.rest)
	w.rest = w.rest[:0]
}

func (w *Writer) group(g *groups.Group, added int64) {
	b := appendPair(appendText(w.buf, g.Name()), g.LastID())
	b = appendLength(b, uint64(max(min(g.EntriesRead(), added), -1)))
	w.put(appendLength(b, uint64(g.NumPending())))
	for c := g.Pendings(stream.MinID); c.Next(); {
		p := c.Pending()
		if p.Owner == nil {
			p.SinceMS = 0 // any XAUTOCLAIM takes it
		}
		w.put(appendLength(appendMS(appendID(w.buf, p.ID), max(p.SinceMS, 0)), uint64(p.Count)))
	}
	ownerless := numOwnerless(g)
	w.put(appendLength(w.buf, uint64(g.NumConsumers())+uint64(min(ownerless, 1))))
	g.Ascend(func(c *groups.Consumer) bool {
		w.consumer(c.Name(), c.SeenMS, c.ActiveMS, c.Pending())
		for p := g.PendingsOf(c, stream.MinID); p.Next(); {
			w.put(appendID(w.buf, p.Pending().ID))
		}
		return w.err == nil
	})
	if ownerless == 0 {
		return
	}
	name := []byte(keeperName)
	for g.Consumer(name) != nil {
		name = append(name, '+')
	}
	w.consumer(name, 0, -1, ownerless)
	for c := g.Pendings(stream.MinID); c.Next(); {
		if p := c.Pending(); p.Owner == nil {
			w.put(appendID(w.buf, p.ID))
		}
	}
}

func (w *Writer) consumer(name []byte, seenMS, activeMS, pending int64) {
	w.put(appendLength(appendMS(appendMS(appendText(w.buf, name), seenMS), activeMS), uint64(pending)))
}
