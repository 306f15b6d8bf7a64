package loop_test

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// TestPipelines: many clients on several loops send pipelines cut at odd places; each gets its own replies in its own order.
func TestPipelines(t *testing.T) {
	for _, loops := range []int{1, 3} {
		t.Run(fmt.Sprint(loops), func(t *testing.T) {
			r := newRig(t, loops)
			var wait sync.WaitGroup
			for n := range 8 {
				c := r.client()
				wait.Go(func() { pipeline(c, n) })
			}
			wait.Wait()
		})
	}
}

func pipeline(c *client, n int) {
	const rounds = 200
	var all []byte
	for i := range rounds {
		all = resp.AppendRequest(all, "XADD", "all", "*", "f", strconv.Itoa(n))
		all = resp.AppendRequest(all, "ECHO", fmt.Sprintf("%d-%d", n, i))
		all = resp.AppendRequest(all, "XREAD", "BLOCK", "1", "STREAMS", "none"+strconv.Itoa(i%7), "$")
		all = resp.AppendRequest(all, "INCR", "n"+strconv.Itoa(n))
	}
	go func() {
		for size := 1; len(all) > 0; size = size*3%1021 + 1 {
			k := min(size, len(all))
			if _, err := c.conn.Write(all[:k]); err != nil {
				c.t.Error(err)
				return
			}
			all = all[k:]
		}
	}()
	for i := range rounds {
		if id := c.read(); !strings.Contains(id, "-") {
			c.t.Errorf("client %d, round %d: XADD: %s", n, i, id)
			return
		}
		c.want(fmt.Sprintf(`"%d-%d"`, n, i))
		c.want("*-1")
		c.want(fmt.Sprintf(":%d", i+1))
	}
}

// TestHalfClosed: what a client sent before it closed its side is carried out and answered; a wait ends.
func TestHalfClosed(t *testing.T) {
	r := newRig(t, 2)
	c := r.client()
	var all []byte
	for range 50_000 {
		all = resp.AppendRequest(all, "INCR", "n")
	}
	go func() {
		_, _ = c.conn.Write(all)
		_ = c.conn.CloseWrite()
	}()
	for i := range 50_000 {
		if got := c.read(); got != fmt.Sprintf(":%d", i+1) {
			t.Fatalf("reply %d: %s", i, got)
		}
	}
	if _, err := c.in.Read(); err != io.EOF {
		t.Errorf("at the end: %v", err)
	}
	c, other := r.client(), r.client()
	c.send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	other.untilInfo("blocked_clients", 1)
	_ = c.conn.CloseWrite()
	if _, err := c.in.Read(); err != io.EOF {
		t.Errorf("a wait at the end of the input: %v", err)
	}
	other.untilInfo("connected_clients", 1)
}

