package machine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// partsOf makes n random elements of a type, and returns the payload of some of them.
type partsOf func(r *rand.Rand, n int) (payload func(from, to int) []byte)

// nodeEntries is how many entries the nodes of the streams here have.
const nodeEntries = 4

var joinedTypes = map[string]partsOf{
	"string": func(r *rand.Rand, n int) func(from, to int) []byte {
		text := bytes.Repeat([]byte{byte('0' + r.IntN(12))}, n)
		return func(from, to int) []byte { return rdb.AppendString(nil, text[from:to]) }
	},
	"list": func(r *rand.Rand, n int) func(from, to int) []byte {
		texts := randomTexts(r, n)
		return func(from, to int) []byte {
			return rdb.AppendList(nil, to-from, func() []byte { from++; return texts[from-1] })
		}
	},
	"set": func(r *rand.Rand, n int) func(from, to int) []byte {
		texts := randomTexts(r, n)
		return func(from, to int) []byte { return rdb.AppendSet(nil, to-from, slices.Values(texts[from:to])) }
	},
	"zset": func(r *rand.Rand, n int) func(from, to int) []byte {
		texts := randomTexts(r, n)
		return func(from, to int) []byte {
			return rdb.AppendSortedSet(nil, to-from, func(yield func([]byte, float64) bool) {
				for i := from; i < to && yield(texts[i], float64(i%50)); i++ {
				}
			})
		}
	},
	"hash": func(r *rand.Rand, n int) func(from, to int) []byte {
		texts, due := randomTexts(r, n), int64(r.IntN(2))*2_000_000
		return func(from, to int) []byte {
			return rdb.AppendHash(nil, to-from, due, func() (field, value []byte, deadlineMS int64) {
				from++
				return texts[from-1], texts[n-from], due * int64(from%3)
			})
		}
	},
	"stream": func(r *rand.Rand, n int) func(from, to int) []byte {
		texts := randomTexts(r, n)
		return func(from, to int) []byte {
			s, g := stream.New(), groups.New()
			for i := from / nodeEntries * nodeEntries; i < to/nodeEntries*nodeEntries || to == n && i < n; i++ {
				fields := [][]byte{[]byte("field"), texts[i], []byte(fmt.Sprint(i / 10)), texts[n-1-i]}
				if err := s.Append(stream.ID{MS: uint64(i + 1)}, fields, stream.Limits{NodeMaxEntries: nodeEntries}); err != nil {
					panic(err)
				}
			}
			s.SetID(stream.ID{MS: uint64(n + 5)}, stream.ID{MS: 1}, int64(2*n))
			group := g.Create([]byte("g"), stream.ID{}, 0)
			for i := from; i < to; i++ {
				name := []byte(fmt.Sprint("consumer", i%3))
				c := group.Consumer(name)
				if c == nil {
					c = group.AddConsumer(name, 0)
				}
				c.SeenMS, c.ActiveMS = 500_000, int64(i%3)
				group.Put(stream.ID{MS: uint64(i + 1)}, c, int64(1000+i*7%100), int64(i%4))
				if i%5 == 0 {
					group.Nack(stream.ID{MS: uint64(i + 1)}, int64(i))
				}
			}
			for i := range 3 { // each part tells of all consumers
				if name := []byte(fmt.Sprint("consumer", i)); group.Consumer(name) == nil {
					group.AddConsumer(name, 500_000).ActiveMS = int64(i)
				}
			}
			if to == n {
				group.SetLastID(stream.ID{MS: uint64(n)})
				group.SetEntriesRead(int64(n))
				s.Idmp().Record([]byte("producer"), []byte("one"), stream.ID{MS: 2})
			}
			return rdb.AppendStream(nil, s, g, to < n)
		}
	},
}

func randomTexts(r *rand.Rand, n int) [][]byte {
	texts, longest := make([][]byte, n), 1+r.IntN(100)
	for i := range texts {
		texts[i] = fmt.Append(nil, i)
		if longest > 20 {
			texts[i] = append(bytes.Repeat([]byte("x"), r.IntN(longest)), texts[i]...)
		}
	}
	return texts
}

