package protocol

import (
	"slices"
	"strconv"
)

// zsetMakers make commands on sorted sets. All releases write the scores that are used in the same
// way. All members of "lex" keys have the score 0, because ranges of texts need equal scores.
var zsetMakers = []maker{
	{30, (*gen).zadd}, {12, (*gen).zremove}, {30, (*gen).zrange}, {12, (*gen).zlook},
	{10, (*gen).zpop}, {10, (*gen).zcombine}, {12, (*gen).zlex},
	{3, (*gen).zkey},
}

func (g *gen) zset() string { return g.orOtherType(g.pick("a", "a", "b", "b", "c", "nos")) }

func (g *gen) member() string {
	switch n := g.IntN(40); {
	case n < 30:
		return strconv.Itoa(g.IntN(60))
	case n < 38:
		return g.pick("", "m", "member:1", "007", "-5", "1.5", "\x00")
	}
	return g.pick("", "long") + string(slices.Repeat([]byte{'m'}, g.pickInt(20, 63, 64, 65, 100)))
}

func (g *gen) score() string {
	switch n := g.IntN(40); {
	case n < 30:
		return strconv.Itoa(g.IntN(40) - 10)
	case n < 36:
		return g.pick("0.5", "1.25", "-2.75", "1e3", "1700000000000", "0", "-0", "007", "+3")
	case n < 39:
		return g.pick("inf", "-inf", "+inf", "Infinity")
	}
	return g.pick("nan", "", "abc", "1a", "1e999", " 1", "0x10")
}

func (g *gen) someMembers() []string {
	var all []string
	for range 1 + g.IntN(4) {
		all = append(all, g.member())
	}
	return all
}

func (g *gen) zadd() [][]string {
	if g.chance(15) {
		return lineOf(g.damage([]string{"ZINCRBY", g.zset(), g.score(), g.member()})...)
	}
	w := append([]string{"ZADD", g.zset()},
		g.options(opt(8, "NX"), opt(8, "XX"), opt(8, "GT"), opt(8, "LT"), opt(20, "CH"), opt(10, "INCR"))...)
	n := 1 + g.IntN(3)
	if g.chance(5) {
		n = 200
	}
	for range n {
		score := g.score()
		if n == 200 && score == "-0" {
			score = "0" // before 7.2 such a set begins as a listpack, which has no -0
		}
		w = append(w, score, g.member())
	}
	return lineOf(g.damage(w)...)
}

func (g *gen) zremove() [][]string {
	key := g.zset()
	switch g.IntN(8) {
	case 0:
		return lineOf(g.damage([]string{"ZREMRANGEBYRANK", key, g.rank(), g.rank()})...)
	case 1:
		return lineOf(g.damage([]string{"ZREMRANGEBYSCORE", key, g.scoreEnd(), g.scoreEnd()})...)
	case 2:
		return lineOf("DEL", key)
	}
	return lineOf(append([]string{"ZREM", key}, g.someMembers()...)...)
}

func (g *gen) rank() string {
	if g.chance(3) {
		return g.pick("9223372036854775807", "-9223372036854775808", "2147483648", "-4294967297")
	}
	return g.orBadInt(strconv.Itoa(g.IntN(24) - 12))
}

func (g *gen) scoreEnd() string {
	return g.pick("", "", "(") + g.pick("-inf", "+inf", g.score(), g.score(), g.score())
}

func (g *gen) limit() option {
	return opt(30, "LIMIT", g.orBadInt(g.pick("0", "0", "1", "3", "100", "-1")), g.count())
}