// TestBlockedHangsUp: nothing is delivered to a client that is gone.
func TestBlockedHangsUp(t *testing.T) {
	r := newRig(t, 3)
	c, dead, x := r.client(), r.client(), r.client()
	x.want("+OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
	for i, reader := range []*client{dead, c} {
		reader.send("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">")
		x.untilInfo("blocked_clients", i+1)
	}
	_ = dead.conn.Close()
	x.untilInfo("blocked_clients", 1)
	x.want(`"1-1"`, "XADD", "s", "1-1", "f", "v")
	c.want(`*1[*2["s", *1[*2["1-1", *2["f", "v"]]]]]`)
}

// TestBigReply: a client that reads 64 MiB slowly gets them all, and others go on meanwhile.
func TestBigReply(t *testing.T) {
	r := newRig(t, 1)
	c, other := r.client(), r.client()
	const size = 64 << 20
	c.send("SETRANGE", "k", strconv.Itoa(size-3), "end")
	c.want(fmt.Sprintf(":%d", size))
	c.send("GET", "k")
	c.send("ECHO", "after")
	other.want("+PONG", "PING")
	v, err := c.in.Read()
	if err != nil || len(v.Text) != size || string(v.Text[size-3:]) != "end" {
		t.Fatalf("%d bytes, %v", len(v.Text), err)
	}
	c.want(`"after"`)
}

// TestQuitSendsEverything: a connection that closes sends what it owes first.
func TestQuitSendsEverything(t *testing.T) {
	r := newRig(t, 2)
	c := r.client()
	c.want(fmt.Sprintf(":%d", 8<<20), "SETRANGE", "k", strconv.Itoa(8<<20-1), "x")
	var all []byte
	for range 4 {
		all = resp.AppendRequest(all, "GET", "k")
	}
	if _, err := c.conn.Write(resp.AppendRequest(all, "QUIT")); err != nil {
		t.Fatal(err)
	}
	for range 4 {
		if v, err := c.in.Read(); err != nil || len(v.Text) != 8<<20 {
			t.Fatalf("%d bytes, %v", len(v.Text), err)
		}
	}
	c.want("+OK")
	if _, err := c.in.Read(); err == nil {
		t.Error("still open after QUIT")
	}
}

// TestSubscriberLimits: a subscriber that does not read is closed at the hard limit at once, past the soft one after a while.
func TestSubscriberLimits(t *testing.T) {
	suite.Long(t, "it sends much data")
	for _, limits := range []string{"pubsub 4mb 0 0", "pubsub 0 1mb 1"} {
		r := newRig(t, 2, "client-output-buffer-limit", limits)
		slow, fast, x := r.client(), r.client(), r.client()
		for _, c := range []*client{slow, fast} {
			c.want(`*3["subscribe", "c", :1]`, "SUBSCRIBE", "c")
		}
		text := strings.Repeat("x", 1<<20)
		for range 6 {
			x.send("PUBLISH", "c", text)
			if got := x.read(); got != ":2" && got != ":1" {
				t.Fatalf("PUBLISH: %s", got)
			}
			if v, err := fast.in.Read(); err != nil || len(v.Elems) != 3 {
				t.Fatalf("%s: %v", v, err)
			}
		}
		go func() { // else the next messages could bring it past the limit too
			for err := error(nil); err == nil; {
				_, err = fast.in.Read()
			}
		}()
		x.until(":1", "PUBLISH", "c", "x")
		if strings.Contains(limits, " 0 1mb") {
			x.want(":1", "PUBLISH", "c", "x")
		}
	}
}

// The time past the soft limit begins anew whenever a subscriber has caught up.
func TestSoftLimitForgetsWhatWasRead(t *testing.T) {
	suite.Long(t, "it waits in real time")
	r := newRig(t, 1, "client-output-buffer-limit", "pubsub 0 1mb 2")
	sub, x := r.client(), r.client()
	sub.want(`*3["subscribe", "c", :1]`, "SUBSCRIBE", "c")
	text := strings.Repeat("x", 12<<20) // more than the kernel takes
	for began := time.Now(); time.Since(began) < 3500*time.Millisecond; {
		x.want(":1", "PUBLISH", "c", text)
		<-time.After(300 * time.Millisecond)
		if _, err := sub.in.Read(); err != nil {
			t.Fatal(err)
		}
	}
}

// slowSyncs are so slow that the loop leaves them to the background; from hold on they wait for release and end as hold says.
type slowSyncs struct {
	begun   chan struct{} // one for each that waits
	release chan struct{}
	held    atomic.Pointer[error]
}

func (r *rig) slowSyncs() *slowSyncs {
	s := &slowSyncs{begun: make(chan struct{}, 1000), release: make(chan struct{})}
	r.fs.SetHook(func(op crashfs.Op) error {
		failure := s.held.Load()
		if op.Kind != crashfs.Sync || failure == nil {
			<-time.After(time.Millisecond)
			return nil
		}
		s.begun <- struct{}{}
		<-s.release
		return *failure
	})
	return s
}

func (s *slowSyncs) hold(failure error) { s.held.Store(&failure) }

// awaitUnsent waits until all connections together have at least so many bytes of unsent replies.
func (r *rig) awaitUnsent(bytes int) {
	r.t.Helper()
	for deadline := time.Now().Add(patience); ; <-time.After(time.Millisecond) {
		unsent := 0
		r.ex.Lock()
		for _, s := range r.node.Clients.All() {
			unsent += s.Conn.Buffers().Output
		}
		r.ex.Unlock()
		if unsent >= bytes {
			return
		}
		if time.Now().After(deadline) {
			r.t.Fatalf("%d bytes are unsent, want %d", unsent, bytes)
		}
	}
}

// TestHeldReplies: under `always` no reply leaves before the sync that covers it, also when syncs are left to the background;
// when one fails, each held reply becomes INDOUBT.
func TestHeldReplies(t *testing.T) {
	for _, fail := range []bool{false, true} {
		t.Run(fmt.Sprintf("fail=%v", fail), func(t *testing.T) {
			r := newRig(t, 2, "appendfsync", "always")
			c, other := r.client(), r.client()
			syncs := r.slowSyncs()
			for i := range 50 {
				c.want(fmt.Sprintf(":%d", i+1), "INCR", "n")
			}
			var failure error
			if fail {
				failure = errors.New("bad disk")
			}
			syncs.hold(failure)
			c.send("INCR", "n")
			<-syncs.begun
			c.send("INCR", "n")
			c.send("GET", "n")
			other.send("ECHO", "held as well: it might have seen what is lost")
			r.awaitUnsent(len(":51\r\n:52\r\n$2\r\n52\r\n$45\r\nheld as well: it might have seen what is lost\r\n"))
			c.silent()
			other.silent()
			close(syncs.release)
			want := []string{":51", ":52", `"52"`, `"held as well: it might have seen what is lost"`}
			if fail {
				in := "-INDOUBT the log could not be written: the command may or may not survive a restart"
				want = []string{in, in, in, in}
			}
			c.want(want[0])
			c.want(want[1])
			c.want(want[2])
			other.want(want[3])
			c.want(`"in step"`, "ECHO", "in step")
			other.want(`"in step"`, "ECHO", "in step")
		})
	}
}

// TestComingAndGoing: clients that come, are killed or leave in the middle of things, on descriptors that are used again at
// once: whoever stays hears only its own.
func TestComingAndGoing(t *testing.T) {
	r := newRig(t, 3)
	stop := make(chan struct{})
	var wait sync.WaitGroup
	for n := range 4 {
		wait.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				c := r.client()
				name := fmt.Sprintf("%d-%d", n, i)
				_, _ = c.conn.Write(resp.AppendRequest(resp.AppendRequest(nil, "ECHO", name), "ECHO", name))
				for range 2 {
					v, err := c.in.Read()
					if err != nil {
						break // killed
					}
					if string(v.Text) != name {
						t.Errorf("%s heard %s", name, v)
					}
				}
				if i%3 == 0 {
					_, _ = c.conn.Write(resp.AppendRequest(nil, "SUBSCRIBE", "c"))
				}
				_ = c.conn.Close()
			}
		})
	}
	x := r.client()
	x.want("+OK", "CLIENT", "SETNAME", "x")
	connections := func() int64 {
		r.ex.Lock()
		defer r.ex.Unlock()
		return r.node.Stats.ConnectionsReceived
	}
	deadline := time.Now().Add(patience)
	for i := 0; i < 300 || connections() < 10 && time.Now().Before(deadline); i++ {
		x.send("CLIENT", "KILL", "TYPE", "normal")
		if got := x.read(); !strings.HasPrefix(got, ":") {
			t.Fatalf("CLIENT KILL: %s", got)
		}
		x.send("PUBLISH", "c", "news")
		if got := x.read(); !strings.HasPrefix(got, ":") {
			t.Fatalf("PUBLISH: %s", got)
		}
	}
	close(stop)
	wait.Wait()
	if n := connections(); n < 10 {
		t.Errorf("only %d connections", n)
	}
}

