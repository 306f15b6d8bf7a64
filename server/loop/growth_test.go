package loop_test

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// largeText returns a text of mib MiB in which no two places look the same.
func largeText(mib int) string {
	var b strings.Builder
	for i := 0; b.Len() < mib<<20; i++ {
		fmt.Fprintf(&b, "%015d ", i)
	}
	return b.String()
}

// TestLargeWritesHoldUpNobody: while the arguments of a large write are written to the log, other
// clients are served, and the client's own next commands wait. Then the value is complete, and the
// commands after it in the pipeline are carried out, even if the client has ended its side of the
// connection.
func TestLargeWritesHoldUpNobody(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "no")
	x, c := r.client(), r.client()
	x.want(":1", "INCR", "n")
	syncs := r.slowSyncs()
	syncs.hold(nil)
	text := largeText(4) + "and more"
	all := resp.AppendRequest(nil, "SET", "k", text)
	all = resp.AppendRequest(all, "SETRANGE", "k", "5", "changed")
	all = resp.AppendRequest(all, "RPUSH", "l", text, "second")
	all = resp.AppendRequest(all, "XADD", "s", "1-1", "f", text)
	all = resp.AppendRequest(all, "ECHO", "end")
	go func() {
		_, _ = c.conn.Write(all)
		_ = c.conn.CloseWrite()
	}()
	<-syncs.begun
	for i := range 10 {
		x.want(fmt.Sprintf(":%d", i+2), "INCR", "n")
		x.want(":0", "STRLEN", "k")
	}
	close(syncs.release)
	for _, reply := range []string{"+OK", fmt.Sprintf(":%d", len(text)), ":2", `"1-1"`, `"end"`} {
		c.want(reply)
	}
	if _, err := c.in.Read(); err != io.EOF {
		t.Errorf("at the end: %v", err)
	}
	changed := text[:5] + "changed" + text[12:]
	x.send("XRANGE", "s", "-", "+")
	if v, err := x.in.Read(); err != nil || string(v.Elems[0].Elems[1].Elems[1].Text) != text {
		t.Errorf("the entry is another, %v", err)
	}
	for _, tt := range []struct{ reply, ask string }{{changed, "GET k"}, {text, "LINDEX l 0"}} {
		x.send(strings.Fields(tt.ask)...)
		if v, err := x.in.Read(); err != nil || string(v.Text) != tt.reply {
			t.Errorf("%s: %d bytes that are others, %v", tt.ask, len(v.Text), err)
		}
	}
}

// TestLargeWriteOfOneWhoLeaves: if a client is killed during its large write, the write is not
// carried out and leaves nothing behind.
func TestLargeWriteOfOneWhoLeaves(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "no")
	x, c := r.client(), r.client()
	x.want(":1", "INCR", "n")
	syncs := r.slowSyncs()
	syncs.hold(nil)
	c.send("SET", "k", largeText(5))
	<-syncs.begun
	x.want(":1", "CLIENT", "KILL", "LADDR", r.sock+":0", "SKIPME", "yes")
	close(syncs.release)
	x.untilInfo("connected_clients", 1)
	x.want(":0", "EXISTS", "k")
}

// TestLargeValuesAreNotCopied: replies send large values from where they are stored. They arrive
// complete, in order, and as they were when the command ran, even if they are changed before the
// client reads them.
func TestLargeValuesAreNotCopied(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "no")
	x, c := r.client(), r.client()
	a, b := largeText(1)[:200_000], strings.Repeat("other ", 20_000)
	bulk := func(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }
	entry := func(id string, texts ...string) string {
		all := "*2\r\n" + bulk(id) + fmt.Sprintf("*%d\r\n", len(texts))
		for _, text := range texts {
			all += bulk(text)
		}
		return all
	}
	one, two := entry("1-1", "small", "1", "large", a, "more", b), entry("2-1", "f", b)
	for _, tt := range []struct{ ask, change, reply string }{
		{"XRANGE s - +", "XTRIM s MAXLEN 0", "*2\r\n" + one + two},
		{"XREVRANGE s + -", "XADD s 3-1 f v", "*2\r\n" + two + one},
		{"XREAD STREAMS s 0", "DEL s", "*1\r\n*2\r\n" + bulk("s") + "*2\r\n" + one + two},
		{"LRANGE l 0 -1", "LSET l 1 new", "*4\r\n" + bulk("first") + bulk(a) + bulk(b) + bulk("last")},
		{"LPOP l 4", "LPUSH l new", "*4\r\n" + bulk("first") + bulk(a) + bulk(b) + bulk("last")},
		{"HVALS h", "HSET h f new", "*2\r\n" + bulk(a) + bulk(b)},
		{"MGET k l none", "SETRANGE k 0 new", "*3\r\n" + bulk(a) + "$-1\r\n$-1\r\n"},
	} {
		x.want("+OK", "FLUSHALL")
		x.want(`"1-1"`, "XADD", "s", "1-1", "small", "1", "large", a, "more", b)
		x.want(`"2-1"`, "XADD", "s", "2-1", "f", b)
		x.want(":4", "RPUSH", "l", "first", a, b, "last")
		x.want(":1", "HSET", "h", "f", a)
		x.want(":1", "HSET", "h", "g", b)
		x.want("+OK", "SET", "k", a)
		got := make([]byte, len(tt.reply))
		ask := func(meanwhile func()) {
			c.send(strings.Fields(tt.ask)...)
			_, err := io.ReadFull(c.conn, got[:1000])
			meanwhile()
			if err == nil {
				_, err = io.ReadFull(c.conn, got[1000:])
			}
			if err != nil || string(got) != tt.reply {
				t.Fatalf("%s: the reply is another, %v", tt.ask, err)
			}
		}
		least := uint64(math.MaxUint64)
		for range 3 { // others may allocate memory too
			before := r.startCounting()
			if !strings.HasPrefix(tt.ask, "LPOP") {
				ask(func() {})
				least = min(least, allocated()-before)
			}
		}
		if least > uint64(len(got)/4) && !strings.HasPrefix(tt.ask, "LPOP") {
			t.Errorf("%s: a reply of %d bytes took %d of new memory", tt.ask, len(got), least)
		}
		ask(func() {
			x.send(strings.Fields(tt.change)...)
			x.read()
		})
	}
}

