package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/oom"
)

func TestMaxLenAndTrimMode(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XADD s 1-0 a b`, ``},
		{`XADD s 2-0 a b`, ``},
		{`XADD s 3-0 a b`, ``},
		{`XCFGSET s MAXLEN 2`, `+OK`},
		{`SLEEP 1`, ``},
		{`XLEN s`, `:2`},
		{`XADD s 4-0 a b`, ``},
		{`XRANGE s - +`, `*2[*2["3-0", …], *2["4-0", …]]`},
		// with ACKED, entries stay until all groups have acknowledged them
		{`XCFGSET s TRIMMODE ACKED`, ``},
		{`XGROUP CREATE s g 0`, ``},
		{`XADD s 5-0 a b`, ``},
		{`XLEN s`, `:3`},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`XACK s g 4-0`, `:1`},
		{`SLEEP 1`, ``},
		{`XRANGE s - +`, `*2[*2["3-0", …], *2["5-0", …]]`},
		// commands that name no mode use the TRIMMODE of the stream
		{`XTRIM s MAXLEN 0`, `:0`},
		{`XTRIM s MAXLEN 1 KEEPREF`, `:1`},
		{
			`XCFGGET s`,
			`*58[…, "trimmed", :3, …, "lost", :0, "TTL", "0", "TTLFIELD", "", "UNIQUEFIELD", "", "UNIQUEMODE", ` +
				`"KEEP", "UNIQUEWITHIN", "1h", "TRACE", "0", "expired", :0, "replaced", :0, "deduplicated", :0, ` +
				`"missed", :0, "filtered", :0, "lost-results", :0, "trace-since", :0, "trace-bytes", :0, "bytes-memory", …]`,
		},
	})
}

func TestMaxAge(t *testing.T) {
	d := newDialogue(t)
	d.nowMS = 1_700_000_000_000
	d.run([][2]string{
		{`XADD s * a b`, ``},
		{`XADD numbers 5-0 a b`, ``},
		{`XPOLICY SET p MATCH * MAXAGE 10s`, ``},
		{`SLEEP 4000`, ``},
		{`XADD s * a b`, ``},
		{`SLEEP 5999`, ``},
		{`XLEN s`, `:2`},
		{`SLEEP 1`, ``},
		{`XLEN s`, `:1`},
		{`SLEEP 4000`, ``},
		{`XLEN s`, `:0`},
		{`XLEN numbers`, `:1`}, // these ids are no times, so the entries have no age
		{`XADD s * a b`, ``},
		{`XLEN s`, `:1`},
	})
}

// TestSetOverAStream: SET replaces a stream that has something due. The new value must not inherit
// that.
func TestSetOverAStream(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XADD s 1-0 a b`, ``},
		{`XCFGSET s GROUPIDLE 1s`, ``},
		{`XGROUP CREATE s g 0`, ``},
		{`SET s x`, `+OK`},
		{`SLEEP 5000`, ``},
		{`DEL s`, `:1`},
	})
}

func TestMaxBytes(t *testing.T) {
	for _, mode := range []string{"KEEPREF", "DELREF", "ACKED"} {
		x := newWorld(t)
		x.want(on(XPolicySet, "p", "*", "", "MAXBYTES", "1kb", "TRIMMODE", mode), "+OK")
		for i := range 100 {
			x.do(on(XAdd, "s", "field", strings.Repeat("v", i)).with(AddAutoID))
			s := x.m.Find(0, []byte("s")).Stream
			if s.DataBytes() > 1024 || i == 99 && s.Len() < 5 {
				t.Fatalf("%s: %d entries have %d bytes", mode, s.Len(), s.DataBytes())
			}
		}
		x.do(on(XAdd, "s", "field", strings.Repeat("v", 5000)).with(AddAutoID))
		if n := x.m.Find(0, []byte("s")).Stream.Len(); n != 1 {
			t.Errorf("%s: %d entries after one that alone is too large", mode, n)
		}
	}
}

func TestDeleteAcked(t *testing.T) {
	d := newDialogue(t)
	d.run([][2]string{
		{`XGROUP CREATE s a 0 MKSTREAM`, ``},
		{`XGROUP CREATE s b 0`, ``},
		{`XCFGSET s DELETEACKED yes`, ``},
		{`XADD s 1-0 f v`, ``},
		{`XADD s 2-0 f v`, ``},
		{`XADD s 3-0 f v`, ``},
		{`XREADGROUP GROUP a c STREAMS s >`, ``},
		{`XACK s a 1-0 2-0`, `:2`},
		{`XLEN s`, `:3`}, // b has not read them
		{`XREADGROUP GROUP b c COUNT 1 STREAMS s >`, ``},
		{`XACK s b 1-0`, `:1`},
	})
	if want := []string{"t:xdel s", "dirty s"}; fmt.Sprint(d.heard) != fmt.Sprint(want) {
		t.Errorf("heard %q, want %q", d.heard, want)
	}
	d.run([][2]string{
		{`XLEN s`, `:2`},
		{`XREADGROUP GROUP b c COUNT 1 NOACK STREAMS s >`, ``},
		{`XLEN s`, `:1`},
		{`XINFO GROUPS s`, `*2[*12["name", "a", …, "lag", :0], *12["name", "b", …, "lag", :1]]`},
		// entries that only a destroyed group held are removed, too
		{`XACK s a 3-0`, `:1`},
		{`XGROUP DESTROY s b`, `:1`},
		{`SLEEP 1`, ``},
		{`XLEN s`, `:0`},
		{`XCFGGET s`, `*58[…, "trimmed", :0, "deleted-acked", :3, …]`},
	})
}

