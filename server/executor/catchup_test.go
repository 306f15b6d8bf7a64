package executor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/server/internal/budget"
)

// mostTickSteps bounds a tick together with the commands that waited for it.
const mostTickSteps = 4 * budget.TurnSteps

// stepsFor returns the work of do.
func (r *rig) stepsFor(do func()) int64 {
	before := r.node.Machine.Spent()
	do()
	return r.node.Machine.Spent() - before
}

// sayNumbered sends a command n times, with its number in place of each #.
func (r *rig) sayNumbered(n int, text string) {
	r.t.Helper()
	for i := range n {
		r.awaitReply(strings.ReplaceAll(text, "#", fmt.Sprint(i)), 0)
	}
}

// awaitReply sends a command, and lets ticks of tickMS pass until it is answered.
func (r *rig) awaitReply(text string, tickMS int64) (reply string, ticks int) {
	r.t.Helper()
	r.say("a", text)
	for ; r.client("a").parked; ticks++ {
		r.tick(tickMS)
		if ticks > 1000 {
			r.t.Fatalf("%s is not answered", text)
		}
	}
	if reply = r.client("a").heard(); strings.HasPrefix(reply, "-") {
		r.t.Fatalf("%s: %s", text, reply)
	}
	return reply, ticks
}

// boundedTick is tick, but fails if it takes more than its turn.
func (r *rig) boundedTick(ms int64) {
	r.t.Helper()
	if steps := r.stepsFor(func() { r.tick(ms) }); steps > mostTickSteps {
		r.t.Fatalf("a tick took %d steps", steps)
	}
}

// TestOverloadedSchedules: a stream with more runs than the server can make stays within a minute,
// does its other timed work, and answers commands.
func TestOverloadedSchedules(t *testing.T) {
	r := newRig(t)
	r.awaitReply("XGROUP CREATE s g 0 MKSTREAM VISIBILITY 5s", 0)
	r.awaitReply("XTOTAL SET s t WINDOW 1s TO counts", 0)
	r.awaitReply("XADD s * f v", 0)
	r.awaitReply("XREADGROUP GROUP g c STREAMS s >", 0)
	r.sayNumbered(1000, "XSCHEDULE SET s n# EVERY 10ms * f v")
	for range 160 {
		r.boundedTick(500)
	}
	o := r.node.Machine.StreamAt(0, []byte("s"))
	if late := r.now.UnixMilli() - int64(o.Stream.LastID().MS); late > 62_000 || o.Stream.Counted().Missed == 0 {
		t.Errorf("the last run is %d ms old, and %d were missed", late, o.Stream.Counted().Missed)
	}
	for text, want := range map[string]string{
		"XGROUP CFGGET s g": `"timeouts", :1`, "EXISTS counts": ":1", "XLEN s": ":", "XREADGROUP GROUP g c COUNT 1 STREAMS s >": `"f"`,
	} {
		if reply, ticks := r.awaitReply(text, 500); ticks > 0 || !strings.Contains(reply, want) {
			t.Errorf("%s after %d ticks: %s", text, ticks, reply)
		}
	}
	r.checkReplay()
}

// TestRemediesGetThrough: commands that remove the cause of timed work do not wait for its end,
// even if the server has only just found the work, as after a restart.
func TestRemediesGetThrough(t *testing.T) {
	for _, text := range []string{
		"DEL s", "UNLINK other s", "FLUSHALL", "PEXPIRE s 1", "XSCHEDULE DEL s n1", "XSCHEDULE LIST s",
		"XSCHEDULE SET s n1 EVERY 1h * f v", "XTOTAL DEL s t", "XCFGSET s MAXLEN 5", "XGROUP DESTROY s g",
		"XGROUP CFGSET s g VISIBILITY 1h", "XPOLICY SET p MATCH s MAXLEN 5", "MULTI\r\nDEL s\r\nEXEC",
	} {
		r := newRig(t)
		r.awaitReply("XGROUP CREATE s g 0 MKSTREAM", 0)
		r.sayNumbered(100, "XSCHEDULE SET s n# EVERY 10ms * f v")
		r.now = r.now.Add(time.Hour)
		if _, ticks := r.awaitReply(text, 50); ticks > 2 {
			t.Errorf("%s waits for %d ticks", text, ticks)
		}
		r.checkReplay()
	}
}

// TestDelayedEntriesKeepTheirIDs: an XADD waits for work that has an end, however long it takes.
func TestDelayedEntriesKeepTheirIDs(t *testing.T) {
	r := newRig(t)
	r.awaitReply("XSCHEDULE SET s n EVERY 1s * f v", 0)
	r.sayNumbered(10_000, "XADD s DELAY 1s * f v")
	id, _ := r.awaitReply("XADD s DELAY 1s * f last", 0)
	r.now = r.now.Add(time.Second)
	r.awaitReply("XADD s * f new", 2000)
	if reply, _ := r.awaitReply("XRANGE s "+id+" "+id, 0); !strings.Contains(reply, "last") {
		t.Errorf("the entry %s: %s", id, reply)
	}
}

