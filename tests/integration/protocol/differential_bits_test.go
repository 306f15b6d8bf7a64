package protocol

import "strconv"

// bits asks for the bits of strings, estimates and common texts.
func (g *gen) bits() [][]string {
	keys := []string{"str", "num", "s2", "bits", "bits", "bits", "nos", "s"}
	key := func() string { return g.pick(keys...) }
	at := g.orBadInt(g.pick("0", "1", "7", "8", "9", "31", "63", "100", "300"))
	edge := func() string { return g.orBadInt(g.pick("0", "1", "-1", "-2", "3", "9", "20", "-20", "100", "-100")) }
	var w []string
	switch g.IntN(12) {
	case 0, 1:
		w = []string{"SETBIT", key(), at, g.pick("0", "1", "1", "2")}
	case 2:
		w = []string{"GETBIT", key(), at}
	case 3:
		w = append([]string{"BITCOUNT", key()}, g.options(opt(70, edge(), edge()), opt(30, g.pick("BIT", "BYTE")))...)
	case 4, 5:
		w = append([]string{"BITPOS", key(), g.pick("0", "1")},
			g.options(opt(70, edge()), opt(60, edge()), opt(40, g.pick("BIT", "BYTE")))...)
	case 6:
		w = []string{"BITOP", g.pick("AND", "OR", "XOR", "NOT"), key(), key()}
		for g.chance(60) {
			w = append(w, key())
		}
	case 7, 8:
		w = g.integers(key())
	case 9:
		w = []string{g.pick("PFADD", "PFADD", "PFCOUNT", "PFMERGE"), g.pick("pf1", "pf2")}
		for range g.IntN(20) {
			w = append(w, g.pick("pf1", "pf2", "pf3", strconv.Itoa(g.IntN(1000))))
		}
	case 10:
		w = append([]string{"LCS", key(), key()},
			g.options(opt(30, "IDX"), opt(20, "LEN"), opt(30, "WITHMATCHLEN"), opt(30, "MINMATCHLEN", edge()))...)
	case 11:
		w = []string{"OBJECT", "ENCODING", "bits"}
	}
	return lineOf(w...)
}

// integers is a BITFIELD or BITFIELD_RO.
func (g *gen) integers(key string) []string {
	w := []string{g.pick("BITFIELD", "BITFIELD", "BITFIELD", "BITFIELD_RO"), key}
	for range g.IntN(5) {
		kind := g.pick("u1", "u8", "i8", "i5", "u16", "i64", "u63", "u64", "i1")
		at := g.pick("0", "3", "8", "#1", "#2", "65", "-1")
		number := g.orBadInt(g.pick("0", "1", "-1", "100", "-100", "300", "9223372036854775807", "-9223372036854775808"))
		switch g.IntN(6) {
		case 0:
			w = append(w, "OVERFLOW", g.pick("WRAP", "SAT", "FAIL", "sat"))
		case 1, 2:
			w = append(w, "GET", kind, at)
		case 3:
			w = append(w, "SET", kind, at, number)
		default:
			w = append(w, "INCRBY", kind, at, number)
		}
	}
	return w
}
