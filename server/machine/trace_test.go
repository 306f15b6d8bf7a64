package machine

import "testing"

// TestTrace follows an entry from its delay to its dead letter. Rows are [ms, event or state, group, consumer, deliveries].
func TestTrace(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XADD s DELAY 1s * a b`, `"1001000-1099511627776"`},
		{`XTRACE s 1001000-1099511627776`, `*1[*5[:1001000, "delayed", "", "", :0]]`},
		{`SLEEP 1000`, ``},
		{`XTRACE s 1001000-1099511627776`, `*1[*5[:0, "added", "", "", :0]]`},
		{`XGROUP CREATE s late $`, ``},
		{`XGROUP CREATE s work 0`, ``},
		{`XGROUP CFGSET s work VISIBILITY 1s BACKOFF 2s MAXDELIVER 2`, ``},
		{`XTRACE s 1001000-1099511627776`, `*3[*5[:0, "added", "", "", :0], *5[:0, "skipped", "late", "", :0], *5[:0, "unread", "work", "", :0]]`},
		{`XREADGROUP GROUP work w1 STREAMS s >`, ``},
		{`XTRACE s 1001000-1099511627776`, `*3[*5[:0, "added", "", "", :0], *5[:0, "skipped", "late", "", :0], *5[:1001000, "delivered", "work", "w1", :1]]`},
		{`SLEEP 1000`, ``}, // VISIBILITY is over
		{`XTRACE s 1001000-1099511627776`, `*3[*5[:0, "added", "", "", :0], *5[:0, "skipped", "late", "", :0], *5[:1004000, "retry", "work", "w1", :1]]`},
		{`SLEEP 2000`, ``},
		{`XREADGROUP GROUP work w2 STREAMS s >`, ``},
		{`SLEEP 1000`, ``},
		{`XTRACE s 1001000-1099511627776`, `*4[*5[:0, "added", "", "", :0], *5[:1005000, "dead-letter", "work", "w2", :2], *5[:1005000, "moved-to", "{s}:dead", "1005000-0", :0], *5[:0, "skipped", "late", "", :0]]`},
		{`XTRACE {s}:dead 1005000-0`, `*2[*5[:0, "added", "", "", :0], *5[:1005000, "moved-from", "s", "1001000-1099511627776", :2]]`},
		{`XREDRIVE {s}:dead`, `:1`},
		{`XREADGROUP GROUP work w2 STREAMS s >`, ``},
		{`XACK s work 1001000-1099511627776`, `:1`},
		{`XTRACE s 1001000-1099511627776`, `*3[*5[:0, "added", "", "", :0], *5[:0, "skipped", "late", "", :0], *5[:0, "acked", "work", "", :0]]`},
		{`XDEL s 1001000-1099511627776`, `:1`},
		{`XTRACE s 1001000-1099511627776`, `*1[*5[:0, "deleted", "", "", :0]]`},
		{`XTRACE s 9999999-0`, `*1[*5[:0, "never", "", "", :0]]`},
		{`XTRACE none 1-0`, `-ERR no such key`},
		{`XTRACE s soon`, `-ERR Invalid stream ID specified as stream command argument`},
	})
}

// TestTraceBehindTheStart: what a group began behind is told from what it has done, also when it has read others.
func TestTraceBehindTheStart(t *testing.T) {
	d := newDialogue(t)
	for level, want := range map[int]string{2: "acked", 3: "skipped"} { // an older node would not read where a group began
		d.known = level
		d.run([][2]string{
			{`DEL s`, ``},
			{`XADD s 1-0 a b`, ``},
			{`XGROUP CREATE s g $`, ``},
			{`XADD s 2-0 a b`, ``},
			{`XREADGROUP GROUP g c STREAMS s >`, ``},
			{`XACK s g 2-0`, ``},
			{`XTRACE s 1-0`, `*2[*5[:0, "added", "", "", :0], *5[:0, "` + want + `", "g", "", :0]]`},
			{`XTRACE s 2-0`, `*2[*5[:0, "added", "", "", :0], *5[:0, "acked", "g", "", :0]]`},
			{`XGROUP SETID s g 0`, ``},
			{`XREADGROUP GROUP g c STREAMS s >`, ``},
			{`XACK s g 1-0`, ``},
			{`XTRACE s 1-0`, `*2[*5[:0, "added", "", "", :0], *5[:0, "acked", "g", "", :0]]`},
		})
	}
}

// TestTraceUntouched is for a group without options, whose failed entries somebody has to claim.
func TestTraceUntouched(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XGROUP CREATE s g 0 MKSTREAM`, ``},
		{`XTRACE s 1700000000000-0`, `*1[*5[:0, "never", "", "", :0]]`},
		{`XADD s 1700000000000-0 a b`, ``},
		{`XADD s 1700000000001-0 a b`, ``},
		{`XREADGROUP GROUP g c STREAMS s >`, ``},
		{`XNACK s g FAIL IDS 1 1700000000000-0`, ``},
		{`XTRACE s 1700000000000-0`, `*2[*5[:1700000000000, "added", "", "", :0], *5[:0, "nack", "g", "", :1]]`},
		{`XTRACE s 1700000000001-0`, `*2[*5[:1700000000001, "added", "", "", :0], *5[:1000000, "delivered", "g", "c", :1]]`},
		{`XACK s g 1700000000000-0 1700000000001-0`, ``},
		{`XTRACE s 1700000000001-0`, `*2[*5[:1700000000001, "added", "", "", :0], *5[:0, "acked", "g", "", :0]]`},
	})
}

