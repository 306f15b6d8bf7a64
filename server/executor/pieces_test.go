package executor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
)

// longBacklog makes a stream s of n entries, 1-0 to n-0, with a group g that has read none of them.
func longBacklog(r *rig, n int) {
	r.say("maker", fmt.Sprintf(`EVAL "for i = 1, %d do redis.call('XADD', 's', i, 'f', 'v') end" 1 s`, n))
	r.say("maker", "XGROUP CREATE s g 0")
	r.client("maker").heard()
	r.endRound()
}

// request sends a command that is too long for an inline one.
func (f *fake) request(words ...string) { f.send(request(nil, words...)) }

// ids returns the ids of the first n entries of a long backlog.
func ids(n int) (list []string) {
	for i := range n {
		list = append(list, fmt.Sprintf("%d-0", i+1))
	}
	return list
}

// whole returns the output for f, with the gaps filled.
func (f *fake) whole() string {
	w := &f.s.W
	for len(w.Gaps) > 0 {
		gap, behind := w.Gaps[0], string(w.Buf[w.Gaps[0].At:])
		w.Gaps = w.Gaps[1:]
		at := len(w.Buf)
		w.Buf = w.Buf[:gap.At]
		for gap.Rest.Append(w, 1000) {
		}
		w.Buf = append(w.Buf, behind...)
		for i := range w.Gaps {
			w.Gaps[i].At += len(w.Buf) - at
		}
	}
	return f.heard()
}

// TestOthersAreServedBetweenPieces: only the client of a long command waits for it. Other clients
// see it as if it were several short commands.
func TestOthersAreServedBetweenPieces(t *testing.T) {
	const n = 40_000
	r := newRig(t)
	longBacklog(r, n)
	a := r.client("a")
	a.s.W.Piece = 1 << 10
	r.talk(`
		a: XREADGROUP GROUP g a STREAMS s >
		a<
		b: XREADGROUP GROUP g b COUNT 1 STREAMS s >
		b< *1[*2["s", *1[*2["1001-0", *2["f", "v"]]]]]
		b: XADD s 1000000 f late
		b< "1000000-0"
	`)
	ticks := 0
	for ; a.parked; ticks++ {
		r.tick(0)
		r.talk("b: PING\nb< +PONG")
	}
	if ticks < 3 {
		t.Errorf("others were served %d times meanwhile", ticks)
	}
	got := a.whole()
	if want := fmt.Sprintf(`*1[*2["s", *%d[*2["1-0", *2["f", "v"]], *2["2-0",`, n); !strings.HasPrefix(got, want) {
		t.Errorf("the reply begins with %.100s", got)
	}
	if strings.Contains(got, `"1001-0"`) || !strings.Contains(got, `*2["1000-0", *2["f", "v"]], *2["1002-0",`) {
		t.Error("an entry that another consumer was given is in the reply")
	}
	r.talk(fmt.Sprintf(`
		b: XPENDING s g
		b< *4[:%d, "1-0", "1000000-0", *2[*2["a", "%d"], *2["b", "1"]]]
	`, n+1, n))
	r.checkReplay()
}

// TestCommandsInPieces: long commands have the same replies as short ones.
func TestCommandsInPieces(t *testing.T) {
	const n = 9000
	r := newRig(t)
	longBacklog(r, n)
	r.talk("a: XREADGROUP GROUP g a STREAMS s >\ntick 0")
	r.client("a").heard()
	all := ids(n)
	for _, c := range []struct {
		words []string
		want  string // the beginning of the reply
	}{
		{append([]string{"XCLAIM", "s", "g", "b", "0"}, append(all, "JUSTID")...), `*9000["1-0", "2-0",`},
		{[]string{"XPENDING", "s", "g", "1", "+", "8000"}, `*8000[*4["1-0", "b",`},
		{append([]string{"XACK", "s", "g"}, all[:5000]...), ":5000"},
		{append([]string{"XACKDEL", "s", "g", "IDS", "5000"}, all[4000:]...), `*5000[:-1, :-1,`},
		{append([]string{"XDEL", "s"}, all...), ":5000"},
		{append([]string{"EXISTS"}, strings.Split(strings.Repeat("s ", 5000)+"s", " ")...), ":5001"},
		{[]string{"MULTI"}, "+OK"},
		{append([]string{"XACK", "s", "g"}, all...), "+QUEUED"},
		{[]string{"EXEC"}, "*1[:0]"},
		{append([]string{"DEL"}, append(all, "s")...), ":1"},
	} {
		a := r.client("a")
		a.request(c.words...)
		for ticks := 0; a.parked && ticks < 10; ticks++ {
			r.tick(0)
		}
		if got := a.whole(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s answers %.100s, want %s", c.words[0], got, c.want)
		}
	}
	r.checkReplay()
}

