package machine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// addKeyed appends n entries with a key to the stream s.
func (d *dialogue) addKeyed(n int, key func(i int) string) {
	for i := range n {
		d.w.Buf = d.w.Buf[:0]
		d.apply(&Op{
			Logged: Logged{
				Kind:  XAdd,
				Key:   []byte("s"),
				Flags: AddAutoID,
				AtMS:  d.nowMS,
				IDs:   []stream.ID{{}},
				Args:  list("k", key(i)),
			},
		})
	}
}

func same(key string) func(int) string { return func(int) string { return key } }

func (d *dialogue) group() *groups.Group { return d.m.StreamAt(0, []byte("s")).Groups.Get([]byte("g")) }

// TestFlowOverBacklog: options that are switched on over a long backlog take effect in bounded
// steps. Readers are served meanwhile, and get the entry at the end once it was looked at.
func TestFlowOverBacklog(t *testing.T) {
	const backlog = 5 * groups.FlowSteps
	d := newDialogue(t)
	d.addKeyed(backlog, same("a"))
	d.addKeyed(1, same("b"))
	d.run([][2]string{
		{`XGROUP CREATE s g 0 KEYFIELD k KEYORDER yes`, `+OK`},
		{`XREADGROUP GROUP g c STREAMS s >`, `*1[*2["s", *1[*2["1000000-0", *2["k", "a"]]]]]`},
		{`XGROUP KEYS s g`, fmt.Sprintf(`*2[*5["a", :1, :%d, :-1, "held"], *5["b", :0, :1, :0, ""]]`, backlog-1)},
	})
	for looked := uint64(0); looked < backlog; {
		before := looked
		looked = d.group().Flow().Looked().Seq
		if looked == before || looked > before+groups.FlowSteps {
			t.Fatalf("a step went from entry %d to %d", before, looked)
		}
		d.restore()
		d.sleep(2)
	}
	d.run([][2]string{
		{`XREADGROUP GROUP g c STREAMS s >`, `*1[*2["s", *1[*2["…", *2["k", "b"]]]]]`},
		{`XINFO GROUPS s`, fmt.Sprintf(`…"last-delivered-id", "1000000-0", "entries-read", :2, "lag", :%d]]`, backlog-1)},
		{`XTRIM s MAXLEN 3`, ``},
		{`XINFO GROUPS s`, `…"lag", :2]]`},
		{`XREADGROUP GROUP g c STREAMS s >`, `*-1`},
		{`SLEEP 1`},
		{`XREADGROUP GROUP g c STREAMS s >`, fmt.Sprintf(`*1[*2["s", *1[*2["1000000-%d", *2["k", "a"]]]]]`, backlog-2)},
	})
}

// TestFlowKeepsUp: a quiet key goes first even if nobody has read while the backlog grew.
func TestFlowKeepsUp(t *testing.T) {
	d := newDialogue(t)
	d.do(`XGROUP CREATE s g 0 MKSTREAM KEYFIELD k KEYTURNS yes`)
	for range 10 {
		d.addKeyed(groups.FlowSteps/2, same("a"))
		d.sleep(2)
	}
	d.addKeyed(1, same("b"))
	d.run([][2]string{{`XREADGROUP GROUP g c COUNT 3 STREAMS s >`, `…"a"]], …"b"]], …"a"]]]]]`}})
}

// TestFlowNewKeysLeaveTurns: a flood of new keys leaves every tenth delivery to the others.
func TestFlowNewKeysLeaveTurns(t *testing.T) {
	d := newDialogue(t)
	d.do(`XGROUP CREATE s g 0 MKSTREAM KEYFIELD k KEYTURNS yes`)
	d.addKeyed(100, same("old"))
	d.do(`XREADGROUP GROUP g c COUNT 1 STREAMS s >`)
	old := 0
	for i := range 100 {
		d.addKeyed(1, same(fmt.Sprint("new", i)))
		old += strings.Count(d.do(`XREADGROUP GROUP g c COUNT 1 STREAMS s >`), "old")
	}
	if old != 10 {
		t.Errorf("%d of 100 deliveries", old)
	}
}

