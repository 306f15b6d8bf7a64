package executor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/server/settings"
)

// TestScriptIsOneFrame: the changes of a script are kept whole or not at all, and are replayed
// without the script. No key expires while it runs.
func TestScriptIsOneFrame(t *testing.T) {
	r := newRig(t)
	r.talk("a: SET old v PX 1000")
	r.client("a").heard()
	r.round()
	before := r.log.Written()
	r.clock = func() time.Time {
		r.now = r.now.Add(400 * time.Millisecond)
		return r.now
	}
	r.talk(`a: EVAL "for i = 1, 30 do redis.call('SET', 'k' .. i, ('x'):rep(60000)) redis.call('XADD', 's', '*', 'i', i) end return redis.call('GET', 'old')" 0
		a< "v"`)
	r.round()
	if got := r.log.Written() - before; got != 1 {
		t.Errorf("%d frames, want 1", got)
	}
	r.checkReplay()
}

// TestScriptTooLargeForTheLog: a script that writes more than fits into a frame is undone, because
// it cannot know how much that is.
func TestScriptTooLargeForTheLog(t *testing.T) {
	r, groups := newShards(t, self, self, self)
	const grow = `EVAL "local x = ('x'):rep(5000000) for i = 1, 20 do redis.call('SET', KEYS[1], x) end" 1 c`
	for _, text := range []string{"a: " + grow, "a: MULTI\na: " + grow + "\na: " + grow + "\na: EXEC"} {
		r.talk(text)
		if got := r.client("a").heard(); !strings.Contains(got, "-ERR command is too large for the log: it takes 1 GiB at once, in a cluster 32 MiB script: ") {
			t.Errorf("heard %.300s", got)
		}
		r.round()
	}
	r.talk("a: STRLEN c\na< :0")
	for _, frame := range groups[1].frames {
		if len(frame) > 33<<20 {
			t.Errorf("a frame of %d bytes", len(frame))
		}
	}
}

func TestScriptsAndShards(t *testing.T) {
	r, groups := newShards(t, self, self, self)
	const set = `"for i = 1, #ARGV do redis.call('SET', ARGV[i], i) end return #ARGV" `
	r.talk(`
		c: EVAL ` + set + `1 c c {c}x
		c: EVAL ` + set + `0 b {b}x
		c: EVAL "return redis.call('PING')" 0
		c: EVAL "return redis.call('DBSIZE')" 0
		c< :2 :2 +PONG :4`)
	if got, want := r.client("c").shares(), "B1 A1 -1 ABC1"; got != want {
		t.Errorf("runs %s, want %s", got, want)
	}
	r.talk(`
		c: EVAL "return redis.pcall('GET', 'b')" 1 c
		c: EVAL "redis.call('GET', 'b') return redis.pcall('GET', 'c')" 0
		c: EVAL "return redis.pcall('FLUSHALL')" 0
		c: EVAL "return 1" 2 b c
		c< -ERR Script attempted to access keys that do not hash to the same slot -ERR Script attempted to access keys that do not hash to the same slot -ERR FLUSHALL, FLUSHDB and XPOLICY are not allowed in a transaction of a cluster with several shards -CROSSSLOT Keys in request don't hash to the same slot
		c: MULTI
		c: SET foo 1
		c: EVAL ` + set + `0 {foo}x
		c: EVAL "return redis.pcall('GET', 'b')" 0
		c: EXEC
		c< +OK +QUEUED +QUEUED +QUEUED *3[+OK, :1, -ERR Script attempted to access keys that do not hash to the same slot]`)
	r.round()
	for at, want := range []int64{2, 2, 2} {
		if got := r.node.Machines[at].Len(0); got != want || len(groups[at].frames) != 1 {
			t.Errorf("shard %d has %d keys and %d frames, want %d and 1", at, got, len(groups[at].frames), want)
		}
	}
	r.lead(self, second, nobody)
	if _, _, err := r.node.Settings.Set([]settings.Pair{{Name: "cluster-require-full-coverage", Value: "no"}}); err != nil {
		t.Fatal(err)
	}
	r.talk(`
		c: EVAL "return redis.pcall('GET', 'b')" 0
		c: EVAL "return redis.pcall('GET', 'c')" 0
		c: EVAL "return 1" 1 c
		c: READONLY
		c: EVAL_RO "return redis.call('GET', 'c')" 1 c
		c: EVAL "return redis.call('GET', 'c')" 1 c
		c< "1" -ERR Script attempted to access a non local key in a cluster node -MOVED 7365 10.0.0.2:7002 +OK "1" -MOVED 7365 10.0.0.2:7002`)
}

