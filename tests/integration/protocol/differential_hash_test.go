package protocol

import (
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
)

// hashMakers make commands on hashes. Hashes whose name begins with "big" are large, and list their
// fields in another order than in Redis.
var hashMakers = []maker{
	{30, (*gen).hashWrite}, {25, (*gen).hashRead}, {8, (*gen).hashNumber}, {5, (*gen).hashKey},
	since8(20, (*gen).fieldExpiry, (*gen).hashRead),
}

func (g *gen) hash() string {
	if g.manyFields {
		return g.pick("big", "big2")
	}
	if g.anyType {
		return g.orOtherType(g.pick("h", "h", "h2"))
	}
	if g.chance(2) {
		return g.key()
	}
	return g.pick("h", "h", "h", "h2", "h2", "big", "big2", "nos")
}

func (g *gen) hashField() string {
	if g.chance(3) {
		return g.pick("", "007", "70000", "-1", "9223372036854775807", strings.Repeat("f", 64))
	}
	return "f" + strconv.Itoa(g.IntN(g.pickInt(4, 20, 20, 200, 200, 2000)))
}

func (g *gen) hashFields() []string {
	all := make([]string, g.pickInt(1, 1, 2, 3, 10))
	for i := range all {
		all[i] = g.hashField()
	}
	return all
}

func (g *gen) hashWrite() [][]string {
	key := g.hash()
	var w []string
	switch g.IntN(8) {
	case 0, 1, 2, 3:
		w = []string{g.pick("HSET", "HSET", "HSET", "HMSET"), key}
		fields := g.hashFields()
		if strings.HasPrefix(key, "big") && g.chance(4) {
			for range 600 {
				fields = append(fields, g.hashField())
			}
		}
		for _, field := range fields {
			w = append(w, field, g.hashValue(key))
		}
	case 4:
		w = []string{"HSETNX", key, g.hashField(), g.hashValue(key)}
	default:
		w = append([]string{"HDEL", key}, g.hashFields()...)
	}
	return lineOf(g.tail(w)...)
}

// hashValue returns a value, which is long now and then, but only for large hashes.
func (g *gen) hashValue(key string) string {
	value := g.value()
	if !strings.HasPrefix(key, "big") {
		return value[:min(len(value), 64)]
	}
	if g.chance(20) {
		return strings.Repeat("long", 17)
	}
	return value
}

func (g *gen) hashNumber() [][]string {
	if g.chance(50) {
		return lineOf("HINCRBY", g.hash(), g.hashField(),
			g.orBadInt(g.pick("1", "-1", "100", "9223372036854775807", "-9223372036854775808")))
	}
	key := g.hash()
	by := g.pick("1", "-1.5", "0.1", "1e3", "-3e-2", "5.0", "abc", "inf", "",
		"1.0e10", "1e17", "-1e17", "-0", "0x10", "1e-17", "1e-20", "1e5000", "nan",
		" 1", "1 ", "99999999999999999999", "0.30000000000000004")
	if strings.HasPrefix(key, "big") && g.chance(5) {
		by = g.pick("1e400", "-1e400", "1e4000")
	}
	return lineOf("HINCRBYFLOAT", key, g.hashField(), by)
}

func (g *gen) hashRead() [][]string {
	key := g.hash()
	var w []string
	switch g.IntN(9) {
	case 0, 1:
		w = []string{g.pick("HGET", "HSTRLEN", "HEXISTS"), key, g.hashField()}
	case 2:
		w = append([]string{"HMGET", key}, g.hashFields()...)
	case 3, 4:
		w = []string{g.pick("HGETALL", "HKEYS", "HVALS"), key}
	case 5:
		w = []string{"HLEN", key}
	case 6:
		return lineOf(append([]string{"HSCAN", key, g.pick("0", "0", "0", "0", "abc")},
			g.options(opt(100, "COUNT", "100000"), opt(30, "MATCH", g.pick("*", "f1*", "[f]?", "")), g.opt8(20, "NOVALUES"))...)...)
	case 7:
		w = []string{"HRANDFIELD", key, g.pick("0", "100000", "abc", "-9223372036854775808")}
		if g.chance(50) {
			w = append(w, g.pick("WITHVALUES", "WITHVALUES", "withvalues", "FOO"))
		}
		return lineOf(w...)
	default:
		w = []string{"OBJECT", "ENCODING", key}
	}
	return lineOf(g.tail(w)...)
}

func (g *gen) hashKey() [][]string {
	from, to := g.pick("h", "h2"), g.pick("h", "h2")
	if g.manyFields || g.chance(30) {
		from, to = g.pick("big", "big2"), g.pick("big", "big2")
	}
	switch g.IntN(6) {
	case 0:
		return lineOf("DEL", from)
	case 1:
		return lineOf("RENAME", from, to)
	case 2, 3:
		return lineOf("COPY", from, to, "REPLACE")
	case 4:
		return lineOf("TYPE", from)
	}
	return lineOf("DUMP", from)
}

// listsFields reports whether a command lists the fields of a large hash.
func listsFields(words []string) bool {
	return len(words) > 1 && strings.HasPrefix(words[1], "BIG") &&
		slices.Contains([]string{"HGETALL", "HKEYS", "HVALS", "HSCAN", "HRANDFIELD"}, words[0])
}

// sortedFields removes the order of the fields from a reply, and which value belongs to which
// field. A reply of HSCAN is compared only if it has all fields.
func sortedFields(v *resp.Value) {
	if len(v.Elems) == 2 && v.Elems[1].Kind == '*' && v.Elems[0].Kind == '$' {
		if string(v.Elems[0].Text) != "0" {
			v.Elems = nil
			return
		}
		sorted(&v.Elems[1])
		return
	}
	for i := range v.Elems {
		sorted(&v.Elems[i])
	}
	slices.SortFunc(v.Elems, func(a, b resp.Value) int { return strings.Compare(a.String(), b.String()) })
}
