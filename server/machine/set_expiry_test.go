package machine

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/tests/suite"
)

// setOp makes an op on sets, many of them about deadlines.
func (g *randomOps) setOp(op *Op) {
	key := func() []byte { return fmt.Appendf(nil, "k%d", 20+g.r.IntN(3)) } // no other ops use them
	op.Key = key()
	if g.r.IntN(30) == 0 {
		op.Key = g.key()
	}
	for range 1 + g.r.IntN(4) {
		op.Args = append(op.Args, fmt.Appendf(nil, g.oneText("%d", "%d", "m%d"), g.r.IntN(15)))
	}
	deadline := g.nowMS + int64(g.r.IntN(30)*10-10)
	switch g.r.IntN(16) {
	case 0:
		op.Kind = SRem
	case 1:
		op.Kind, op.Group, op.Args = SMove, key(), op.Args[:1]
	case 2:
		op.Kind, op.Args, op.Flags, op.N = SPop, nil, SetCounted, [4]int64{int64(g.r.IntN(8)), g.r.Int64()}
	case 3:
		op.Kind, op.Args, op.N[0] = SStore, [][]byte{key(), key()}, int64(g.r.IntN(3))
	case 4, 5:
		op.Kind, op.Flags, op.N[0] = SExpire, ElementsAt|g.oneOf(ExpireNX, ExpireXX, ExpireGT, ExpireLT), deadline
	case 6:
		op.Kind, op.Flags = SExpire, ElementsPersist
	case 7, 8:
		op.Kind, op.Args, op.N[0] = SExpired, nil, int64(1+g.r.IntN(5))
	case 9:
		op.Kind, op.Flags = SAddEx, g.oneOf(ElementsNX, ElementsXX)|g.flag(ElementsKeepTTL)
	case 10, 11, 12:
		op.Kind, op.Flags, op.N[0] = SAddEx, ElementsAt|g.flag(g.oneOf(ElementsNX, ElementsXX)), deadline
	default:
		op.Kind = SAdd
	}
}

// timedSet is the model of a set: the deadline of each member, 0 for none.
type timedSet map[string]int64

// setModel has the sets of database 0.
type setModel map[string]timedSet

// at returns the set at key, an empty one if there is none.
func (k setModel) at(key []byte) timedSet {
	if k[string(key)] == nil {
		k[string(key)] = timedSet{}
	}
	return k[string(key)]
}

// live returns a copy without the members that have expired.
func (s timedSet) live(nowMS int64) timedSet {
	s = maps.Clone(s)
	maps.DeleteFunc(s, func(_ string, ms int64) bool { return ms != 0 && ms <= nowMS })
	return s
}

// combined returns the intersection, union or difference of two sets.
func combined(how int64, a, b timedSet) timedSet {
	result := timedSet{}
	for _, from := range []timedSet{a, b} {
		for text := range from {
			x, inA := a[text]
			y, inB := b[text]
			switch {
			case how == SetUnion, how == SetInter && inA && inB && (x == 0 || y == 0):
				result[text] = max(x, y)
			case how == SetInter && inA && inB:
				result[text] = min(x, y)
			case how == SetDiff && !inB:
				result[text] = x
			}
		}
	}
	return result
}

// addEx carries out a SADDEX and returns its reply.
func (s timedSet) addEx(op *Op) string {
	before := maps.Clone(s)
	for _, text := range op.Args {
		if _, found := s[string(text)]; found && op.Flags&ElementsNX != 0 || !found && op.Flags&ElementsXX != 0 {
			return ":0"
		}
	}
	for _, text := range op.Args {
		_, found := s[string(text)]
		if op.Flags&ElementsAt != 0 && op.N[0] <= op.AtMS {
			delete(s, string(text))
		} else if !found || op.Flags&ElementsKeepTTL == 0 {
			s[string(text)] = op.N[0]
		}
	}
	if maps.Equal(s, before) {
		return ":0"
	}
	return ":1"
}

// expire carries out an SPEXPIREAT or SPERSIST and returns its reply.
func (s timedSet) expire(op *Op) string {
	reply := fmt.Sprint("*", len(op.Args))
	for _, text := range op.Args {
		ms, found := s[string(text)]
		switch {
		case !found:
			reply += " :-2"
		case op.Flags&ElementsPersist != 0 && ms == 0:
			reply += " :-1"
		case !ExpiryAllowed(ms, op):
			reply += " :0"
		case op.Flags&ElementsAt != 0 && op.N[0] <= op.AtMS:
			reply += " :2"
			delete(s, string(text))
		default:
			reply += " :1"
			s[string(text)] = op.N[0]
		}
	}
	return reply
}

// do carries out op on the machine and on the model.
func (k setModel) do(x *world, op Op) {
	x.t.Helper()
	got, s := x.do(op), k.at(op.Key)
	want := got
	switch op.Kind {
	case SAddEx:
		want = s.addEx(&op)
	case SExpire:
		want = s.expire(&op)
	case SAdd:
		s.addEx(&Op{Logged: Logged{Args: op.Args, Flags: ElementsKeepTTL}})
	case SRem:
		for _, text := range op.Args {
			delete(s, string(text))
		}
	case SPop:
		for _, text := range bulks(got) {
			delete(s, text)
		}
	case SMove:
		if ms, found := s[string(op.Args[0])]; found {
			delete(s, string(op.Args[0]))
			k.at(op.Group)[string(op.Args[0])] = ms
		}
	case SStore:
		k[string(op.Key)] = combined(op.N[0], k.at(op.Args[0]), k.at(op.Args[1]))
	case SExpired:
		x.do(on(SExpired, string(op.Key)).with(0, 1000)) // the model does not know which go first
		k[string(op.Key)] = s.live(op.AtMS)
	}
	if got != want {
		x.t.Fatalf("%s: got %q, want %q", op.Command(), got, want)
	}
}

