package executor_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// repeat sends a command so many times, with its number for each #, and returns the replies.
func (f *fake) repeat(times int, words ...string) string {
	var requests []byte
	for n := range times {
		args := make([]string, len(words))
		for i, word := range words {
			args[i] = strings.ReplaceAll(word, "#", fmt.Sprint(n))
		}
		requests = resp.AppendRequest(requests, args...)
	}
	f.send(requests)
	return f.heard()
}

func TestStateOfConnectionsAsksForMemory(t *testing.T) {
	text := strings.Repeat("x", 100<<10)
	for _, words := range [][]string{
		{"WATCH", "#" + text},
		{"SUBSCRIBE", "#" + text},
		{"CLIENT", "SETNAME", text},
		{"SCRIPT", "LOAD", "return '#" + text + "'"},
	} {
		for memory, refused := range map[int64]bool{1 << 40: false, 1 << 20: true} {
			r := newRig(t)
			r.memory = memory // no tick follows, so the stage stays
			if got := r.client("a").repeat(20, words...); strings.Contains(got, "-OOM") != refused {
				t.Errorf("%s in %d bytes: %.200s", words[0], memory, got)
			}
			r.talk("b: WATCH k\nb: MULTI\nb: SET k v\nb: EXEC\nb< +OK +OK +QUEUED *1[+OK]")
		}
	}
}

func TestRefusedStateRunsNoTransaction(t *testing.T) {
	r, text := newRig(t), strings.Repeat("x", 300<<10)
	r.memory = 1 << 20
	r.client("a").repeat(1, "WATCH", text)
	r.talk("a: MULTI\na: SET k v\na: EXEC\na: MULTI\na: SET k v")
	r.client("a").repeat(1, "GET", text)
	r.say("a", "EXEC")
	if got := r.client("a").heard(); !strings.HasPrefix(got, "-EXECABORT") {
		t.Errorf("got %s", got)
	}
	r.talk("a: EXISTS k\na< :0")
	if got := r.client("a").repeat(1, "BLPOP", text, "0"); !strings.HasPrefix(got, "-OOM") {
		t.Errorf("BLPOP: %s", got)
	}
}

func TestCachesGiveWay(t *testing.T) {
	r, text := newRig(t), strings.Repeat("x", 100<<10)
	a := r.client("a")
	loaded := strings.Trim(a.repeat(1, "SCRIPT", "LOAD", "return 7"), `"`)
	r.talk("a: HELLO 3\na: CLIENT TRACKING ON\nidle: HELLO 3\nidle: CLIENT TRACKING ON")
	for _, memory := range []int64{1 << 40, 1 << 20} {
		r.memory = memory
		got := a.repeat(30, "EVAL", fmt.Sprintf("local s = '#%d%s' return 1", memory, text), "0")
		got += a.repeat(20, "GET", "#"+text)
		scripts, _, _ := r.node.Scripts.Figures()
		if keys := r.node.Tracking.Keys(); (scripts == 31) != (memory > 1<<20) || (keys == 20) != (memory > 1<<20) {
			t.Errorf("%d scripts and %d tracked keys in %d bytes", scripts, keys, memory)
		}
		if strings.Contains(got, "-OOM") || strings.Contains(got, "invalidate") == (memory > 1<<20) {
			t.Errorf("in %d bytes: %.500s", memory, got)
		}
	}
	if got := r.client("idle").heard(); strings.Contains(got, "invalidate") {
		t.Errorf("a client without tracked keys got %.500s", got)
	}
	r.talk("b: EVALSHA " + loaded + " 0\nb< :7")
}

func TestScriptThatOverfillsIsUndone(t *testing.T) {
	ballast := make([]byte, 16<<20) // leaves keys and values no room below the stage Critical
	runtime.GC()
	r, _, _ := newRoomyLeader(t)
	r.talk("a: ZADD z 1 old\na: RPUSH jobs 1 2\na< :1 :2")
	limit := func(bytes int64) { r.ex.Memory().HeedMajorities(map[*machine.Machine]int64{r.node.Machine: bytes}) }
	run := func(removal string) string {
		text := "redis.call(" + removal + ") redis.call('ZADD', 'z', 2, string.rep('x', 2000) .. ARGV[1]) return 1"
		return r.client("a").repeat(1, "EVAL", text, "0", removal+fmt.Sprint(r.node.Machine.SizeBytes()))
	}
	const window, worker, undone = "'ZREMRANGEBYSCORE', 'z', 0, 1", "'RPOP', 'jobs'", "-OOM the script was undone"
	limit(20 << 20)
	if got := run(window); !strings.HasPrefix(got, undone) {
		t.Errorf("a sliding window: %s", got)
	}
	r.talk("a: ZRANGE z 0 -1\na< *1[\"old\"]")
	if got := run(worker); got != ":1" {
		t.Errorf("a worker: %s", got)
	}
	if got := run("'RPOPLPUSH', 'jobs', 'jobs'"); got != ":1" {
		t.Errorf("a worker that begins with a move: %s", got)
	}
	limit(10 << 20)
	if got := run(worker); !strings.HasPrefix(got, undone) {
		t.Errorf("a worker without room: %s", got)
	}
	if got := run("'DEL', 'z', 'k', 'jobs'"); got != ":1" {
		t.Errorf("a script that frees more than it adds: %s", got)
	}
	runtime.KeepAlive(ballast)
}