// TestTimeHasMicroseconds: TIME has microseconds, because rate limiters use it as a unique name for
// each call. Within a script the time does not change, and new ids have the same time.
func TestTimeHasMicroseconds(t *testing.T) {
	r := newRig(t)
	r.clock = func() time.Time {
		r.now = r.now.Add(137 * time.Microsecond)
		return r.now
	}
	seen := map[string]bool{}
	for range 1000 {
		r.say("a", `EVAL "local a, b = redis.call('TIME'), redis.call('TIME') local id = redis.call('XADD', 's', '*', 'a', 'b') `+
			`return {a[1] .. ('%06d'):format(a[2]), b[1] .. ('%06d'):format(b[2]), id}" 0`)
		words := strings.Split(strings.Trim(r.client("a").heard(), "*3[]"), ", ")
		if len(words) != 3 || words[0] != words[1] || seen[words[0]] || words[0][1:14] != words[2][1:14] {
			t.Fatalf("TIME twice and an id: %q", words)
		}
		seen[words[0]] = true
	}
	r.say("a", "TIME")
	if first := r.client("a").heard(); first == "" {
		t.Error("no time")
	} else if r.say("a", "TIME"); r.client("a").heard() == first {
		t.Errorf("TIME answers %s again", first)
	}
}

// endless is the end of a script that never returns.
const endless = " while true do end"

