package protocol

import (
	"slices"
	"strconv"
	"strings"
)

// The makers of this file draw the commands that Redis 7.0 lacks.

// since8 returns a maker that uses newer if the Redis is 8.8 or later, and older otherwise.
func since8(weight int, newer, older func(*gen) [][]string) maker {
	return maker{weight, func(g *gen) [][]string {
		if g.newer("8.8") {
			return newer(g)
		}
		return older(g)
	}}
}

// opt8 is an option that is drawn only if the Redis is 8.8 or later.
func (g *gen) opt8(percent int, words ...string) option {
	if !g.newer("8.8") {
		percent = 0
	}
	return opt(percent, words...)
}

// counted is a keyword, a number and that many items of size words. The number is sometimes wrong.
func (g *gen) counted(keyword string, size int, items []string) []string {
	n := len(items) / size
	if g.chance(4) {
		n += g.pickInt(-2, -1, 1)
	}
	return append([]string{keyword, g.orBadInt(strconv.Itoa(n))}, items...)
}

func (g *gen) references() string { return g.pick("KEEPREF", "DELREF", "ACKED") }

// trimReferences is the option for references that goes with a strategy. With DELREF and ACKED even
// an approximate trim deletes single entries, so the limits of gen.exactMinID apply.
func (g *gen) trimReferences(strategy []string) option {
	if strategy[0] == "MINID" && !g.exactMinID {
		return g.opt8(10, "KEEPREF")
	}
	return g.opt8(40, g.references())
}

func (g *gen) xdelex() [][]string {
	key := g.groupKey()
	if g.exactMinID {
		return lineOf("XLEN", key)
	}
	w := g.pickWords([]string{"XDELEX", key}, []string{"XACKDEL", key, g.group()})
	ids := opt(99, g.counted("IDS", 1, g.someIDs(key))...)
	w = append(w, g.options(opt(70, g.references()), opt(2, g.references()), ids)...)
	return lineOf(g.damage(w)...)
}

func (g *gen) xnack() [][]string {
	key := g.groupKey()
	w := []string{"XNACK", key, g.group(), g.keyword(g.pick("SILENT", "FAIL", "FATAL"))}
	ids := opt(99, g.counted("IDS", 1, g.someIDs(key))...)
	retries := opt(20, "RETRYCOUNT", g.orBadInt(g.pick("0", "1", "7", "-1")))
	return lineOf(g.damage(append(w, g.options(ids, retries, opt(30, "FORCE"))...))...)
}

// readClaiming has no COUNT, because the entries that it would choose depend on milliseconds.
func (g *gen) readClaiming() [][]string {
	key := g.groupKey()
	w := []string{"XREADGROUP", "GROUP", g.group(), g.consumer(), "CLAIM", g.minIdle()}
	if g.chance(15) {
		w = append(w, "NOACK")
	}
	return lineOf(append(w, "STREAMS", key, g.pick(">", ">", ">", "0", g.id(key)))...)
}

// idempotent makes the commands of idempotent producers. Their stream has ids in the far future,
// so both servers generate the same ids, and no token expires.
func (g *gen) idempotent() [][]string {
	const future = "4102444800000-"
	key := "idem"
	producer := g.pick("p", "p", "p", "p", "q", "q", "")
	token := g.pick("1", "2", "3", "4", "5", "")
	id := future + strconv.Itoa(g.IntN(8))
	var w []string
	switch g.IntN(10) {
	case 0:
		duration := opt(50, "IDMP-DURATION", g.orBadInt(g.pick("100", "86400", "86401", "0")))
		size := opt(70, "IDMP-MAXSIZE", g.orBadInt(g.pick("1", "2", "100", "10000", "10001", "0")))
		w = append([]string{"XCFGSET", g.pick(key, key, g.key())}, g.options(duration, size)...)
	case 1:
		w = g.pickWords([]string{"XDEL", key, id}, []string{"DUMP", key})
	case 2, 3:
		w = g.tail([]string{"XIDMPRECORD", key, producer, token, g.orBadID(id)})
	default:
		options := g.options(opt(70, "IDMP", producer, token), opt(30, "IDMPAUTO", producer),
			opt(10, "NOMKSTREAM"), opt(10, "MAXLEN", "2"))
		entry := []string{g.pick("*", "*", "*", "*", "*", "*", future+"*", id), "f", token}
		w = slices.Concat([]string{"XADD", key}, options, entry)
	}
	return [][]string{{"XADD", key, future + "1", "f", "v"}, w, {"XINFO", "STREAM", key}}
}

