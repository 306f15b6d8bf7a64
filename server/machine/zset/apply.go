package zset

import (
	"bytes"
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// errScoreNaN is the reply if a command adds inf and -inf.
const errScoreNaN resp.Error = "ERR resulting score is not a number (NaN)"

// minUndone is the minimum size of a set whose changes are undone one by one when a script fails.
// A smaller set is copied before the change instead, because copying it is quick and the change may
// alter its form.
const minUndone = 256

// willChangeMember is Machine.WillChange for an op that gives a member a score or removes it. `was`
// is what Find returned before the change.
func willChangeMember(m *machine.Machine, o *machine.Object, set *T, member []byte, was Place) {
	if !m.NeedsUndo(o) || set.Len() < minUndone || set.Encoding() != "skiplist" {
		m.WillChange(o)
		return
	}
	member, limits := bytes.Clone(member), limitsOf(m.Limits())
	m.WillChangeWithUndo(o, func(o *machine.Object) {
		set := o.Items.(*T)
		is := set.Find(member)
		if was.Found {
			set.Set(is, member, was.Score, limits)
		} else {
			set.Delete(is, member)
		}
	})
}

// applyAdd carries out ZADD and ZINCRBY.
func applyAdd(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, set, err := machine.ItemsAt[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	a := adder{m: m, op: op, o: o, set: set}
	if o == nil {
		if op.Flags&machine.ScoreXX != 0 {
			a.reply(w)
			return 0
		}
		a.set = New()
	}
	for i, member := range op.Args {
		if !a.put(member, op.Scores[i]) {
			return machine.Refuse(w, errScoreNaN)
		}
	}
	a.reply(w)
	if a.added+a.updated == 0 {
		return 0
	}
	change := machine.Dirty
	if o == nil {
		m.Create(op.DB, op.Key, machine.TypeZSet, a.set)
		change |= machine.Ready
	}
	m.Changed(op.DB, op.Key, change)
	if op.Flags&machine.ScoreIncr != 0 {
		m.Event(op.DB, 'z', "zincr", op.Key)
	} else {
		m.Event(op.DB, 'z', "zadd", op.Key)
	}
	return machine.Changed
}

// adder carries out the changes of a ZADD.
type adder struct {
	m   *machine.Machine
	op  *machine.Op
	o   *machine.Object // nil: the key does not exist yet
	set *T

	added, updated int
	score          float64 // score of the last member that passed the conditions
	done           bool    // a member passed the conditions, so score is valid
}

// put gives a member a score if the conditions of op allow it. It returns false if the incremented
// score is NaN.
func (a *adder) put(member []byte, score float64) bool {
	is, flags := a.set.Find(member), a.op.Flags
	if is.Found {
		if flags&machine.ScoreNX != 0 {
			return true
		}
		if flags&machine.ScoreIncr != 0 {
			score += is.Score
			if math.IsNaN(score) {
				return false
			}
		}
		if flags&machine.ScoreLT != 0 && score >= is.Score || flags&machine.ScoreGT != 0 && score <= is.Score {
			return true
		}
	} else if flags&machine.ScoreXX != 0 {
		return true
	}
	a.score, a.done = score, true
	if is.Found && score == is.Score {
		return true
	}
	if a.o != nil {
		willChangeMember(a.m, a.o, a.set, member, is)
	}
	if a.added+a.updated == 0 {
		a.set.Expect(len(a.op.Args), a.expected(), limitsOf(a.m.Limits()))
	}
	a.set.Set(is, member, score, limitsOf(a.m.Limits()))
	if is.Found {
		a.updated++
	} else {
		a.added++
	}
	return true
}

// expected returns the member length that Redis uses to choose the encoding of a new set. It
// returns 0 if the set already exists.
func (a *adder) expected() int {
	if a.o == nil {
		return len(a.op.Args[0])
	}
	return 0
}

func (a *adder) reply(w *resp.Writer) {
	switch {
	case a.op.Flags&machine.ScoreIncr == 0 && a.op.Flags&machine.ScoreChanged == 0:
		w.Int(int64(a.added))
	case a.op.Flags&machine.ScoreIncr == 0:
		w.Int(int64(a.added + a.updated))
	case a.done:
		w.Double(a.score)
	default:
		w.Null()
	}
}

func applyRemove(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, set, err := machine.ItemsAt[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n := int64(0)
	if o != nil {
		for _, member := range op.Args {
			if is := set.Find(member); is.Found {
				willChangeMember(m, o, set, member, is)
				set.Delete(is, member)
				n++
			}
		}
	}
	w.Int(n)
	if n == 0 {
		return 0
	}
	m.Event(op.DB, 'z', "zrem", op.Key)
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

// applyRemoveRange carries out ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX.
func applyRemoveRange(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, set, err := machine.ItemsAt[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	from, to := memberRange(op, set)
	w.Int(int64(to - from))
	if from == to {
		return 0
	}
	m.WillChange(o)
	if draft := m.Drafted(op); draft != nil {
		o.Items = draft
	} else {
		set.DeleteRange(from, to)
	}
	event := "zremrangebyrank"
	switch op.Kind {
	case machine.ZRemRangeByScore:
		event = "zremrangebyscore"
	case machine.ZRemRangeByLex:
		event = "zremrangebylex"
	}
	m.Event(op.DB, 'z', event, op.Key)
	m.Shrunk(op.DB, op.Key, o)
	return machine.Changed
}

// applyPop carries out ZPOPMIN, ZPOPMAX, ZMPOP, and their blocking variants.
func applyPop(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	var o *machine.Object
	var set *T
	var key []byte
	for _, key = range op.Args {
		var err error
		if o, set, err = machine.ItemsAt[*T](m, op.DB, key); err != nil {
			return machine.Refuse(w, err)
		}
		if o != nil {
			break
		}
	}
	keyed, count := op.Flags&machine.PopKeyed != 0, op.N[machine.PopCount]
	switch {
	case o == nil && keyed:
		return machine.Empty
	case o == nil || count == 0:
		w.Array(0)
		return 0
	}
	n := int(min(max(count, 1), int64(set.Len())))
	from, c := 0, set.From(0)
	if op.Flags&machine.PopMax != 0 {
		from, c = set.Len()-n, set.BackFrom(set.Len()-1)
	}
	pairs := popHead(w, key, n, keyed, count >= 0)
	for i := 0; i < n && c.Next(); i++ {
		if pairs {
			w.Array(2)
		}
		w.Bulk(c.Member)
		w.Double(c.Score)
	}
	m.WillChange(o)
	set.DeleteRange(from, from+n)
	if op.Flags&machine.PopMax != 0 {
		m.Event(op.DB, 'z', "zpopmax", key)
	} else {
		m.Event(op.DB, 'z', "zpopmin", key)
	}
	m.Shrunk(op.DB, key, o)
	return machine.Changed
}

// popHead begins the reply with n members. It reports whether each member and its score form an
// array.
func popHead(w *resp.Writer, key []byte, n int, keyed, counted bool) (pairs bool) {
	switch {
	case keyed && counted: // ZMPOP
		w.Array(2)
		w.Bulk(key)
		w.Array(n)
		return true
	case keyed: // BZPOPMIN
		w.Array(2*n + 1)
		w.Bulk(key)
	case counted && w != nil && w.RESP3:
		w.Array(n)
		return true
	default:
		w.Array(2 * n)
	}
	return false
}

func applyRangeStore(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	result := New()
	if draft := m.Drafted(op); draft != nil {
		result = draft.(*T)
		if op.Flags&(machine.RangeByScore|machine.RangeByLex) != 0 {
			result.AsAdded(op.Flags&machine.RangeReverse != 0, limitsOf(m.Limits()))
		}
	} else if set != nil {
		from, to := memberRange(op, set)
		if op.Flags&(machine.RangeByScore|machine.RangeByLex) == 0 {
			result.Expect(to-from, 0, limitsOf(m.Limits()))
		}
		c := set.From(from)
		if op.Flags&machine.RangeReverse != 0 {
			// The order matters, as in Redis: a score of -0 stays -0 only if the result is already
			// a skiplist when that member is added.
			c = set.BackFrom(to - 1)
		}
		for ; from < to && c.Next(); from++ {
			result.Add(c.Member, c.Score, limitsOf(m.Limits()))
		}
	}
	return store(m, op.DB, op.Destination(), result, "zrangestore", w)
}

// store puts a set at key, replaces what was there, and replies with the size of the set. If the
// set is empty, it deletes the key.
func store(m *machine.Machine, db int, key []byte, set *T, event string, w *resp.Writer) machine.Result {
	w.Int(int64(set.Len()))
	if set.Len() > 0 {
		m.Store(db, key, machine.TypeZSet, set)
		m.Event(db, 'z', event, key)
		return machine.Changed
	}
	if old := m.Lookup(db, key); old != nil {
		m.Delete(db, key, old)
		return machine.Changed
	}
	return 0
}

// applyStore carries out ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE.
func applyStore(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	sources, err := sourcesOf(m, op)
	if err == nil {
		err = op.Err
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	limits, event := limitsOf(m.Limits()), "zdiffstore"
	switch op.Kind {
	case machine.ZUnionStore:
		event = "zunionstore"
	case machine.ZInterStore:
		event = "zinterstore"
	}
	result, _ := m.Drafted(op).(*T)
	if result == nil {
		result = sources.result(limits)
	}
	return store(m, op.DB, op.Key, result.Packed(limits), event, w)
}