// TestDeleteAckedLeavesWhatNobodyReceived: entries that were there before the groups stay, because
// another group may come for them.
func TestDeleteAckedLeavesWhatNobodyReceived(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XPOLICY SET p MATCH * DELETEACKED yes`, ``},
		{`XADD s 1-0 f v`, ``},
		{`XGROUP CREATE s a $`, ``},
		{`XGROUP CREATE s b $`, ``},
		{`XGROUP DESTROY s b`, ``},
		{`SLEEP 1`, ``},
		{`XLEN s`, `:1`},
		{`XGROUP CREATE s c 0`, ``},
		{`XREADGROUP GROUP c c NOACK STREAMS s >`, `*1[…]`},
		{`XLEN s`, `:0`},
	})
}

func TestDeadLettersCountAsAcknowledged(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XPOLICY SET p MATCH s DELETEACKED yes VISIBILITY 1s MAXDELIVER 1`, ``},
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XADD s 1-0 f v`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`SLEEP 1000`, ``},
		{`XLEN s`, `:0`},
		{`XLEN {s}:dead`, `:1`},
	})
}

func TestGroupIdle(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s busy 0 MKSTREAM`, ``},
		{`XGROUP CREATE s idle 0`, ``},
		{`XCFGSET s GROUPIDLE 1m DELETEACKED yes`, ``},
		{`XADD s 1-0 f v`, ``},
		{`XREADGROUP GROUP busy c STREAMS s >`, ``},
		{`XACK s busy 1-0`, ``},
		{`SLEEP 59999`, ``},
		{`XLEN s`, `:1`},
		{`SLEEP 1`, ``},
		{`XLEN s`, `:0`},
		{`XGROUP CFGGET s idle`, `*46[…, "lost", :1, …]`},
		{
			`XCFGGET s`,
			`*58[…, "deleted-acked", :1, "rejected", :0, "delayed", :0, "lost", :1, "TTL", "0", "TTLFIELD", "", ` +
				`"UNIQUEFIELD", "", "UNIQUEMODE", "KEEP", "UNIQUEWITHIN", "1h", "TRACE", "0", "expired", :0, ` +
				`"replaced", :0, "deduplicated", :0, "missed", :0, "filtered", :0, ` +
				`"lost-results", :0, "trace-since", :0, "trace-bytes", :0, "bytes-memory", …]`,
		},
		// a group that asks again keeps entries again
		{`XREADGROUP GROUP idle c STREAMS s >`, `*-1`},
		{`XADD s 2-0 f v`, ``},
		{`XREADGROUP GROUP busy c NOACK STREAMS s >`, `*1[…]`},
		{`XLEN s`, `:1`},
	})
}

// TestBlockedReadersAreAsking: a group with a blocked reader does not become idle, however long no
// entry comes. Time during which the server did not run does not count either.
func TestBlockedReadersAreAsking(t *testing.T) {
	x := newWorld(t)
	x.want(on(XPolicySet, "p", "*", "", "GROUPIDLE", "1m"), "+OK")
	x.do(on(XGroupCreate, "s").to("g").with(GroupMkStream|GroupDollar, -1))
	x.do(Op{Logged: Logged{Kind: XGroupAddCons, Key: []byte("s"), Group: []byte("g"), Consumer: []byte("c")}})
	idle := func() bool { return x.m.Find(0, []byte("s")).Groups.Get([]byte("g")).Idle() }
	for end := x.nowMS + 10*60_000; x.nowMS < end; {
		x.nowMS, _ = x.m.StreamDueMS(0, []byte("s"))
		x.do(on(StreamDue, "s", "g", "c").with(0, 10))
		if idle() {
			t.Fatal("a group is idle whose reader waits")
		}
	}
	if !x.m.Awaits() {
		t.Error("it makes no difference that the server did not run")
	}
	x.nowMS += 600_000
	x.want(Op{Logged: Logged{Kind: Resumed, N: [4]int64{600_000}}}, "+OK")
	x.do(on(StreamDue, "s").with(0, 10))
	if idle() {
		t.Error("a group is idle that nobody could ask")
	}
	x.nowMS += 60_000
	x.do(on(StreamDue, "s").with(0, 10))
	if !idle() {
		t.Error("a group that nobody asks is not idle")
	}
}

func TestOverflowReject(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XPOLICY SET p MATCH s MAXLEN 2 OVERFLOW REJECT`, ``},
		{`XADD s 1-0 f v`, ``},
		{`XADD s 2-0 f v`, ``},
		{`XADD s 2-0 f v`, `-ERR The ID specified in XADD is equal or smaller than the target stream top item`},
		{`XADD s 3-0 f v`, `-OOM stream 's' is full (MAXLEN 2)` + string(oom.Quote)},
		{`XCFGGET s`, `*58[…, "rejected", :1, …]`},
		{`SLEEP 2000`, ``},
		{`XCFGGET s`, `*58[…, "rejected", :1, …]`},
		{`XDEL s 1-0`, ``},
		{`XADD s 3-0 f v`, `"3-0"`},
		{`XCFGSET s MAXLEN 0 MAXBYTES 64`, ``},
		{`XADD s 4-0 f 0123456789012345678901234567890123456789012345678901234567890123`, `-OOM stream 's' is full (MAXBYTES 64)` + string(oom.Quote)},
		{`XLEN s`, `:2`},
	})
}