// TestQueues has a queue in each state that XQUEUES counts.
func TestQueues(t *testing.T) {
	row := func(key, rest string) string { return `*28["key", "` + key + `", "group", ` + rest + `]` }
	busy := row("jobs", `"g", "unread", :1, "held", :1, "retry", :1, "delayed", :1, "dead-letters", :1, "consumers", :1, "oldest-ms", :0, "trouble", "dead-letters", "paused", "no", "dlq", "{jobs}:dead", "finished", :1, "finished-bytes", :9`)
	idle := row("idle", `"g", "unread", :0, "held", :0, "retry", :0, "delayed", :0, "dead-letters", :0, "consumers", :0, "oldest-ms", :0, "trouble", "", "paused", "no", "dlq", $-1, "finished", :0, "finished-bytes", :0`)
	log := row("log", `$-1, "unread", :1, "held", :0, "retry", :0, "delayed", :0, "dead-letters", :0, "consumers", :0, "oldest-ms", :0, "trouble", "", "paused", "no", "dlq", $-1, "finished", :0, "finished-bytes", :0`)
	d := newDialogue(t)
	d.nowMS = 1_700_000_000_000
	d.run([][2]string{
		{`XQUEUES MATCH *`, `*0[]`},
		{`SET text x`, ``},
		{`XADD log * a b`, ``},
		{`XQUEUES MATCH *`, `*1[` + log + `]`},
		{`XGROUP CREATE idle g 0 MKSTREAM`, ``},
		{`XGROUP CREATE jobs g 0 MKSTREAM`, ``},
		{`XGROUP CFGSET jobs g VISIBILITY 1h BACKOFF 1h`, ``},
		{`XADD jobs 1-0 n 1`, ``},
		{`XADD jobs 2-0 n 2`, ``},
		{`XADD jobs 3-0 n 3`, ``},
		{`XREADGROUP GROUP g c COUNT 3 STREAMS jobs >`, ``},
		{`XADD jobs * n 4`, ``},
		{`XADD jobs DELAY 1h * n 5`, ``},
		{`XNACK jobs g FATAL IDS 1 1-0`, `:1`},
		{`XNACK jobs g FAIL IDS 1 2-0`, `:1`},
		{`XQUEUES MATCH jobs`, `*1[` + busy + `]`},
		{`XQUEUES MATCH * COUNT 1`, `*1[` + busy + `]`},
		{`XQUEUES MATCH [il]* COUNT 5`, `*2[` + idle + `, ` + log + `]`},
	})
	d.m.MayRead = func(key []byte) bool { return string(key) == "jobs" }
	d.run([][2]string{{`XQUEUES MATCH *`, `*1[` + row("jobs", `"g", "unread", :1, "held", :1, "retry", :1, "delayed", :1, "dead-letters", $-1, "consumers", :1, "oldest-ms", :0, "trouble", "", "paused", "no", "dlq", "{jobs}:dead", "finished", :1, "finished-bytes", :9`) + `]`}})
}