func TestMaxClients(t *testing.T) {
	r := newRig(t, 2, "maxclients", "2")
	a, b := r.client(), r.client()
	a.want("+PONG", "PING")
	b.want("+PONG", "PING")
	c := r.client()
	c.want("-ERR max number of clients reached")
	_ = b.conn.Close()
	a.untilInfo("connected_clients", 1)
	r.client().want("+PONG", "PING")
}

// TestBlockedClientsHoldNoBuffer: ten thousand consumers that wait must not hold ten thousand buffers of what was sent before.
func TestBlockedClientsHoldNoBuffer(t *testing.T) {
	r := newRig(t, 1)
	c, other := r.client(), r.client()
	c.want("+OK", "CLIENT", "SETNAME", "waits")
	c.want(`"`+strings.Repeat("x", 40<<10)+`"`, "ECHO", strings.Repeat("x", 40<<10))
	c.send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	other.untilInfo("blocked_clients", 1)
	r.locked(func() {
		for _, s := range r.node.Clients.All() {
			if s.Name == "waits" && cap(s.W.Buf) > 0 {
				t.Errorf("a blocked client holds %d bytes", cap(s.W.Buf))
			}
		}
	})
}

// A client that ends its side of the connection right behind QUIT gets its replies, also when they wait for a sync.
func TestQuitThenHalfClose(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "always")
	lost := 0
	for range 50 {
		c := r.client()
		_, _ = c.conn.Write([]byte("XADD s * a b\r\nQUIT\r\n"))
		_ = c.conn.CloseWrite()
		all, _ := io.ReadAll(c.conn)
		if !strings.HasSuffix(string(all), "+OK\r\n") {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%d of 50 clients got no replies", lost)
	}
}

// A client that reads its replies may have more in its pipeline than client-query-buffer-limit.
func TestPipelineIsNoLargeQuery(t *testing.T) {
	const n = 10000
	r := newRig(t, 1, "client-query-buffer-limit", "1048576")
	c := r.client()
	key := strings.Repeat("k", 200)
	c.want("+OK", "SET", key, strings.Repeat("x", 2000))
	go func() { _, _ = c.conn.Write([]byte(strings.Repeat(requests("GET "+key), n))) }()
	if got, _ := io.CopyN(io.Discard, c.conn, n*2009); got < n*2009 {
		t.Errorf("%d of %d replies came", got/2009, n)
	}
}

// A client with NOLOOP is told of what it has not changed itself: that DBSIZE removes expired keys is no change of the client's.
func TestExpiryIsNotTheClientsOwnChange(t *testing.T) {
	r := newRig(t, 1, "enable-debug-command", "yes")
	c := r.client()
	c.want("+OK", "DEBUG", "SET-ACTIVE-EXPIRE", "0")
	c.send("HELLO", "3")
	c.read()
	c.want("+OK", "CLIENT", "TRACKING", "ON", "NOLOOP")
	c.want("+OK", "MULTI") // time stands still in it
	c.want("+QUEUED", "SET", "k", "v", "PX", "1")
	c.want("+QUEUED", "GET", "k")
	c.want(`*2[+OK, "v"]`, "EXEC")
	c.until(":0", "DBSIZE")
	if got := c.read(); !strings.Contains(got, "invalidate") {
		t.Errorf("%s, want an invalidation of k", got)
	}
}
