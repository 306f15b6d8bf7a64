package loop

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/suite"
)

// A loop waits in Go's poller after a pause, and in the kernel again once events come densely. It
// misses no event, wake-up or timeout either way.
func TestLull(t *testing.T) {
	suite.Long(t, "it waits in real time")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(int(runningLoops.Load()) + 2))
	p, err := newEpoll(false)
	if err != nil {
		t.Fatal(err)
	}
	defer p.free()
	r := &pollerRig{t: t, p: p}
	r.ours, r.theirs = socketPair(t)
	defer func() { _, _ = unix.Close(r.ours), unix.Close(r.theirs) }()
	if err := p.add(r.ours, readable); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		p.paused()
		if p.sleeper.lull.file == nil {
			t.Fatal("no lull after a pause")
		}
		r.quiet()
		if events, err := p.wait(600); len(events) > 0 || err != nil {
			t.Fatalf("after a timeout: %v, %v", events, err)
		}
		time.AfterFunc(shortestDoze, p.wake)
		if events, err := p.wait(-1); len(events) > 0 || err != nil {
			t.Fatalf("after wake: %v, %v", events, err)
		}
		for n := 0; p.sleeper.lull.file != nil; n++ {
			if n > lullEvents {
				t.Fatal("the lull does not end")
			}
			go func() { _, _ = send(r.theirs, []byte("x")) }()
			r.told()
			r.read(r.ours, 1)
		}
	}
}
