package command

import (
	"bytes"
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Errors of the commands on sorted sets.
const (
	errNXandXX    resp.Error = "ERR XX and NX options at the same time are not compatible"
	errGTandLT    resp.Error = "ERR GT, LT, and/or NX options at the same time are not compatible"
	errIncrPairs  resp.Error = "ERR INCR option supports a single increment-element pair"
	errScoreRange resp.Error = "ERR min or max is not a float"
	errLexRange   resp.Error = "ERR min or max not valid string range item"
	errRankLimit  resp.Error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	errLexScores  resp.Error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	errPopKeys    resp.Error = "ERR numkeys should be greater than 0"
	errPopCount   resp.Error = "ERR count should be greater than 0"
	errWeight     resp.Error = "ERR weight value is not a float"
	errInterLimit resp.Error = "ERR LIMIT can't be negative"
)

// score parses a number that can be the score of a member.
func score(text []byte) (float64, error) {
	f, ok := resp.ParseDouble(text)
	// "inf" is a score, but a number that is too large is not
	if !ok || math.IsInf(f, 0) && text[len(text)-1]|0x20 != 'f' && text[len(text)-1]|0x20 != 'y' {
		return 0, resp.ErrNotFloat
	}
	return f, nil
}

// scoreOptions are the options of ZADD. GEOADD has the first three.
var scoreOptions = []machine.OpFlag{
	{machine.ScoreNX, "NX"}, {machine.ScoreXX, "XX"}, {machine.ScoreChanged, "CH"},
	{machine.ScoreGT, "GT"}, {machine.ScoreLT, "LT"}, {machine.ScoreIncr, "INCR"},
}

func parseZAdd(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.ZAdd, args[1]
	c := ReadArgs(args, 2)
	c.flags(op, scoreOptions)
	has := func(both machine.Flags) bool { return op.Flags&both == both }
	switch {
	case c.Left() == 0 || c.Left()%2 != 0:
		return notBlocking, resp.ErrSyntax
	case has(machine.ScoreNX | machine.ScoreXX):
		return notBlocking, errNXandXX
	case has(machine.ScoreGT|machine.ScoreNX) || has(machine.ScoreLT|machine.ScoreNX) || has(machine.ScoreGT|machine.ScoreLT):
		return notBlocking, errGTandLT
	case has(machine.ScoreIncr) && c.Left() > 2:
		return notBlocking, errIncrPairs
	}
	for c.More() {
		f, err := score(c.Next())
		if err != nil {
			return notBlocking, err
		}
		op.Scores, op.Args = append(op.Scores, f), append(op.Args, c.Next())
	}
	return notBlocking, nil
}

func parseZIncrBy(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Flags = machine.ZAdd, args[1], machine.ScoreIncr
	f, err := score(args[2])
	op.Scores, op.Args = append(op.Scores, f), append(op.Args, args[3])
	return notBlocking, err
}

// rankParser reads ZRANK and ZREVRANK.
func rankParser(name string, flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Flags = machine.ZRank, args[1], flags
		op.Args = append(op.Args, args[2])
		switch {
		case len(args) > 4:
			return notBlocking, WrongArity(name)
		case len(args) == 4 && !resp.Is(args[3], "WITHSCORE"):
			return notBlocking, resp.ErrSyntax
		case len(args) == 4:
			op.Flags |= machine.RangeScores
		}
		return notBlocking, nil
	}
}

// rangeForm describes the syntax of a range command. The field flags holds the flags that the
// command's name implies. The field any allows the options REV, BYSCORE and BYLEX.
type rangeForm struct {
	kind  machine.Kind
	flags machine.Flags
	any   bool
}

// parse reads a key and its range.
func (r rangeForm) parse(args [][]byte, op *machine.Op) (int64, error) {
	op.Key = args[1]
	return notBlocking, r.read(args, 2, op)
}

func parseZRangeStore(args [][]byte, op *machine.Op) (int64, error) {
	op.Key = args[2]
	op.SetDestination(args[1])
	return notBlocking, rangeForm{kind: machine.ZRangeStore, any: true}.read(args, 3, op)
}

