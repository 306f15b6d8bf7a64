package zset

import (
	"iter"
	"math"
	"slices"
	"strconv"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

var (
	aggregateNames = [...]string{"SUM", "MIN", "MAX", "COUNT"}
	scoreFlags     = []machine.OpFlag{
		{machine.ScoreNX, "NX"},
		{machine.ScoreXX, "XX"},
		{machine.ScoreGT, "GT"},
		{machine.ScoreLT, "LT"},
		{machine.ScoreChanged, "CH"},
		{machine.ScoreIncr, "INCR"},
	}
	endFlags = []machine.OpFlag{{machine.RangeAbove, "without the lower end"}, {machine.RangeBelow, "without the upper end"}}
)

var ops = map[machine.Kind]machine.OpSpec{
	machine.ZAdd: {
		Name: "ZADD", Also: "ZINCRBY", Apply: applyAdd, Words: wordsAdd, Fits: fitsAdd,
		Fields2: machine.OpFields{Key: "key", Args: "members", Scores: "their scores"}, Flags2: scoreFlags,
	},
	machine.ZRem: {
		Name: "ZREM", Apply: applyRemove,
		Fields2: machine.OpFields{Key: "key", Args: "members"},
	},
	machine.ZRemRangeByRank: {
		Name: "ZREMRANGEBYRANK", Apply: applyRemoveRange,
		Fields2: machine.OpFields{Key: "key", N0: "first rank", N1: "last rank"},
		Long:    machine.LongSpec{Pieces: machine.StoringKey, Plan: planRange},
	},
	machine.ZRemRangeByScore: {
		Name:    "ZREMRANGEBYSCORE",
		Apply:   applyRemoveRange,
		Words:   wordsScoreRange,
		Fits:    fitsRange,
		Fields2: machine.OpFields{Key: "key", Scores: "lowest and highest"},
		Flags2:  append(endFlags, machine.OpFlag{machine.RangeByScore, "always"}),
		Long:    machine.LongSpec{Pieces: machine.StoringKey, Plan: planRange},
	},
	machine.ZRemRangeByLex: {
		Name:    "ZREMRANGEBYLEX",
		Apply:   applyRemoveRange,
		Fits:    fitsRange,
		Words:   wordsLexRange,
		Fields2: machine.OpFields{Key: "key", Args: "first and last, as in the command"},
		Flags2:  []machine.OpFlag{{machine.RangeByLex, "always"}},
		Long:    machine.LongSpec{Pieces: machine.StoringKey, Plan: planRange},
	},
	machine.ZPop: {
		Name:    "ZMPOP",
		Also:    "ZPOPMIN, ZPOPMAX, BZPOPMIN, BZPOPMAX, BZMPOP",
		Apply:   applyPop,
		Words:   wordsPop,
		Fits:    func(op *machine.Op) bool { return len(op.Args) >= 1 && op.N[machine.PopCount] >= -1 },
		Fields2: machine.OpFields{Args: "keys", N0: "COUNT (-1 not given)"},
		Flags2:  []machine.OpFlag{{machine.PopMax, "MAX"}, {machine.PopKeyed, "with the key in the reply"}},
		Awaits:  machine.Awaits{Type: machine.TypeZSet},
		Long:    machine.LongSpec{Pieces: machine.Taking(poppedKey)},
	},
	machine.ZRangeStore: {
		Name:  "ZRANGESTORE",
		Apply: applyRangeStore,
		Words: wordsRangeStore,
		Fits:  fitsRange,
		Fields2: machine.OpFields{
			Key:    "key",
			Group:  "destination",
			Args:   "BYLEX: first and last, as in the command",
			N0:     "first rank",
			N1:     "last rank",
			N2:     "LIMIT: offset",
			N3:     "LIMIT: count (-1 none)",
			Scores: "BYSCORE: lowest and highest",
		},
		Flags2: append(endFlags, machine.OpFlag{machine.RangeByScore, "BYSCORE"},
			machine.OpFlag{machine.RangeByLex, "BYLEX"}, machine.OpFlag{machine.RangeReverse, "REV"}),
		Long: machine.LongSpec{Pieces: machine.StoringKey, Plan: planRange},
	},
	machine.ZUnionStore: storeKind("ZUNIONSTORE"),
	machine.ZInterStore: storeKind("ZINTERSTORE"),
	machine.ZDiffStore:  storeKind("ZDIFFSTORE"),
	machine.GeoSearchStore: {
		Name:  "GEOSEARCHSTORE",
		Also:  "GEORADIUS, GEORADIUSBYMEMBER",
		Since: 3,
		Apply: applySearchStore,
		Words: wordsSearch,
		Fits:  fitsSearch,
		Fields: machine.OpFields{
			Key:   "key",
			Group: "destination",
			Args:  "the member in the centre",
			N0:    "COUNT (0 none)",
			Scores: "metres of the unit; longitude and latitude of the centre, if it is no member; " +
				"then the radius, or width and height of a box, in the unit",
		},
		Flags: []machine.OpFlag{
			{machine.GeoNear, "ASC"},
			{machine.GeoFar, "DESC"},
			{machine.GeoAny, "ANY"},
			{machine.GeoDistances, "STOREDIST"},
			{machine.GeoRadius, "GEORADIUS or GEORADIUSBYMEMBER"},
		},
		Long: machine.LongSpec{Pieces: machine.StoringKey, Plan: planSearch},
	},
	machine.ZMove: {
		Name: "ZMOVE", Also: "BZMOVE", Since: 3, Apply: applyMove, Words: wordsMove, Fits: fitsMove,
		Fields: machine.OpFields{Group: "destination", Args: "source", N0: "COUNT (0 all)", Scores: "BYSCORE: lowest and highest"},
		Flags:  append(endFlags, machine.OpFlag{machine.RangeByScore, "BYSCORE"}, machine.OpFlag{machine.PopMax, "MAX"}),
		Awaits: machine.Awaits{Type: machine.TypeZSet},
		Long:   machine.LongSpec{Pieces: movedInPieces},
	},
	machine.ZMoveMember: {
		Name: "ZMOVEMEMBER", Since: 3, Apply: applyMoveMembers, Words: wordsMoveMembers,
		Fits:   func(op *machine.Op) bool { return len(op.Args) >= 1 && machine.AtMostOne(op.Flags) },
		Fields: machine.OpFields{Key: "source", Group: "destination", Args: "members"},
		Flags:  []machine.OpFlag{{machine.ScoreNX, "NX"}, {machine.ScoreXX, "XX"}},
	},
}

var queries = map[machine.Kind]machine.QuerySpec{
	machine.ZCard:       {Answer: machine.QueryLen[*T]},
	machine.ZScore:      {Answer: queryScore},
	machine.ZRank:       {Answer: queryRank},
	machine.ZCount:      {Answer: queryCount},
	machine.ZRange:      {Answer: queryRange},
	machine.ZRandMember: {Answer: queryRandom},
	machine.ZScan:       {Answer: queryScan},
	machine.ZUnion:      {Answer: queryCombined, Long: machine.LongSpec{Aside: longCombined}},
	machine.ZInter:      {Answer: queryCombined, Long: machine.LongSpec{Aside: longCombined}},
	machine.ZDiff:       {Answer: queryCombined, Long: machine.LongSpec{Aside: longCombined}},
	machine.ZInterCard:  {Answer: queryCombined, Long: machine.LongSpec{Aside: longCombined}},
	machine.GeoPos:      {Answer: queryPlaces},
	machine.GeoHash:     {Answer: queryPlaces},
	machine.GeoDist:     {Answer: queryDistance},
	machine.GeoSearch:   {Answer: querySearch, Long: machine.LongSpec{Aside: longSearch}},
}

// poppedKey returns the key of ZPOPMIN and ZPOPMAX. It returns nil for ZMPOP and the blocking
// variants, which are not split into pieces.
func poppedKey(op *machine.Op) []byte {
	if len(op.Args) > 1 || op.Flags&machine.PopKeyed != 0 {
		return nil
	}
	return op.Args[0]
}

// storeKind returns the OpSpec of ZUNIONSTORE and the like.
func storeKind(name string) machine.OpSpec {
	row := machine.OpSpec{
		Name: name, Apply: applyStore, Words: wordsStore, Fits: fitsStore,
		Fields2: machine.OpFields{Key: "destination", Args: "keys"},
		Long:    machine.LongSpec{Pieces: machine.StoringArgs, Plan: planStore},
	}
	if name != "ZDIFFSTORE" {
		row.Fields2.Scores, row.Fields2.N0 = "WEIGHTS (none: all 1)", "AGGREGATE: 0 SUM, 1 MIN, 2 MAX, 3 COUNT"
	}
	return row
}

// numbers reports whether none of the scores is NaN.
func numbers(scores []float64) bool { return !slices.ContainsFunc(scores, math.IsNaN) }

func fitsAdd(op *machine.Op) bool {
	return len(op.Args) >= 1 && len(op.Args) == len(op.Scores) && numbers(op.Scores) &&
		machine.AtMostOne(op.Flags&(machine.ScoreNX|machine.ScoreXX)) &&
		machine.AtMostOne(op.Flags&(machine.ScoreNX|machine.ScoreGT|machine.ScoreLT)) &&
		(len(op.Args) == 1 || op.Flags&machine.ScoreIncr == 0)
}

// fitsRange reports whether op has all that memberRange needs.
func fitsRange(op *machine.Op) bool {
	switch op.Flags & (machine.RangeByScore | machine.RangeByLex) {
	case 0:
		return op.Kind == machine.ZRangeStore
	case machine.RangeByScore:
		return op.Kind != machine.ZRemRangeByLex && len(op.Scores) == 2 && numbers(op.Scores)
	case machine.RangeByLex:
		return op.Kind != machine.ZRemRangeByScore && len(op.Args) == 2 && len(op.Args[0]) > 0 && len(op.Args[1]) > 0
	}
	return false
}

func fitsMove(op *machine.Op) bool {
	if op.Flags&machine.RangeByScore != 0 {
		return len(op.Args) == 1 && op.N[machine.MoveCount] >= 0 && len(op.Scores) == 2 && numbers(op.Scores) &&
			op.Flags&machine.PopMax == 0
	}
	return len(op.Args) == 1 && op.N[machine.MoveCount] >= 1 && len(op.Scores) == 0 && op.Flags&^machine.PopMax == 0
}

func fitsStore(op *machine.Op) bool {
	return len(op.Args) >= 1 && (len(op.Scores) == 0 || len(op.Scores) == len(op.Args)) && numbers(op.Scores) &&
		op.N[machine.Aggregate] >= 0 && op.N[machine.Aggregate] <= machine.AggregateCount
}

func addScore(w *machine.Words, f float64) { w.Bytes(resp.AppendDouble(nil, f)) }

func wordsAdd(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Flags(op, scoreFlags)
	for i, score := range op.Scores {
		addScore(w, score)
		w.Bytes(op.Args[i])
	}
}

// ends appends the two bounds of op's range to w.
func ends(w *machine.Words, op *machine.Op) {
	from := len(*w)
	switch {
	case op.Flags&machine.RangeByLex != 0:
		w.Bytes(op.Args...)
	case op.Flags&machine.RangeByScore != 0:
		for i, out := range [...]machine.Flags{machine.RangeAbove, machine.RangeBelow} {
			text := resp.AppendDouble(nil, op.Scores[i])
			if op.Flags&out != 0 {
				text = append([]byte{'('}, text...)
			}
			w.Bytes(text)
		}
	default:
		w.Int(op.N[machine.RangeFirst])
		w.Int(op.N[machine.RangeLast])
		return
	}
	if op.Flags&machine.RangeReverse != 0 {
		slices.Reverse((*w)[from:])
	}
}

func wordsScoreRange(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	ends(w, op)
}

func wordsLexRange(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Bytes(op.Args...)
}

func wordsRangeStore(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Destination(), op.Key)
	ends(w, op)
	w.Flag(op, machine.RangeByScore, "BYSCORE")
	w.Flag(op, machine.RangeByLex, "BYLEX")
	w.Flag(op, machine.RangeReverse, "REV")
	if op.N[machine.LimitOffset] != 0 || op.N[machine.LimitCount] != -1 {
		w.Add("LIMIT", strconv.FormatInt(op.N[machine.LimitOffset], 10), strconv.FormatInt(op.N[machine.LimitCount], 10))
	}
}