// TestFlowAndTime: a pause is not idleness, and SINGLE stands still while the server is down.
func TestFlowAndTime(t *testing.T) {
	d := newDialogue(t)
	d.run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM PAUSED yes`},
		{`XGROUP CREATE s other 0`},
		{`XCFGSET s DELETEACKED yes GROUPIDLE 1s`},
		{`XADD s 1-0 k a`},
		{`SLEEP 5000`},
		{`XREADGROUP GROUP other c NOACK STREAMS s >`},
		{`XGROUP CFGSET s g PAUSED no SINGLE 1s`},
		{`SLEEP 900`},
		{`XREADGROUP GROUP g first STREAMS s >`, `…"1-0"…`},
	})
	d.nowMS += 60_000
	d.apply(&Op{Logged: Logged{Kind: Resumed, AtMS: d.nowMS, N: [4]int64{60_000}}})
	d.run([][2]string{
		{`SLEEP 999`},
		{`XREADGROUP GROUP g second STREAMS s >`, `*-1`},
		{`SLEEP 1`},
		{`XREADGROUP GROUP g second STREAMS s >`, `…"1-0"…`},
	})
}

// TestDelayFieldPath: DELAYFIELD may be a path, once all nodes know paths.
func TestDelayFieldPath(t *testing.T) {
	for level, want := range map[int]string{2: ":1", NewestLevel: ":0"} {
		d := newDialogue(t)
		d.known = level
		d.do(`XPOLICY SET p MATCH * DELAYFIELD data.in`)
		d.apply(&Op{
			Logged: Logged{
				Kind:  XAdd,
				Key:   []byte("s"),
				Flags: AddAutoID,
				AtMS:  d.nowMS,
				IDs:   []stream.ID{{}},
				Args:  list("data", `{"in":"1m"}`),
			},
		})
		d.run([][2]string{{`XLEN s`, want}})
	}
}

// TestConcurrentGroupKeys: XGROUP KEYS over a long backlog is answered from images.
func TestConcurrentGroupKeys(t *testing.T) {
	d := newDialogue(t)
	d.addKeyed(2*MostAtOnce, func(i int) string { return fmt.Sprint(i % 7) })
	d.do(`XGROUP CREATE s g 0 KEYFIELD k KEYPENDING 2`)
	d.do(`XREADGROUP GROUP g c STREAMS s >`)
	want, work := d.do(`XGROUP KEYS s g`), d.m.Aside(parseLine(t, `XGROUP KEYS s g`), d.nowMS)
	done := make(chan func(*resp.Writer))
	go func() { done <- work() }()
	d.do(`XACK s g 1000000-0 1000000-1`)
	d.do(`XREADGROUP GROUP g c STREAMS s >`)
	d.sleep(20)
	var w resp.Writer
	(<-done)(&w)
	if got, _ := render(w.Buf); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestFlowAllocations: a cycle through an ordered group allocates nothing.
func TestFlowAllocations(t *testing.T) {
	m := New(1)
	d := &dialogue{t: t, m: m, nowMS: 1_000_000}
	d.addKeyed(1000, func(i int) string { return fmt.Sprint(i) })
	create, read := parseLine(t, `XGROUP CREATE s g 0 KEYFIELD k KEYORDER yes`), parseLine(t, `XREADGROUP GROUP g c COUNT 1 STREAMS s >`)
	create.AtMS, read.AtMS = d.nowMS, d.nowMS
	ack := &Op{Logged: Logged{Kind: XAck, Key: []byte("s"), Group: []byte("g"), AtMS: d.nowMS, IDs: []stream.ID{{MS: uint64(d.nowMS)}}}}
	m.Apply(create, nil)
	m.Apply(read, nil) // stays pending, so that the trees keep their roots
	n := testing.AllocsPerRun(500, func() {
		ack.IDs[0].Seq++
		m.Apply(read, nil)
		if m.Apply(ack, nil)&Changed == 0 {
			t.Fatal("nothing was delivered")
		}
	})
	if n > 0 {
		t.Errorf("%v allocations", n)
	}
}

var flowOptions = []string{
	"KEYFIELD k", "KEYFIELD k", "KEYFIELD j", "KEYFIELD default", "KEYORDER yes", "KEYORDER default", "KEYTURNS yes", "KEYTURNS default",
	"KEYPENDING 2", "KEYPENDING default", "MAXPENDING 50", "MAXPENDING default", "RATE 500/20ms", "RATE default", "KEYRATE 3/200ms",
	"KEYRATE default", "SINGLE 30ms", "SINGLE default", "VISIBILITY 40ms", "VISIBILITY default", "MAXDELIVER 2", "CONSUMERTTL 50ms",
}

// randomFlowLine returns a command that may concern the flow of a group of the stream s.
func randomFlowLine(r *rand.Rand, ids []string) string {
	g, c, id := oneOf(r, "g", "g", "h"), oneOf(r, "c", "d"), oneOf(r, ids...)
	read := fmt.Sprintf("XREADGROUP GROUP %s %s COUNT %d %s STREAMS s >",
		g, c, oneOf(r, 1, 3, 10, 3000), oneOf(r, "", "", "", "NOACK", "CLAIM 20", "MAXSIZE 90"))
	if r.IntN(3) == 0 {
		return read
	}
	return strings.NewReplacer("$g", g, "$c", c, "$id", id).Replace(oneOf(r,
		"XGROUP CFGSET s $g "+oneOf(r, flowOptions...), "XGROUP CFGSET s $g "+oneOf(r, flowOptions...),
		"XGROUP CFGSET s $g "+oneOf(r, flowOptions...),
		"XPOLICY SET p MATCH s "+oneOf(r, "KEYFIELD k KEYORDER yes", "MAXLEN 3000", "DELETEACKED yes",
			"DELETEACKED yes GROUPIDLE 20ms", "MAXLEN 5 TRIMMODE ACKED GROUPIDLE 20ms"),
		"XPOLICY DEL p", "XACK s $g $id",
		"XACK s $g $id", "XACKDEL s $g "+oneOf(r, "ACKED", "DELREF", "KEEPREF")+" IDS 1 $id", "XDEL s $id",
		"XNACK s $g "+oneOf(r, "FAIL", "SILENT", "FATAL")+" IDS 1 $id"+oneOf(r, "", " FORCE"),
		"XCLAIM s $g $c 0 $id"+oneOf(r, "", " FORCE", " JUSTID", " LASTID $id"),
		"XAUTOCLAIM s $g $c 10 0", "XREADGROUP GROUP $g $c COUNT 2 STREAMS s 0",
		"XGROUP DELCONSUMER s $g $c", "XREDRIVE {s}:dead", "XGROUP KEYS s $g",
		oneOf(r, "XGROUP SETID s $g $id", "XTRIM s MINID $id", "XTRIM s MAXLEN 2 ACKED",
			"XTRIM s MAXLEN 0", "XSETID s $id", "XINFO GROUPS s"),
	))
}

// TestFlowAnyCommand: whatever commands come, a group with a flow behaves the same after a restore
// and after a rollback, its lag is exact, and it delivers all unread entries when the options go.
func TestFlowAnyCommand(t *testing.T) {
	for seed := range uint64(suite.Scale(3, 12, 40)) {
		r, ids := rand.New(rand.NewPCG(seed, 29)), []string{"1-0"}
		d, twin := newDialogue(t), newDialogue(t)
		d.run([][2]string{{`XGROUP CREATE s g 0 MKSTREAM KEYFIELD k KEYORDER yes BACKOFF 5ms`}, {`XGROUP CREATE s h 0`}})
		for step := range 300 {
			line, added := randomFlowLine(r, ids), oneOf(r, 0, 0, 1, 4)
			if seed%50 == 10 && step%100 == 0 {
				added = 2 * groups.FlowSteps
			}
			indexGroups(t, seed%2 == 0)
			d.addKeyed(added, func(i int) string { return fmt.Sprint((i*i + step) % 7 * (i % 900)) })
			d.sleep(oneOf[int64](r, 0, 0, 0, 1, 15))
			d.catchUp()
			ids = append(ids[max(len(ids)-20, 0):], idsIn(d.do(line))...)
			if added > 0 {
				ids = append(ids, d.m.StreamAt(0, []byte("s")).Stream.LastID().String())
			}
			when := fmt.Sprintf("seed %d, step %d: %s", seed, step, line)
			if step%7 == 0 {
				checkFlow(t, d, when)
			}
			indexGroups(t, seed%4 == 0 || seed%4 == 1)
			twin.follow(d, when)
			twin.tryOut(randomFlowLine(r, ids))
			if step%5 == 0 {
				twin.restore()
			}
		}
		drainFlow(t, d, seed)
	}
}

// follow applies the new ops of the leader's log, as a replica does.
func (d *dialogue) follow(leader *dialogue, when string) {
	var op Op
	for rest := leader.log[len(d.log):]; len(rest) > 0; d.m.Apply(&op, nil) {
		var err error
		if rest, err = DecodeOp(rest, &op); err != nil {
			d.t.Fatal(err)
		}
	}
	d.log = slices.Clip(leader.log)
	d.nowMS = leader.nowMS
	if d.m.Digest() != leader.m.Digest() {
		d.t.Fatalf("%s: the replica differs", when)
	}
}

// tryOut carries out a command and takes it back, as a script that fails does.
func (d *dialogue) tryOut(line string) {
	log := d.log
	d.m.Savepoint()
	d.do(line)
	d.m.Rollback()
	d.log = log
}

func unreadOf(d *dialogue) (ids []string) {
	for c := d.m.StreamAt(0, []byte("s")).Stream.Scan(stream.MinID, stream.MaxID); c.Next(); {
		if d.group().Unread(c.ID()) {
			ids = append(ids, c.ID().String())
		}
	}
	return ids
}

func checkFlow(t *testing.T, d *dialogue, when string) {
	t.Helper()
	o := d.m.StreamAt(0, []byte("s"))
	if err := o.Groups.Check(); err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	if lag, _ := d.group().Lag(o.Stream); d.group().Flow() != nil && lag != int64(len(unreadOf(d))) {
		t.Fatalf("%s: the lag is %d, and %d entries are unread", when, lag, len(unreadOf(d)))
	}
}

func drainFlow(t *testing.T, d *dialogue, seed uint64) {
	t.Helper()
	d.do(`XPOLICY DEL p`)
	for _, option := range flowOptions {
		d.do("XGROUP CFGSET s g " + strings.Fields(option)[0] + " default")
	}
	var want []string
	d.group().ByDue(groups.ReturnedMS, func(p groups.Pending) bool {
		want = append(want, idsIn(d.do(fmt.Sprint("XRANGE s ", p.ID, " ", p.ID)))...)
		return true
	})
	want = append(want, unreadOf(d)...)
	if got := idsIn(d.do(`XREADGROUP GROUP g c STREAMS s >`)); !slices.Equal(got, want) || d.group().Flow() != nil {
		t.Fatalf("seed %d: %d entries were delivered in the end, want %d", seed, len(got), len(want))
	}
}