// read reads a range that begins at args[at], and the options after it.
func (r rangeForm) read(args [][]byte, at int, op *machine.Op) error {
	op.Kind, op.Flags = r.kind, r.flags
	limited := r.kind == machine.ZRange || r.kind == machine.ZRangeStore
	if limited {
		op.N[machine.LimitCount] = -1
	}
	const by = machine.RangeByScore | machine.RangeByLex
	for c := ReadArgs(args, at+2); c.More(); {
		switch {
		case r.kind == machine.ZRange && c.Keyword("WITHSCORES", 0):
			op.Flags |= machine.RangeScores
		case limited && c.Keyword("LIMIT", 2):
			if err := c.limit(&op.N[machine.LimitOffset], &op.N[machine.LimitCount]); err != nil {
				return err
			}
		case r.any && op.Flags&machine.RangeReverse == 0 && c.Keyword("REV", 0):
			op.Flags |= machine.RangeReverse
		case r.any && op.Flags&by == 0 && c.Keyword("BYLEX", 0):
			op.Flags |= machine.RangeByLex
		case r.any && op.Flags&by == 0 && c.Keyword("BYSCORE", 0):
			op.Flags |= machine.RangeByScore
		default:
			return resp.ErrSyntax
		}
	}
	switch {
	case limited && op.N[machine.LimitCount] != -1 && op.Flags&by == 0:
		return errRankLimit
	case op.Flags&machine.RangeScores != 0 && op.Flags&machine.RangeByLex != 0:
		return errLexScores
	}
	from, to := args[at], args[at+1]
	if op.Flags&machine.RangeReverse != 0 && op.Flags&by != 0 {
		from, to = to, from
	}
	return readRangeEnds(from, to, op)
}

// readRangeEnds reads the ends of a range, the lower one first.
func readRangeEnds(from, to []byte, op *machine.Op) error {
	switch {
	case op.Flags&machine.RangeByScore != 0:
		low, above, ok := scoreEnd(from)
		high, below, also := scoreEnd(to)
		if !ok || !also {
			return errScoreRange
		}
		if above {
			op.Flags |= machine.RangeAbove
		}
		if below {
			op.Flags |= machine.RangeBelow
		}
		op.Scores = append(op.Scores, low, high)
	case op.Flags&machine.RangeByLex != 0:
		if !lexEnd(from) || !lexEnd(to) {
			return errLexRange
		}
		op.Args = append(op.Args, from, to)
	default:
		first, firstOK := resp.ParseInt(from)
		last, lastOK := resp.ParseInt(to)
		if !firstOK || !lastOK {
			return resp.ErrNotInteger
		}
		op.N[machine.RangeFirst], op.N[machine.RangeLast] = first, last
	}
	return nil
}

// scoreEnd parses one end of a range of scores. out is true if it begins with a parenthesis, which
// excludes the score itself. As in Redis, an empty text means 0, and leading spaces and everything
// after a zero byte are ignored.
func scoreEnd(text []byte) (f float64, out, ok bool) {
	if len(text) > 0 && text[0] == '(' {
		text, out = text[1:], true
	}
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	if len(text) == 0 {
		return 0, out, true
	}
	if text[0] <= ' ' {
		text = bytes.TrimLeft(text, " \t\n\v\f\r")
	}
	f, ok = resp.ParseDouble(text)
	return f, out, ok
}

func lexEnd(text []byte) bool {
	if len(text) == 0 {
		return false
	}
	switch text[0] {
	case '(', '[':
		return true
	case '-', '+':
		return len(text) == 1
	}
	return false
}

// zpopParser reads ZPOPMIN and ZPOPMAX.
func zpopParser(flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Flags, op.N[machine.PopCount] = machine.ZPop, flags, -1
		op.Args = append(op.Args, args[1])
		if len(args) > 3 {
			return notBlocking, resp.ErrSyntax
		}
		if len(args) == 3 {
			n, ok := resp.ParseInt(args[2])
			if !ok || n < 0 {
				return notBlocking, resp.ErrMustBePositive
			}
			op.N[machine.PopCount] = n
		}
		return notBlocking, nil
	}
}

// waitingPopParser reads BZPOPMIN and BZPOPMAX.
func waitingPopParser(flags machine.Flags) parser {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Flags, op.N[machine.PopCount] = machine.ZPop, flags|machine.PopKeyed, -1
		last := len(args) - 1
		op.Args = append(op.Args, args[1:last]...)
		return parseSeconds(args[last])
	}
}

