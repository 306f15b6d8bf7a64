package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A reply whose length is known before all of it is written need not be written at once: when the writer is full, what is
// missing is put off. It is written from images that share blocks and segments with the keyspace, so it tells the state as of
// the op, whatever happens meanwhile, and costs the memory of what changes meanwhile.

// entryRest is the rest of a list of entries.
type entryRest struct {
	c    stream.Cursor // over an image
	left int64
	form entryForm
}

// Append is resp.Rest's.
func (r *entryRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.left > 0 && w.Len()-start < limit; r.left-- {
		if !r.c.Next() {
			panic("machine: a stream has fewer entries than it counts")
		}
		if !r.form.plain() {
			r.form.put(w, &r.c, 0, 0)
		} else {
			appendEntry(w, &r.c)
		}
	}
	return r.left > 0
}

// putOffEntries puts off what is behind the entry under c, up to most entries (negative: all), and returns how many they are.
func putOffEntries(w *resp.Writer, c *stream.Cursor, most int64) int64 {
	left := c.Left()
	if most >= 0 {
		left = min(left, most)
	}
	if left > 0 {
		c.Detach()
		w.PutOff(&entryRest{c: *c, left: left})
	}
	return left
}

// pendingRest is the rest of a list of pending entries.
type pendingRest struct {
	at   groups.PendingCursor // over an image
	left int64
	form pendingForm
}

// Append is resp.Rest's.
func (r *pendingRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.left > 0 && w.Len()-start < limit; r.left-- {
		if !r.at.Next() {
			panic("machine: a group has fewer pending entries than it counts")
		}
		r.form.put(w, r.at.Pending())
	}
	return r.left > 0
}

// historyRest is the rest of a consumer's history, which XREADGROUP with an id reads.
type historyRest struct {
	at     groups.PendingCursor // over an image
	find   finder               // likewise
	stands bool                 // at stands on an entry that is not written yet
	left   int64
}

// Append is resp.Rest's.
func (r *historyRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.left > 0 && w.Len()-start < limit; r.left-- {
		if r.stands = r.stands || r.at.Next(); !r.stands {
			panic("machine: a consumer has fewer pending entries than were delivered again")
		}
		if id := r.at.Pending().ID; r.find.live(id) {
			appendEntry(w, &r.find.c)
		} else {
			appendGone(w, id)
		}
		r.stands = false
	}
	return r.left > 0
}

// dueRest is the rest of a list of entries that are to be delivered again.
type dueRest struct {
	at       groups.DueCursor // over an image
	left     int64
	nowMS    int64
	errorsOf *groups.Group // nil without WITHERRORS
}

// Append is resp.Rest's.
func (r *dueRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.left > 0 && w.Len()-start < limit; r.left-- {
		if !r.at.Next() {
			panic("machine: a group has fewer retries than it counts")
		}
		appendDue(w, r.at.Pending(), r.nowMS, r.errorsOf)
	}
	return r.left > 0
}

// itemsRest is the rest of a list whose items may be long themselves.
type itemsRest struct {
	next  func(*resp.Writer) // writes the next item, from images
	left  int
	item  resp.Writer // what is left of the one under way
	begun resp.Writer // the next item, whose reads may be aborted
	sent  int         // how much of its text
}

// itemPiece is from how many bytes on an item of a list puts off its own lists.
const itemPiece = 16 << 10

// Append is resp.Rest's.
func (r *itemsRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); ; {
		room := limit - (w.Len() - start)
		switch {
		case room <= 0:
			return true
		case len(r.item.Gaps) > 0:
			gap := &r.item.Gaps[0]
			w.Raw(r.item.Buf[r.sent:gap.At])
			if r.sent = gap.At; !gap.Rest.Append(w, room) {
				r.item.Gaps = r.item.Gaps[1:]
			}
		case r.sent < len(r.item.Buf):
			w.Raw(r.item.Buf[r.sent:])
			r.sent = len(r.item.Buf)
		case r.left == 0:
			return false
		default:
			r.begun = resp.Writer{Buf: r.item.Buf[:0], RESP3: w.RESP3, Piece: itemPiece}
			r.next(&r.begun)
			r.item, r.sent, r.left = r.begun, 0, r.left-1
		}
	}
}