func wordsPop(op *machine.Op, w *machine.Words) {
	end := "MIN"
	if op.Flags&machine.PopMax != 0 {
		end = "MAX"
	}
	switch {
	case op.Flags&machine.PopKeyed == 0:
		*w = machine.Words{[]byte("ZPOP" + end), op.Args[0]}
		if op.N[machine.PopCount] >= 0 {
			w.Int(op.N[machine.PopCount])
		}
	case op.N[machine.PopCount] < 0:
		*w = append(machine.Words{[]byte("BZPOP" + end)}, op.Args...)
		w.Int(0)
	default:
		w.Int(int64(len(op.Args)))
		w.Bytes(op.Args...)
		w.Add(end)
		w.Option("COUNT", op.N[machine.PopCount], 1)
	}
}

func wordsMove(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Args[0], op.Destination())
	usual := int64(1)
	switch {
	case op.Flags&machine.RangeByScore != 0:
		w.Add("BYSCORE")
		ends(w, op)
		usual = 0
	case op.Flags&machine.PopMax != 0:
		w.Add("MAX")
	default:
		w.Add("MIN")
	}
	w.Option("COUNT", op.N[machine.MoveCount], usual)
}

func wordsMoveMembers(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Destination())
	w.Flags(op, scoreFlags)
	w.Add("MEMBERS")
	w.Int(int64(len(op.Args)))
	w.Bytes(op.Args...)
}