// expiryOption is an option with a deadline that is far away, long past, or wrong.
func (g *gen) expiryOption() []string {
	seconds := strconv.FormatInt(g.later(), 10)
	if g.chance(15) {
		return []string{g.pick("EX", "PX", "EXAT", "PXAT"), g.pick("0", "-1", "abc", "9223372036854775807")}
	}
	return g.pickWords([]string{"EX", seconds}, []string{"PX", seconds + "000"}, []string{"EXAT", "4102444800"},
		[]string{"PXAT", "4102444800123"}, []string{"PXAT", "1000"}, []string{"KEEPTTL"}, []string{"PERSIST"})
}

// condition compares a string or its digest. The first digest is that of "hello".
func (g *gen) condition() []string {
	if g.chance(60) {
		return []string{g.pick("IFEQ", "IFNE"), g.pick("hello", "5", "")}
	}
	return []string{g.pick("IFDEQ", "IFDNE"), g.pick("9555e8555c62dcfd", "9555E8555C62DCFD", "0000000000000000", "abc")}
}

func hasBadDigest(words []string) bool {
	for i, word := range words[1:] {
		if strings.HasPrefix(strings.ToUpper(words[i]), "IFD") && len(word) != 16 {
			return true
		}
	}
	return false
}

// newerText makes the newer commands on strings.
func (g *gen) newerText() [][]string {
	key := g.pick("str", "str", "str", "num", "num", "s2", "s", "nos")
	value := g.pick("hello", "hello", "5", "")
	expiry := opt(35, g.expiryOption()...)
	var w []string
	switch g.IntN(9) {
	case 0, 1:
		w = append([]string{"SET", key, value}, g.options(opt(80, g.condition()...), opt(25, "GET"), expiry,
			opt(5, g.condition()...), opt(5, g.pick("NX", "XX")))...)
		if hasBadDigest(w) { // with GET, Redis 8.8.0 sends two replies
			w = slices.DeleteFunc(w, func(word string) bool { return strings.EqualFold(word, "GET") })
		}
	case 2:
		w = append([]string{"DELEX", key}, g.options(opt(85, g.condition()...))...)
	case 3:
		w = []string{"DIGEST", key}
	case 4:
		if slices.Contains(expiry.words, "1000") { // Redis counts such keys until it has removed them
			expiry.percent = 0
		}
		w = g.counted("MSETEX", 2, []string{key, value, g.pick("num", "m1"), "7"})
		w = append(w, g.options(opt(20, "NX"), opt(20, "XX"), expiry)...)
	case 5:
		w = []string{"BITOP", g.pick("DIFF", "DIFF1", "ANDOR", "ONE"), "bits", key}
		for g.chance(70) {
			w = append(w, g.pick("str", "num", "bits", "nos"))
		}
	default:
		number := func() string {
			return g.orBadInt(g.pick("0", "1", "-1", "5", "100", "2.5", "9223372036854775807", "-9223372036854775808"))
		}
		w = append([]string{"INCREX", key}, g.options(opt(45, "BYINT", number()), opt(20, "BYFLOAT", number()),
			opt(25, "LBOUND", number()), opt(25, "UBOUND", number()), opt(30, "SATURATE"), expiry, opt(10, "ENX"))...)
	}
	return [][]string{w, {g.pick("GET", "TTL"), key}}
}

// fieldExpiry makes the commands on deadlines of fields.
func (g *gen) fieldExpiry() [][]string {
	key := g.hash()
	fields := opt(99, g.counted("FIELDS", 1, g.hashFields())...)
	expiry := opt(70, g.expiryOption()...)
	switch g.IntN(8) {
	case 0, 1, 2:
		seconds := strconv.FormatInt(g.later(), 10)
		w := g.pickWords([]string{"HEXPIRE", key, seconds}, []string{"HPEXPIRE", key, seconds + "000"},
			[]string{"HEXPIREAT", key, "4102444800"}, []string{"HPEXPIREAT", key, g.pick("4102444800001", "1000")})
		if g.chance(8) {
			w[2] = g.pick("0", "-1", "abc", "281474976710656", "9223372036854775807")
		}
		return lineOf(append(w, g.options(opt(40, g.pick("NX", "XX", "GT", "LT")), opt(3, "NX"), fields)...)...)
	case 3:
		return lineOf(append([]string{"HGETEX", key}, g.options(expiry, fields)...)...)
	case 4:
		var pairs []string
		for _, field := range g.hashFields() {
			pairs = append(pairs, field, g.hashValue(key))
		}
		fields = opt(99, g.counted("FIELDS", 2, pairs)...)
		return lineOf(append([]string{"HSETEX", key}, g.options(opt(15, "FNX"), opt(15, "FXX"), expiry, fields)...)...)
	}
	name := g.pick("HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "HPERSIST", "HGETDEL")
	return lineOf(g.tail(append([]string{name, key}, fields.words...))...)
}