func (g *gen) zrange() [][]string {
	key, scores := g.zset(), opt(50, "WITHSCORES")
	switch g.IntN(6) {
	case 0:
		return lineOf(append([]string{"ZREVRANGE", key, g.rank(), g.rank()}, g.options(scores)...)...)
	case 1:
		return lineOf(append([]string{g.pick("ZRANGEBYSCORE", "ZREVRANGEBYSCORE"), key, g.scoreEnd(), g.scoreEnd()},
			g.options(scores, g.limit())...)...)
	case 2:
		return lineOf(append([]string{"ZRANGE", key, g.scoreEnd(), g.scoreEnd(), "BYSCORE"},
			g.options(scores, g.limit(), opt(50, "REV"))...)...)
	case 3:
		return lineOf(append([]string{"ZRANGESTORE", g.zset(), key, g.rank(), g.rank()}, g.options(opt(50, "REV"))...)...)
	case 4:
		return lineOf(append([]string{"ZRANGESTORE", g.zset(), key, g.scoreEnd(), g.scoreEnd(), "BYSCORE"},
			g.options(g.limit(), opt(50, "REV"))...)...)
	}
	return lineOf(g.damage(append([]string{"ZRANGE", key, g.rank(), g.rank()},
		g.options(scores, opt(30, "REV"), opt(2, "BYLEX"), opt(2, "LIMIT", "0", "1"))...))...)
}

func (g *gen) zlook() [][]string {
	key := g.zset()
	switch g.IntN(9) {
	case 8:
		return lineOf(append([]string{"ZSCAN", key, g.pick("0", "0", "0", "abc")},
			g.options(opt(100, "COUNT", "100000"), opt(30, "MATCH", g.pick("*", "1*", "[m]*", "")))...)...)
	case 0:
		return lineOf("ZCARD", key)
	case 1:
		return lineOf("ZCOUNT", key, g.scoreEnd(), g.scoreEnd())
	case 2:
		return lineOf(append([]string{"ZMSCORE", key}, g.someMembers()...)...)
	case 3:
		w := []string{g.pick("ZRANK", "ZREVRANK"), key, g.member()}
		if g.newer("7.2") && g.chance(50) {
			return lineOf(g.damage(append(w, "WITHSCORE"))...)
		}
		return lineOf(w...)
	case 4:
		return lineOf("OBJECT", "ENCODING", key)
	case 5:
		return lineOf(append([]string{"ZRANDMEMBER", g.pick("nos", key)}, g.pick("0", "0", "x"))...)
	}
	return lineOf("ZSCORE", key, g.member())
}

func (g *gen) zpop() [][]string {
	key := g.zset()
	switch g.IntN(4) {
	case 0:
		w := append([]string{"ZMPOP", "2", key, g.zset(), g.pick("MIN", "MAX", "MIN", "MAX", "FOO")},
			g.options(opt(50, "COUNT", g.count()))...)
		return lineOf(g.damage(w)...)
	case 1:
		return lineOf(g.pick("ZPOPMIN", "ZPOPMAX"), key, g.count())
	case 2:
		// The key exists, so the command does not wait.
		return [][]string{{"ZADD", key, "1", "m"}, {g.pick("BZPOPMIN", "BZPOPMAX"), "nos", key, "1"}}
	}
	return lineOf(g.pick("ZPOPMIN", "ZPOPMAX"), key)
}

func (g *gen) zcombine() [][]string {
	from := []string{"2", g.zset(), g.zset()}
	if g.chance(30) {
		from[2] = "set"
	}
	weights := opt(40, append([]string{"WEIGHTS"}, "2", g.score())...)
	aggregate := opt(40, "AGGREGATE", g.pick("SUM", "MIN", "MAX", "FOO"))
	if g.newer("8.8") && g.chance(20) {
		aggregate = opt(40, "AGGREGATE", "COUNT")
	}
	switch g.IntN(8) {
	case 7:
		return lineOf(append([]string{g.pick("SADD", "SADD", "SREM"), "set"}, g.someMembers()...)...)
	case 0:
		return lineOf(g.damage(append(append([]string{"ZDIFF"}, from...), g.options(opt(50, "WITHSCORES"))...))...)
	case 1:
		return lineOf(g.damage(append([]string{"ZDIFFSTORE", g.zset()}, from...))...)
	case 2:
		return lineOf(g.damage(append(append([]string{"ZINTERCARD"}, from...), g.options(opt(50, "LIMIT", g.count()))...))...)
	case 3, 4:
		return lineOf(g.damage(append(append([]string{g.pick("ZUNIONSTORE", "ZINTERSTORE"), g.zset()}, from...),
			g.options(weights, aggregate)...))...)
	}
	return lineOf(g.damage(append(append([]string{g.pick("ZUNION", "ZINTER")}, from...),
		g.options(weights, aggregate, opt(50, "WITHSCORES"))...))...)
}