// bulks returns the texts of a reply, sorted.
func bulks(reply string) (texts []string) {
	words := strings.Fields(reply)
	for i, word := range words {
		if word[0] == '$' {
			texts = append(texts, words[i+1])
		}
	}
	slices.Sort(texts)
	return texts
}

// check compares what all queries tell of the set at key with the model. other is a second set.
func (k setModel) check(x *world, key, other string) {
	x.t.Helper()
	all := k.at([]byte(key))
	live, second := all.live(x.nowMS), k.at([]byte(other)).live(x.nowMS)
	lists := func(op Op, want timedSet) {
		x.t.Helper()
		if got := bulks(strings.TrimPrefix(x.do(op), "*2 $1 0 *")); !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
			x.t.Fatalf("query %d of %s has %q, want %v", op.Kind, key, got, want)
		}
	}
	lists(on(SMembers, key), live)
	lists(on(SRandMember, key).with(SetCounted, 100), live)
	lists(on(SScan, key, "*").with(0, 0, 100), live)
	lists(Op{Logged: Logged{Kind: SScan, Key: []byte(key), Args: [][]byte{nil}, N: [4]int64{0, 100}}}, live)
	lists(on(SortRO, key).with(SortAlpha, 0, -1), live)
	lists(Op{Logged: Logged{Kind: ZUnion, Args: list(key, other)}}, combined(SetUnion, live, second))
	for how := range int64(3) {
		lists(Op{Logged: Logged{Kind: SCombine, Args: list(key, other), N: [4]int64{how}}}, combined(how, live, second))
	}
	x.want(on(SCard, key), fmt.Sprint(":", len(live)))
	x.want(Op{Logged: Logged{Kind: Exists, Args: list(key)}}, fmt.Sprint(":", min(len(live), 1)))
	for text := range all {
		ms, is := live[text]
		member := ":1"
		if !is {
			ms, member = ElementMissing, ":0"
		} else if ms == 0 {
			ms = ElementTimeless
		}
		x.want(on(SIsMember, key, text).with(SetSingle), member)
		x.want(on(STTL, key, text).with(TTLAbsolute|TTLInMS), fmt.Sprint("*1 :", ms))
	}
}

// TestMembersAgainstModel makes random changes of sets with deadlines, some of which a savepoint
// takes back. Queries must never see a member that has expired, whether it was removed or not.
func TestMembersAgainstModel(t *testing.T) {
	for seed, entries := range []string{"128", "6", "0"} {
		x, k, g := newWorld(t), setModel{}, newRandomOps(uint64(seed))
		x.do(Op{Logged: Logged{Kind: SetParams, N: x.m.params.list(), Args: list("set-max-listpack-entries", entries)}})
		for step := 0; step < suite.Pick(300, 1200) && !t.Failed(); step++ {
			g.nowMS += int64(g.r.IntN(3) * 5)
			x.nowMS = g.nowMS
			op := Op{Logged: Logged{AtMS: g.nowMS}}
			g.setOp(&op)
			if step%10 == 0 {
				x.m.Savepoint()
				x.do(op)
				x.m.Rollback()
			} else {
				k.do(x, op)
			}
			k.check(x, string(op.Key), fmt.Sprint("k", 20+step%3))
		}
	}
}

// TestTimedSetsInParts: the parts of a large set bring the deadlines along, as its DUMP does.
func TestTimedSetsInParts(t *testing.T) {
	x, r := newWorld(t), rand.New(rand.NewPCG(1, 1))
	for i := range 3000 {
		op := on(SAddEx, "s", fmt.Sprintf("%01000d", i))
		if i%3 > 0 {
			op = op.with(ElementsAt, x.nowMS+1+r.Int64N(1<<40))
		}
		x.do(op)
	}
	f, n := x.m.Find(0, []byte("s")).freeze(0), 0
	for payload := range valueTypes[TypeSet].parts(&f, &x.m.params) {
		n++
		if !rdb.IsTimedSet(payload) {
			t.Fatalf("part %d has type %d", n, payload[0])
		}
		x.want(on(Restore, "joined", string(payload)).with(RestoreJoin|RestoreTimed), "+OK")
	}
	whole, _ := valueTypes[TypeSet].dump(&f, &x.m.params)
	x.want(on(Restore, "restored", string(whole)).with(RestoreTimed), "+OK")
	encoded := func(key string) []byte {
		var b bytes.Buffer
		if err := x.m.Find(0, []byte(key)).Items.EncodeTo(&b); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	if want := encoded("s"); n < 3 || !bytes.Equal(encoded("joined"), want) || !bytes.Equal(encoded("restored"), want) {
		t.Errorf("the set differs from its payload, or from its %d parts", n)
	}
	if n := x.m.VolatileHashes(0); n != 3 {
		t.Errorf("%d of 3 sets are in the due queue", n)
	}
}
