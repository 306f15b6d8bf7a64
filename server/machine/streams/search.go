package streams

import (
	"cmp"
	"math"

	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// XRANGE, XREVRANGE and XREAD with FILTER first collect the ids of the matching entries, and then
// write the reply. A long search continues in pieces on images, so the reply shows the streams as
// of one moment.

// search is the state of an XRANGE, XREVRANGE or XREAD with FILTER.
type search struct {
	op      *machine.Op
	matcher filter.Matcher
	room    allowance
	keys    []searched // one for each key of the command
	at      int        // index of the key under way
	frozen  bool       // the cursors read images
}

// searched is the part of a search in one stream.
type searched struct {
	s      *stream.Stream // nil: there is nothing to read
	c      stream.Cursor
	newest bool // the id is `+`: only the newest match counts
	ids    []stream.ID
}

// stepsPerItem is how many steps of a filter take as long as one item of a piece.
const stepsPerItem = 4

// searchPieces divides XRANGE and XREAD. They are carried out whole unless they have a filter.
var searchPieces = &machine.PieceSpec{Many: manySearched, Next: nextSearch, Took: tookSearch, Answer: answerSearch}

// begin restarts the search on the present state of the streams.
func (x *search) begin(m *machine.Machine, op *machine.Op) {
	*x = search{op: op, room: newAllowance(op)}
	x.room.nextKey()
	if op.Kind == machine.XRange {
		x.keys = []searched{rangeToSearch(m, op)}
		return
	}
	x.keys = make([]searched, len(op.Args))
	ResolveMarks(m, op)
	for i := range x.keys {
		k := &x.keys[i]
		if s, from := unreadFrom(m, op, i); s != nil {
			k.s, k.c, k.newest = s, s.Scan(from, s.LastEntryID()), markOf(op, i) == '+'
		}
		if k.newest {
			k.c = k.s.ScanReverse(stream.MinID, stream.MaxID)
		}
	}
}

func rangeToSearch(m *machine.Machine, op *machine.Op) (k searched) {
	o, _ := lookupStream(m, op.DB, op.Key)
	switch {
	case o == nil:
		return k
	case op.Flags&machine.RangeReverse != 0:
		return searched{s: o.Stream, c: o.Stream.ScanReverse(op.IDs[0], op.IDs[1])}
	}
	return searched{s: o.Stream, c: o.Stream.Scan(op.IDs[0], op.IDs[1])}
}

func (x *search) done() bool { return x.at == len(x.keys) || x.room.full }

// look examines entries until the search is done or the steps are used up.
func (x *search) look(m *machine.Machine, steps int64) {
	for f := x.op.Filter; steps > 0 && !x.done(); {
		k := &x.keys[x.at]
		if k.s == nil || !x.room.more() || k.newest && len(k.ids) > 0 || !k.c.Next() {
			x.at++
			x.room.nextKey()
			continue
		}
		if x.matcher.Match(f, &k.c) && x.room.admitEntry(&k.c, 0) {
			k.ids = append(k.ids, k.c.ID())
		}
		took := max(f.Steps(k.c.PackedBytes()), x.matcher.TakeSteps())
		steps -= int64(took)
		m.Spend(took)
	}
}

// freeze makes the search continue on images of the streams.
func (x *search) freeze() {
	for i := range x.keys {
		if k := &x.keys[i]; k.s != nil && !x.frozen {
			k.s = k.c.Detach()
		}
	}
	x.frozen = true
}

// SizeBytes implements machine.Found.
func (x *search) SizeBytes() (n int) {
	for i := range x.keys {
		n += 512 + 16*cap(x.keys[i].ids)
	}
	return n
}

// passUnwanted is called for an XREAD that has found nothing. It moves the ids of the op past the
// entries that were examined, so that a blocked client does not examine them again.
func (x *search) passUnwanted() {
	for i := range x.keys {
		if s := x.keys[i].s; s != nil {
			x.op.IDs[i], x.op.Marks[i] = s.LastEntryID(), 0
		}
	}
}

// answer writes the reply of a search that is done.
func (x *search) answer(w *resp.Writer) machine.Result {
	if x.op.Kind == machine.XRange {
		w.Array(len(x.keys[0].ids))
		x.appendFound(w, &x.keys[0])
		return 0
	}
	if !x.room.any {
		x.passUnwanted()
		return machine.Empty
	}
	top, served := w.Begin(), 0
	for i := range x.keys {
		if k := &x.keys[i]; len(k.ids) > 0 {
			head := beginKey(w, x.op.Args[i], int64(len(k.ids)))
			x.appendFound(w, k)
			w.End(head, len(k.ids))
			served++
		}
	}
	endKeys(w, top, served)
	return 0
}

func (x *search) appendFound(w *resp.Writer, k *searched) {
	rest := &foundRest{find: finder{s: k.s}, ids: k.ids}
	if rest.Append(w, w.Room()) {
		x.freeze()
		rest.find = finder{s: k.s}
		w.PutOff(rest)
	}
}

// foundRest is the rest of a list of entries that a search has found.
type foundRest struct {
	find finder
	ids  []stream.ID
}

// Append implements resp.Rest.
func (r *foundRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); len(r.ids) > 0 && w.Len()-start < limit; r.ids = r.ids[1:] {
		if !r.find.find(r.ids[0]) {
			panic("streams: an entry has left an image")
		}
		appendEntry(w, &r.find.c)
	}
	return len(r.ids) > 0
}

