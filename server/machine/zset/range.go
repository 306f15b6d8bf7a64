package zset

import "github.com/streamd/streamd/server/machine"

// memberRange returns the rank range [from, to) of the members that op selects. The flags say how
// op specifies the range:
//
//	RangeByScore   scores, from Scores[0] to Scores[1]
//	RangeByLex     texts, from Args[0] to Args[1]: -, +, or a text after [ or (
//	else           ranks, from RangeFirst to RangeLast; negative ones count from the end
//
// RangeByLex is for sets whose members all have the same score. With RangeByScore and RangeByLex,
// LIMIT skips the first LimitOffset members of the range and takes the next LimitCount, or all the
// rest if that is negative. With RangeReverse, ranks and LIMIT count from the other end.
func memberRange(op *machine.Op, set *T) (from, to int) {
	switch {
	case op.Flags&machine.RangeByScore != 0:
		from, to = set.Below(op.Scores[0], op.Flags&machine.RangeAbove != 0), set.Below(op.Scores[1], op.Flags&machine.RangeBelow == 0)
	case op.Flags&machine.RangeByLex != 0:
		from, to = lexEnd(set, op.Args[0], '('), lexEnd(set, op.Args[1], '[')
	default:
		return machine.RankRange(op.N[machine.RangeFirst], op.N[machine.RangeLast], set.Len(), op.Flags&machine.RangeReverse != 0)
	}
	if from >= to || !limited(op) {
		return from, max(from, to)
	}
	skip, limit := op.N[machine.LimitOffset], op.N[machine.LimitCount]
	if skip < 0 || skip >= int64(to-from) {
		return from, from
	}
	if left := int64(to-from) - skip; limit < 0 || limit > left {
		limit = left
	}
	if op.Flags&machine.RangeReverse != 0 {
		return to - int(skip+limit), to - int(skip)
	}
	return from + int(skip), from + int(skip+limit)
}

// limited reports whether op can have a LIMIT.
func limited(op *machine.Op) bool { return op.Kind == machine.ZRange || op.Kind == machine.ZRangeStore }

// lexEnd returns how many members come before `end`, a bound of a BYLEX range. A member that equals
// the bound's text counts only if the bound begins with the character `with`.
func lexEnd(set *T, end []byte, with byte) int {
	switch end[0] {
	case '-':
		return 0
	case '+':
		return set.Len()
	}
	return set.Before(end[1:], end[0] == with)
}

// Selected returns at most how many members of set a range, a move or a search selects.
func Selected(op *machine.Op, set *T) int {
	switch op.Kind {
	case machine.GeoSearch, machine.GeoSearchStore:
		s, err := searchIn(set, op)
		if err != nil {
			return 0
		}
		if s.count > 0 {
			return min(s.count, s.left)
		}
		return s.left
	case machine.ZMove:
		from, to := moveRange(op, set)
		return to - from
	}
	from, to := memberRange(op, set)
	return to - from
}
