package hash

import (
	"math"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/fieldmap"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/choice"
)

// readLive returns the hash at the key of a query, without fields that have expired. It returns nil
// if no field is left.
func readLive(m *machine.Machine, op *machine.Op) (*T, error) {
	return machine.ReadLive[*T](m, op.DB, op.Key)
}

// valueOf returns the value of a field, and whether it exists. h may be nil.
func valueOf(h *T, field []byte) (value []byte, found bool) {
	if h != nil {
		value, _, found = h.Get(field)
	}
	return value, found
}

// A reply that refers to a value retains its block. That is worth it from minSharedValue bytes on,
// or if the hash has at most maxSharedHash.
const (
	minSharedValue = 4 << 10
	maxSharedHash  = 8 << 10
)

// bulkOf writes a value of h. A long value is not copied: the reply refers to its bytes.
func bulkOf(w *resp.Writer, h *T, value []byte, found bool) {
	switch {
	case !found:
		w.Null()
	case len(value) < minSharedValue && h.SizeBytes() > maxSharedHash:
		w.Bulk(value)
	case w.BulkLater(value):
		h.Freeze() // keeps later ops from changing the bytes
	}
}

func queryGet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	value, found := valueOf(h, op.Args[0])
	bulkOf(w, h, value, found)
	return 0
}

func queryMGet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.Args))
	for _, field := range op.Args {
		value, found := valueOf(h, field)
		bulkOf(w, h, value, found)
	}
	return 0
}

func queryLen(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case h == nil:
		w.Int(0)
	default:
		w.Int(int64(h.Len()))
	}
	return 0
}

// queryStrLen answers HSTRLEN and HEXISTS.
func queryStrLen(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	value, found := valueOf(h, op.Args[0])
	switch {
	case op.Flags&machine.HashExists == 0:
		w.Int(int64(len(value)))
	case found:
		w.Int(1)
	default:
		w.Int(0)
	}
	return 0
}

// elementsRest is the unwritten part of a reply that lists fields, values or both.
type elementsRest struct {
	c     fieldmap.Cursor // walks an image
	what  machine.Flags
	pairs bool // each field and its value are an array, as in RESP3
}

// Append implements resp.Rest.
func (r *elementsRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); w.Len()-start < limit; {
		if !r.c.Next() {
			return false
		}
		if r.pairs && w.RESP3 {
			w.Array(2)
		}
		if r.what&machine.HashFields != 0 {
			w.Bulk(r.c.Field())
		}
		if r.what&machine.HashValues != 0 {
			w.BulkLater(r.c.Value()) // the cursor walks an image, so the bytes stay valid
		}
	}
	return true
}

// putElements writes all elements of h. If they do not all fit in the reply, it writes the rest
// later, from an image.
func putElements(w *resp.Writer, h *T, what machine.Flags, pairs bool) {
	rest, room := elementsRest{h.Cursor(), what, pairs}, math.MaxInt
	if fillsReply(w, h) {
		rest.c, room = h.Freeze().Cursor(), w.Room()
	}
	if rest.Append(w, room) {
		later := rest // a copy, so that short replies need nothing from the heap
		w.PutOff(&later)
	}
}

// queryAll answers HGETALL, HKEYS and HVALS.
func queryAll(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n := 0
	if h != nil {
		n = h.Len()
	}
	if op.Flags&(machine.HashFields|machine.HashValues) == machine.HashFields|machine.HashValues {
		w.Map(n)
	} else {
		w.Array(n)
	}
	if n > 0 {
		putElements(w, h, op.Flags, false)
	}
	return 0
}

func queryRandom(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var from choice.Source
	if h != nil {
		from = chosenFields{h, machine.HashFields | op.Flags&machine.HashValues}
	}
	if err := choice.Reply(w, from, op.Flags&machine.HashCount != 0, op.N[machine.SampleCount], uint64(m.Random())); err != nil {
		return machine.Refuse(w, err)
	}
	return 0
}

// chosenFields is a hash from which HRANDFIELD chooses.
type chosenFields struct {
	*T
	what machine.Flags // HashFields, HashValues or both
}

func (h chosenFields) NumPlaces() int       { return h.Places() }
func (h chosenFields) Paired() bool         { return h.what&machine.HashValues != 0 }
func (h chosenFields) Image() choice.Source { return chosenFields{h.Freeze(), h.what} }

func (h chosenFields) Put(w *resp.Writer, place int) bool {
	field, value, found := h.At(place)
	if !found {
		return false
	}
	if h.Paired() && w.RESP3 {
		w.Array(2)
	}
	w.Bulk(field)
	if h.Paired() {
		w.Bulk(value)
	}
	return true
}

func (h chosenFields) PutAll(w *resp.Writer) {
	w.ArrayOf(h.Len(), h.Paired())
	putElements(w, h.T, h.what, h.Paired())
}

// fillsReply reports whether h may be larger than the room in the reply. An element takes up to 32
// bytes more in a reply than in memory.
func fillsReply(w *resp.Writer, h *T) bool {
	return h.SizeBytes()+32*int64(h.Len()) >= int64(w.Room())
}

// queryScan answers HSCAN.
func queryScan(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if h == nil {
		w.Array(2)
		w.BulkString("0")
		w.Array(0)
		return 0
	}
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	pattern := op.Args[0]
	if string(pattern) == "*" {
		pattern = nil
	}
	var found [][]byte
	count := int(min(op.N[machine.ScanCount], machine.MostAtOnce))
	next := h.Scan(uint64(op.N[machine.ScanCursor]), count, func(c *fieldmap.Cursor) {
		if pattern != nil && !resp.Match(pattern, c.Field()) {
			return
		}
		found = append(found, c.Field())
		if op.Flags&machine.HashNoValues == 0 {
			found = append(found, c.Value())
		}
	})
	w.Array(2)
	w.Bulk(strconv.AppendUint(nil, next, 10))
	w.Array(len(found))
	for _, text := range found {
		w.Bulk(text)
	}
	return 0
}

// queryTTL answers HTTL and its relatives.
func queryTTL(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	h, err := readLive(m, op)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.Args))
	for _, field := range op.Args {
		var ms int64
		found := false
		if h != nil {
			_, ms, found = h.Get(field)
		}
		w.Int(m.ElementTTL(op, ms, found))
	}
	return 0
}
