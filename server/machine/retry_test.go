package machine

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestRetryExample follows an entry whose consumers fail. It is held, is due after its backoff, is
// delivered again, becomes a dead letter, and comes back.
func TestRetryExample(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, `+OK`},
		{`XGROUP CFGSET s g VISIBILITY 1s BACKOFF 2s MAXDELIVER 2`, `+OK`},
		{`XADD s 1-0 a b`, `"1-0"`},
		{`XREADGROUP GROUP g c1 STREAMS s >`, `*1[*2["s", *1[*2["1-0", *2["a", "b"]]]]]`},
		{`SLEEP 999`, ``},
		{`XPENDING s g - + 10`, `*1[*4["1-0", "c1", :999, :1]]`},
		{`SLEEP 1`, ``},
		{`XPENDING s g - + 10`, `*1[*4["1-0", "c1", :0, :1]]`},
		{`XGROUP DUE s g`, `*1[*4["1-0", "c1", :1, :2000]]`},
		{`XREADGROUP GROUP g c2 STREAMS s >`, `*-1`},
		{`SLEEP 1999`, ``},
		{`XREADGROUP GROUP g c2 STREAMS s >`, `*-1`},
		{`SLEEP 1`, ``},
		{`XREADGROUP GROUP g c2 STREAMS s >`, `*1[*2["s", *1[*2["1-0", *2["a", "b"]]]]]`},
		{`XPENDING s g - + 10`, `*1[*4["1-0", "c2", :0, :2]]`},
		{`SLEEP 1000`, ``},
		{`XPENDING s g`, `*4[:0, $-1, $-1, *-1]`},
		{`XLEN {s}:dead`, `:1`},
		{
			`XRANGE {s}:dead - +`,
			`*1[*2["1004000-0", *16["a", "b", "dlq-stream", "s", "dlq-group", "g", "dlq-consumer", "c2", ` +
				`"dlq-id", "1-0", "dlq-deliveries", "2", "dlq-reason", "maxdeliver", "dlq-at", "1004000"]]]`,
		},
		{`XACK s g 1-0`, `:0`},
		{`XREDRIVE {s}:dead`, `:1`},
		{`XLEN {s}:dead`, `:0`},
		{`XREADGROUP GROUP g c1 STREAMS s >`, `*1[*2["s", *1[*2["1-0", *2["a", "b"]]]]]`},
		{`XPENDING s g - + 10`, `*1[*4["1-0", "c1", :0, :1]]`},
		{`XACK s g 1-0`, `:1`},
	})
}

func TestXNackInAGroupWithVisibility(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XADD s 2-0 c d`, ``},
		{`XREADGROUP GROUP g c COUNT 1 STREAMS s >`, ``},
		{`XNACK s g FAIL IDS 1 1-0 DELAY 5s`, `-ERR DELAY needs a group with VISIBILITY: XGROUP CFGSET key group VISIBILITY duration`},
		{`XGROUP CFGSET s g VISIBILITY 10s BACKOFF 1s,3s`, ``},
		// an entry that was given back unprocessed is due at once, and the delivery does not count
		{`XNACK s g SILENT IDS 1 1-0`, `:1`},
		{`XREADGROUP GROUP g c COUNT 1 STREAMS s >`, `*1[*2["s", *1[*2["1-0", *2["a", "b"]]]]]`},
		{`XPENDING s g - + 10`, `*1[*4["1-0", "c", :0, :1]]`},
		// a failed entry waits: first 1 s, then 3 s, then 3 s again
		{`XNACK s g FAIL IDS 1 1-0`, `:1`},
		{`XGROUP DUE s g`, `*1[*4["1-0", "c", :1, :1000]]`},
		{`XCLAIM s g d 1 1-0`, `*0[]`},
		{`XAUTOCLAIM s g d 0 0`, `*3["0-0", *0[], *0[]]`},
		{`XREADGROUP GROUP g c STREAMS s 0`, `*1[*2["s", *0[]]]`},
		{`SLEEP 1000`, ``},
		{`XREADGROUP GROUP g c COUNT 1 STREAMS s >`, `*1[*2["s", *1[*2["1-0", *2["a", "b"]]]]]`},
		{`XNACK s g FAIL IDS 1 1-0`, `:1`},
		{`XGROUP DUE s g`, `*1[*4["1-0", "c", :2, :3000]]`},
		{`XCLAIM s g d 0 1-0`, `*1[*2["1-0", *2["a", "b"]]]`},
		{`XNACK s g FAIL IDS 1 1-0 DELAY 1m`, `:1`},
		{`XGROUP DUE s g COUNT 1`, `*1[*4["1-0", "d", :3, :60000]]`},
		{`XREADGROUP GROUP g c COUNT 1 STREAMS s >`, `*1[*2["s", *1[*2["2-0", *2["c", "d"]]]]]`},
		{`XNACK s g FATAL IDS 1 2-0`, `:1`},
		{`XRANGE {s}:dead - +`, `*1[*2["…", *16["c", "d", …, "dlq-reason", "fatal", …]]]`},
	})
}

// TestHeartbeat: XCLAIM key group me 0 id JUSTID extends the consumer's own deliveries, and takes
// no entry from others.
func TestHeartbeat(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XGROUP CFGSET s g VISIBILITY 10s BACKOFF 0`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`SLEEP 9000`, ``},
		{`XCLAIM s g other 0 1-0 JUSTID`, `*0[]`},
		{`XCLAIM s g c 0 1-0 JUSTID`, `*1["1-0"]`},
		{`SLEEP 9000`, ``},
		{`XPENDING s g - + 10`, `*1[*4["1-0", "c", :9000, :1]]`},
		{`SLEEP 1000`, ``},
		{`XREADGROUP GROUP g other STREAMS s >`, `*1[*2["s", *1[*2["1-0", *2["a", "b"]]]]]`},
		{`XCLAIM s g c 0 1-0 JUSTID`, `*0[]`},
		{`XPENDING s g - + 10`, `*1[*4["1-0", "other", :0, :2]]`},
	})
}

