package streams

import (
	"cmp"
	"slices"

	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Messages do not become dead letters in the order in which they were added: an unread one may
// expire while a consumer still owns an earlier one. So XREDRIVE moves its letters in the order of
// their original ids, even if it works in pieces.

// letterRank is the position of a dead letter in that order.
type letterRank struct{ original, id stream.ID }

func (p letterRank) compare(q letterRank) int {
	return cmp.Or(p.original.Compare(q.original), p.id.Compare(q.id))
}

// letterRankOf returns the rank of the entry id of a dead-letter stream.
func letterRankOf(letter deadLetter, id stream.ID) letterRank {
	return letterRank{cmp.Or(letter.id, id), id}
}

// letterRanksOf returns the ranks of the entries of o that have these ids.
func letterRanksOf(o *machine.Object, ids []stream.ID) (places []letterRank) {
	find := finder{s: o.Stream}
	for _, id := range ids {
		if find.find(id) {
			letter, _ := letterAt(&find.c)
			places = append(places, letterRankOf(letter, id))
		}
	}
	return places
}

// inOriginalOrder sorts the ids of dead letters in o by their ranks. It overwrites ids.
func inOriginalOrder(o *machine.Object, ids []stream.ID) []stream.ID {
	places := letterRanksOf(o, ids)
	slices.SortFunc(places, letterRank.compare)
	for i, p := range places {
		ids[i] = p.id
	}
	return ids[:len(places)]
}

// letterLine is a sequence of dead letters that must not overtake each other: those of one key in a
// group with KEYORDER, or all letters of an XREDRIVE with TO.
type letterLine struct {
	renewed   bool // a letter has got a new id, so the later ones need new ids too
	stopped   bool // a letter has found no room
	stoppedAt letterRank
}

// holdsBack reports whether a letter has to stay because an earlier letter of its line stays.
func (l *letterLine) holdsBack(place letterRank) bool {
	return l.stopped && l.stoppedAt.compare(place) < 0
}

type lineName struct {
	stream, group string
	key           flow.Key
}

// redriveProgress is the progress of an XREDRIVE on the leader.
type redriveProgress struct {
	lines map[lineName]*letterLine
	// before has the previous values of the lines that were used since Checkpoint. It is nil
	// without a checkpoint.
	before map[*letterLine]letterLine

	// An XREDRIVE in pieces first chooses all its letters, and then moves them.
	chosen  *btrees.Tree[letterRank] // letters that are yet to be moved
	from    stream.ID                // entries before this id were looked at
	moving  bool                     // all letters are chosen
	letters bool                     // at least one dead letter was found
}

// SizeBytes implements machine.Found.
func (r *redriveProgress) SizeBytes() int {
	const lineBytes, placeBytes = 128, 48
	return lineBytes*len(r.lines) + placeBytes*btrees.Of(r.chosen).Len()
}

func redrivingOf(op *machine.Op) *redriveProgress {
	if op.Found == nil {
		less := func(p, q letterRank) bool { return p.compare(q) < 0 }
		op.Found = &redriveProgress{lines: map[lineName]*letterLine{}, chosen: btrees.New(less)}
	}
	return op.Found.(*redriveProgress)
}

// lineOf returns the line of the dead letter under c. A letter without order has a line of its own.
func lineOf(m *machine.Machine, op *machine.Op, letter deadLetter, c *stream.Cursor) *letterLine {
	var name lineName
	if op.Flags&machine.RedriveTo == 0 {
		key := orderKey(m.StreamAt(op.DB, letter.stream), letter.group, c)
		if key == flow.NoKey {
			return &letterLine{}
		}
		name = lineName{string(letter.stream), string(letter.group), key}
	}
	lines := redrivingOf(op).lines
	if lines[name] == nil {
		lines[name] = &letterLine{}
	}
	line := lines[name]
	if before := redrivingOf(op).before; before != nil {
		if _, known := before[line]; !known {
			before[line] = *line
		}
	}
	return line
}

// orderKey returns the key by which a group of o orders the entry under c. It returns flow.NoKey if
// there is no such group, or no order for that entry.
func orderKey(o *machine.Object, group []byte, c *stream.Cursor) flow.Key {
	if o == nil {
		return flow.NoKey
	}
	g := o.Groups.Get(group)
	if g == nil || g.Rules() == nil || !g.Rules().Flow.Order {
		return flow.NoKey
	}
	keys := flow.KeyReader{Path: g.Rules().KeyPath}
	if keys.Path.Text == "" {
		return flow.OnlyKey
	}
	key, _ := keys.Key(c)
	return key
}

func manyDead(m *machine.Machine, op *machine.Op, limit int64) bool {
	o := m.StreamAt(op.DB, op.Key)
	if o == nil {
		return false
	}
	limit = lettersInPiece(o, limit)
	return manyIDs(m, op, limit) || len(op.IDs) == 0 && o.Stream.Len() > limit
}

// RedrivePieceBytes is about how much one piece of an XREDRIVE moves at most.
const RedrivePieceBytes = 2 << 20

// lettersInPiece returns how many letters of o a piece takes, at most limit.
func lettersInPiece(o *machine.Object, limit int64) int64 {
	average := o.Stream.DataBytes()/max(o.Stream.Len(), 1) + 1
	return min(limit, RedrivePieceBytes/average+1)
}

// nextDead prepares the next piece of an XREDRIVE. While letters are still being chosen, it chooses
// more and leaves the piece empty. After that, it gives the piece the first of the chosen letters.
func nextDead(p *machine.Pieces, m *machine.Machine, _ int64) bool {
	o, r := m.StreamAt(p.Whole().DB, p.Whole().Key), redrivingOf(p.Whole())
	if o == nil {
		return false
	}
	var ids []stream.ID
	chosen := btrees.Of(r.chosen)
	if !r.moving {
		for _, place := range letterRanksOf(o, r.choose(p, m, o)) {
			chosen.Set(place)
		}
	} else {
		for range min(int64(chosen.Len()), lettersInPiece(o, p.Size)) {
			first, _ := chosen.PopMin()
			ids = append(ids, first.id)
		}
	}
	p.Piece.IDs, p.Piece.Found, p.Ended = nil, r, r.moving && chosen.Len() == 0
	nameLetters(&p.Piece, ids)
	return true
}

// choose returns the next of the ids that the command names, or else searches o for more. Only dead
// letters that can be moved count towards COUNT.
func (r *redriveProgress) choose(p *machine.Pieces, m *machine.Machine, o *machine.Object) []stream.ID {
	if ids := p.Whole().IDs[p.At:]; len(ids) > 0 {
		n := min(len(ids), int(p.Size))
		p.At, r.moving = p.At+n, n == len(ids)
		return ids[:n]
	}
	left := maxTaken(p.Whole()) - int64(btrees.Of(r.chosen).Len())
	found := chooseLetters(m, p.Whole(), o, r.from, min(left, p.Size), p.Size)
	r.from, r.letters = found.next, r.letters || found.any
	r.moving = found.ended || int64(len(found.ids)) == left
	return found.ids
}

// answerDead is AnswerNumber, but answers an error if the stream has no dead letters.
func answerDead(p *machine.Pieces, w *resp.Writer) machine.Result {
	if op := p.Whole(); p.N == 0 && !redrivingOf(op).letters && len(op.IDs) == 0 && op.Flags&machine.RedriveTo == 0 {
		return machine.Refuse(w, noLetters(op.Key))
	}
	return machine.AnswerNumber(p, w)
}
