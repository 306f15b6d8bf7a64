package loop

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/suite"
)

// pollerRig is a poller with a pair of connected sockets. It watches ours.
type pollerRig struct {
	t            *testing.T
	p            poller
	ours, theirs int
}

// eachPoller runs a test with every poller that this system has.
func eachPoller(t *testing.T, test func(r *pollerRig)) {
	for name, kind := range map[string]struct{ asElsewhere, clustered bool }{
		"own":          {},
		"in a cluster": {clustered: true},
		"as elsewhere": {asElsewhere: true},
	} {
		p, err := newPoller(kind.asElsewhere, kind.clustered)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(fmt.Sprintf("%s, %T", name, p), func(t *testing.T) {
			defer p.free()
			r := &pollerRig{t: t, p: p}
			r.ours, r.theirs = socketPair(t)
			defer func() { _ = unix.Close(r.theirs) }()
			if err := p.add(r.ours, readable|halfEnded); err != nil {
				t.Fatal(err)
			}
			test(r)
			p.close(r.ours)
		})
	}
}

func socketPair(t *testing.T) (a, b int) {
	t.Helper()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, fd := range fds {
		if err := errors.Join(unix.SetNonblock(fd, true), sizeSocket(fd)); err != nil {
			t.Fatal(err)
		}
	}
	return fds[0], fds[1]
}

// told returns the events of our socket, and waits until there are some.
func (r *pollerRig) told() uint32 {
	r.t.Helper()
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
		events, err := r.p.wait(1000)
		if err != nil {
			r.t.Fatal(err)
		}
		for _, ev := range events {
			if int(ev.fd) == r.ours {
				return ev.events
			}
		}
	}
	r.t.Fatal("the poller says nothing")
	return 0
}

// quiet fails the test if the poller reports an event.
func (r *pollerRig) quiet() {
	r.t.Helper()
	if events, err := r.p.wait(20); len(events) > 0 || err != nil {
		r.t.Errorf("the poller says %v, %v", events, err)
	}
}

// fill writes to our socket until it takes no more, and returns the number of bytes.
func (r *pollerRig) fill() (n int) {
	r.t.Helper()
	for {
		k, err := send(r.ours, make([]byte, 64<<10))
		if errors.Is(err, unix.EAGAIN) {
			return n
		}
		if err != nil {
			r.t.Fatal(err)
		}
		n += k
	}
}

func (r *pollerRig) read(fd, n int) {
	r.t.Helper()
	for buf := make([]byte, 64<<10); n > 0; {
		k, err := receive(fd, buf[:min(n, len(buf))])
		if k == 0 {
			r.t.Fatalf("%d bytes are missing: %v", n, err)
		}
		n -= k
	}
}

func (r *pollerRig) write(text string) {
	r.t.Helper()
	if _, err := send(r.theirs, []byte(text)); err != nil {
		r.t.Fatal(err)
	}
}

func TestPollerRepeatsWhatIsTrue(t *testing.T) {
	eachPoller(t, func(r *pollerRig) {
		r.quiet()
		r.write("abc")
		for range 3 { // one byte is read each time
			if got := r.told(); got != readable {
				t.Errorf("input: %x", got)
			}
			r.read(r.ours, 1)
		}
		r.quiet()
		r.write("d")
		r.told()
	})
}

func TestPollerTellsWhatIsAskedFor(t *testing.T) {
	eachPoller(t, func(r *pollerRig) {
		r.write("a")
		r.told()
		r.p.change(r.ours, halfEnded)
		r.quiet()
		r.write("b")
		r.quiet()
		r.p.change(r.ours, readable)
		r.told()
		r.p.remove(r.ours)
		r.write("c")
		r.quiet()
		if err := r.p.add(r.ours, readable); err != nil {
			t.Fatal(err)
		}
		r.told()
	})
}

func TestPollerTellsOfRoom(t *testing.T) {
	eachPoller(t, func(r *pollerRig) {
		r.p.change(r.ours, readable|writable)
		if got := r.told(); got != writable {
			t.Errorf("an empty socket: %x", got)
		}
		for range 3 {
			n := r.fill()
			r.quiet()
			r.read(r.theirs, n)
			if got := r.told(); got != writable {
				t.Errorf("a socket with room again: %x", got)
			}
		}
	})
}

func TestPollerTellsOfEnds(t *testing.T) {
	eachPoller(t, func(r *pollerRig) {
		r.write("unread")
		r.p.change(r.ours, halfEnded)
		if err := unix.Shutdown(r.theirs, unix.SHUT_WR); err != nil {
			t.Fatal(err)
		}
		if got := r.told(); got&halfEnded == 0 || got&hungUp != 0 {
			t.Errorf("the other side sends no more: %x", got)
		}
		r.p.change(r.ours, 0)
		r.quiet()
		if err := unix.Shutdown(r.theirs, unix.SHUT_RD); err != nil {
			t.Fatal(err)
		}
		if got := r.told(); got&hungUp == 0 {
			t.Errorf("nothing goes either way: %x", got)
		}
	})
}

// TestPollerCloses: after close the other side sees the end at once, and the number of the
// descriptor may be used for another socket.
func TestPollerCloses(t *testing.T) {
	suite.Long(t, "it waits in real time")
	eachPoller(t, func(r *pollerRig) {
		for range 20 {
			r.fill()
			r.p.change(r.ours, readable|writable)
			r.write("unread")
			r.told()
			r.p.close(r.ours)
			for err := error(nil); err == nil; {
				var n int
				if n, err = receive(r.theirs, make([]byte, 64<<10)); n == 0 && errors.Is(err, unix.EAGAIN) {
					t.Fatal("the socket is open")
				} else if n == 0 {
					break
				}
			}
			_ = unix.Close(r.theirs)
			number := r.ours
			r.ours, r.theirs = socketPair(t)
			if r.ours != number {
				t.Errorf("descriptor %d is still in use", number)
			}
			if err := r.p.add(r.ours, readable); err != nil {
				t.Fatal(err)
			}
			r.quiet()
		}
	})
}

func TestPollerIsWoken(t *testing.T) {
	eachPoller(t, func(r *pollerRig) {
		ended := func(why string) {
			t.Helper()
			if events, err := r.p.wait(-1); len(events) > 0 || err != nil {
				t.Errorf("%s: %v, %v", why, events, err)
			}
		}
		r.p.wake()
		r.p.wake()
		ended("woken before")
		go r.p.wake()
		ended("woken")
		now := time.Now()
		r.p.alarm(now, time.Hour)
		r.p.alarm(now, time.Millisecond)
		r.p.alarm(now, time.Minute)
		ended("an alarm")
		r.p.alarm(time.Now(), -time.Second)
		ended("an alarm that is late")
	})
}

// TestPortableLeavesNothing: the goroutines of a socket end when it is closed, alone or with the
// poller.
func TestPortableLeavesNothing(t *testing.T) {
	p := newPortable()
	for i := range 50 {
		ours, theirs := socketPair(t)
		defer func() { _ = unix.Close(theirs) }()
		if err := p.add(ours, readable|writable); err != nil {
			t.Fatal(err)
		}
		if _, err := p.wait(0); err != nil {
			t.Fatal(err)
		}
		if i%2 == 0 {
			p.close(ours)
		}
	}
	p.free()
	for deadline := time.Now().Add(20 * time.Second); waiting() > 0; runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatalf("%d goroutines wait for sockets", waiting())
		}
	}
}

// waiting returns the number of goroutines of portable pollers.
func waiting() int {
	stacks := make([]byte, 1<<20)
	return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "loop.(*portable)")
}