// TestJoinedParts: a value that comes in parts is the same as if it had come at once.
func TestJoinedParts(t *testing.T) {
	for name, parts := range joinedTypes {
		for seed := range suite.Pick[uint64](10, 60) {
			r := rand.New(rand.NewPCG(seed, 1))
			n := 1 + r.IntN([]int{20, 300, 2000}[seed%3])
			payload := parts(r, n)
			whole, x := newWorld(t), newWorld(t)
			whole.want(on(Restore, "k", string(payload(0, n))).with(0, whole.nowMS+1000), "+OK")
			for from := 0; from < n; {
				to := min(n, from+1+r.IntN(n))
				op := on(Restore, "k", string(payload(from, to))).with(RestoreJoin, x.nowMS+1000)
				if from > 0 && r.IntN(2) == 0 { // a transaction that fails
					before := x.m.Digest()
					x.m.Savepoint()
					undone := op
					undone.AtMS = x.nowMS
					x.m.Apply(&undone, nil)
					x.m.Rollback()
					if x.m.Digest() != before {
						t.Fatalf("%s, %d: not taken back", name, seed)
					}
				}
				image := x.m.Freeze()
				x.want(op, "+OK")
				if from > 0 {
					x.wantHeard("0:k "+
						map[bool]string{true: "changed dirty ready", false: "changed dirty"}[name != "string" &&
							name != "set" && name != "hash"], "0:k g restore")
				}
				image.Abandon()
				from = to
			}
			for _, query := range []Op{
				on(Dump, "k"),
				on(ObjectInfo, "k"),
				on(TTL, "k").with(TTLInMS),
				on(XInfoStream, "k").with(InfoFull),
			} {
				if was, is := whole.do(query), x.do(query); was != is {
					t.Fatalf("%s, %d, %d elements: %v answers\n%.2000q, in parts\n%.2000q", name, seed, n, query.Kind, was, is)
				}
			}
			was, is := whole.m.SizeBytes(), x.m.SizeBytes()
			if is > 2*was+100 || was > 2*is+100 {
				t.Errorf("%s, %d, %d elements: %d bytes, in parts %d", name, seed, n, was, is)
			}
			again := New(4)
			if err := again.Replay(x.log); err != nil || again.Digest() != x.m.Digest() {
				t.Fatalf("%s, %d: replayed, %v, it differs", name, seed, err)
			}
		}
	}
}

// TestPartsOfLarge: the parts of a large value make it again.
func TestPartsOfLarge(t *testing.T) {
	suite.Long(t, "it builds large values")
	for name, parts := range joinedTypes {
		r := rand.New(rand.NewPCG(1, 5))
		n := 60_000
		if name == "string" {
			n = 5 * PartBytes / 2
		}
		x := newWorld(t)
		x.want(on(Restore, "k", string(parts(r, n)(0, n))), "+OK")
		f, count := x.m.Find(0, []byte("k")).freeze(0), 0
		for payload := range valueTypes[f.kind].parts(&f, &x.m.params) {
			x.want(on(Restore, "l", string(payload)).with(RestoreJoin), "+OK")
			count++
			if len(payload) > 3*PartBytes/2 {
				t.Errorf("%s: a part of %d bytes", name, len(payload))
			}
		}
		if count < 2 {
			t.Errorf("%s: %d parts", name, count)
		}
		if was, is := x.do(on(Dump, "k")), x.do(on(Dump, "l")); was != is {
			t.Errorf("%s: %d bytes, of %d parts %d other ones", name, len(was), count, len(is))
		}
	}
}

