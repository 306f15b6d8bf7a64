package executor_test

import (
	"fmt"
	"testing"
)

func TestWaitingForLists(t *testing.T) {
	for name, script := range map[string]string{
		"a destination that has expired is a new list": `
			a: DEBUG SET-ACTIVE-EXPIRE 0
			a: RPUSH m old
			a: PEXPIRE m 10
			b: BLMOVE l m LEFT RIGHT 0
			tick 10
			a: RPUSH l new
			a: LRANGE m 0 -1
			a: TTL m
			b< "new"
			a< +OK :1 :1 :1 *1["new"] :-1`,
		"a destination that has expired is a new sorted set": `
			a: DEBUG SET-ACTIVE-EXPIRE 0
			a: ZADD m 1 old
			a: PEXPIRE m 10
			b: BZMOVE z m MIN 0
			tick 10
			a: ZADD z 2 new
			a: ZRANGE m 0 -1
			a: TTL m
			b< *1[*2["new", "2"]]
			a< +OK :1 :1 :1 *1["new"] :-1`,
		"a source that has expired is none": `
			a: DEBUG SET-ACTIVE-EXPIRE 0
			a: RPUSH l old
			a: PEXPIRE l 10
			b: BLMOVEM l m LEFT RIGHT 0 EXACTLY 2 OBO
			tick 10
			a: RPUSH l new
			b<
			a: RPUSH l newer
			b< *2["new", "newer"]`,
		"a timeout in seconds": `
			b: BLPOP l 0.02
			c: BLPOP l m 0
			tick 19
			b<
			tick 1
			b< *-1
			a: RPUSH l a
			c< *2["l", "a"]`,
		"readers of streams and lists at one key": `
			b: XREAD BLOCK 0 STREAMS k 0
			c: BLPOP k 0
			a: RPUSH k a
			b<
			c< *2["k", "a"]
			c: BLPOP k 0
			a: XADD k 1-1 f v
			b< *1[*2["k", *1[*2["1-1", *2["f", "v"]]]]]
			c<`,
		"who is unblocked has no element": `
			b: CLIENT ID
			b: BLPOP l 0
			c: BLPOP l 0
			a: CLIENT UNBLOCK 2 ERROR
			a: RPUSH l a b
			b< :2 -UNBLOCKED client unblocked via CLIENT UNBLOCK
			c< *2["l", "a"]`,
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.client("a")
			r.talk(script)
			r.checkReplay()
		})
	}
}

// TestManyWait: many clients that wait for a list get one element each, in the order in which they
// came.
func TestManyWait(t *testing.T) {
	r := newRig(t)
	const clients = 500
	for i := range clients {
		r.say(fmt.Sprint("w", i), "BLPOP l 0")
	}
	for i := range clients {
		r.say("a", fmt.Sprint("LPUSH l ", i))
		if got, want := r.client(fmt.Sprint("w", i)).heard(), fmt.Sprintf(`*2["l", "%d"]`, i); got != want {
			t.Fatalf("client %d heard %q, want %s", i, got, want)
		}
	}
}

// TestQueuesAllocateNothing: pushing to and popping from an existing list allocates nothing.
func TestQueuesAllocateNothing(t *testing.T) {
	r := newAllocRig(t)
	c, text := r.client("c"), fmt.Sprintf("%0100d", 1)
	for range 3000 {
		r.say("c", "RPUSH l "+text)
		r.say("c", "RPUSH m "+text)
	}
	for _, words := range [][]string{
		{"LPUSH", "l", text},
		{"RPOP", "l"},
		{"RPUSH", "l", text},
		{"LPOP", "l"},
		{"BRPOP", "l", "0"},
		{"LPOP", "l", "2"},
		{"LMPOP", "1", "l", "LEFT"},
		{"LMOVE", "l", "m", "LEFT", "RIGHT"},
		{"BRPOPLPUSH", "m", "l", "0"},
		{"LLEN", "l"},
		{"LINDEX", "l", "1000"},
		{"LRANGE", "l", "0", "9"},
		{"LPOS", "l", "nos"},
		{"LREM", "l", "1", text},
		{"LTRIM", "l", "0", "-2"},
	} {
		in := request(nil, words...)
		r.endRound()
		if got := testing.AllocsPerRun(100, func() {
			c.in, c.s.W.Buf = in, c.s.W.Buf[:0]
			r.locked(c.execute)
			if c.s.W.Failed > 0 {
				t.Fatalf("%s failed: %s", words, c.s.W.Buf)
			}
		}); got > 0 {
			t.Errorf("%s allocates %v times", words[0], got)
		}
	}
}
