package executor_test

import (
	"fmt"
	"strings"
	"testing"
)

// newAllocRig returns a rig whose log never syncs by itself. AllocsPerRun counts all goroutines, and
// a sync of the file system in memory allocates a copy of what was written.
func newAllocRig(t *testing.T) *rig { return newRig(t, "appendfsync", "no") }

// TestExecuteAllocatesNothing states the budget of whole commands, from the read buffer to the replies and the frame: nothing,
// but for what stored entries take now and then.
func TestExecuteAllocatesNothing(t *testing.T) {
	r := newAllocRig(t)
	c := r.client("c")
	for i := range 3000 {
		r.say("c", fmt.Sprintf("XADD s %d-0 f %0100d", i+1, i))
	}
	r.say("c", "XGROUP CREATE s g 0")
	r.say("c", "XREADGROUP GROUP g a COUNT 1000 STREAMS s >")
	next := 0
	ack := func() []byte {
		next++
		return request(nil, "XACK", "s", "g", fmt.Sprint(next, "-0"))
	}
	acks := make([][]byte, 300)
	for i := range acks {
		acks[i] = ack()
	}
	at := 0
	for _, test := range []struct {
		name string
		in   func() []byte
	}{
		{"PING", always("PING")},
		{"XADD", always("XADD", "s", "*", "field", fmt.Sprintf("%0100d", 1))},
		{"XADD of numbers", always("XADD", "s", "*", "a", "123456", "b", "234567", "c", "345678")},
		{"XADD MAXLEN ~", always("XADD", "s", "MAXLEN", "~", "2500", "*", "field", "value")},
		{"XADD MAXLEN", always("XADD", "s", "MAXLEN", "=", "2500", "*", "field", "value")},
		{"XRANGE COUNT 10", always("XRANGE", "s", "-", "+", "COUNT", "10")},
		{"XREVRANGE COUNT 10", always("XREVRANGE", "s", "+", "-", "COUNT", "10")},
		{"XREAD COUNT 10", always("XREAD", "COUNT", "10", "STREAMS", "s", "0")},
		{"XLEN", always("XLEN", "s")},
		{"XREADGROUP", always("XREADGROUP", "GROUP", "g", "a", "COUNT", "1", "STREAMS", "s", ">")},
		{"XREADGROUP of history", always("XREADGROUP", "GROUP", "g", "a", "COUNT", "10", "STREAMS", "s", "0")},
		{"XACK", func() []byte { at++; return acks[(at-1)%len(acks)] }},
		{"XPENDING", always("XPENDING", "s", "g", "-", "+", "10")},
		{"XPENDING IDLE", always("XPENDING", "s", "g", "IDLE", "1", "-", "+", "10")},
		{"XREADGROUP CLAIM", always("XREADGROUP", "GROUP", "g", "b", "COUNT", "10", "CLAIM", "1", "STREAMS", "s", ">")},
		{"XCLAIM", always("XCLAIM", "s", "g", "b", "0", "900-0")},
		{"XAUTOCLAIM", always("XAUTOCLAIM", "s", "g", "b", "0", "0", "COUNT", "10")},
	} {
		run := func() {
			c.in, c.s.W.Buf = test.in(), c.s.W.Buf[:0]
			r.locked(c.execute)
			if c.s.W.Failed > 0 {
				t.Fatalf("%s failed: %s", test.name, c.s.W.Buf)
			}
		}
		r.endRound()
		if got := testing.AllocsPerRun(200, run); got > 0 {
			t.Errorf("%s allocates %v times", test.name, got)
		}
	}
}

func always(words ...string) func() []byte {
	in := request(nil, words...)
	return func() []byte { return in }
}

// TestWaitingAllocatesNothing: who was served and waits again for the same takes what it had.
func TestWaitingAllocatesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		create, wait, add string
		budget            float64
	}{
		"XREADGROUP": {"XGROUP CREATE s g $ MKSTREAM", "XREADGROUP GROUP g c NOACK BLOCK 0 STREAMS s >", "XADD s MAXLEN ~ 10 * f v", 0},
		"XREAD":      {"XADD s * f v", "XREAD BLOCK 0 STREAMS s $", "XADD s MAXLEN ~ 10 * f v", 0},
		"BRPOP":      {"RPUSH other v", "BRPOP s 0", "LPUSH s v", 3}, // the list, which comes and goes
	} {
		r := newRig(t, "appendonly", "no")
		a, c := r.client("a"), r.client("c")
		r.say("a", test.create)
		add, wait := request(nil, strings.Fields(test.add)...), request(nil, strings.Fields(test.wait)...)
		run := func() {
			c.in, c.s.W.Buf = wait, c.s.W.Buf[:0]
			r.locked(c.execute)
			if len(c.s.W.Buf) > 0 {
				t.Fatalf("%s did not wait: %s", name, c.s.W.Buf)
			}
			a.in, a.s.W.Buf = add, a.s.W.Buf[:0]
			r.locked(a.execute)
			if len(c.s.W.Buf) == 0 {
				t.Fatalf("%s got nothing", name)
			}
		}
		for range 3000 {
			run()
		}
		if got := testing.AllocsPerRun(1000, run); got > test.budget {
			t.Errorf("%s that waits allocates %v times", name, got)
		}
	}
}

// TestTransactionAllocatesNothing: a small transaction uses the memory of the one before.
func TestTransactionAllocatesNothing(t *testing.T) {
	r := newRig(t, "appendonly", "no")
	c := r.client("c")
	var in []byte
	for _, command := range []string{"MULTI", "HSET h field value", "XADD s MAXLEN ~ 10 * f v", "EXEC"} {
		in = request(in, strings.Fields(command)...)
	}
	run := func() {
		c.in, c.s.W.Buf = in, c.s.W.Buf[:0]
		r.locked(c.execute)
	}
	for range 3000 {
		run()
	}
	if got := testing.AllocsPerRun(1000, run); got > 0 || c.s.W.Failed > 0 {
		t.Errorf("%v allocations, and the reply %q", got, c.s.W.Buf)
	}
}

// TestTransactionsKeepTheirArguments: transactions that are open at the same time do not share
// memory, whether their commands fit into the memory that is used again or not.
func TestTransactionsKeepTheirArguments(t *testing.T) {
	r := newRig(t)
	for _, size := range []struct{ commands, bytes int }{{2, 1}, {30, 1}, {3, 1500}, {2, 5000}, {2, 1}} {
		r.say("a", "DEL a b c")
		r.talk("a: MULTI\nb: MULTI")
		want := map[string]string{}
		for i := range size.commands {
			for _, name := range []string{"a", "b"} {
				text := strings.Repeat(name, size.bytes) + fmt.Sprint(i)
				r.say(name, "APPEND "+name+" "+text)
				want[name] += text
			}
			r.talk("c: MULTI\nc: APPEND c ccc\nc: EXEC")
		}
		r.talk("a: EXEC\nb: EXEC")
		for name, text := range want {
			r.client(name).heard()
			r.talk(fmt.Sprintf("%s: GET %[1]s\n%[1]s< %q", name, text))
		}
	}
	r.checkReplay()
}
