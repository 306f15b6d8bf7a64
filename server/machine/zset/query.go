package zset

import (
	"math"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/choice"
)

// queryScore answers ZSCORE and ZMSCORE.
func queryScore(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if op.Flags&machine.ScoreList != 0 {
		w.Array(len(op.Args))
	}
	for _, member := range op.Args {
		if set != nil {
			if score, found := set.ScoreOf(member); found {
				w.Double(score)
				continue
			}
		}
		w.Null()
	}
	return 0
}

// queryRank answers ZRANK and ZREVRANK.
func queryRank(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	withScore, is := op.Flags&machine.RangeScores != 0, Place{}
	if set != nil {
		is = set.Find(op.Args[0])
	}
	if !is.Found {
		if withScore {
			w.NullArray()
		} else {
			w.Null()
		}
		return 0
	}
	rank := set.Rank(is, op.Args[0])
	if op.Flags&machine.RangeReverse != 0 {
		rank = set.Len() - 1 - rank
	}
	if withScore {
		w.Array(2)
	}
	w.Int(int64(rank))
	if withScore {
		w.Double(is.Score)
	}
	return 0
}

// queryCount answers ZCOUNT and ZLEXCOUNT.
func queryCount(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case set == nil:
		w.Int(0)
	default:
		from, to := memberRange(op, set)
		w.Int(int64(to - from))
	}
	return 0
}

// queryRange answers ZRANGE and the commands that it replaces.
func queryRange(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if set == nil {
		w.Array(0)
		return 0
	}
	from, to := memberRange(op, set)
	appendMembers(w, set, from, to, op.Flags)
	return 0
}

// appendMembers writes a reply with the members whose ranks are in [from, to). RangeReverse
// reverses their order, and RangeScores adds their scores. If they do not all fit in the reply, it
// writes the rest later, from an image.
func appendMembers(w *resp.Writer, set *T, from, to int, flags machine.Flags) {
	rest := rankedRest{left: to - from, scores: flags&machine.RangeScores != 0}
	w.ArrayOf(rest.left, rest.scores)
	if rest.left == 0 {
		return
	}
	room := w.Room()
	if long := int64(rest.left) * (set.SizeBytes() / int64(set.Len())); long > int64(room) {
		set = set.Freeze()
	} else {
		room = math.MaxInt
	}
	if flags&machine.RangeReverse != 0 {
		rest.at = set.BackFrom(to - 1)
	} else {
		rest.at = set.From(from)
	}
	if rest.Append(w, room) {
		later := rest // a copy, so that short replies need nothing from the heap
		w.PutOff(&later)
	}
}

// rankedRest is the part of a list of members that is not written yet.
type rankedRest struct {
	at     Cursor // walks an image if the rest is written later
	left   int
	scores bool
}

// putMember writes a member, and also its score if `scored` is set.
func putMember(w *resp.Writer, member []byte, score float64, scored bool) {
	if !scored {
		w.Bulk(member)
		return
	}
	if w != nil && w.RESP3 {
		w.Array(2)
	}
	w.Bulk(member)
	w.Double(score)
}

// Append implements resp.Rest.
func (r *rankedRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.left > 0 && w.Len()-start < limit; r.left-- {
		if !r.at.Next() {
			panic("machine: a sorted set has fewer members than it counts")
		}
		putMember(w, r.at.Member, r.at.Score, r.scores)
	}
	return r.left > 0
}

func queryRandom(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var from choice.Source
	if set != nil {
		from = chosenMembers{set, op.Flags & machine.RangeScores}
	}
	if err := choice.Reply(w, from, op.Flags&machine.RandomCount != 0, op.N[machine.SampleCount], uint64(m.Random())); err != nil {
		return machine.Refuse(w, err)
	}
	return 0
}

// chosenMembers is a sorted set from which ZRANDMEMBER chooses.
type chosenMembers struct {
	*T
	flags machine.Flags // RangeScores or 0
}

func (s chosenMembers) NumPlaces() int        { return s.Len() }
func (s chosenMembers) Paired() bool          { return s.flags != 0 }
func (s chosenMembers) Image() choice.Source  { return chosenMembers{s.Freeze(), s.flags} }
func (s chosenMembers) PutAll(w *resp.Writer) { appendMembers(w, s.T, 0, s.Len(), s.flags) }

func (s chosenMembers) Put(w *resp.Writer, place int) bool {
	c := s.From(place)
	c.Next()
	putMember(w, c.Member, c.Score, s.Paired())
	return true
}

func queryScan(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if set != nil && op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	w.Array(2)
	if set == nil {
		w.BulkString("0")
		w.Array(0)
		return 0
	}
	pattern := op.Args[0]
	var body resp.Writer
	var scratch [32]byte
	n, packed := 0, set.Encoding() == "listpack"
	count := int(min(op.N[machine.ScanCount], machine.MostAtOnce))
	next := set.Scan(uint64(op.N[machine.ScanCursor]), count, func(member []byte, score float64) {
		if pattern != nil && !resp.Match(pattern, member) {
			return
		}
		n++
		body.Bulk(member)
		if packed {
			body.Double(score)
		} else { // with 17 digits, as in Redis
			body.Bulk(appendLongScore(scratch[:0], score))
		}
	})
	w.Bulk(strconv.AppendUint(scratch[:0], next, 10))
	w.Array(2 * n)
	w.Raw(body.Buf)
	return 0
}

// appendLongScore appends a score as ZSCAN writes it for sets with the encoding skiplist.
func appendLongScore(b []byte, score float64) []byte {
	if score-score != 0 {
		return resp.AppendDouble(b, score)
	}
	return strconv.AppendFloat(b, score, 'g', 17, 64)
}

// queryCombined answers ZUNION, ZINTER, ZDIFF and ZINTERCARD.
func queryCombined(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	sources, err := sourcesOf(m, op)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	answerCombined(m, op, sources)()(w)
	return 0
}

// longCombined is queryCombined for large sets. It works on images of the sets.
func longCombined(m *machine.Machine, op *machine.Op) func() (answer func(*resp.Writer)) {
	if op.Err != nil || m.WeightOf(op) <= machine.MostAtOnce {
		return nil
	}
	sources, err := sourcesOf(m, op)
	if err != nil {
		return nil
	}
	return answerCombined(m, op, sources.freeze())
}

// answerCombined returns a function that combines the sources of op. That function returns another
// one, which writes the reply. Neither needs the machine or op.
func answerCombined(m *machine.Machine, op *machine.Op, sources *combination) func() (answer func(*resp.Writer)) {
	limit, flags, limits := op.N[machine.CardLimit], op.Flags, limitsOf(m.Limits())
	return func() func(*resp.Writer) {
		if sources.kind == machine.ZInterCard {
			n := int64(0)
			for range sources.common() {
				n++
				if n == limit {
					break
				}
			}
			return func(w *resp.Writer) { w.Int(n) }
		}
		set := sources.result(limits)
		return func(w *resp.Writer) { appendMembers(w, set, 0, set.Len(), flags) }
	}
}
