package machine

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// keptModel is a simple model of what a stream keeps: after each step it looks at all entries.
type keptModel struct {
	nowMS   int64
	entries []stream.ID
	groups  map[string]*keptGroup
	rules   policy.StreamRules
	count   stream.Counters
}

type keptGroup struct {
	last, began stream.ID
	pending     map[stream.ID]bool
	seen, asked int64 // when its consumer was last seen, and when it was last asked without one
	idleAt      int64
}

func (g *keptGroup) askedMS() int64 { return max(g.seen, g.asked) }
func (g *keptGroup) idle() bool     { return g.askedMS() < g.idleAt }

func (g *keptGroup) needs(id stream.ID) bool { return g.last.Less(id) || g.pending[id] }

func (k *keptModel) needed(id stream.ID) bool {
	for _, g := range k.groups {
		if g.needs(id) && (k.rules.GroupIdleMS == 0 || !g.idle()) {
			return true
		}
	}
	return false
}

// gone counts an entry that a rule removes, in `by` and in the counter of lost entries if a group
// needs it.
func (k *keptModel) gone(id stream.ID, by *int64) bool {
	*by++
	for _, g := range k.groups {
		if g.needs(id) {
			k.count.Lost++
			break
		}
	}
	return true
}

func (k *keptModel) received(id stream.ID) bool {
	for _, g := range k.groups {
		if g.began.Less(id) && !g.last.Less(id) {
			return true
		}
	}
	return false
}

// within removes the entries that MAXLEN and MAXAGE do not allow.
func (k *keptModel) within() {
	r := &k.rules
	over := len(k.entries) - int(r.MaxLen)
	if r.MaxLen == 0 || r.Reject {
		over = 0
	}
	k.entries = slices.DeleteFunc(k.entries, func(id stream.ID) bool {
		old := r.MaxAgeMS > 0 && int64(id.MS)+r.MaxAgeMS <= k.nowMS
		if over <= 0 && !old || r.TrimMode == policy.Acked && k.needed(id) {
			return false
		}
		over--
		k.gone(id, &k.count.Trimmed)
		if r.TrimMode == policy.DelRef {
			for _, g := range k.groups {
				delete(g.pending, id)
			}
		}
		return true
	})
}

// settle does what falls due without a command.
func (k *keptModel) settle() {
	for _, g := range k.groups {
		if k.rules.GroupIdleMS > 0 && !g.idle() && g.askedMS()+k.rules.GroupIdleMS <= k.nowMS {
			g.idleAt = k.nowMS
		}
	}
	if k.rules.DeleteAcked {
		k.entries = slices.DeleteFunc(k.entries, func(id stream.ID) bool {
			return k.received(id) && !k.needed(id) && k.gone(id, &k.count.DeletedAcked)
		})
	}
	k.within()
}

// keeping is a stream and its model.
type keeping struct {
	*world
	k *keptModel
	r *rand.Rand
}

func TestRetentionModel(t *testing.T) {
	for seed := range uint64(suite.Pick(100, 1000)) {
		indexGroups(t, seed%2 == 1)
		x := &keeping{newWorld(t), &keptModel{groups: map[string]*keptGroup{}}, rand.New(rand.NewPCG(seed, 1))}
		x.nowMS = 1_700_000_000_000
		x.add()
		for step := range 400 {
			what := x.step()
			x.due()
			x.k.settle()
			got, count := x.ids(), x.m.Find(0, []byte("s")).Stream.Counted()
			count.Rejected = 0
			if count != x.k.count {
				t.Fatalf("seed %d, step %d, %s, rules %+v: counted %+v, want %+v", seed, step, what, x.k.rules, count, x.k.count)
			}
			if !slices.Equal(got, x.k.entries) {
				t.Fatalf("seed %d, step %d, %s, rules %+v:\n got %v\nwant %v", seed, step, what, x.k.rules, got, x.k.entries)
			}
			if step%100 == 99 { // go on with a restored snapshot, which must have all that matters
				m := New(4)
				if err := m.Restore(bytes.NewReader(snapshot(t, x.m))); err != nil {
					t.Fatal(err)
				}
				x.m, m.Observer = m, x.world
			}
		}
		checkSize(t, x.m)
		replayed := New(4)
		replay(t, replayed, x.log)
		if replayed.Digest() != x.m.Digest() {
			t.Fatalf("seed %d: the log leads to another state", seed)
		}
	}
}

// add returns the reply to an XADD, which OVERFLOW REJECT may refuse.
func (x *keeping) add() string {
	r := &x.k.rules
	full := r.Reject && r.MaxLen > 0 && len(x.k.entries) >= int(r.MaxLen)
	if reply := x.do(on(XAdd, "s", "f", "v").with(AddAutoID)); strings.HasPrefix(reply, "-OOM stream 's' is full (MAXLEN ") != full {
		x.t.Fatalf("%d entries, rules %+v: %s", len(x.k.entries), *r, reply)
	}
	if !full {
		x.k.entries = append(x.k.entries, x.m.Find(0, []byte("s")).Stream.LastID())
		x.k.within()
	}
	return "XADD"
}

// due lets the stream do what falls due, in small pieces.
func (x *keeping) due() {
	for range 10_000 {
		if ms, ok := x.m.StreamDueMS(0, []byte("s")); !ok || ms > x.nowMS {
			return
		}
		x.do(on(StreamDue, "s").with(0, 1+x.r.Int64N(8), x.m.Rejected(0, []byte("s"))))
	}
	x.t.Fatal("something is due again and again")
}

func (x *keeping) ids() (ids []stream.ID) {
	for c := x.m.Find(0, []byte("s")).Stream.Scan(stream.MinID, stream.MaxID); c.Next(); {
		ids = append(ids, c.ID())
	}
	return ids
}

