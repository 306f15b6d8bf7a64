package choice

import (
	"math"

	"github.com/streamd/streamd/resp"
)

// maxRepeated is the maximum number of elements in a reply with repeats, if the reply cannot be
// written in parts (in a script, for example).
const maxRepeated = 1 << 24

// ScriptPiece is the Writer.Piece of a script. Its gaps are filled at once, so the whole reply will
// be in memory.
const ScriptPiece = 1 << 20

// Source is a collection from which a command returns random elements.
type Source interface {
	Len() int
	NumPlaces() int                     // number of positions; each has one element or is empty
	Put(w *resp.Writer, place int) bool // writes the element at a position; false: it is empty
	PutAll(w *resp.Writer)              // writes the whole reply, in the order of the collection
	Paired() bool                       // reports whether an element is a pair: field and value
	Image() Source                      // returns an image, which never changes
}

// Reply answers SRANDMEMBER and similar commands of other types. from is nil if the key does not
// exist. Without a count the reply is one element. A positive count asks for that many different
// elements; with a negative count, elements may repeat.
func Reply(w *resp.Writer, from Source, counted bool, count int64, seed uint64) error {
	switch {
	case !counted && from == nil:
		w.Null()
	case !counted:
		r := Random(seed)
		for !from.Put(w, r.Below(uint64(from.NumPlaces()))) {
		}
	case from == nil || count == 0:
		w.Array(0)
	case count < -maxRepeated && (w.Room() == math.MaxInt || w.Piece == ScriptPiece):
		return resp.ErrOutOfRange
	case count >= int64(from.Len()):
		from.PutAll(w)
	default:
		rest := Rest{From: from, Choice: Many(seed, from.NumPlaces(), count < 0), Left: max(count, -count)}
		w.ArrayOf(int(rest.Left), from.Paired())
		rest.Put(w)
	}
	return nil
}

// Rest is the part of a list of chosen elements that is not written yet.
type Rest struct {
	From   Source // the collection; must be an image if the rest is written later
	Choice Choice
	Left   int64
}

// Put writes as much as the reply has room for. The rest follows later, from an image.
func (r *Rest) Put(w *resp.Writer) {
	if r.Append(w, w.Room()) {
		later := *r
		later.From = r.From.Image()
		w.PutOff(&later)
	}
}

// Append implements resp.Rest.
func (r *Rest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.Left > 0 && w.Len()-start < limit; {
		if r.From.Put(w, r.Choice.Next()) {
			r.Left--
		}
	}
	return r.Left > 0
}

// Costs tells the event loop that this reply takes 8 times as long to write as other replies of the
// same length.
func (r *Rest) Costs() int { return 8 }