// TestTooLargeForTheProcess: a request for which there is no memory is refused while it arrives,
// and the connection continues with the next request.
func TestTooLargeForTheProcess(t *testing.T) {
	const full = "-OOM command not allowed when the process takes nearly all memory of its container or machine." +
		string(oom.Quote)
	r := newRig(t, 1)
	x, c := r.client(), r.client()
	text := largeText(5)
	r.memory.Store(1 << 20)
	x.until(full, "SET", "other", "v")
	c.want(full, "SET", "k", text)
	c.want(full, "MSET", "k", text, "l", text, "m", "v")
	c.want("+PONG", "PING")
	c.want("+OK", "MULTI")
	c.want(full, "SET", "k", text)
	c.want("-EXECABORT Transaction discarded because of previous errors.", "EXEC")
	c.want(":0", "EXISTS", "k", "l", "m")
	r.memory.Store(0)
	x.until("+OK", "SET", "other", "v")
	c.want("+OK", "SET", "k", text)
	c.want(fmt.Sprintf(":%d", len(text)), "STRLEN", "k")
}

// TestLargeRequestsCountOnce: memory of earlier large requests that was freed, or belongs to a
// value now, does not count against the next one, even before garbage is collected.
func TestLargeRequestsCountOnce(t *testing.T) {
	suite.Long(t, "it sends much data")
	const full = "-OOM command not allowed when the process takes nearly all memory of its container or machine." +
		string(oom.Quote)
	// After ten seconds of its clock the server collects garbage, and would find the request under
	// way among the live bytes. So the test moves the clock, by less than that.
	var uptime atomic.Int64
	started := time.Now()
	clock := func() time.Time { return started.Add(time.Duration(uptime.Load())) }
	pass := func(d time.Duration) { uptime.Add(int64(d)) }
	// A log in memory would outgrow the limit. A rewrite may leave an empty segment, after which the
	// next value is copied into a frame that the shard keeps.
	r := newRigOf(t, rigOptions{loops: 1, clock: clock}, "dir", t.TempDir(), "auto-aof-rewrite-percentage", "0")
	x, c := r.client(), r.client()
	text := largeText(5)
	r.memory.Store(1 << 20)
	pass(time.Second)
	x.until(full, "SET", "other", "v")
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	// The limit is for the whole process, whose size depends on the cores and on earlier tests. It
	// leaves room for the server's headroom of 32 MiB and for three values.
	r.memory.Store(processBytes()*5/4 + 32<<20 + 3*int64(len(text)))
	pass(time.Second)
	x.until("+OK", "SET", "other", "v")
	for range 8 {
		for _, request := range [][]string{{"SET", "k", text}, {"RPUSH", "l", text}, {"DEL", "k", "l"}} {
			heap()                       // collects the garbage, or else the server would do so during the request
			pass(100 * time.Millisecond) // a tick
			c.send(request...)
			if v, err := c.in.Read(); err != nil || v.Err() != nil {
				t.Fatalf("%s: %v %v", request[0], v.Err(), err)
			}
			if r.reserves(1 << 20) {
				t.Fatalf("%s still counts after its reply", request[0])
			}
		}
	}
}

// processBytes returns the size of the live heap and of the runtime's own memory.
func processBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.Sys - m.HeapIdle)
}