// zlex makes commands with ranges of texts.
func (g *gen) zlex() [][]string {
	key := g.pick("lex", "lex", "lexicon")
	end := func() string {
		if g.chance(3) {
			return g.pick("", "a", "--", "+1")
		}
		return g.pick("-", "+", "["+g.member(), "("+g.member(), "["+g.member())
	}
	switch g.IntN(7) {
	case 0, 1:
		return lineOf("ZADD", key, "0", g.member(), "0", g.member(), "0", g.member())
	case 2:
		return lineOf("ZLEXCOUNT", key, end(), end())
	case 3:
		return lineOf("ZREMRANGEBYLEX", key, end(), end())
	case 4:
		return lineOf(append([]string{"ZRANGE", key, end(), end(), "BYLEX"}, g.options(opt(50, "REV"), g.limit())...)...)
	case 5:
		return lineOf(append([]string{"ZRANGESTORE", "lexicon", key, end(), end(), "BYLEX"}, g.options(opt(50, "REV"), g.limit())...)...)
	}
	return lineOf(append([]string{g.pick("ZRANGEBYLEX", "ZREVRANGEBYLEX"), key, end(), end()}, g.options(g.limit())...)...)
}

// zkey makes commands that work on keys of any type.
func (g *gen) zkey() [][]string {
	key := g.zset()
	switch g.IntN(6) {
	case 0:
		return lineOf("DUMP", key)
	case 1:
		return lineOf("TYPE", key)
	case 2:
		return lineOf("COPY", key, g.zset(), "REPLACE")
	case 3:
		return lineOf("RENAME", key, g.zset())
	case 4:
		return [][]string{
			{"SET", key, "text"},
			{"ZADD", key, "1", "m"},
			{"ZRANGE", key, "0", "-1"},
			{"ZUNION", "1", key, "FOO"},
			{"ZUNIONSTORE", key, "1", g.zset()},
		}
	}
	return [][]string{{"EXPIRE", key, "1000"}, {"ZADD", key, "1", "m"}, {"PERSIST", key}}
}

// zsetWait returns a command that waits for a sorted set. It has a single key for the same reason
// as in listWait.
func (g *gen) zsetWait() []string {
	key := g.pick("a", "a", "b")
	switch g.IntN(4) {
	case 0:
		return []string{"BZMPOP", "0", "1", key, g.pick("MIN", "MAX"), "COUNT", g.pick("1", "2", "5")}
	case 1:
		return []string{g.pick("BZPOPMIN", "BZPOPMAX"), key, "nos", "100.5"}
	}
	return []string{g.pick("BZPOPMIN", "BZPOPMAX"), key, "0"}
}

func (g *gen) zsetWaking() [][]string {
	key := g.pick("a", "a", "b")
	add := []string{"ZADD", key, g.pick("1", "2.5", "-inf"), g.member(), g.pick("1", "3"), g.member()}
	switch g.IntN(12) {
	case 0:
		return [][]string{{"MULTI"}, add, {g.pick("ZPOPMIN", "ZPOPMAX", "DEL"), key}, {"EXEC"}}
	case 1:
		return [][]string{{"MULTI"}, add, {"ZADD", "b", "1", "m", "2", "n"}, add, {"EXEC"}}
	case 2:
		return lineOf("ZINCRBY", key, "1", g.member())
	case 3:
		return lineOf("CLIENT", "UNBLOCK", g.pick("<id1>", "<id2>", "<id3>"), g.pick("TIMEOUT", "ERROR"))
	case 4:
		return lineOf(g.pick("COPY", "RENAME"), g.pick("a", "b", "c"), g.pick("a", "b", "c"))
	case 5:
		return lineOf(g.pick("ZUNIONSTORE", "ZINTERSTORE"), key, "2", "c", g.pick("a", "b", "c"))
	case 6:
		return lineOf("ZRANGESTORE", key, "c", "0", "-1")
	case 7:
		return lineOf("DEL", "a", "b", "c")
	case 8:
		return lineOf("ZADD", "c", "1", g.member(), "2", g.member())
	}
	return [][]string{add}
}
