package executor_test

import (
	"testing"
	"time"
)

// untilServed lets time pass until a client is no longer blocked, and returns how much.
func (r *rig) untilServed(name string) (waited time.Duration) {
	r.t.Helper()
	for r.client(name).s.Blocks() {
		waited += max(r.sleep(), time.Millisecond)
		if waited > time.Minute {
			r.t.Fatal("nobody woke the reader")
		}
	}
	return waited
}

// TestRateWakesReaders: a blocked reader is served when the rate allows it, also if the clock was
// set back meanwhile.
func TestRateWakesReaders(t *testing.T) {
	for _, back := range []time.Duration{0, time.Hour} {
		r := newRig(t)
		r.tick(back.Milliseconds())
		r.talk(`
			a: XGROUP CREATE s g 0 MKSTREAM RATE 1/2s
			a: XADD s 1-0 f v
			a: XADD s 2-0 f v
			a: XREADGROUP GROUP g a STREAMS s >
			b: XREADGROUP GROUP g b BLOCK 0 STREAMS s >
		`)
		r.tick(0)
		r.now = r.now.Add(-back)
		if waited := r.untilServed("b"); waited <= 2*time.Second || waited > 2200*time.Millisecond {
			t.Errorf("clock set back by %v: the reader was woken after %v", back, waited)
		}
		r.talk(`b< *1[*2["s", *1[*2["2-0", *2["f", "v"]]]]]`)
		r.checkReplay()
	}
}

// TestBlockedConsumerStaysActive: with SINGLE, a consumer that waits in a read counts as asking.
func TestBlockedConsumerStaysActive(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: XGROUP CREATE s g 0 MKSTREAM SINGLE 1s
		a: XREADGROUP GROUP g active STREAMS s >
		a< +OK *-1
		b: XREADGROUP GROUP g standby BLOCK 0 STREAMS s >
		a: XREADGROUP GROUP g active BLOCK 0 STREAMS s >
	`)
	for waited := time.Duration(0); waited < 5*time.Second; {
		waited += r.sleep()
	}
	r.talk(`
		c: XADD s 1-0 f v
		a< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]
		b<
	`)
	if waited := r.untilServed("b"); waited != time.Second {
		t.Errorf("the standby took over after %v", waited)
	}
	r.talk(`b< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]`)
	r.checkReplay()
}