// TestMovedInPieces: ZMOVE of many members moves as many as were there when it began, and not those
// that come meanwhile. ZMOVE of a few members is not divided, however many others there are.
func TestMovedInPieces(t *testing.T) {
	r := newRig(t)
	r.say("maker", `EVAL "for i = 1, 9000 do redis.call('ZADD', 'z', i, i) end" 1 z`)
	r.client("maker").heard()
	r.talk(`
		a: ZMOVE z few BYSCORE 8999 +inf
		a< *2[*2["8999", "8999"], *2["9000", "9000"]]
		a: ZMOVE few z BYSCORE 1 9000
		a< *2[*2["8999", "8999"], *2["9000", "9000"]]
		a: ZMOVE z d BYSCORE -inf +inf
		a<
		b: ZMOVE d z BYSCORE -inf +inf`)
	ticks := 0
	for ; (r.client("a").parked || r.client("b").parked) && ticks < 20; ticks++ {
		r.tick(0)
	}
	if got := r.client("a").whole(); !strings.HasPrefix(got, `*9000[*2["1", "1"], `) {
		t.Errorf("after %d ticks, it answers %.100s", ticks, got)
	}
	r.checkReplay()
}

// TestPiecesToAnExpiredKey: the members that ZMOVE moves after its destination has expired are in a
// new key.
func TestPiecesToAnExpiredKey(t *testing.T) {
	r := newRig(t)
	r.say("maker", `EVAL "for i = 1, 9000 do redis.call('ZADD', 'z', i, i) end" 1 z`)
	r.talk(`
		a: DEBUG SET-ACTIVE-EXPIRE 0
		a: ZADD d 1 old
		a: PEXPIRE d 10
		a: ZMOVE z d BYSCORE -inf +inf
		a< +OK :1 :1
		tick 10`)
	for r.client("a").parked {
		r.tick(0)
	}
	r.talk(`
		b: TTL d
		b: ZSCORE d old
		b: ZSCORE d 9000
		b< :-1 $-1 "9000"`)
	r.checkReplay()
}

// TestPiecesOfTheDead: when the client goes away or the server dies, the pieces that were carried
// out stay, and the others are dropped.
func TestPiecesOfTheDead(t *testing.T) {
	r := newRig(t)
	longBacklog(r, 40_000)
	r.talk("a: XREADGROUP GROUP g a STREAMS s >\na<")
	r.checkReplay() // a crash between two pieces leaves the same state
	r.tick(0)
	r.client("a").Close("", true)
	r.locked(r.settle)
	var pending []string
	for range 3 {
		r.say("b", "XPENDING s g")
		pending = append(pending, r.client("b").heard())
		r.tick(0)
	}
	if !strings.HasPrefix(pending[0], `*4[:17000, "1-0", "17000-0",`) || pending[2] != pending[0] {
		t.Errorf("pending are %q", pending)
	}
	if _, wait := r.nextTick(); wait == 0 {
		t.Error("ticks go on for a client that has left")
	}
	r.checkReplay()
}

// TestPausedPieces: CLIENT PAUSE holds the remaining pieces of a command that writes.
func TestPausedPieces(t *testing.T) {
	r := newRig(t)
	longBacklog(r, 40_000)
	r.talk(`
		a: XREADGROUP GROUP g a STREAMS s >
		b: CLIENT PAUSE 1000 WRITE
		b< +OK
		tick 10
		tick 10
		b: XPENDING s g
		b< *4[:1000, "1-0", "1000-0", *1[*2["a", "1000"]]]
		b: CLIENT UNPAUSE
		b< +OK
		tick 10
		b: XPENDING s g
		b< *4[:17000, "1-0", "17000-0", *1[*2["a", "17000"]]]
	`)
}

// TestPiecesOfADeposedLeader: a command whose node loses the leadership between two pieces is
// answered INDOUBT.
func TestPiecesOfADeposedLeader(t *testing.T) {
	r, _ := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	longBacklog(r, 10_000)
	a := r.client("a")
	a.request(append([]string{"XDEL", "s"}, ids(10_000)...)...)
	a.parked = a.parked && a.heard() == ""
	if !a.parked {
		t.Fatal("it was not divided")
	}
	r.ex.Replica(0).Lead(false)
	if got := a.heard(); !strings.HasPrefix(got, "-INDOUBT ") {
		t.Errorf("it is answered %.100s", got)
	}
}

