package protocol

import (
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
)

func (g *gen) setKey() string {
	if g.chance(2) {
		return g.key()
	}
	return g.orOtherType(g.pick("set1", "set1", "set2", "set2", "set3", "nos"))
}

// members returns members for a set. Many of them exist already or occur twice. Some calls turn a
// set of integers into one of texts, or a small set into a large one.
func (g *gen) members() []string {
	all := make([]string, g.pickInt(1, 1, 1, 2, 3, 1, 1, 2, 3, 20, 20, 140, 140, 700))
	spread, integers := g.pickInt(5, 30, 600, 5000), g.chance(60)
	for i := range all {
		n := strconv.Itoa(g.IntN(spread) - 2)
		switch {
		case integers && g.chance(98):
			all[i] = n
		case g.chance(3):
			all[i] = g.pick("", "007", "+1", "-0", "70000", "9223372036854775807",
				"-9223372036854775808", strings.Repeat("x", 64), strings.Repeat("y", 65))
		default:
			all[i] = "m" + n
		}
	}
	return all
}

// sets makes commands on sets. Random members cannot be compared, so it asks for them only where
// there is no choice.
func (g *gen) sets() [][]string {
	key := g.setKey()
	keys := make([]string, 1+g.IntN(3))
	for i := range keys {
		keys[i] = g.setKey()
	}
	var w []string
	switch g.IntN(20) {
	case 0, 1, 2, 3, 4:
		w = append([]string{"SADD", key}, g.members()...)
	case 5, 6, 7:
		w = append([]string{"SREM", key}, g.members()...)
	case 8:
		w = []string{"SMOVE", key, g.setKey(), g.members()[0]}
	case 9:
		w = append([]string{g.pick("SISMEMBER", "SMISMEMBER", "SMISMEMBER"), key}, g.members()...)
	case 10, 11:
		w = []string{g.pick("SMEMBERS", "SMEMBERS", "SCARD"), key}
	case 12, 13:
		w = append([]string{g.pick("SINTER", "SUNION", "SDIFF")}, keys...)
	case 14, 15:
		w = append([]string{g.pick("SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"), key}, keys...)
	case 16:
		w = append(append([]string{"SINTERCARD", strconv.Itoa(len(keys))}, keys...),
			g.options(opt(40, "LIMIT", g.orBadInt(g.pick("0", "1", "5", "-1"))))...)
	case 17:
		return lineOf(g.pick("SPOP", "SRANDMEMBER"), key, g.orBadInt(g.pick("0", "100000", "100000", "-0")))
	case 18:
		w = append([]string{"SSCAN", key, g.pick("0", "0", "0", "abc")},
			g.options(opt(100, "COUNT", "100000"), opt(30, "MATCH", g.pick("*", "m*", "*1", "")))...)
	case 19:
		w = []string{g.pick("TYPE", "DEL", "OBJECT", "DUMP"), key}
		if w[0] == "OBJECT" {
			w = []string{"OBJECT", "ENCODING", key}
		}
	}
	return lineOf(g.damage(w)...)
}

// listsMembers reports whether a command lists members in an order that may differ between servers.
func listsMembers(words []string) bool {
	return slices.Contains([]string{"SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP", "SRANDMEMBER"}, words[0])
}

// sortedPage sorts a reply of SSCAN or ZSCAN. The reply is compared only if it has all members.
func sortedPage(v *resp.Value) {
	if len(v.Elems) == 2 {
		if string(v.Elems[0].Text) != "0" {
			v.Elems = nil
			return
		}
		sorted(&v.Elems[1])
	}
}