// reserves reports whether a server with a memory limit has reserved at least so many bytes.
func (r *rig) reserves(bytes int) bool {
	r.ex.Lock()
	defer r.ex.Unlock()
	memory := r.ex.Memory()
	rest := int(memory.Budget().TemporaryBytes) - bytes
	if !memory.Reserve(rest) {
		return true
	}
	memory.Release(rest)
	return false
}

// TestUnfinishedInputAsksForMemory: a request of any size is dropped while it arrives if the
// process has no memory for it.
func TestUnfinishedInputAsksForMemory(t *testing.T) {
	r := newRig(t, 1)
	x := r.client()
	r.exhaustMemory(x)
	for _, size := range []int{100_000, 300_000, 1_000_000, 5_000_000} {
		c := r.client()
		c.send("ECHO", strings.Repeat("v", size))
		if got := c.read(); !strings.HasPrefix(got, "-OOM ") {
			t.Errorf("ECHO of %d bytes: %.40s", size, got)
		}
		c.want("+PONG", "PING")
	}
}

// TestFirstBuffersAskForMemory: many connections cannot each keep one read buffer in a process that
// has no memory, whether their input is unfinished or behind a blocked command.
func TestFirstBuffersAskForMemory(t *testing.T) {
	r := newRig(t, 1)
	x := r.client()
	r.exhaustMemory(x)
	request := resp.AppendRequest(nil, "ECHO", strings.Repeat("v", 20_000))
	var c *client
	for range 8 { // the process is not measured for each buffer
		c = r.client()
		c.write(request[:len(request)-1])
		c.taken()
	}
	c.write([]byte("\n"))
	if got := c.read(); !strings.HasPrefix(got, "-OOM ") {
		t.Errorf("the unfinished request: %.40s", got)
	}
	c.write(append([]byte("BLPOP l 0\r\n"), request...))
	c.want("EOF")
}

func (c *client) write(b []byte) {
	c.t.Helper()
	if _, err := c.conn.Write(b); err != nil {
		c.t.Error(err)
	}
}

// blockWithoutMemory returns a blocked client with so many PINGs behind its command that the server
// has stopped reading them. rest is what it has yet to send.
func (r *rig) blockWithoutMemory(x *client, pings int) (c *client, rest []byte) {
	r.t.Helper()
	const accepted = 80 << 10 // needs a second buffer
	all := bytes.Repeat(resp.AppendRequest(nil, "PING"), pings)
	c = r.client()
	c.send("BLPOP", "l", "0")
	x.untilInfo("blocked_clients", 1)
	c.write(all[:accepted])
	c.taken()
	r.exhaustMemory(x)
	_ = c.conn.SetWriteDeadline(time.Now().Add(200 * time.Millisecond)) // Write reports a closed connection
	n, err := c.conn.UnixConn.Write(all[accepted:])
	if !os.IsTimeout(err) {
		r.t.Fatalf("the server has read %d more bytes: %v", n, err)
	}
	return c, all[accepted+n:]
}

// TestWaitingInputStaysInTheSocket: without memory, requests behind a blocked command are not read,
// and the loop rests. They all run when the command ends.
func TestWaitingInputStaysInTheSocket(t *testing.T) {
	const pings = 50_000
	r := newRig(t, 1)
	x := r.client()
	c, rest := r.blockWithoutMemory(x, pings)
	rounds := func() int64 {
		r.ex.Lock()
		defer r.ex.Unlock()
		return r.node.Stats.LoopCycles
	}
	before := rounds()
	c.silent()
	if n := rounds() - before; n > 100 {
		t.Errorf("%d rounds without work", n)
	}
	r.memory.Store(0)
	x.until(":1", "RPUSH", "l", "job")
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() { c.write(rest) })
	if got := c.read(); !strings.Contains(got, "job") {
		t.Errorf("BLPOP: %s", got)
	}
	for i := range pings {
		if got := c.read(); got != "+PONG" {
			t.Fatalf("PING %d: %s", i, got)
		}
	}
}

// TestUnreadClientIsSeenToLeave: a blocked client whose input is not read ends its wait by leaving.
func TestUnreadClientIsSeenToLeave(t *testing.T) {
	r := newRig(t, 1)
	x := r.client()
	c, _ := r.blockWithoutMemory(x, 50_000)
	if err := c.conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	x.untilInfo("connected_clients", 1)
}

// TestReadingGoesOnWithMemory: over TCP, the end of a client may wait behind its unread input. So
// the server reads on once it has memory, although the command is still blocked.
func TestReadingGoesOnWithMemory(t *testing.T) {
	r := newRig(t, 1)
	c, rest := r.blockWithoutMemory(r.client(), 50_000)
	r.memory.Store(0)
	c.write(rest)
	c.taken()
}
