package zset

import (
	"bytes"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// mover moves members from one sorted set to another.
type mover struct {
	m   *machine.Machine
	op  *machine.Op
	to  *machine.Object // the destination; nil: it does not exist yet
	set *T              // the destination's value
	// limit is the maximum number of members to be moved. Redis uses it to choose the encoding of a
	// new destination.
	limit int

	created, changed bool
}

// beginMove finds the two sorted sets of ZMOVE or ZMOVEMEMBER. If there is nothing to move, it
// writes the reply, and source is nil.
func beginMove(m *machine.Machine, op *machine.Op, key []byte, w *resp.Writer) (source *machine.Object, x mover, res machine.Result) {
	source, _, err := machine.ItemsAt[*T](m, op.DB, key)
	if err != nil {
		return nil, x, machine.Refuse(w, err)
	}
	if source == nil && op.Kind == machine.ZMove && !bytes.Equal(key, op.Destination()) {
		return nil, x, machine.Empty
	}
	x = mover{m: m, op: op}
	if source != nil {
		if x.to, x.set, err = machine.ItemsAt[*T](m, op.DB, op.Destination()); err != nil {
			return nil, x, machine.Refuse(w, err)
		}
	}
	if source == x.to { // also if neither exists
		w.NullArray()
		return nil, x, 0
	}
	return source, x, 0
}

// put adds a member to the destination, or updates its score if it is already there.
func (x *mover) put(member []byte, score float64) {
	limits := limitsOf(x.m.Limits())
	if x.to == nil {
		x.set = New()
		x.set.Expect(x.limit, len(member), limits)
		x.to = x.m.Create(x.op.DB, x.op.Destination(), machine.TypeZSet, x.set)
		x.created = true
	}
	is := x.set.Find(member)
	if is.Found && is.Score == score {
		return
	}
	if !x.created {
		willChangeMember(x.m, x.to, x.set, member, is)
	}
	x.set.Set(is, member, score, limits)
	x.changed = true
}

// end records the changes and raises their events. `event` is the name of the event for the source.
func (x *mover) end(key []byte, source *machine.Object, event string) machine.Result {
	x.m.Event(x.op.DB, 'z', event, key)
	x.m.Shrunk(x.op.DB, key, source)
	if x.changed {
		change := machine.Dirty
		if x.created {
			change |= machine.Ready
		}
		x.m.Changed(x.op.DB, x.op.Destination(), change)
		x.m.Event(x.op.DB, 'z', "zadd", x.op.Destination())
	}
	return machine.Changed
}

// answerMoved writes a member that has moved.
func answerMoved(w *resp.Writer, member []byte, score float64) {
	w.Array(2)
	w.Bulk(member)
	w.Double(score)
}

// applyMove carries out ZMOVE and BZMOVE.
func applyMove(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	key := op.Args[0]
	source, x, res := beginMove(m, op, key, w)
	if source == nil {
		return res
	}
	set := source.Items.(*T)
	from, to := moveRange(op, set)
	c, event := set.From(from), "zpopmin"
	switch {
	case op.Flags&machine.RangeByScore != 0:
		event = "zrem"
	case op.Flags&machine.PopMax != 0:
		c, event = set.BackFrom(to-1), "zpopmax"
	}
	x.limit = to - from
	if x.limit == 0 {
		w.NullArray()
		return 0
	}
	w.Array(x.limit)
	for range x.limit {
		c.Next()
		answerMoved(w, c.Member, c.Score)
		x.put(c.Member, c.Score)
	}
	m.WillChange(source)
	set.DeleteRange(from, to)
	return x.end(key, source, event)
}

// moveRange returns the rank range [from, to) of the members that a ZMOVE takes out of set.
func moveRange(op *machine.Op, set *T) (from, to int) {
	from, to = 0, set.Len()
	if op.Flags&machine.RangeByScore != 0 {
		from, to = memberRange(op, set)
	}
	if limit := op.N[machine.MoveCount]; limit > 0 && limit < int64(to-from) {
		to = from + int(limit)
	}
	if op.Flags&machine.PopMax != 0 {
		return set.Len() - (to - from), set.Len()
	}
	return from, to
}

// movable returns how many members a ZMOVE would move now.
func movable(m *machine.Machine, op *machine.Op) int64 {
	o, set, _ := machine.ItemsAt[*T](m, op.DB, op.Args[0])
	if o == nil {
		return 0
	}
	from, to := moveRange(op, set)
	return int64(to - from)
}

// applyMoveMembers carries out ZMOVEMEMBER.
func applyMoveMembers(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	source, x, res := beginMove(m, op, op.Key, w)
	if source == nil {
		return res
	}
	set := source.Items.(*T)
	x.limit = min(len(op.Args), set.Len())
	moved, scores := make([][]byte, 0, x.limit), make([]float64, 0, x.limit)
	for _, member := range op.Args {
		is := set.Find(member)
		if !is.Found || !x.wants(member) {
			continue
		}
		x.put(member, is.Score)
		willChangeMember(m, source, set, member, is)
		set.Delete(is, member)
		moved, scores = append(moved, member), append(scores, is.Score)
	}
	if len(moved) == 0 {
		w.NullArray()
		return 0
	}
	w.Array(len(moved))
	for i, member := range moved {
		answerMoved(w, member, scores[i])
	}
	return x.end(op.Key, source, "zrem")
}

// wants reports whether the options NX and XX allow moving a member to the destination.
func (x *mover) wants(member []byte) bool {
	has := x.set != nil && x.set.Find(member).Found
	return !has && x.op.Flags&machine.ScoreXX == 0 || has && x.op.Flags&machine.ScoreNX == 0
}

// movedInPieces splits a ZMOVE of very many members into pieces, in the same way as ZPOPMIN. All
// pieces together move at most as many members as were movable before the first piece. Without that
// limit, two clients that move everything back and forth would never finish.
var movedInPieces = &machine.PieceSpec{
	Many: func(m *machine.Machine, op *machine.Op, limit int64) bool { return movable(m, op) > limit },
	Next: func(p *machine.Pieces, m *machine.Machine, _ int64) bool {
		if p.Progress == nil {
			p.Progress = movable(m, p.Whole())
		}
		p.Piece.N[machine.MoveCount] = min(max(p.Size/4, 1), p.Progress.(int64)-p.N)
		return p.Piece.N[machine.MoveCount] > 0
	},
	Took: func(p *machine.Pieces, m *machine.Machine, w *resp.Writer, res machine.Result) {
		p.Ended = res&machine.Changed == 0
		if !p.Ended {
			machine.TookList(p, m, w, res)
		}
	},
	Answer: func(p *machine.Pieces, w *resp.Writer) machine.Result {
		if p.N == 0 {
			w.NullArray()
			return 0
		}
		return machine.AnswerList(p, w)
	},
}
