package protocol

import (
	"slices"
	"strconv"
	"strings"
)

// listMakers make commands on lists.
var listMakers = []maker{{30, (*gen).push}, {20, (*gen).pop}, {12, (*gen).listMove}, {20, (*gen).listLook}, {18, (*gen).listEdit}}

func (g *gen) list() string { return g.orOtherType(g.pick("l", "l", "l", "m", "m", "nos")) }

func (g *gen) element() string {
	switch n := g.IntN(40); {
	case n < 28:
		return strconv.Itoa(g.IntN(12) - 2)
	case n < 38:
		return g.pick("", "a", "007", "-0", "300", "70000", "-5000000000", "9223372036854775807", "9223372036854775808", "\x00")
	}
	return strings.Repeat(g.pick("x", "y"), g.pickInt(63, 64, 127, 128, 2000, 4095, 4096, 9000))
}

func (g *gen) elements(n int) (all []string) {
	for range n {
		all = append(all, g.element())
	}
	return all
}

func (g *gen) place() string {
	if g.chance(3) {
		return g.pick("9223372036854775807", "-9223372036854775808", "2147483648", "-4294967297", "299", "-300")
	}
	return g.orBadInt(g.pick("0", "-1", strconv.Itoa(g.IntN(30)-15)))
}

func (g *gen) side() string { return g.keyword(g.pick("LEFT", "RIGHT")) }

func (g *gen) push() [][]string {
	return lineOf(append([]string{g.pick("LPUSH", "RPUSH", "LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), g.list()},
		g.elements(g.pickInt(1, 1, 2, 3, 3, 300))...)...)
}

func (g *gen) pop() [][]string {
	switch g.IntN(4) {
	case 0:
		return lineOf(g.damage(append([]string{"LMPOP", "2", g.list(), g.list(), g.side()},
			g.options(opt(50, "COUNT", g.orBadInt(g.pick("1", "3", "200"))))...))...)
	case 1:
		return lineOf(g.damage([]string{g.pick("LPOP", "RPOP"), g.list(), g.orBadInt(g.pick("0", "1", "2", "5", "100"))})...)
	}
	return lineOf(g.pick("LPOP", "RPOP"), g.list())
}

func (g *gen) listMove() [][]string {
	if g.chance(40) {
		return lineOf("RPOPLPUSH", g.list(), g.list())
	}
	return lineOf(g.damage([]string{"LMOVE", g.list(), g.list(), g.side(), g.side()})...)
}

func (g *gen) listLook() [][]string {
	key := g.list()
	switch g.IntN(5) {
	case 0:
		return lineOf("LLEN", key)
	case 1:
		return lineOf(g.damage([]string{"LINDEX", key, g.place()})...)
	case 2:
		w := []string{"LPOS", key, g.element()}
		return lineOf(g.damage(append(w, g.options(opt(40, "RANK", g.pick("1", "2", "-1", "-3", "0")),
			opt(40, "COUNT", g.pick("0", "1", "2")), opt(20, "MAXLEN", g.pick("0", "1", "10")))...))...)
	}
	return lineOf(g.damage([]string{"LRANGE", key, g.place(), g.place()})...)
}

func (g *gen) listEdit() [][]string {
	key := g.list()
	switch g.IntN(8) {
	case 0, 1:
		return lineOf(g.damage([]string{"LSET", key, g.place(), g.element()})...)
	case 2, 3:
		return lineOf(g.damage([]string{"LINSERT", key, g.keyword(g.pick("BEFORE", "AFTER")), g.element(), g.element()})...)
	case 4, 5:
		return lineOf(g.damage([]string{"LREM", key, g.pick("0", "0", "1", "1", "2", "-1", "-1", "-2", "x"), g.element()})...)
	case 6:
		return lineOf(g.damage([]string{"LTRIM", key, g.pick("0", "0", "1", "3"), g.pick("-1", "-1", "-2", "-4", "50")})...)
	}
	return lineOf(g.pick("DUMP", "DUMP", "TYPE", "DEL"), key)
}

// waiting makes a session in which clients wait for lists or sorted sets while another client fills
// and empties these.
func (g *gen) waiting(wait func(*gen) []string, waking func(*gen) [][]string) {
	for range 60 {
		if g.chance(45) {
			g.units = append(g.units, unit{{conn: 1 + g.IntN(3), kind: park, words: wait(g)}})
			continue
		}
		var u unit
		for _, w := range waking(g) {
			u = append(u, call{words: w})
		}
		g.units = append(g.units, u)
	}
}

// listWait returns a command that waits for a list. It has a single key where a release before 7.2
// would only look at the key that woke the client.
func (g *gen) listWait() []string {
	key := g.pick("l", "l", "m")
	switch g.IntN(5) {
	case 0:
		return []string{"BLMOVE", key, g.pick("l", "m", "n", "text"), g.side(), g.side(), "0"}
	case 1:
		return []string{"BRPOPLPUSH", key, g.pick("l", "m", "n"), "100"}
	case 2:
		return []string{"BLMPOP", "0", "1", key, g.side(), "COUNT", g.pick("1", "2", "5")}
	}
	keys := []string{key}
	if g.chance(50) {
		keys = append(keys, g.pick("n", "nos"))
	}
	return slices.Concat([]string{g.pick("BLPOP", "BRPOP")}, keys, []string{g.pick("0", "100.5")})
}

func (g *gen) listWaking() [][]string {
	key := g.pick("l", "l", "m")
	push := append([]string{g.pick("LPUSH", "RPUSH"), key}, g.elements(1+g.IntN(3))...)
	switch g.IntN(12) {
	case 0:
		return [][]string{{"MULTI"}, push, {g.pick("LPOP", "RPOP", "DEL"), key}, {"EXEC"}}
	case 1:
		return [][]string{{"MULTI"}, push, {"RPUSH", "m", "1", "2"}, push, {"EXEC"}}
	case 2:
		return lineOf("SET", "text", "x")
	case 3:
		return lineOf("CLIENT", "UNBLOCK", g.pick("<id1>", "<id2>", "<id3>"), g.pick("TIMEOUT", "ERROR"))
	case 4:
		return lineOf(g.pick("COPY", "RENAME"), g.pick("l", "m"), g.pick("l", "m", "n"))
	case 5:
		return lineOf("DEL", "l", "m", "n")
	case 6:
		return g.from(listMakers)
	}
	return [][]string{push}
}
