package command

import (
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// Complexities that several commands share.
const (
	spanCost  = "O(log(N)+M) for M of N members"
	countCost = "O(log(N)) for N members"
	popCost   = "O(M*log(N)) for M of N members"
	mpopCost  = "O(K)+O(M*log(N)) for K keys and M of N members"
	diffCost  = "O(L+(N-K)*log(N)) for L members in all, N in the first and K that remain"
	interCost = "O(N*K)+O(M*log(M)) for N members in the smallest of K sets and M in the result"
)

// zsetRows are the commands on sorted sets.
func zsetRows() []Spec {
	rows := []Spec{
		{
			Name:       "zadd",
			Arity:      -4,
			Flags:      Write | DenyOOM | Fast,
			Since:      "1.2.0",
			Keys:       keyAt(1, KeyRW|KeyUpdate),
			Args:       "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
			Summary:    "Adds members with scores, or gives those that are there new ones.",
			Complexity: "O(M*log(N)) for M members added to N",
			Parse:      parseZAdd,
		},
		{
			Name:       "zincrby",
			Arity:      4,
			Flags:      Write | DenyOOM | Fast,
			Since:      "1.2.0",
			Keys:       keyAt(1, KeyRW|KeyAccess|KeyUpdate),
			Args:       "key increment member",
			Summary:    "Adds to a member's score; a missing member begins at 0.",
			Complexity: "O(log(N)) for N members",
			Parse:      parseZIncrBy,
		},
		{
			Name:       "zrem",
			Arity:      -3,
			Flags:      Write | Fast,
			Work:       room.Deletions,
			Since:      "1.2.0",
			Keys:       keyAt(1, KeyRW|KeyDelete),
			Args:       "key member [member ...]",
			Summary:    "Removes members; a sorted set without any is deleted.",
			Complexity: "O(M*log(N)) for M of N members",
			Parse:      itemsParser(machine.ZRem, 0),
		},
		{
			Name:    "zcard",
			Arity:   2,
			Flags:   ReadOnly | Fast,
			Since:   "1.2.0",
			Keys:    keyAt(1, KeyRO),
			Args:    "key",
			Summary: "Counts the members of a sorted set.",
			Parse:   parseKey(machine.ZCard),
		},
		{
			Name:    "zscore",
			Arity:   3,
			Flags:   ReadOnly | Fast,
			Since:   "1.2.0",
			Keys:    keyAt(1, KeyRO|KeyAccess),
			Args:    "key member",
			Summary: "Tells a member's score; nil if it is missing.",
			Parse:   itemsParser(machine.ZScore, 0),
		},
		{
			Name:       "zmscore",
			Arity:      -3,
			Flags:      ReadOnly | Fast,
			Since:      "6.2.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key member [member ...]",
			Summary:    "Tells the scores of several members; nil for each that is missing.",
			Complexity: "O(N) for N members",
			Parse:      itemsParser(machine.ZScore, machine.ScoreList),
		},
		{
			Name:       "zrank",
			Arity:      -3,
			Flags:      ReadOnly | Fast,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key member [WITHSCORE]",
			Summary:    "Tells the rank of a member, 0 for the lowest score.",
			Complexity: "O(log(N)) for N members",
			Parse:      rankParser("zrank", 0),
		},
		{
			Name:       "zrevrank",
			Arity:      -3,
			Flags:      ReadOnly | Fast,
			Since:      "2.0.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       "key member [WITHSCORE]",
			Summary:    "Tells the rank of a member, 0 for the highest score.",
			Complexity: "O(log(N)) for N members",
			Parse:      rankParser("zrevrank", machine.RangeReverse),
		},
		{
			Name:       "zrandmember",
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      "6.2.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key [count [WITHSCORES]]",
			Summary:    "Picks members at random; with a negative count, one may come twice.",
			Complexity: "O(N) for N members",
			Parse:      randomParser(machine.ZRandMember, machine.RandomCount, "WITHSCORES", machine.RangeScores),
		},
		{
			Name:       "zscan",
			Arity:      -3,
			Flags:      ReadOnly,
			Since:      "2.8.0",
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key cursor [MATCH pattern] [COUNT count]",
			Summary:    "Lists some members and a cursor, with which to go on until it is 0.",
			Complexity: "O(1) a call, O(N) for all N elements",
			Parse:      itemsScanParser(machine.ZScan, 0),
		},
	}
	rows = append(rows, zsetRangeRows()...)
	rows = append(rows, zsetPopRows()...)
	rows = append(rows, zsetMoveRows()...)
	rows = append(rows, zsetCombineRows()...)
	for i := range rows {
		s := &rows[i]
		s.Group, s.Cats = "sorted-set", CatSortedSet
		if s.Complexity == "" {
			s.Complexity = "O(1)"
		}
	}
	return rows
}

// zsetRangeRows are the commands on ranges of a sorted set.
func zsetRangeRows() []Spec {
	read := func(name string, arity int, since, args, summary, complexity string, r rangeForm) Spec {
		return Spec{
			Name:       name,
			Arity:      arity,
			Flags:      ReadOnly,
			Since:      since,
			Keys:       keyAt(1, KeyRO|KeyAccess),
			Args:       args,
			Summary:    summary,
			Complexity: complexity,
			Parse:      r.parse,
		}
	}
	count := func(name, since, summary string, f machine.Flags) Spec {
		s := read(name, 4, since, "key min max", summary, countCost, rangeForm{kind: machine.ZCount, flags: f})
		s.Flags |= Fast
		return s
	}
	remove := func(name, since, args, summary string, r rangeForm) Spec {
		return Spec{
			Name:       name,
			Arity:      4,
			Flags:      Write,
			Work:       room.Deletions,
			Since:      since,
			Keys:       keyAt(1, KeyRW|KeyDelete),
			Args:       args,
			Summary:    summary,
			Complexity: spanCost,
			Parse:      r.parse,
		}
	}
	const reverse, byScore, byLex = machine.RangeReverse, machine.RangeByScore, machine.RangeByLex
	return []Spec{
		read("zrange", -4, "1.2.0", "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
			"Returns the members from one rank to another, or BYSCORE, or BYLEX.", spanCost, rangeForm{kind: machine.ZRange, any: true}),
		read("zrevrange", -4, "1.2.0", "key start stop [WITHSCORES]",
			"Returns the members from one rank to another, the highest score first.",
			spanCost, rangeForm{kind: machine.ZRange, flags: reverse}),
		read("zrangebyscore", -4, "1.0.5", "key min max [WITHSCORES] [LIMIT offset count]",
			"Returns the members between two scores, the lowest first.", spanCost, rangeForm{kind: machine.ZRange, flags: byScore}),
		read("zrevrangebyscore", -4, "2.2.0", "key max min [WITHSCORES] [LIMIT offset count]",
			"Returns the members between two scores backwards; the higher one is given first.",
			spanCost, rangeForm{kind: machine.ZRange, flags: byScore | reverse}),
		read("zrangebylex", -4, "2.8.9", "key min max [LIMIT offset count]",
			"Returns the members between two names, if all scores are equal.", spanCost, rangeForm{kind: machine.ZRange, flags: byLex}),
		read("zrevrangebylex", -4, "2.8.9", "key max min [LIMIT offset count]",
			"Returns the members between two names backwards; the higher one is given first.",
			spanCost, rangeForm{kind: machine.ZRange, flags: byLex | reverse}),
		{
			Name:       "zrangestore",
			Arity:      -5,
			Flags:      Write | DenyOOM,
			Since:      "6.2.0",
			Keys:       append(keyAt(1, KeyOW|KeyUpdate), keyAt(2, KeyRO|KeyAccess)...),
			Args:       "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
			Summary:    "Stores what ZRANGE returns, in place of what the destination had.",
			Complexity: "O(log(N)+M) for M of N members",
			Parse:      parseZRangeStore,
		},
		count("zcount", "2.0.0", "Counts the members between two scores; \"(\" leaves one out.", byScore),
		count("zlexcount", "2.8.9", "Counts the members between two names, if all scores are equal.", byLex),
		remove("zremrangebyrank", "2.0.0", "key start stop",
			"Removes the members from one rank to another, that one included.", rangeForm{kind: machine.ZRemRangeByRank}),
		remove("zremrangebyscore", "1.2.0", "key min max", "Removes the members between two scores.",
			rangeForm{kind: machine.ZRemRangeByScore, flags: byScore}),
		remove("zremrangebylex", "2.8.9", "key min max", "Removes the members between two names, if all scores are equal.",
			rangeForm{kind: machine.ZRemRangeByLex, flags: byLex}),
	}
}

// zsetPopRows are the commands that remove the members with the lowest or highest scores.
func zsetPopRows() []Spec {
	const access = KeyRW | KeyAccess | KeyDelete
	pop := func(name, summary string, f machine.Flags) Spec {
		return Spec{
			Name:       name,
			Arity:      -2,
			Flags:      Write | Fast,
			Work:       room.Deletions,
			Since:      "5.0.0",
			Keys:       keyAt(1, access),
			Args:       "key [count]",
			Summary:    summary,
			Complexity: popCost,
			Parse:      zpopParser(f),
		}
	}
	wait := func(name, summary string, f machine.Flags) Spec {
		return Spec{
			Name:       name,
			Arity:      -3,
			Flags:      Write | Blocking | Fast,
			Work:       room.Deletions,
			Since:      "5.0.0",
			Keys:       []KeySpec{{Index: 1, Last: -2, Step: 1, Flags: access}},
			Args:       "key [key ...] timeout",
			Summary:    summary,
			Complexity: countCost,
			Parse:      waitingPopParser(f),
		}
	}
	return []Spec{
		pop("zpopmin", "Takes the members with the lowest scores.", 0),
		pop("zpopmax", "Takes the members with the highest scores.", machine.PopMax),
		wait("bzpopmin", "Takes the lowest member of the first sorted set that has any, or waits for it.", 0),
		wait("bzpopmax", "Takes the highest member of the first sorted set that has any, or waits for it.", machine.PopMax),
		{
			Name:       "zmpop",
			Arity:      -4,
			Flags:      Write | MovableKeys,
			Work:       room.Deletions,
			Since:      "7.0.0",
			Keys:       []KeySpec{{Index: 1, Counted: true, Step: 1, Flags: access}},
			Args:       "numkeys key [key ...] <MIN | MAX> [COUNT count]",
			Summary:    "Takes the lowest or highest members of the first sorted set that has any.",
			Complexity: mpopCost,
			Parse:      parseZMPop,
		},
		{
			Name:       "bzmpop",
			Arity:      -5,
			Flags:      Write | Blocking | MovableKeys,
			Work:       room.Deletions,
			Since:      "7.0.0",
			Keys:       []KeySpec{{Index: 2, Counted: true, Step: 1, Flags: access}},
			Args:       "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
			Summary:    "Does what ZMPOP does, and waits while all sorted sets are empty.",
			Complexity: mpopCost,
			Parse:      parseBZMPop,
		},
	}
}

// zsetMoveRows are the commands that move members from one sorted set to another.
func zsetMoveRows() []Spec {
	rows := []Spec{
		{
			Name:    "zmove",
			Arity:   -4,
			Args:    "source destination <MIN | MAX | BYSCORE score-min score-max> [COUNT count]",
			Summary: "Moves the members with the lowest or highest scores, or those between two scores.",
			Parse:   parseZMove,
		},
		{
			Name:    "bzmove",
			Arity:   -5,
			Flags:   Blocking,
			Args:    "source destination <MIN | MAX> timeout [COUNT count]",
			Summary: "Does what ZMOVE does, and waits while the source is empty.",
			Parse:   parseBZMove,
		},
		{
			Name:    "zmovemember",
			Arity:   -6,
			Args:    "source destination [NX | XX] MEMBERS num-members member [member ...]",
			Summary: "Moves the members that are named, with their scores.",
			Parse:   parseZMoveMember,
		},
	}
	for i := range rows {
		s := &rows[i]
		s.Flags |= Write | DenyOOM
		s.Since, s.Keys = "8.12.0", append(keyAt(1, KeyRW|KeyAccess|KeyDelete), keyAt(2, KeyRW|KeyUpdate)...)
		s.Complexity = "O(K*(log(N)+log(M))) for K members moved from N to M"
	}
	return rows
}

// zsetCombineRows are the commands on several sorted sets.
func zsetCombineRows() []Spec {
	const options = " [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]"
	const unionCost = "O(N)+O(M*log(M)) for N members in all and M in the result"
	read := func(name, since, options, summary, complexity string, kind machine.Kind) Spec {
		return Spec{
			Name:       name,
			Arity:      -3,
			Flags:      ReadOnly | MovableKeys,
			Since:      since,
			Keys:       []KeySpec{{Index: 1, Counted: true, Step: 1, Flags: KeyRO | KeyAccess}},
			Args:       "numkeys key [key ...]" + options,
			Summary:    summary,
			Complexity: complexity,
			Parse:      combineParser(name, kind),
		}
	}
	store := func(name, since, options, summary, complexity string, kind machine.Kind) Spec {
		return Spec{
			Name:       name,
			Arity:      -4,
			Flags:      Write | DenyOOM | MovableKeys,
			Since:      since,
			Keys:       append(keyAt(1, KeyOW|KeyUpdate), KeySpec{Index: 2, Counted: true, Step: 1, Flags: KeyRO | KeyAccess}),
			Args:       "destination numkeys key [key ...]" + options,
			Summary:    summary,
			Complexity: complexity,
			Parse:      combineParser(name, kind),
		}
	}
	return []Spec{
		read("zunion", "6.2.0", options+" [WITHSCORES]",
			"Returns the members that any of the sorted sets has, with scores added up.", unionCost, machine.ZUnion),
		read("zinter", "6.2.0", options+" [WITHSCORES]", "Returns the members that all sorted sets have.", interCost, machine.ZInter),
		read("zdiff", "6.2.0", " [WITHSCORES]", "Returns the members of the first sorted set that no other has.", diffCost, machine.ZDiff),
		read("zintercard", "7.0.0", " [LIMIT limit]", "Counts the members that all sorted sets have, at most to LIMIT.",
			"O(N*K) for N members in the smallest of K sets", machine.ZInterCard),
		store("zunionstore", "2.0.0", options,
			"Stores what ZUNION returns, in place of what the destination had.", unionCost, machine.ZUnionStore),
		store("zinterstore", "2.0.0", options,
			"Stores what ZINTER returns, in place of what the destination had.", interCost, machine.ZInterStore),
		store("zdiffstore", "6.2.0", "", "Stores what ZDIFF returns, in place of what the destination had.", diffCost, machine.ZDiffStore),
	}
}
