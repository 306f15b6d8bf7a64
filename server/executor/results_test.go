package executor_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// The heap belongs to all tests, so the limit here is either far below it or far above it.

func TestLargeResultsAskForMemory(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: EVAL "for i = 1, 2000 do redis.call('SADD', 's', i .. string.rep('x', 1000)) end return 1" 0
		a< :1
		a: SADD small v
		a< :1
		a: EVAL "redis.call('XADD', 'later', 'DELAY', '1h', '*', 'f', string.rep('x', 1e6)) return 1" 0
		a< :1
	`)
	r.memory = 1 << 20 // no tick follows, so the stage stays
	for line, want := range map[string]string{
		"DUMP s":               "-OOM a DUMP of this set needs",
		"DUMP later":           "-ERR the stream has delayed entries",
		"COPY s d":             "-OOM this COPY needs",
		"SORT s ALPHA":         "-OOM this SORT needs",
		"SINTER s s":           "-OOM this SINTER needs",
		"ZUNIONSTORE d 1 s":    "-OOM this ZUNIONSTORE needs",
		"SETRANGE d 9000000 v": "-OOM this SETRANGE needs 9 MiB",
		"SDIFFSTORE d s s":     ":0",
		"SINTERSTORE d s none": ":0",
		"COPY small other":     ":1",
		`EVAL "redis.call('SET', 'd', 1) return redis.pcall('SMEMBERS', 's')" 0`: "OOM a command of the script",
	} {
		r.talk("a: " + line)
		if got := r.client("a").heard(); !strings.Contains(got, want) {
			t.Errorf("%s: got %.200s, want %s", line, got, want)
		}
		r.talk("a: EXISTS d\na< :0")
	}
	r.memory = 1 << 40
	r.talk(`
		a: EVAL "return #table.concat(redis.call('SMEMBERS', 's'))" 0
		a< :2006893
		a: SINTERSTORE d s s
		a< :2000
	`)
}

func TestWokenCommandsAskForMemory(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: EVAL "for i = 1, 2000 do redis.call('ZADD', 'z', i, i .. string.rep('x', 1000)) end return 1" 0
		a< :1
		b: BZMPOP 0 1 jobs MIN COUNT 2000
		c: BZPOPMAX jobs 0
	`)
	r.memory = 1 << 20
	r.talk("a: RENAME z jobs\na: ZCARD jobs\na< +OK :1999")
	if got := r.client("b").heard(); !strings.HasPrefix(got, "-OOM this BZMPOP needs") {
		t.Errorf("got %.200s", got)
	}
}

func TestLargeWritesAskForMemory(t *testing.T) {
	r := newRig(t)
	a, text := r.client("a"), strings.Repeat("v", 2<<20)
	xadd := resp.AppendRequest(nil, "XADD", "s", "1-1", "f", text)
	r.memory = 1 << 20
	a.send(xadd)
	if got := a.heard(); !strings.HasPrefix(got, "-OOM this XADD needs") {
		t.Errorf("got %.200s", got)
	}
	r.say("a", "MULTI")
	for range 4 {
		a.send(resp.AppendRequest(nil, "RPUSH", "l", text[:1<<19]))
	}
	r.say("a", "EXEC")
	if got := a.heard(); !strings.Contains(got, "+QUEUED -EXECABORT Transaction discarded because of: OOM this EXEC needs") {
		t.Errorf("got %.200s", got)
	}
	r.say("a", `EVAL "redis.call('SET', 'k', 1) redis.pcall('RPUSH', 'l', string.rep('x', 2e6))" 0`)
	if got := a.heard(); !strings.HasPrefix(got, "-OOM this RPUSH needs") {
		t.Errorf("got %.200s", got)
	}
	r.memory = 1 << 40
	a.send(xadd)
	r.talk("a: DBSIZE\na< \"1-1\" :1")
}
