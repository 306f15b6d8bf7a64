package executor_test

import (
	"testing"
	"time"

	"github.com/streamd/streamd/server/executor"
)

// TestRetryWakesReaders: a blocked read gets a failed entry as soon as its retry is due, woken by
// the clock of the loop alone.
func TestRetryWakesReaders(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1s BACKOFF 2s
		a: XADD s 1-0 f v
		a< +OK "1-0"
		a: XREADGROUP GROUP g a STREAMS s >
		a< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]
		b: XREADGROUP GROUP g b BLOCK 0 STREAMS s >
	`)
	var waited time.Duration
	for r.client("b").s.Blocks() {
		waited += r.sleep()
		if waited > 4*time.Second {
			t.Fatal("nobody woke the reader")
		}
	}
	if waited != 3*time.Second {
		t.Errorf("the reader was woken after %v", waited)
	}
	r.talk(`b< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]`)
	r.checkReplay()
}

// TestMuchIsDue: while a stream makes many changes that are due at one instant, its clients wait
// and then find all of them made. Other clients are served meanwhile.
func TestMuchIsDue(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1s BACKOFF 0
		a: EVAL "for i = 1, 9000 do redis.call('XADD', 's', i, 'f', 'v') end" 1 s
		a: XREADGROUP GROUP g a STREAMS s >
		tick 0
	`)
	r.client("a").heard()
	r.now = r.now.Add(2 * time.Second) // no tick has run yet
	var first executor.Outcome
	r.client("a").executed = func(_ [][]byte, out executor.Outcome, _ []byte) {
		if first == executor.Done {
			first = out
		}
	}
	r.talk(`
		a: XPENDING s g
		a<
		b: XLEN other
		b< :0
	`)
	if first != executor.Again {
		t.Errorf("a command on a stream that is behind: outcome %d", first)
	}
	for range 20 {
		r.sleep()
	}
	r.talk(`
		a< *4[:9000, "1-0", "9000-0", *1[*2["a", "9000"]]]
		a: XGROUP DUE s g COUNT 1
		a< *1[*4["1-0", "a", :1, :0]]
	`)
	r.checkReplay()
}

// TestNothingFallsDueInATransaction: a change that is due happens before a transaction or after it.
func TestNothingFallsDueInATransaction(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1s BACKOFF 0
		a: XADD s 1-0 f v
		a: XREADGROUP GROUP g a STREAMS s >
	`)
	r.client("a").heard()
	r.talk(`
		a: MULTI
		a: XPENDING s g - + 1
		a: XREADGROUP GROUP g b STREAMS s >
		a< +OK +QUEUED +QUEUED
	`)
	r.now = r.now.Add(time.Second)
	r.talk(`
		a: EXEC
		a< *2[*1[*4["1-0", "a", :0, :1]], *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]]
	`)
	r.checkReplay()
}

// TestBlockedConsumerStays: a consumer that blocks in a read counts as active, however long it
// blocks.
func TestBlockedConsumerStays(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: XGROUP CREATE s g 0 MKSTREAM CONSUMERTTL 10s
		a: XGROUP CREATECONSUMER s g idle
		b: XREADGROUP GROUP g blocked BLOCK 60000 STREAMS s >
	`)
	for waited := time.Duration(0); waited < 50*time.Second; {
		waited += r.sleep()
	}
	r.client("a").heard()
	r.talk(`
		a: XGROUP DELCONSUMER s g idle
		a: XINFO GROUPS s
		a< :0 *1[*12["name", "g", "consumers", :1, "pending", :0, "last-delivered-id", "0-0", "entries-read", $-1, "lag", :0]]
	`)
}

// TestPolicyHoldsAtOnce: the next command on a stream finds a new policy applied, and so does a
// read that was blocked already.
func TestPolicyHoldsAtOnce(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: XADD long 1-0 f v
		a: XADD long 2-0 f v
		a: XGROUP CREATE s g 0 MKSTREAM
		a: XADD s 1-0 f v
		a< "1-0" "2-0" +OK "1-0"
		a: XREADGROUP GROUP g a STREAMS s >
		a< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]
		a: XNACK s g FAIL IDS 1 1-0
		b: XREADGROUP GROUP g b BLOCK 0 STREAMS s >
		a: XPOLICY SET p MATCH * MAXLEN 1 VISIBILITY 10s
		a: XLEN long
		a< :1 +OK :1
	`)
	for range 10 {
		r.sleep()
	}
	r.talk(`b< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]`)
	r.checkReplay()
}

// TestSchedulesStopWithoutMemory: a schedule does not fill the memory beyond its limit. It counts
// the runs that it leaves out, and goes on when there is room.
func TestSchedulesStopWithoutMemory(t *testing.T) {
	r := newRig(t)
	r.talk(`a: XSCHEDULE SET s n EVERY 1s * f v`)
	for _, c := range [][2]string{{"0", ":2"}, {"1", ":2"}, {"0", ":4"}} {
		r.talk(`a: CONFIG SET maxmemory ` + c[0])
		r.client("a").heard()
		r.now = r.now.Add(2 * time.Second)
		r.talk("a: XLEN s\na< " + c[1])
	}
	r.talk(`
		a: EVAL "return redis.call('XSCHEDULE', 'LIST', 's')[1][7]" 1 s
		a< :2
	`)
	r.checkReplay()
}