// TestEndedScriptLeavesNothing: a script that the server ends leaves no change and no notification,
// whatever it has changed.
func TestEndedScriptLeavesNothing(t *testing.T) {
	for _, logged := range []string{"yes", "no"} {
		// With everysec, a timer would change INFO persistence.
		r := newRig(t, "busy-reply-threshold", "1", "appendonly", logged, "appendfsync", "no",
			"notify-keyspace-events", "KEA")
		r.talk(`
			a: MSET old 1 n 5 other{x} z
			a: RPUSH l a b c
			a: HSET h f 1 g 2
			a: SADD set a b c
			a: ZADD z 1 a 2 b
			a: XGROUP CREATE s g $ MKSTREAM VISIBILITY 10s
			a: XADD s 1-1 f v
			a: XADD s 1-2 f v DELAY 5s
			a: XREADGROUP GROUP g c STREAMS s >
			a: SET gone v PX 100
			a: HPEXPIRE h 100000 FIELDS 1 f
			a: SET far v EX 1000
			w: WATCH old l
			w: MULTI
			w: GET old
			b: BLPOP waits 0
			x: XREADGROUP GROUP g d BLOCK 0 STREAMS s >
			t: HELLO 3
			t: CLIENT TRACKING ON
			t: GET old
			p: HELLO 3
			p: CLIENT TRACKING ON BCAST
			m: PSUBSCRIBE *`)
		r.now = r.now.Add(time.Second) // the key gone has expired
		r.round()
		for _, name := range []string{"a", "w", "b", "x", "t", "p", "m"} {
			r.client(name).heard()
		}
		digest := func() string {
			r.talk("a: DEBUG DIGEST")
			return r.client("a").heard()
		}
		info := func() string {
			r.talk("a: INFO keyspace\na: INFO persistence\na: INFO queues")
			return r.client("a").heard()
		}
		state, known := digest(), info()
		for _, writes := range []string{
			"redis.call('SET', 'old', 2) redis.call('APPEND', 'old', 'x') redis.call('INCR', 'n') redis.call('SETRANGE', 'other{x}', 3, 'abc')",
			"redis.call('DEL', 'old', 'l', 's') redis.call('SET', 's', 1) redis.call('RPUSH', 'waits', 1)",
			"redis.call('RPUSH', 'waits', 1) redis.call('RENAME', 'waits', 'waits2') redis.call('RENAME', 'old', 'l') redis.call('MOVE', 'n', 3)",
			"redis.call('FLUSHDB') redis.call('SET', 'old', 3) redis.call('RPUSH', 'waits', 1)",
			"redis.call('RPUSH', 'l', 'd') redis.call('FLUSHALL') redis.call('SWAPDB', 0, 1) redis.call('SET', 'old', 3)",
			"redis.call('SWAPDB', 0, 1) redis.call('SELECT', 3) redis.call('SET', 'old', 3)",
			"redis.call('PUBLISH', 'news', 'x') redis.call('GET', 'gone') redis.call('HDEL', 'h', 'f') redis.call('EXPIRE', 'far', 0)",
			"redis.call('XADD', 's', '*', 'f', 'v') redis.call('XACK', 's', 'g', '1-1') redis.call('XGROUP', 'DESTROY', 's', 'g')",
			"redis.call('LPOP', 'l') redis.call('SPOP', 'set') redis.call('ZADD', 'z', 9, 'a') redis.call('ZPOPMIN', 'z') redis.call('PERSIST', 'far')",
			"redis.call('XPOLICY', 'SET', 'all', 'MATCH', '*', 'MAXLEN', '0') redis.call('XTRIM', 's', 'MAXLEN', 0)",
		} {
			written := r.log.Written()
			r.talk(`a: EVAL "` + writes + endless + `" 0`)
			if got := r.client("a").heard(); !strings.Contains(got, "-ERR Script killed: it took more than 1 milliseconds") {
				t.Fatalf("%s: %s", writes, got)
			}
			for _, name := range []string{"w", "b", "x", "t", "p", "m"} {
				if got := r.client(name).heard(); got != "" {
					t.Errorf("%s: %s hears %q", writes, name, got)
				}
			}
			r.round()
			if r.log.Written() != written {
				t.Errorf("%s: is in the log", writes)
			}
			if got := digest(); got != state {
				t.Errorf("%s: the digest is %s, was %s", writes, got, state)
			}
			if got := info(); got != known {
				t.Errorf("%s: INFO\n%s\nwas\n%s", writes, got, known)
			}
		}
		r.talk(`
			w: EXEC
			w< *1["1"]
			a: SET old 7
			a: RPUSH waits v`)
		for name, want := range map[string]string{"t": "invalidate", "b": "waits", "p": "old"} {
			if got := r.client(name).heard(); !strings.Contains(got, want) {
				t.Errorf("%s hears %q, want %s", name, got, want)
			}
		}
		if logged == "yes" {
			r.round()
			r.checkReplay()
		}
	}
}

// TestEndedScriptInTransaction: when a script in an EXEC is ended, the changes of the other
// commands stay, and waiters for them are served.
func TestEndedScriptInTransaction(t *testing.T) {
	r := newRig(t, "busy-reply-threshold", "1")
	r.talk(`
		b: BLPOP l 0
		t: HELLO 3
		t: CLIENT TRACKING ON BCAST
		a: MULTI
		a: SET k 1
		a: RPUSH l x
		a: EVAL "redis.call('DEL', 'l') redis.call('APPEND', 'k', 2) redis.call('SET', 'other', 1)` + endless + `" 0
		a: APPEND k 3
		a: EXEC
		a: GET k`)
	if got := r.client("a").heard(); !strings.Contains(got, ", :1, -ERR Script killed: ") || !strings.HasSuffix(got, ` :2] "13"`) {
		t.Errorf("heard %s", got)
	}
	r.talk(`b< *2["l", "x"]`)
	if got := r.client("t").heard(); !strings.Contains(got, `"k"`) || strings.Contains(got, "other") {
		t.Errorf("heard %s", got)
	}
	r.checkReplay()
}

// TestFailedScriptKeepsItsWrites: a script that ends with an error of its own is not undone, as in
// Redis.
func TestFailedScriptKeepsItsWrites(t *testing.T) {
	r := newRig(t)
	r.talk(`a: EVAL "redis.call('SET', 'k', 1) error('no')" 0`)
	r.client("a").heard()
	r.talk(`
		a: GET k
		a< "1"`)
}