// TestMaxDeliver: no command delivers an entry more than MAXDELIVER times.
func TestMaxDeliver(t *testing.T) {
	for _, again := range [][2]string{
		{`XCLAIM s g d 0 1-0`, `*0[]`},
		{`XAUTOCLAIM s g d 0 0`, `*3["0-0", *0[], *0[]]`},
		{`XREADGROUP GROUP g c STREAMS s 0`, `*1[*2["s", *0[]]]`},
		{`XREADGROUP GROUP g d CLAIM 0 STREAMS s >`, `*-1`},
	} {
		newDialogue(t).run([][2]string{
			{`XGROUP CREATE s g 0 MKSTREAM`, ``},
			{`XGROUP CFGSET s g MAXDELIVER 1 DLQ failed`, ``},
			{`XADD s 1-0 a b`, ``},
			{`XREADGROUP GROUP g c STREAMS s >`, ``},
			{`XLEN failed`, `:0`},
			again,
			{`XLEN failed`, `:1`},
			{`XPENDING s g`, `*4[:0, $-1, $-1, *-1]`},
		})
	}
}

// TestDeadLetterStreamOfAnotherType: an entry that cannot become a dead letter is delivered again
// if nodes of 0.2.0 read the log, else not. The server's log names the trouble.
func TestDeadLetterStreamOfAnotherType(t *testing.T) {
	for level, want := range map[int]string{2: `*1[*2["1-0", *2["a", "b"]]]`, 3: `*0[]`} {
		d := newDialogue(t)
		d.known = level
		d.run([][2]string{
			{`XGROUP CREATE s g 0 MKSTREAM`, ``},
			{`XGROUP CFGSET s g MAXDELIVER 1 DLQ failed`, ``},
			{`SET failed x`, ``},
			{`XADD s 1-0 a b`, ``},
			{`XREADGROUP GROUP g c STREAMS s >`, ``},
			{`XCLAIM s g d 0 1-0`, want},
		})
		if !slices.Contains(d.heard, "trouble s: dead letters stay in the group: 'failed' is not a stream that can take them") {
			t.Errorf("heard %q", d.heard)
		}
	}
}

func TestDelConsumerGivesBack(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XGROUP CFGSET s g VISIBILITY 1h`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XADD s 2-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`XGROUP DELCONSUMER s g c`, `:2`},
		{`XPENDING s g - + 10`, `*2[*4["1-0", "", :-1, :0], *4["2-0", "", :-1, :0]]`},
		{`XREADGROUP GROUP g d STREAMS s >`, `*1[*2["s", *2[*2["1-0", *2["a", "b"]], *2["2-0", *2["a", "b"]]]]]`},
	})
}

// TestRedriveOfWhatIsGone: if the original entry is gone, it comes back with another id, and only
// to its own group.
func TestRedriveOfWhatIsGone(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XGROUP CREATE s other 0`, ``},
		{`XGROUP CFGSET s g VISIBILITY 1s BACKOFF 0 MAXDELIVER 1`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`SLEEP 1000`, ``},
		{`XDEL s 1-0`, `:1`},
		{`XADD s 2-0 c d`, ``},
		{`XREDRIVE {s}:dead`, `:1`},
		{`XREADGROUP GROUP other c STREAMS s >`, `*1[*2["s", *1[*2["2-0", *2["c", "d"]]]]]`},
		{`XREADGROUP GROUP g c COUNT 5 STREAMS s >`, `*1[*2["s", *2[*2["2-1", *2["a", "b"]], *2["2-0", *2["c", "d"]]]]]`},
		{`XREADGROUP GROUP g c STREAMS s >`, `*-1`},
		// with TO, all groups of the other stream get the entries
		{`SLEEP 1000`, ``},
		{`XREDRIVE {s}:dead TO fresh COUNT 1`, `:1`},
		{`XREDRIVE {s}:dead TO {s}:dead`, `-ERR source and destination objects are the same`},
		{`XLEN fresh`, `:1`},
		{`XLEN {s}:dead`, `:1`},
		// the group to go back to does not exist any more
		{`XGROUP DESTROY s g`, ``},
		{`XREDRIVE {s}:dead`, `:0`},
		{`XLEN {s}:dead`, `:1`},
	})
}