// somewhere returns an id near entries that exist.
func (x *keeping) somewhere() stream.ID {
	all := x.k.entries
	switch n := x.r.IntN(4); {
	case n == 0:
		return stream.ID{}
	case n == 1 || len(all) == 0:
		return x.m.Find(0, []byte("s")).Stream.LastID()
	}
	return all[x.r.IntN(len(all))]
}

func (x *keeping) step() string {
	k := x.k
	x.nowMS += x.r.Int64N(300)
	k.nowMS = x.nowMS
	x.due()
	k.settle()
	name := fmt.Sprint("g", x.r.IntN(3))
	g := k.groups[name]
	switch n := x.r.IntN(40); {
	case n < 14:
		return x.add()
	case n < 16:
		return x.configure()
	case n < 17 && len(k.entries) > 0:
		id := k.entries[x.r.IntN(len(k.entries))]
		x.do(Op{Logged: Logged{Kind: XDel, Key: []byte("s"), IDs: []stream.ID{id}}})
		k.entries = slices.DeleteFunc(k.entries, func(e stream.ID) bool { return e == id })
		return "XDEL"
	case n < 18:
		left := x.r.IntN(10)
		op := on(XTrim, "s").with(TrimMaxLen, int64(left))
		op.KeepRef = true
		x.do(op)
		k.entries = k.entries[max(len(k.entries)-left, 0):]
		return "XTRIM"
	case g == nil:
		return x.create(name)
	}
	return x.groupStep(name, g)
}

func (x *keeping) create(name string) string {
	id := x.somewhere()
	x.want(Op{Logged: Logged{Kind: XGroupCreate, Key: []byte("s"), Group: []byte(name), IDs: []stream.ID{id}, N: [4]int64{-1}}}, "+OK")
	g := &keptGroup{last: id, pending: map[stream.ID]bool{}}
	if x.k.rules.DeleteAcked {
		g.began = id
	}
	if x.k.rules.GroupIdleMS > 0 {
		g.asked = x.nowMS
	}
	x.k.groups[name] = g
	return "XGROUP CREATE"
}

func (x *keeping) groupStep(name string, g *keptGroup) string {
	op := Op{Logged: Logged{Key: []byte("s"), Group: []byte(name), Consumer: []byte("c")}}
	switch n := x.r.IntN(20); {
	case n < 9:
		count := 1 + x.r.IntN(6)
		op.Kind, op.Key, op.Args, op.IDs, op.N = XReadGroup, nil, list("s"), []stream.ID{stream.MaxID}, [4]int64{int64(count), 0, 0, -1}
		if n < 2 {
			op.Flags = ReadNoAck
		}
		x.do(op)
		g.seen = x.nowMS
		for _, id := range x.k.entries {
			if g.last.Less(id) && count > 0 {
				g.last = id
				count--
				if n >= 2 {
					g.pending[id] = true
				}
			}
		}
		return "XREADGROUP"
	case n < 16:
		for _, id := range slices.SortedFunc(maps.Keys(g.pending), stream.ID.Compare) {
			if x.r.IntN(2) == 0 {
				op.IDs = append(op.IDs, id)
			}
		}
		op.IDs = append(op.IDs, x.somewhere())
		x.r.Shuffle(len(op.IDs), func(i, j int) { op.IDs[i], op.IDs[j] = op.IDs[j], op.IDs[i] })
		op.Kind, op.Consumer = XAck, nil
		x.do(op)
		for _, id := range op.IDs {
			if g.pending[id] && x.k.rules.GroupIdleMS > 0 {
				g.asked = x.nowMS
			}
			delete(g.pending, id)
		}
		return "XACK"
	case n < 17:
		op.Kind, op.Consumer = XGroupDestroy, nil
		x.do(op)
		delete(x.k.groups, name)
		return "XGROUP DESTROY"
	case n < 18:
		op.Kind = XGroupDelCons
		x.do(op)
		clear(g.pending)
		if g.asked != 0 {
			g.asked = g.askedMS()
		}
		g.seen = 0
		return "XGROUP DELCONSUMER"
	}
	op.Kind, op.Consumer, op.IDs, op.N[0] = XGroupSetID, nil, []stream.ID{x.somewhere()}, -1
	x.do(op)
	g.last = op.IDs[0]
	if g.last.Less(g.began) {
		g.began = g.last
	}
	return "XGROUP SETID"
}

// configure changes one of the options at random and returns the command.
func (x *keeping) configure() string {
	pick := func(values ...string) string { return values[x.r.IntN(len(values))] }
	change := [][]string{
		{"MAXLEN", pick("0", "3", "10", "30")},
		{"MAXAGE", pick("0", "0", "1s", "5s")},
		{"TRIMMODE", pick("KEEPREF", "DELREF", "ACKED")},
		{"DELETEACKED", pick("yes", "no")},
		{"GROUPIDLE", pick("0", "1s", "5s")},
		{"OVERFLOW", pick("TRIM", "TRIM", "REJECT")},
	}[x.r.IntN(6)]
	x.want(on(XCfgSet, "s", change...), "+OK")
	before := x.k.rules
	x.k.rules = policy.StreamRules{}
	if r := x.m.Find(0, []byte("s")).Rules; r != nil {
		x.k.rules = *r
	}
	if x.k.rules != before {
		for _, g := range x.k.groups {
			g.idleAt = 0
			if x.k.rules.GroupIdleMS == 0 {
				continue
			}
			g.asked = g.askedMS()
			if g.asked == 0 {
				g.asked = x.nowMS
			}
		}
	}
	return "XCFGSET " + strings.Join(change, " ")
}