// TestErrorsOfScriptsCountOnce: INFO errorstats counts each error once, whether or not a reply
// contains it.
func TestErrorsOfScriptsCountOnce(t *testing.T) {
	for _, test := range []struct{ sent, want string }{
		{"MULTI\na: INCR k\na: EXEC", "ERR=1"},
		{"MULTI\na: INCR k\na: LPUSH k 1\na: EXEC", "ERR=1 WRONGTYPE=1"},
		{"MULTI\na: INCR\na: EXEC", "ERR=1 EXECABORT=1"},
		{`EVAL "return redis.call('INCR', 'k')" 0`, "ERR=1"},
		{`EVAL "redis.pcall('INCR', 'k') return 1" 0`, "ERR=1"},
		{`EVAL "return redis.pcall('INCR', 'k')" 0`, "ERR=1"},
		{`EVAL "return {redis.pcall('INCR', 'k'), {err = 'MY x'}, {err = 'YOUR x'}}" 0`, "ERR=1 MY=1 YOUR=1"},
		{`EVAL "redis.pcall('INCR') redis.pcall('nosuch') redis.pcall('SUBSCRIBE', 'c') return 1" 0`, "ERR=3"},
		{`EVAL "redis.pcall('INCR', 'k') error('x')" 0`, "ERR=2"},
		{`EVAL "error(redis.pcall('INCR', 'k'))" 0`, "ERR=1"},
		{`EVAL "return redis.error_reply('MY x')" 0`, "MY=1"},
		{"MULTI\na: EVAL \"return redis.call('INCR', 'k')\" 0\na: EXEC", "ERR=1"},
		{"EVALSHA ffffffffffffffffffffffffffffffffffffffff 0", "NOSCRIPT=1"},
		{`EVAL "return (" 0`, "ERR=1"},
		{`EVAL "return 1" 5`, "ERR=1"},
	} {
		r := newRig(t)
		r.talk("a: SET k x\na: " + test.sent)
		var got []string
		for _, e := range r.node.Stats.Errors() {
			got = append(got, fmt.Sprintf("%s=%d", e.Code, e.Count))
		}
		if got := strings.Join(got, " "); got != test.want {
			t.Errorf("%s: %s, want %s", test.sent, got, test.want)
		}
	}
}

// TestMonitorShowsEveryEval: MONITOR shows an EVAL even if it is answered with an error.
func TestMonitorShowsEveryEval(t *testing.T) {
	r := newRig(t)
	r.talk(`
		m: MONITOR
		a: EVALSHA ffffffffffffffffffffffffffffffffffffffff 0
		a: EVAL "return redis.call('GET', 'k')" 0`)
	got := r.client("m").heard()
	for _, want := range []string{`"EVALSHA"`, `"EVAL"`, `lua] "GET"`} {
		if at := strings.Index(got, want); at < 0 {
			t.Errorf("%s does not come, or not in its place", want)
		} else {
			got = got[at:]
		}
	}
}

// TestScriptsThatWriteNothing: a script that declares no-writes counts as a read, so replicas run
// it, and it runs while writes are paused.
func TestScriptsThatWriteNothing(t *testing.T) {
	const reads = `EVAL "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])" 1 c`
	r, _ := newShards(t, self, self, self)
	r.talk("c: SET c 1\nc< +OK")
	r.round()
	r.lead(self, second, self)
	r.talk(`
		c: READONLY
		c: ` + reads + `
		c: MULTI
		c: ` + reads + `
		c: EXEC
		c: EVAL "return redis.call('GET', KEYS[1])" 1 c
		c< +OK "1" +OK +QUEUED *1["1"] -MOVED 7365 10.0.0.2:7002`)

	r = newRig(t)
	r.talk(`
		a: SCRIPT LOAD "#!lua flags=no-writes\nreturn 5"
		a: CLIENT PAUSE 100 WRITE`)
	sha := strings.Trim(strings.Fields(r.client("a").heard())[0], `"`)
	r.talk(`
		a: ` + reads + `
		a: EVALSHA ` + sha + ` 0
		a< $-1 :5
		a: EVAL "return 1" 0
		a<`)
}
