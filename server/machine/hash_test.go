package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/resp"
)

func (g *randomOps) hashOp(op *Op) {
	op.Key = fmt.Appendf(nil, "k%d", 12+g.r.IntN(3)) // few other ops use them, so they grow
	if g.r.IntN(30) == 0 {
		op.Key = g.key()
	}
	field := func() []byte { return fmt.Appendf(nil, "f%d", g.r.IntN(30)) }
	deadline := g.nowMS + int64(g.r.IntN(300)-5)
	op.Args = [][]byte{field()}
	switch g.r.IntN(12) {
	case 0:
		op.Kind, op.Args, op.Flags = HashDel, append(op.Args, field()), g.oneOf(HashValued)
	case 1:
		op.Kind, op.N[0] = HashIncr, int64(g.r.IntN(100))
	case 2:
		op.Kind, op.Args = HashIncrFloat, append(op.Args, fmt.Appendf(nil, "%g", g.r.NormFloat64()))
	case 3, 4:
		op.Kind, op.Args, op.Flags, op.N[0] = HashExpire, append(op.Args, field()),
			ElementsAt|g.oneOf(ExpireNX, ExpireXX, ExpireGT, ExpireLT, HashValued), deadline
	case 5:
		op.Kind, op.Flags = HashExpire, ElementsPersist|g.oneOf(HashValued)
	case 6, 7:
		op.Kind, op.Args, op.N[0] = HashExpired, nil, int64(1+g.r.IntN(5))
	case 8:
		op.Kind, op.Args, op.Flags, op.N[0] = HashSet, append(op.Args, g.text(), field(), g.text()),
			HashTold|ElementsAt|g.oneOf(ElementsNX, ElementsXX, ElementsKeepTTL), deadline
	default:
		op.Kind, op.Args, op.Flags = HashSet, append(op.Args, g.text(), field(), g.text()),
			g.oneOf(HashOK, ElementsNX, ElementsXX, ElementsKeepTTL)
	}
}

// TestFieldsDue compares the due queue with the fields and members that expire, after random
// changes of the keys.
func TestFieldsDue(t *testing.T) {
	x := newWorld(t)
	gen := newRandomOps(7)
	most := 0
	for range 20000 {
		x.do(gen.next())
		for db, d := range x.m.dbs {
			hashes := 0
			d.keys.each(func(o *Object) {
				h, ok := o.Items.(Expiring)
				if !ok {
					return
				}
				if h.Len() == 0 {
					t.Fatalf("%s is empty", o.key)
				}
				if ms := h.NextDue(); ms != 0 {
					hashes++
					if _, ok := btrees.Of(d.due.fields.items).Get(due{ms, o.key}); !ok {
						t.Fatalf("%s is due at %d, and is not in the queue", o.key, ms)
					}
				}
			})
			if n := int(x.m.VolatileHashes(db)); n != hashes {
				t.Fatalf("%d hashes in the queue, %d have deadlines", n, hashes)
			}
			most = max(most, hashes)
		}
	}
	if most < 3 {
		t.Errorf("at most %d hashes with deadlines at a time", most)
	}
}

// TestExpiredFieldsAreNotThere: a query does not see expired fields, even if they have not been
// removed yet.
func TestExpiredFieldsAreNotThere(t *testing.T) {
	for _, entries := range []string{"512", "1"} {
		x := newWorld(t)
		x.do(Op{Logged: Logged{Kind: SetParams, N: x.m.params.list(), Args: list("hash-max-listpack-entries", entries)}})
		x.want(on(HashSet, "h", "a", "1", "b", "2", "c", "3"), ":3")
		x.want(on(HashExpire, "h", "a", "b").with(ElementsAt, x.nowMS+10), "*2 :1 :1")
		x.nowMS += 10
		x.want(on(HashGet, "h", "a"), "$-1")
		x.want(on(HashMGet, "h", "a", "c"), "*2 $-1 $1 3")
		x.want(on(HashLen, "h"), ":1")
		x.want(on(HashStrLen, "h", "a"), ":0")
		x.want(on(HashAll, "h").with(HashFields), "*1 $1 c")
		x.want(on(HashRandom, "h").with(HashCount, 5), "*1 $1 c")
		x.want(on(HashScan, "h", "*").with(0, 0, 10), "*2 $1 0 *2 $1 c $1 3")
		x.want(on(HashTTL, "h", "a", "c"), "*2 :-2 :-1")
		x.want(on(HashExpired, "h").with(0, 1), "")
		x.wantHeard("0:h h hexpired", "0:h changed dirty")
		x.want(on(HashExpired, "h").with(0, 9), "")
		x.want(on(HashExpired, "h").with(0, 9), "")
		x.wantHeard()
		x.want(on(HashExpire, "h", "c").with(ElementsAt, x.nowMS+10), "*1 :1")
		x.nowMS += 10
		x.want(Op{Logged: Logged{Kind: Exists, Args: list("h")}}, ":0")
		x.want(on(Type, "h"), "+none")
		x.want(Op{Logged: Logged{Kind: Keys, Args: list("*")}}, "*0")
		x.want(on(HashAll, "h").with(HashFields|HashValues), "*0")
		x.want(on(HashExpired, "h").with(0, 9), "")
		x.wantHeard("0:h h hexpired", "0:h g del", "0:h changed dirty")
		if x.m.Has(0, []byte("h")) || x.m.AnyExpired(0, Never) {
			t.Error("the hash without fields is still there")
		}
	}
}

