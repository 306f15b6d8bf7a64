package streams

import (
	"encoding/binary"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Filters, flows, retries and claims choose entries that are no range of the stream. A long reply
// keeps only their ids, and reads them again from an image while it is sent.

// A second read of a bundled entry may need the disk. So a reply copies such entries up to the size
// of copiedPieces pieces, and at least minCopied bytes.
const copiedPieces, minCopied = 20, 4 << 10

// shouldDefer reports whether the entry under c should be read later, when the reply is sent,
// instead of being copied to w, which is full or has gaps.
func shouldDefer(w *resp.Writer, c *stream.Cursor) bool {
	if !c.InBundle() {
		return w.Full() || isLarge(w, c)
	}
	return w.Full() && w.Len() >= max(copiedPieces*w.Piece, minCopied) || keepsBlock(w, c)
}

// keepsBlock reports whether a reply would keep the whole block of the entry under c in memory.
// Such an entry is not copied, so it does not count for Writer.Full.
func keepsBlock(w *resp.Writer, c *stream.Cursor) bool {
	return c.InBundle() && w != nil && w.Piece > 0 && c.PackedBytes() >= largeEntry
}

// deletesWhileReading reports whether a read of g may delete entries all over the stream. Beside an
// image, that would copy every block. So such a read copies the entries that it delivers instead.
func deletesWhileReading(o *machine.Object, g *groups.Group) bool {
	return g.Filters() && goesWhenFinished(o, g.LastID())
}

// CopiedFromBytes returns the size of the streams whose entries op copies to its reply, however
// many they are.
func CopiedFromBytes(m *machine.Machine, op *machine.Op) (bytes int64) {
	if op.Kind != machine.XReadGroup {
		return 0
	}
	for i, key := range op.Args {
		o := m.StreamAt(op.DB, key)
		if o == nil || !o.Groups.Filters() || op.Err != nil || op.IDs[i] != stream.MaxID {
			continue
		}
		if g := o.Groups.Get(op.Group); g != nil && deletesWhileReading(o, g) {
			bytes += o.Stream.SizeBytes()
		}
	}
	return bytes
}

// appendCopied is appendDelivered without an image.
func appendCopied(w *resp.Writer, c *stream.Cursor, form *entryForm, idleMS, count int64) {
	piece := w.Piece
	if c.PackedBytes() < largeEntry {
		w.Piece = 0
	}
	form.put(w, c, idleMS, count)
	w.Piece = piece
}

// lateRest is a run of entries that are read again when the client takes them.
type lateRest struct {
	find finder // reads an image of the stream
	form entryForm
	// packed has four varints for each entry: the difference from the previous id in both parts, and
	// the two numbers of entryForm.put. Plain ids could be larger than the entries.
	packed      []byte
	added, sent stream.ID // the last id that was packed, and unpacked
}

// goneIdleMS marks a pending entry without data in a lateRest.
const goneIdleMS = -1

// openRun returns the run at the end of w, or nil.
func openRun(w *resp.Writer) (rest *lateRest) {
	if w != nil && len(w.Gaps) > 0 && w.Gaps[len(w.Gaps)-1].At == w.Len() {
		rest, _ = w.Gaps[len(w.Gaps)-1].Rest.(*lateRest)
	}
	return rest
}

func (r *lateRest) add(id stream.ID, idleMS, count int64) {
	for _, n := range [...]int64{int64(id.MS - r.added.MS), int64(id.Seq - r.added.Seq), idleMS, count} {
		r.packed = binary.AppendVarint(r.packed, n)
	}
	r.added = id
}

// putOffEntry defers the entry under c if that is worthwhile, and reports whether it did.
func putOffEntry(w *resp.Writer, c *stream.Cursor, form *entryForm, idleMS, count int64) bool {
	rest := openRun(w)
	if rest == nil || rest.find.s.LastID().Less(c.ID()) { // the op may have appended the entry
		if !shouldDefer(w, c) {
			return false
		}
		kept := *c
		rest = &lateRest{find: finder{s: kept.Detach()}, form: *form}
		w.PutOff(rest)
	}
	rest.add(c.ID(), idleMS, count)
	return true
}

// appendDelivered writes the entry under c as the next element of a list.
func appendDelivered(w *resp.Writer, c *stream.Cursor, form *entryForm, idleMS, count int64) {
	switch {
	case w == nil:
	case (w.Full() || len(w.Gaps) > 0) && putOffEntry(w, c, form, idleMS, count):
	case !form.plain():
		form.put(w, c, idleMS, count)
	default:
		appendEntry(w, c)
	}
}

// Append implements resp.Rest.
func (r *lateRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); len(r.packed) > 0 && w.Len()-start < limit; {
		packed := r.packed // r stays as it is if the read is aborted
		next := func() int64 {
			n, size := binary.Varint(packed)
			packed = packed[size:]
			return n
		}
		id := stream.ID{MS: r.sent.MS + uint64(next()), Seq: r.sent.Seq + uint64(next())}
		switch idleMS, count := next(), next(); {
		case idleMS == goneIdleMS:
			appendGone(w, id)
		case r.find.find(id):
			r.form.put(w, &r.find.c, idleMS, count)
		default:
			panic("streams: a delivered entry has left an image")
		}
		r.packed, r.sent = packed, id
	}
	return len(r.packed) > 0
}