// TestLongDump: the payload of a long stream is built without the lock, and holds the stream as it
// was at the command.
func TestLongDump(t *testing.T) {
	r := newRig(t)
	longBacklog(r, 5000)
	c := r.ex.NewClient(executor.ClientOptions{User: "default", Local: true})
	defer c.Close()
	do := func(args ...string) resp.Value {
		v, err := c.Do(t.Context(), args...)
		if err != nil || v.Err() != nil {
			t.Fatal(args[0], err, v.Err())
		}
		return v
	}
	do("RESTORE", "copy", "0", string(do("DUMP", "s").Text))
	r.talk(`
		a: MULTI
		a: DUMP s
		a: EXEC
	`)
	if got := r.client("a").heard(); !strings.HasPrefix(got, `+OK +QUEUED *1["`) {
		t.Errorf("in a transaction: %.100s", got)
	}
	r.locked(func() {
		if m := r.node.Machine; m.DigestOf(0, []byte("s")) != m.DigestOf(0, []byte("copy")) {
			t.Error("the copy is another stream")
		}
	})
}

// TestWaitsInTheSlowLog: a command that waited gets into the slow log when its wait ends, after the
// command that ended it.
func TestWaitsInTheSlowLog(t *testing.T) {
	r := newRig(t, "slowlog-log-slower-than", "0")
	r.talk("a: BLPOP l 0\nb: PING\nb: RPUSH l 1\na: BLPOP l 1\ntick 1000\nb: SLOWLOG GET")
	heard := r.client("b").heard()
	at := -1
	for _, command := range []string{`"BLPOP", "l", "1"`, `"BLPOP", "l", "0"`, `"RPUSH"`, `"PING"`} {
		next := strings.Index(heard, command)
		if next <= at || strings.Count(heard, command) != 1 {
			t.Errorf("%s is not once at its place in %s", command, heard)
		}
		at = next
	}
}

// TestPiecesInTheSlowLog: a command in pieces is in the slow log once, with the time of all its
// pieces.
func TestPiecesInTheSlowLog(t *testing.T) {
	r := newRig(t)
	longBacklog(r, 5000)
	r.passAtEachReading(50 * time.Microsecond)
	a := r.client("a")
	r.talk("b: CONFIG SET slowlog-log-slower-than 100\nb: SLOWLOG RESET\nb< +OK +OK")
	a.request(append([]string{"XDEL", "s"}, ids(5000)...)...)
	for a.parked {
		r.tick(0)
	}
	r.talk("b: SLOWLOG GET 1")
	got := r.client("b").heard()
	if !strings.Contains(got, `*32["XDEL", "s", "1-0", `) || !strings.Contains(got, `"... (4971 more arguments)"`) {
		t.Errorf("the slow log has %.300s", got)
	}
}

// TestFateOfPieces: a reply that depends on several log entries leaves only when all of them are
// committed.
func TestFateOfPieces(t *testing.T) {
	r, g := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	longBacklog(r, 10_000)
	a, before := r.client("a"), g.written
	a.request(append([]string{"XDEL", "s"}, ids(10_000)...)...)
	index := r.round()
	r.tick(0)
	if !a.parked {
		t.Fatal("the rest was carried out before the replicas had the first piece")
	}
	for a.parked {
		g.settled = index
		r.tick(0)
		index = r.round()
	}
	r.locked(func() { r.ex.Seal(a.s, index) })
	span := &a.s.ReplySpans[0]
	for _, c := range []struct {
		settled uint64 // number of entries that are committed; the others are refused
		want    string
	}{{before, "TRYAGAIN"}, {before + 1, "INDOUBT"}, {index, "<nil>"}} {
		g.settled, g.fate = c.settled, journal.ErrRefused
		known, fate := executor.Combine(r.ex.Settled, executor.WaitsOf(span), span.Changes)
		if got := fmt.Sprint(fate); !known || !strings.HasPrefix(got, c.want) {
			t.Errorf("with %d of %d entries the reply becomes %v %s, want %s", c.settled-before, index-before, known, got, c.want)
		}
	}
}

// TestKeysOfShards: KEYS in pieces goes from one shard to the next.
func TestKeysOfShards(t *testing.T) {
	r, _ := newShards(t, self, self, self)
	for _, tag := range []string{"b", "c", "foo"} {
		r.say("maker", fmt.Sprintf(`EVAL "for i = 1, 9000 do redis.call('SET', '{%s}' .. i, 'v') end" 1 %s`, tag, tag))
		r.round()
	}
	r.say("maker", "SET b v")
	a, ticks := r.client("a"), 0
	for a.request("KEYS", "*"); a.parked; ticks++ {
		r.tick(0)
	}
	if got := a.whole(); !strings.HasPrefix(got, "*27001[") || ticks < 2 {
		t.Errorf("after %d ticks %.100s", ticks, got)
	}
	if got := a.shares(); got != "ABC1" {
		t.Errorf("the reply tells of %s", got)
	}
}