// checkSearch returns the error of a search whose keys or ids are wrong.
func checkSearch(m *machine.Machine, op *machine.Op) error {
	if op.Kind == machine.XRead {
		return checkXRead(m, op)
	}
	_, err := readStream(m, op.DB, op.Key)
	return err
}

// querySearch answers an XRANGE or XREAD with a filter. If op is a piece, it only searches on.
func querySearch(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	x, isPiece := op.Found.(*search)
	if !isPiece || x.keys == nil {
		if err := checkSearch(m, op); err != nil {
			return machine.Refuse(w, err)
		}
	}
	if !isPiece {
		x = &search{}
		x.begin(m, op)
		// A client that has waited gets the first matches, and the others with its next command.
		for steps := cmp.Or(op.N[machine.FilterSteps], math.MaxInt64); !x.done() && !x.room.any; {
			x.look(m, steps)
		}
		return x.answer(w)
	}
	if x.keys == nil {
		x.begin(m, x.op)
	}
	x.look(m, op.N[machine.FilterSteps])
	if x.done() && x.frozen && !x.room.any && op.Kind == machine.XRead {
		// The client may wait next, so the search has to end at the newest entries.
		x.passUnwanted()
		x.begin(m, x.op)
		x.look(m, op.N[machine.FilterSteps])
	}
	if !x.done() {
		x.freeze()
	}
	return 0
}

// matches reports whether an XREAD with a filter has an answer.
func matches(m *machine.Machine, op *machine.Op) bool {
	for _, key := range op.Args {
		if _, err := lookupStream(m, op.DB, key); err != nil {
			return true
		}
	}
	first, x := *op, search{} // shares the ids with op
	first.N = [4]int64{machine.ReadMaxCount: 1}
	x.begin(m, &first)
	x.look(m, math.MaxInt64)
	if !x.room.any {
		x.passUnwanted()
	}
	return x.room.any
}

// manySearched reports whether op has a filter. A search that needs only one piece costs no more
// than a whole one, so the size of the streams does not matter.
func manySearched(_ *machine.Machine, op *machine.Op, _ int64) bool { return op.Filter != nil }

func nextSearch(p *machine.Pieces, _ *machine.Machine, _ int64) bool {
	if p.Piece.Found == nil {
		p.Piece.Found = &search{op: p.Whole()}
	}
	p.Piece.N[machine.FilterSteps] = stepsPerItem * p.Size
	return true
}

func tookSearch(p *machine.Pieces, _ *machine.Machine, _ *resp.Writer, _ machine.Result) {
	p.Ended = p.Piece.Found.(*search).done()
}

func answerSearch(p *machine.Pieces, w *resp.Writer) machine.Result {
	return p.Piece.Found.(*search).answer(w)
}
