package protocol

import (
	"slices"
	"strconv"
	"strings"
)

// typeMakers make commands of all types on keys of all types.
var typeMakers = slices.Concat(listMakers, hashMakers, zsetMakers,
	[]maker{{80, (*gen).sets}, {80, (*gen).sort}, {60, (*gen).anyKey}, {15, (*gen).text},
		{10, (*gen).noWaiting}})

// orOtherType returns key, or now and then a key that probably has another type.
func (g *gen) orOtherType(key string) string {
	if g.anyType && g.chance(6) {
		return g.valueKey()
	}
	return key
}

func (g *gen) valueKey() string {
	return g.pick("l", "m", "h", "h2", "set1", "set2", "a", "b", "s", "str")
}

// anyKey makes commands that work on keys of any type.
func (g *gen) anyKey() [][]string {
	key, other := g.valueKey(), g.valueKey()
	seconds := strconv.FormatInt(g.later(), 10)
	switch g.IntN(14) {
	case 0:
		return lineOf(g.damage([]string{g.pick("DEL", "UNLINK", "EXISTS", "TOUCH"), key, other, key})...)
	case 1:
		return lineOf(g.pick("RENAME", "RENAMENX"), key, other)
	case 2:
		return lineOf(append([]string{"COPY", key, other}, g.options(opt(60, "REPLACE"))...)...)
	case 3:
		return lineOf("DUMP", key)
	case 4, 5:
		return lineOf(g.pick("EXPIRE", "EXPIRE", "SETEX"), key, seconds)
	case 6:
		return [][]string{{"EXPIRE", key, seconds, g.pick("NX", "XX", "GT", "LT")}, {"TTL", key}}
	case 7:
		return lineOf("PEXPIREAT", key, g.pick("1000", "4102444800000"))
	case 8:
		return lineOf(g.pick("PERSIST", "PERSIST", "TYPE"), key)
	case 9:
		return lineOf("OBJECT", "ENCODING", key)
	case 10:
		return [][]string{{"MOVE", key, "1"}, {"SELECT", "1"}, {g.pick("TYPE", "EXISTS"), key}, {"MOVE", key, "0"}, {"SELECT", "0"}}
	case 11:
		return [][]string{
			{"MULTI"}, {"TYPE", key}, {"DEL", key}, {"RPUSH", key, "1"},
			{"HSET", key, "f", "v"}, {"LRANGE", key, "0", "-1"}, {"EXEC"},
		}
	}
	return lineOf(g.pick("TTL", "EXPIRETIME"), key)
}

// noWaiting makes blocking commands inside a transaction, where they do not block. Some have an
// invalid timeout.
func (g *gen) noWaiting() [][]string {
	timeout := g.pick("0", "0", "0.1", "5", "abc", "-1", "", "inf", "1e400", "9223372036854775807")
	w := [][]string{
		{g.pick("BLPOP", "BRPOP"), g.list(), g.list(), timeout},
		{"BLMOVE", g.list(), g.list(), g.side(), g.side(), timeout},
		{"BRPOPLPUSH", g.list(), g.list(), timeout},
		append([]string{"BLMPOP", timeout, "2", g.list(), g.list(), g.side()}, g.options(opt(50, "COUNT", g.count()))...),
		{g.pick("BZPOPMIN", "BZPOPMAX"), g.zset(), g.zset(), timeout},
		append([]string{"BZMPOP", timeout, "2", g.zset(), g.zset(), g.pick("MIN", "MAX")}, g.options(opt(50, "COUNT", g.count()))...),
	}[g.IntN(6)]
	return [][]string{{"MULTI"}, g.damage(w), {"EXEC"}}
}

// sort makes SORT commands, ordered by texts or by numbers. These are in keys or in fields of
// hashes, and some are missing.
func (g *gen) sort() [][]string {
	n := strconv.Itoa(g.IntN(12) - 2)
	switch g.IntN(8) {
	case 0:
		return lineOf("SET", "w"+n, g.pick(strconv.Itoa(g.IntN(20)), "1.5", "-3", "1e2"))
	case 1:
		return lineOf("HSET", "hash"+n, "weight", strconv.Itoa(g.IntN(20)), "name", "n"+n)
	case 2: // texts as weights: Redis returns elements with equal weights in any order
		return [][]string{{"DEL", "l"}, {"RPUSH", "l", "1", "x", "3", "2"}, {"MSET", "t1", "b", "t2", "a", "t3", g.pick("c", "B", "")},
			append([]string{"SORT", "l", "BY", "t*", "ALPHA"}, g.options(g.sortLimit(), g.sortGet(), opt(50, "DESC"))...)}
	}
	w := []string{g.pick("SORT", "SORT", "SORT_RO"), g.pick("l", "m", "set1", "set2", "a", "b", "nos", "h")}
	order := opt(70, "ALPHA")
	if g.chance(50) {
		order = opt(80, "BY", g.pick("w*", "hash*->weight", "hash*->nos", "w*->weight", "*"))
	}
	return lineOf(append(w, g.options(order, g.sortLimit(), g.sortGet(), opt(20, "GET", "#"), opt(30, g.pick("ASC", "DESC")),
		opt(15, "STORE", g.pick("l", "sorted", "a")))...)...)
}

func (g *gen) sortLimit() option {
	return opt(30, "LIMIT", g.orBadInt(g.pick("0", "0", "1", "3", "-1", "100")), g.orBadInt(g.pick("1", "2", "5", "-1", "0")))
}

func (g *gen) sortGet() option {
	return opt(30, "GET", g.pick("#", "w*", "hash*->name", "hash*->", "nos", "*->f"))
}

// sortsNothing reports whether a SORT has a BY without a star. The order of its reply then depends
// on the server if the key is a set.
func sortsNothing(words []string) bool {
	by := slices.Index(words, "BY")
	return strings.HasPrefix(words[0], "SORT") && by > 0 && by+1 < len(words) && !strings.Contains(words[by+1], "*")
}