// TestRedriveCountsWhatGoes: XREDRIVE passes over dead letters that cannot go back, however many
// there are, and reports them to the server's log. The op names the ids that go, so that nodes of
// 0.2.0 take the same.
func TestRedriveCountsWhatGoes(t *testing.T) {
	d := newDialogue(t)
	set := parseLine(t, `XPOLICY SET all MATCH * VISIBILITY 1s BACKOFF 0 MAXDELIVER 1 DLQ dead`)
	set.Flags, set.AtMS = PolicyWhole, d.nowMS
	d.apply(set)
	d.run([][2]string{
		{`XGROUP CREATE gone g 0 MKSTREAM`, ``},
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
	})
	for range 30 {
		d.do(`XADD gone * a b`)
	}
	d.run([][2]string{
		{`XREADGROUP GROUP g c STREAMS gone >`, ``},
		{`SLEEP 1500`, ``},
		{`DEL gone`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XADD s 2-0 a b`, ``},
		{`XADD s 3-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`SLEEP 1500`, ``},
		{`XLEN dead`, `:33`},
	})
	pieces := d.m.divide(parseLine(t, `XREDRIVE dead COUNT 1`), 4, 8)
	w := resp.Writer{}
	for op := pieces.Next(d.m, d.nowMS); op != nil; op = pieces.Next(d.m, d.nowMS) {
		op.AtMS, w = d.nowMS, resp.Writer{}
		d.w = resp.Writer{}
		d.apply(op)
		pieces.Took(d.m, &d.w, d.res)
	}
	pieces.Answer(&w)
	if string(w.Buf) != ":1\r\n" {
		t.Errorf("in pieces, COUNT 1 answers %q", w.Buf)
	}
	d.run([][2]string{
		{`XLEN dead`, `:32`},
		{`XREDRIVE dead COUNT 1`, `:1`},
		{`XREDRIVE dead`, `:1`},
		{`XREDRIVE dead`, `:0`},
	})
	if !slices.ContainsFunc(d.heard, func(s string) bool {
		return strings.HasSuffix(s, "'gone' is not a stream with a group 'g' that can take it")
	}) {
		t.Errorf("heard %q", d.heard)
	}
	d.run([][2]string{
		{`XLEN dead`, `:30`},
		{`XREDRIVE dead TO other COUNT 2`, `:2`},
		{`XREDRIVE s`, `-ERR 's' has entries, but no dead letters: name the DLQ of a group, as XGROUP CFGGET shows it`},
		{`XDEL s 1-0 2-0 3-0`, ``},
		{`XREDRIVE s`, `:0`},
		{`XREDRIVE none`, `:0`},
	})
}

// TestTraceOfWhatStays: XTRACE says why XREDRIVE passes over a dead letter.
func TestTraceOfWhatStays(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XGROUP CFGSET s g VISIBILITY 1s MAXDELIVER 1 DLQ dead`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`SLEEP 1000`, ``},
		{`XTRACE dead 1001000-0`, `*2[…, *5[:1001000, "moved-from", "s", "1-0", :1]]`},
		{`XGROUP DESTROY s g`, ``},
		{`XREDRIVE dead`, `:0`},
		{`XTRACE dead 1001000-0`, `*3[…, *5[:0, "group-gone", "s", "g", :0]]`},
		{`DEL s`, ``},
		{`XREDRIVE dead`, `:0`},
		{`XTRACE dead 1001000-0`, `*3[…, *5[:0, "stream-gone", "s", "g", :0]]`},
	})
}

func TestConsumerTTL(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XGROUP CFGSET s g CONSUMERTTL 10s`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XREADGROUP GROUP g idle STREAMS s 0`, ``},
		{`XREADGROUP GROUP g busy STREAMS s >`, ``},
		{`SLEEP 9000`, ``},
		{`XINFO CONSUMERS s g`, `*2[…]`},
		{`SLEEP 4000`, ``},
		{`XINFO CONSUMERS s g`, `*1[*8["name", "busy", …]]`},
		{`XACK s g 1-0`, ``},
		{`SLEEP 4000`, ``},
		{`XINFO CONSUMERS s g`, `*0[]`},
	})
}

// TestOptionsRemovedAmongManyGroups: a group loses its options while a delivery is running, in a
// stream whose groups have an index.
func TestOptionsRemovedAmongManyGroups(t *testing.T) {
	indexGroups(t, true)
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1s`},
		{`XGROUP CREATE s other 0 VISIBILITY 1s`},
		{`XADD s 1-0 f v`},
		{`XREADGROUP GROUP g c STREAMS s >`},
		{`XGROUP CFGSET s g VISIBILITY default`},
		{`SLEEP 2000`},
		{`XPENDING s g - + 1`, `*1[*4["1-0", "c", :2000, :1]]`},
	})
}