// appendItems writes an array of n items, which next writes one after the other. If next reads
// images, the rest of a long array is put off.
func appendItems(w *resp.Writer, n int, image bool, next func(*resp.Writer)) {
	w.Array(n)
	for ; n > 0; n-- {
		if image && w.Full() {
			w.PutOff(&itemsRest{next: next, left: n})
			return
		}
		next(w)
	}
}

// eachGroup returns a function that gives write one group of an image after the other.
func eachGroup(set *groups.Set, write func(*resp.Writer, *groups.Group)) func(*resp.Writer) {
	from := ""
	return func(w *resp.Writer) {
		g := set.From(from)
		write(w, g)
		from = string(g.Name()) + "\x00"
	}
}

// eachConsumer is eachGroup for the consumers of a group.
func eachConsumer(g *groups.Group, write func(*resp.Writer, *groups.Consumer)) func(*resp.Writer) {
	from := ""
	return func(w *resp.Writer) {
		c := g.ConsumerFrom(from)
		from = string(c.Name()) + "\x00"
		write(w, c)
	}
}

// manyItems is the length from which lists of groups or consumers are written from an image.
const manyItems = 256

// pendingForm says what a list tells of each pending entry besides its id and delivery count.
type pendingForm struct {
	owner bool
	idle  bool // the time since the delivery, as of nowMS; else the time of the delivery
	nowMS int64
	// receiptsOf is the group of the entries, if the list has their receipts.
	receiptsOf *groups.Group
}

// put writes one pending entry.
func (f pendingForm) put(w *resp.Writer, p groups.Pending) {
	if f.owner {
		w.Array(rowLength(4, f.receiptsOf != nil))
	} else {
		w.Array(3)
	}
	appendID(w, p.ID)
	if f.owner {
		w.Bulk(ownerName(p))
	}
	switch {
	case !f.idle:
		w.Int(p.SinceMS)
	case p.Owner == nil:
		w.Int(-1)
	default:
		w.Int(max(f.nowMS-p.SinceMS, 0))
	}
	w.Int(p.Count)
	if f.receiptsOf == nil {
		return
	}
	if r := f.receiptsOf.Receipt(p.ID); r.Serial != 0 {
		w.Bulk(r.Append(nil))
	} else {
		w.Null()
	}
}

// manyPending is the length from which lists of pending entries are written from an image, so that they can be put off.
const manyPending = 4096

// steadyGroups returns the groups for writing lists of up to count pending entries (negative: all), and whether they are an
// image.
func steadyGroups(o *machine.Object, w *resp.Writer, count int64) (set *groups.Set, image bool) {
	if w.Piece == 0 || !w.Full() && count >= 0 && count < manyPending {
		return o.Groups, false
	}
	return o.Groups.Freeze(), true
}

// sameConsumer returns the consumer of g that has the name of c; nil is nil.
func sameConsumer(g *groups.Group, c *groups.Consumer) *groups.Consumer {
	if c == nil {
		return nil
	}
	return g.Consumer(c.Name())
}

// pendingsFrom walks the pending entries of c, of the whole group if it is nil.
func pendingsFrom(g *groups.Group, c *groups.Consumer, from stream.ID) groups.PendingCursor {
	if c == nil {
		return g.Pendings(from)
	}
	return g.PendingsOf(c, from)
}

// appendPendings writes the first count pending entries (negative: all) of c, of the whole group if it is nil, as an array.
// If the group is one of an image, the rest of a large array is put off.
func appendPendings(w *resp.Writer, g *groups.Group, c *groups.Consumer, count int64, form pendingForm, image bool) {
	left := g.NumPending()
	if c != nil {
		left = c.Pending()
	}
	if count >= 0 {
		left = min(left, count)
	}
	w.Array(int(left))
	rest := pendingRest{pendingsFrom(g, c, stream.MinID), left, form}
	room := math.MaxInt
	if image {
		room = w.Room()
	}
	if rest.Append(w, room) {
		later := rest // only what is put off goes to the heap
		w.PutOff(&later)
	}
}