// joinEntry joins the entry 5-0 to the stream s. Its 99 predecessors are not in the payload. A
// consumer has had it for long in the group g, which has read up to last.
func (d *dialogue) joinEntry(last uint64) {
	d.t.Helper()
	s, x, id := stream.New(), groups.New(), stream.ID{MS: 5}
	if err := s.Append(id, list("a", "b"), stream.Limits{}); err != nil {
		d.t.Fatal(err)
	}
	s.SetID(id, stream.ID{}, 100)
	g := x.Create([]byte("g"), stream.ID{MS: last}, 100)
	c := g.AddConsumer([]byte("c"), 5000)
	c.ActiveMS = 4000
	g.Put(id, c, 4000, 1)
	op := on(Restore, "s", string(rdb.AppendStream(nil, s, x, true))).with(RestoreJoin)
	op.AtMS = d.nowMS
	d.apply(&op)
	if d.res&Changed == 0 {
		d.t.Fatalf("not joined: %q", d.w.Buf)
	}
}

// TestJoinedGroups: a stream with groups goes on as if the entries of the payload had been added
// and delivered now.
func TestJoinedGroups(t *testing.T) {
	d := newDialogue(t)
	d.run([][2]string{
		{`XADD s 1-0 a b`, ``},
		{`XADD s 2-0 a b`, ``},
		{`XADD s 3-0 a b`, ``},
		{`XGROUP CREATE s g 0`, ``},
		{`XGROUP CFGSET s g VISIBILITY 10s`, ``},
		{`XGROUP CREATE s other 0`, ``},
		{`XREADGROUP GROUP g c COUNT 1 STREAMS s >`, ``},
		{`XREADGROUP GROUP other c COUNT 2 STREAMS s >`, ``},
	})
	d.joinEntry(5)
	d.run([][2]string{
		{`XINFO CONSUMERS s g`, `*1[*8["name", "c", "pending", :2, "idle", :0, "inactive", :0]]`},
		{`XINFO GROUPS s`, `*2[…"name", "other", …, "entries-read", :98, "lag", :2]]`},
		{`SLEEP 9999`, ``},
		{`XGROUP DUE s g`, `*0[]`},
		{`SLEEP 1`, ``},
		{`XGROUP DUE s g`, `*2[*4["1-0", …], *4["5-0", …]]`},
	})
}

// TestJoinedGroupGoesBack: DELETEACKED deletes what a group has read after a JOIN set it back.
func TestJoinedGroupGoesBack(t *testing.T) {
	d := newDialogue(t)
	d.run([][2]string{
		{`XADD s 1-0 a b`, ``},
		{`XCFGSET s DELETEACKED yes`, ``},
		{`XGROUP CREATE s g $`, ``},
		{`XGROUP CREATE s other 0`, ``},
	})
	d.joinEntry(0)
	d.run([][2]string{
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`XACK s g 1-0 5-0`, `:2`},
		{`XLEN s`, `:2`},
		{`XGROUP DESTROY s other`, `:1`},
		{`SLEEP 1`, ``},
		{`XLEN s`, `:0`},
	})
}

func TestJoinRefused(t *testing.T) {
	x := newWorld(t)
	x.fill("a", "hello")
	x.want(on(ListPush, "l", "a"), ":1")
	text := string(rdb.AppendString(nil, []byte("1")))
	x.want(on(Restore, "l", text).with(RestoreJoin), "-WRONGTYPE Operation against a key holding the wrong kind of value")
	x.want(on(Restore, "a", text+"x").with(RestoreJoin), "-"+string(errEnvelope))
	x.want(on(Restore, "a", text).with(RestoreJoin|RestoreReplace), "-"+string(errUnknownOp))
	x.want(on(Restore, "a", text).with(RestoreJoin, 0, 9), "+OK")
	x.want(on(ObjectInfo, "a").with(0, 2), ":9")
	x.want(on(Get, "a"), "$6 hello1")

	x.addEntry("s", 5)
	s := stream.New()
	if err := s.Append(stream.ID{MS: 5, Seq: 1}, list("a", "b"), stream.Limits{}); err != nil {
		t.Fatal(err)
	}
	before := x.m.Digest()
	payload := string(rdb.AppendStream(nil, s, groups.New(), true))
	if got := x.do(on(Restore, "s", payload).with(RestoreJoin)); !strings.HasPrefix(got, "-ERR The entries of the payload") {
		t.Error(got)
	}
	if x.m.Digest() != before {
		t.Error("a refused JOIN has changed something")
	}
}