func parseZMPop(args [][]byte, op *machine.Op) (int64, error) {
	return notBlocking, readPops(args, 1, op)
}

// parseBZMPop reads BZMPOP. It checks the timeout last, so errors in other arguments take
// precedence.
func parseBZMPop(args [][]byte, op *machine.Op) (int64, error) {
	if err := readPops(args, 2, op); err != nil {
		return notBlocking, err
	}
	return parseSeconds(args[1])
}

// readPops reads the arguments that ZMPOP and BZMPOP share, from the number of keys on.
func readPops(args [][]byte, at int, op *machine.Op) error {
	op.Kind, op.Flags, op.N[machine.PopCount] = machine.ZPop, machine.PopKeyed, 1
	n, ok := resp.ParseInt(args[at])
	at++
	switch {
	case !ok || n < 1:
		return errPopKeys
	case n >= int64(len(args)-at):
		return resp.ErrSyntax
	}
	op.Args = append(op.Args, args[at:at+int(n)]...)
	c := ReadArgs(args, at+int(n))
	switch {
	case c.Keyword("MAX", 0):
		op.Flags |= machine.PopMax
	case !c.Keyword("MIN", 0):
		return resp.ErrSyntax
	}
	if !c.More() {
		return nil
	}
	if !c.Keyword("COUNT", 1) {
		return resp.ErrSyntax
	}
	if n, ok = resp.ParseInt(c.Next()); !ok || n < 1 {
		return errPopCount
	}
	op.N[machine.PopCount] = n
	if c.More() {
		return resp.ErrSyntax
	}
	return nil
}

// combineParser reads ZUNION and related commands. The machine checks the types of the keys before
// it reports errors in the options.
func combineParser(name string, kind machine.Kind) parser {
	at := 1
	if kind.Writes() {
		at = 2 // the destination comes first
	}
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind = kind
		if at == 2 {
			op.Key = args[1]
		}
		n, ok := resp.ParseInt(args[at])
		switch {
		case !ok:
			return notBlocking, resp.ErrNotInteger
		case n < 1:
			return notBlocking, resp.Error("ERR at least 1 input key is needed for '" + name + "' command")
		case n > int64(len(args)-at-1):
			return notBlocking, resp.ErrSyntax
		}
		op.Args = append(op.Args, args[at+1:at+1+int(n)]...)
		c := ReadArgs(args, at+1+int(n))
		for c.More() && op.Err == nil {
			op.Err = combineOption(&c, op)
		}
		if op.Err != nil {
			op.Scores = op.Scores[:0] // if the error was in WEIGHTS, some weights may be missing
		}
		return notBlocking, nil
	}
}

// combineOption reads an option of ZUNION and related commands.
func combineOption(c *ArgReader, op *machine.Op) error {
	weighted := op.Kind != machine.ZDiff && op.Kind != machine.ZDiffStore && op.Kind != machine.ZInterCard
	switch {
	case weighted && c.Keyword("WEIGHTS", len(op.Args)):
		op.Scores = op.Scores[:0]
		for range op.Args {
			weight, err := score(c.Next())
			if err != nil {
				return errWeight
			}
			op.Scores = append(op.Scores, weight)
		}
	case weighted && c.Keyword("AGGREGATE", 1):
		switch {
		case c.Keyword("SUM", 0):
			op.N[machine.Aggregate] = machine.AggregateSum
		case c.Keyword("MIN", 0):
			op.N[machine.Aggregate] = machine.AggregateMin
		case c.Keyword("MAX", 0):
			op.N[machine.Aggregate] = machine.AggregateMax
		case c.Keyword("COUNT", 0):
			op.N[machine.Aggregate] = machine.AggregateCount
		default:
			return resp.ErrSyntax
		}
	case !op.Kind.Writes() && op.Kind != machine.ZInterCard && c.Keyword("WITHSCORES", 0):
		op.Flags |= machine.RangeScores
	case op.Kind == machine.ZInterCard && c.Keyword("LIMIT", 1):
		limit, ok := resp.ParseInt(c.Next())
		if !ok || limit < 0 {
			return errInterLimit
		}
		op.N[machine.CardLimit] = limit
	default:
		return resp.ErrSyntax
	}
	return nil
}