// TestEventsNameFields: an event names the fields that its command has changed, in the order of the
// command. A field that comes twice is named twice.
func TestEventsNameFields(t *testing.T) {
	for _, entries := range []string{"512", "1"} {
		x := newWorld(t)
		x.hearsFields = true
		x.do(Op{Logged: Logged{Kind: SetParams, N: x.m.params.list(), Args: list("hash-max-listpack-entries", entries)}})
		later, past := x.nowMS+10, x.nowMS
		for _, tt := range []struct {
			op   Op
			want string // events without their key
		}{
			{on(HashSet, "h", "a", "1", "b", "2", "a", "3"), "hset [a b a]"},
			{on(HashSet, "h", "a", "1").with(ElementsNX), ""},
			{on(HashSet, "h", "c", "1", "d", "1").with(ElementsAt|HashTold, later), "hset [c d], hexpire [c d]"},
			{on(HashSet, "h", "e", "1").with(ElementsAt|HashTold, past), "hset [e], hdel [e]"},
			{on(HashIncr, "h", "n").with(0, 1), "hincrby [n]"},
			{on(HashIncrFloat, "h", "n", "1"), "hincrbyfloat [n]"},
			{on(HashExpire, "h", "b", "none", "a").with(ElementsAt, later), "hexpire [b a]"},
			{on(HashExpire, "h", "b", "n").with(ElementsAt|ExpireNX, later), "hexpire [n]"},
			{on(HashExpire, "h", "a", "b").with(ElementsPersist | HashValued), "hpersist [a b]"},
			{on(HashExpire, "h", "b", "none").with(ElementsAt, past), "hdel [b]"},
			{on(HashDel, "h", "none", "n", "n"), "hdel [n]"},
			{on(HashDel, "h", "none"), ""},
			{on(HashExpired, "h").with(0, 9), "hexpired [d c]"}, // the order of the hash, as in Redis
			{on(HashDel, "h", "a").with(HashValued), "hdel [a], del"},
			{on(HashImport, "h", "x", "1", "y", "2"), "hset [x y]"},
		} {
			if tt.op.Kind == HashExpired {
				x.nowMS = later
			}
			x.do(tt.op)
			var told []string
			for _, line := range x.heard {
				if words := strings.SplitN(line, " ", 3); words[1] != "changed" && words[1] != "n" {
					told = append(told, words[2])
				}
			}
			if got := strings.Join(told, ", "); got != tt.want {
				t.Errorf("%+v: told %q, want %q", tt.op, got, tt.want)
			}
		}
	}
}

// TestLongHashReplies: a long reply is written in pieces and shows the hash as it was when the
// query was answered.
func TestLongHashReplies(t *testing.T) {
	m := New(1)
	for i := range 5000 {
		m.Apply(&Op{
			Logged: Logged{
				Kind: HashSet,
				Key:  []byte("h"),
				Args: list(fmt.Sprint("field", i), strings.Repeat("v", i%100)),
				AtMS: 1,
			},
		}, nil)
	}
	for _, op := range []Op{
		on(HashAll, "h").with(HashFields | HashValues), on(HashAll, "h").with(HashFields), on(HashRandom, "h").with(HashCount, 4000),
		on(HashRandom, "h").with(HashCount|HashValues, -4000), on(HashRandom, "h").with(HashCount|HashValues, 100),
	} {
		for _, resp3 := range []bool{false, true} {
			w := resp.Writer{RESP3: resp3, Piece: 1000}
			m.random = 1
			m.Query(&op, &w, 1)
			for i := range 100 {
				m.Apply(&Op{Logged: Logged{Kind: HashSet, Key: []byte("h"), Args: list(fmt.Sprint("field", i), "changed"), AtMS: 1}}, nil)
			}
			var got []byte
			at := 0
			for _, gap := range w.Gaps {
				got = append(got, w.Buf[at:gap.At]...)
				at = gap.At
				part := resp.Writer{RESP3: resp3}
				for gap.Rest.Append(&part, 500) {
					continue
				}
				got = append(got, part.Buf...)
			}
			got = append(got, w.Buf[at:]...)
			if len(w.Gaps) == 0 && op.N[0] != 100 {
				t.Errorf("%+v: written at once", op)
			}
			if text, rest := render(got); len(rest) > 0 || strings.Contains(text, "BROKEN") || strings.Contains(text, "changed") {
				t.Errorf("%+v: a reply of %d bytes is broken", op, len(got))
			}
			for i := range 100 {
				m.Apply(&Op{
					Logged: Logged{
						Kind: HashSet,
						Key:  []byte("h"),
						Args: list(fmt.Sprint("field", i), strings.Repeat("v", i%100)),
						AtMS: 1,
					},
				}, nil)
			}
		}
	}
}
