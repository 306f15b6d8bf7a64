package machine

import "testing"

// TestStuckWithoutAPlace: no command delivers an entry more than MAXDELIVER times, whatever is
// wrong with the dead-letter stream. The entry waits in its group and becomes a dead letter as soon
// as there is a place.
func TestStuckWithoutAPlace(t *testing.T) {
	for name, c := range map[string]struct{ breaks, mends string }{
		"another type":   {`SET failed x`, `DEL failed`},
		"no ids left":    {`XADD failed 18446744073709551615-18446744073709551615 a b`, `DEL failed`},
		"another stream": {`SET failed x`, `XGROUP CFGSET s g DLQ elsewhere`},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDialogue(t)
			d.run([][2]string{
				{`XGROUP CREATE s g 0 MKSTREAM`, ``},
				{`XGROUP CFGSET s g VISIBILITY 50ms BACKOFF 50ms MAXDELIVER 2 DLQ failed`, ``},
				{c.breaks, ``},
				{`XADD s 1-0 a b`, ``},
				{`XREADGROUP GROUP g c STREAMS s >`, `*1[…]`},
				{`SLEEP 100`, ``},
				{`XREADGROUP GROUP g c STREAMS s >`, `*1[…]`},
				{`SLEEP 100`, ``},
				{`XREADGROUP GROUP g c STREAMS s >`, `*-1`},
				{`SLEEP 100000`, ``},
				{`XREADGROUP GROUP g c STREAMS s >`, `*-1`},
				{`XREADGROUP GROUP g c CLAIM 0 STREAMS s >`, `*-1`},
				{`XREADGROUP GROUP g c STREAMS s 0`, `*1[*2["s", *0[]]]`},
				{`XCLAIM s g d 0 1-0`, `*0[]`},
				{`XAUTOCLAIM s g d 0 0`, `*3["0-0", *0[], *0[]]`},
				{`XPENDING s g`, `*4[:1, "1-0", "1-0", *1[*2["c", "1"]]]`},
				{`XGROUP DUE s g`, `*1[*4["1-0", "c", :2, :-1]]`},
				{`XGROUP CFGGET s g`, `…"dead-letters-waiting", :1…`},
				{`XGROUP DELCONSUMER s g c`, `:1`},
				{`XREADGROUP GROUP g c STREAMS s >`, `*-1`},
			})
			if n := d.m.NumStuck(); n != 1 {
				t.Errorf("%d entries are stuck", n)
			}
			d.run([][2]string{
				{c.mends, ``},
				{`SLEEP 1000`, ``},
				{`XGROUP CFGGET s g`, `…"dead-letters", :1…"dead-letters-waiting", :0…`},
				{`XPENDING s g`, `*4[:0, $-1, $-1, *-1]`},
			})
			if n := d.m.NumStuck(); n != 0 {
				t.Errorf("%d entries are stuck", n)
			}
		})
	}
}

// TestUnfitDeadLetters: setting a DLQ that cannot take dead letters is an error.
func TestUnfitDeadLetters(t *testing.T) {
	const full, text = `-ERR DLQ cannot be 'full': that stream has no ids left`,
		`-ERR DLQ cannot be 'text': that key is a string. It takes a stream, or a key that does not exist`
	d := newDialogue(t)
	d.run([][2]string{
		{`SET text x`, ``},
		{`XADD full 18446744073709551615-18446744073709551615 a b`, ``},
		{`XGROUP CREATE s g 0 MKSTREAM DLQ text`, text},
		{`XLEN s`, `:0`},
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XGROUP CFGSET s g VISIBILITY 1s DLQ text`, text},
		{`XGROUP CFGSET s g DLQ full`, full},
		{`XPOLICY SET p MATCH jobs:* DLQ text`, text},
		{`XPOLICY SET p MATCH jobs:* DLQ full`, full},
		{`XPOLICY SET p MATCH jobs:* DLQ none`, `+OK`},
	})
	d.known = 0 // ops that are read from the log are accepted
	d.run([][2]string{{`XGROUP CFGSET s g DLQ text`, `+OK`}})
}

// TestStuckGoesOn: a stuck entry can be acknowledged, and is delivered again if other options allow
// it.
func TestStuckGoesOn(t *testing.T) {
	d := newDialogue(t)
	d.run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XGROUP CFGSET s g VISIBILITY 50ms BACKOFF 0 MAXDELIVER 1 DLQ failed`, ``},
		{`SET failed x`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XADD s 2-0 a b`, ``},
		{`XADD s 3-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`XNACK s g FATAL IDS 1 3-0`, `:1`},
		{`SLEEP 50`, ``},
		{`XGROUP CFGGET s g`, `…"dead-letters-waiting", :3…`},
		{`XACK s g 1-0`, `:1`},
		{`XGROUP CFGSET s g MAXDELIVER 2`, ``},
		{`SLEEP 1000`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, `*1[*2["s", *1[*2["2-0", …]]]]`},
		{`DEL failed`, ``},
		{`SLEEP 1000`, ``},
		{
			`XRANGE failed - +`,
			`*2[…"dlq-id", "2-0", "dlq-deliveries", "2", "dlq-reason", ` +
				`"maxdeliver"…"dlq-id", "3-0", "dlq-deliveries", "1", "dlq-reason", "fatal"…]`,
		},
	})
}

// TestDeadLetterOfADeadLetter: a group reads dead letters and fails, too. The entries stay in it,
// unless its DLQ names a stream for them.
func TestDeadLetterOfADeadLetter(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XPOLICY SET all MATCH * VISIBILITY 1s BACKOFF 0 MAXDELIVER 1`, ``},
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XADD s 1-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`SLEEP 1000`, ``},
		{`XGROUP CREATE {s}:dead h 0`, ``},
		{`XADD {s}:dead * by hand`, ``},
		{`XREADGROUP GROUP h c STREAMS {s}:dead >`, ``},
		{`SLEEP 100000`, ``},
		{`XLEN {s}:dead`, `:2`},
		{`XREADGROUP GROUP h c STREAMS {s}:dead >`, `*-1`},
		// Only the entry that was no dead letter has become one.
		{`XGROUP CFGGET {s}:dead h`, `…"dead-letters", :1…"dead-letters-waiting", :1…`},
		{`XGROUP CFGSET {s}:dead h DLQ worst`, ``},
		{`SLEEP 1000`, ``},
		{`XRANGE worst - +`, `*1[*2["…", *30["a", "b", "dlq-stream", "s", …, "dlq-stream", "{s}:dead", …]]]`},
		{`XREDRIVE worst`, `:1`},
		{`XREDRIVE {s}:dead`, `:1`},
		{`XREADGROUP GROUP g c STREAMS s >`, `*1[*2["s", *1[*2["1-0", *2["a", "b"]]]]]`},
	})
}
