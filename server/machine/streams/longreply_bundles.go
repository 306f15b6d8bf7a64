package streams

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// A reply must not collect bundled entries in memory, because they may not fit there.

// A delivery leaves bundled entries on disk once its output has one of these sizes. Short replies,
// and the few matches of a filter, are not worth a second read.
const maxCopied, maxCopiedInPiece = 1 << 20, 4 << 10

// shouldDefer reports whether the bundled entry under c should be read later, when the reply is
// sent, instead of being copied to w.
func shouldDefer(w *resp.Writer, c *stream.Cursor) bool {
	if w.Piece == 1 { // the Writer of one piece of a command, which is kept until the last piece
		return w.Len() >= maxCopiedInPiece || keepsBlock(w, c)
	}
	return w.Full() && w.Len() >= maxCopied || len(w.Gaps) > 0 && keepsBlock(w, c)
}

// keepsBlock reports whether a reply would keep the whole block of the entry under c in memory.
// Such an entry is not copied, so it does not count for Writer.Full.
func keepsBlock(w *resp.Writer, c *stream.Cursor) bool {
	return c.InBundle() && w != nil && w.Piece > 0 && c.PackedBytes() >= largeEntry
}

// lateEntry is a delivered entry, with the two numbers of entryForm.put.
type lateEntry struct {
	id            stream.ID
	idleMS, count int64
}

// lateRest is a run of delivered entries that are read again when the client takes them.
type lateRest struct {
	find    finder // reads an image of the stream
	entries []lateEntry
	form    entryForm
}

// putOffBundled defers the bundled entry under c if the reply is long, and reports whether it did.
// An op adds no entries to bundles, so the image made for the first entry of a run contains the
// others too.
func putOffBundled(w *resp.Writer, c *stream.Cursor, form *entryForm, idleMS, count int64) bool {
	if w == nil {
		return false
	}
	var rest *lateRest
	if n := len(w.Gaps); n > 0 && w.Gaps[n-1].At == w.Len() {
		rest, _ = w.Gaps[n-1].Rest.(*lateRest)
	}
	if rest == nil {
		if !shouldDefer(w, c) {
			return false
		}
		kept := *c
		rest = &lateRest{find: finder{s: kept.Detach()}, form: *form}
		w.PutOff(rest)
	}
	rest.entries = append(rest.entries, lateEntry{c.ID(), idleMS, count})
	return true
}

// appendDelivered writes the entry under c as the next element of a list.
func appendDelivered(w *resp.Writer, c *stream.Cursor, form *entryForm, idleMS, count int64) {
	switch {
	case c.InBundle() && putOffBundled(w, c, form, idleMS, count):
	case !form.plain():
		form.put(w, c, idleMS, count)
	default:
		appendEntry(w, c)
	}
}

// Append implements resp.Rest.
func (r *lateRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); len(r.entries) > 0 && w.Len()-start < limit; r.entries = r.entries[1:] {
		e := r.entries[0]
		if !r.find.find(e.id) {
			panic("streams: a delivered entry has left an image")
		}
		r.form.put(w, &r.find.c, e.idleMS, e.count)
	}
	return len(r.entries) > 0
}