func wordsStore(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.Int(int64(len(op.Args)))
	w.Bytes(op.Args...)
	if len(op.Scores) > 0 {
		w.Add("WEIGHTS")
		for _, weight := range op.Scores {
			addScore(w, weight)
		}
	}
	if op.N[machine.Aggregate] != machine.AggregateSum {
		w.Add("AGGREGATE", aggregateNames[op.N[machine.Aggregate]])
	}
}

func limitsOf(l *machine.PackedLimits) Limits {
	return Limits{Entries: int(l.ZSetEntries), Value: int(l.ZSetValue)}
}

// Type returns the TypeSpec for sorted sets. Package types registers it.
func Type() machine.TypeSpec {
	dump := func(dst []byte, set *T) []byte { return rdb.AppendSortedSet(dst, set.Len(), set.All()) }
	join := func(set *T, v *rdb.Value, p *machine.Params) *T {
		limits := limitsOf(&p.Packed)
		set.Expect(math.MaxInt, 0, limits) // Packed chooses the form later
		for i, member := range v.Texts {
			set.Set(set.Find(member), member, v.Scores[i], limits)
		}
		return set.Packed(limits)
	}
	return machine.CollectionSpec[*T]{
		Type: machine.TypeZSet, Name: "zset", Awaited: true, Ops: ops, Queries: queries,
		Decode: DecodeFrom, Unpack: Unpack, Dump: dump, New: New, Join: join, Parts: parts,
		Sort: machine.SortSpec[*T]{Elements: sorted, Same: (*T).Same},
	}.Row()
}

func parts(set *T) iter.Seq[[]byte] {
	type scored struct {
		member []byte
		score  float64
	}
	members := func(yield func(scored) bool) {
		for c := set.From(0); c.Next() && yield(scored{c.Member, c.Score}); {
		}
	}
	return machine.InParts(members, func(e scored) int { return len(e.member) }, func(part []scored) []byte {
		return rdb.AppendSortedSet(nil, len(part), func(yield func([]byte, float64) bool) {
			for i := 0; i < len(part) && yield(part[i].member, part[i].score); i++ {
			}
		})
	})
}

// sorted returns the members for SORT.
func sorted(set *T, from, to int, back bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		c := set.From(from)
		if back {
			c = set.BackFrom(set.Len() - 1 - from)
		}
		for ; from < to && c.Next(); from++ {
			if !yield(c.Member) {
				return
			}
		}
	}
}