// TestManyStreamsExpireInTurns: the work of a tick depends neither on the number of streams that
// are due, nor on the clients that wait for them.
func TestManyStreamsExpireInTurns(t *testing.T) {
	const streams, entries = 40, 1000
	r := newRig(t)
	for range entries {
		r.sayNumbered(streams, "XADD s# TTL 1s * f v")
	}
	r.boundedTick(1000)
	for i := range streams {
		r.say(fmt.Sprint(i), fmt.Sprint("XLEN s", i))
	}
	for range 50 {
		r.boundedTick(1)
	}
	for i := range streams {
		r.talk(fmt.Sprint(i, "< :0"))
	}
	r.checkReplay()
}

// TestWokenReaderExpiresInTurns: a blocked read does not remove all expired entries in one step.
func TestWokenReaderExpiresInTurns(t *testing.T) {
	r := newRig(t)
	r.awaitReply("XGROUP CREATE s g 0 MKSTREAM PAUSED yes", 0)
	r.sayNumbered(10_000, "XADD s * f v")
	r.say("b", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
	r.tick(2000)
	const all = "MULTI\r\nXCFGSET s TTL 1s\r\nXADD s * f new\r\nXGROUP CFGSET s g PAUSED no\r\nEXEC"
	if steps := r.stepsFor(func() { r.awaitReply(all, 0) }); steps > budget.TurnSteps {
		t.Errorf("waking the reader took %d steps", steps)
	}
	for range 20 {
		r.boundedTick(1)
	}
	if reply := r.client("b").heard(); !strings.Contains(reply, "new") || strings.Contains(reply, `"v"`) {
		t.Errorf("the reader got %.100s", reply)
	}
	r.checkReplay()
}

// TestLoweredLimitTrimsInTurns: a delayed entry does not trim all that a new limit asks for.
func TestLoweredLimitTrimsInTurns(t *testing.T) {
	r := newRig(t)
	r.sayNumbered(10_000, "XADD s * f v")
	r.awaitReply("XADD s DELAY 1ms * f v", 0)
	r.awaitReply("XCFGSET s MAXLEN 5", 0)
	r.tick(1)
	if n := r.node.Machine.StreamAt(0, []byte("s")).Stream.Len(); n < 5000 {
		t.Errorf("one tick has left %d entries", n)
	}
	if reply, _ := r.awaitReply("XLEN s", 1); reply != ":5" {
		t.Errorf("XLEN: %s", reply)
	}
	r.checkReplay()
}

// TestRestingGroupsCostNothing: entries leave a stream without work for the groups that nobody
// reads.
func TestRestingGroupsCostNothing(t *testing.T) {
	const groups, rounds = 1500, 50
	const add, read = "XADD s #-1 f v\r\n", "XREADGROUP GROUP busy c STREAMS s >\r\n"
	for _, c := range []struct{ stream, resting, round, counter string }{
		{"", "", "XADD s TTL 1ms * f v", "expired"},
		{"", "RATE 10/1s", "XADD s TTL 1ms * f v", "expired"},
		{"TTL 1ms", "CONSUMERTTL 1h", add + read + "XLEN s", "expired"},
		{"", "", "XADD s UNIQUE n REPLACE * f v", ""},
		{"", "RATE 10/1s", add + read + "XDEL s #-1", ""},
		{"", "", add + read + "XTRIM s MAXLEN 0 DELREF", ""},
		{"MAXLEN 1 TRIMMODE DELREF", "", add + read + "XLEN s", ""},
		{"DELETEACKED yes GROUPIDLE 1s", "", add + read + "XACK s busy #-1", "lost"},
	} {
		r := newRig(t)
		r.sayNumbered(groups, "XGROUP CREATE s g# $ MKSTREAM "+c.resting)
		if c.stream != "" {
			r.awaitReply("XCFGSET s "+c.stream, 0)
		}
		r.tick(2000)
		r.awaitReply("XGROUP CREATE s busy $ RATE 1000/1s", 0)
		play := func() {
			for range rounds {
				r.awaitReply(strings.ReplaceAll(c.round, "#", fmt.Sprint(r.now.UnixMilli())), 0)
				r.tick(1)
			}
		}
		play()
		if steps := r.stepsFor(play) / rounds; steps > groups/10 {
			t.Errorf("%q: %d steps for each entry", c, steps)
		}
		reply, _ := r.awaitReply("XGROUP CFGGET s g7", 0)
		if c.counter != "" && !strings.Contains(reply, fmt.Sprintf("%q, :%d", c.counter, 2*rounds)) {
			t.Errorf("%q: %s", c, reply)
		}
		r.checkReplay()
	}
}
