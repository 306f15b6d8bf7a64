package loop_test

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// do sends a command whose words have no spaces, and returns the reply.
func (c *client) do(line string) string {
	c.send(strings.Fields(line)...)
	return c.read()
}

// addEntries appends the entries 1-0 to n-0, each with its own key k.
func (c *client) addEntries(key string, n, size int) {
	for i := 1; i <= n; i++ {
		c.send("XADD", key, strconv.Itoa(i), "k", strconv.Itoa(i), "v", strings.Repeat("v", size))
	}
	for i := 1; i <= n; i++ {
		c.want(fmt.Sprintf(`"%d-0"`, i))
	}
}

// unsentBytes returns the output in a line of CLIENT LIST. It is in obl if short, else in omem.
func unsentBytes(line string) int { return biggest(line, " obl=") + biggest(line, " omem=") }

// awaitOutput waits until the first client has unsent output, and returns its size.
func (c *client) awaitOutput() (bytes int) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); bytes == 0; {
		if time.Now().After(deadline) {
			c.t.Fatal("no output waits")
		}
		line := c.do("CLIENT LIST ID 1")
		if !strings.Contains(line, "id=1 ") {
			c.t.Fatalf("the first client is not listed: %s", line)
		}
		bytes = unsentBytes(line)
	}
	return bytes
}

// exhaustMemory leaves the process no room, and waits until the server knows.
func (r *rig) exhaustMemory(c *client) {
	r.memory.Store(1 << 20)
	for deadline := time.Now().Add(patience); !strings.HasPrefix(c.do("SET k v"), "-OOM"); {
		if time.Now().After(deadline) {
			r.t.Fatal("writes are not refused")
		}
	}
}

// TestChosenEntriesAreNotCopied: the reply is sent in pieces, and outlives its stream.
func TestChosenEntriesAreNotCopied(t *testing.T) {
	const read, entries = "XREADGROUP GROUP g c ", 500
	for name, tt := range map[string]struct{ options, before, ask string }{
		"filter":    {"FILTER .k>0", "PING", read + "STREAMS s >"},
		"keyorder":  {"KEYFIELD k KEYORDER yes RETRY yes", "PING", read + "COUNT 500 STREAMS s >"},
		"history":   {"VISIBILITY 1h", read + "STREAMS s >", read + "STREAMS s 0"},
		"claim":     {"", read + "STREAMS s >", read + "CLAIM 0 STREAMS s >"},
		"autoclaim": {"", read + "STREAMS s >", "XAUTOCLAIM s g d 0 0 COUNT 500"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, "appendfsync", "no")
			c, x := r.client(), r.client()
			x.addEntries("s", entries, 3000)
			x.want("+OK", strings.Fields("XGROUP CREATE s g 0 "+tt.options)...)
			x.do(tt.before)
			before := r.startCounting()
			c.send(strings.Fields(tt.ask)...)
			c.taken()
			x.want("+PONG", "PING")
			if took := allocated() - before; took > entries*3000 {
				t.Errorf("the reply took %d bytes", took)
			}
			x.awaitOutput()
			x.want(":1", "DEL", "s")
			rest, found := c.read(), false
			for i := 1; i <= entries; i++ {
				if _, rest, found = strings.Cut(rest, fmt.Sprintf(`"%d-0", *4["k", "%[1]d", "v", "vvv`, i)); !found {
					t.Fatalf("entry %d is missing", i)
				}
			}
		})
	}
}

func TestPipelinesWaitWhileMemoryIsTight(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "no")
	c, x := r.client(), r.client()
	value := strings.Repeat("v", 3000)
	x.want("+OK", "SET", "medium", value)
	r.exhaustMemory(x)
	if _, err := io.WriteString(c.conn, strings.Repeat("GET medium\r\n", 1000)); err != nil {
		t.Fatal(err)
	}
	for range 100 { // each is a round in which the pipeline could go on
		if waits := x.awaitOutput(); waits > 768<<10 {
			t.Fatalf("%d bytes wait", waits)
		}
	}
	for i := range 1000 {
		if got := c.read(); got != `"`+value+`"` {
			t.Fatalf("reply %d: %.50s", i, got)
		}
	}
}

func TestCopyingReadIsCutToItsRoom(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "no")
	c := r.client()
	c.want("+OK", strings.Fields("XGROUP CREATE s g 0 MKSTREAM FILTER .k>0")...)
	c.want("+OK", "XCFGSET", "s", "DELETEACKED", "yes")
	c.addEntries("s", 200, 1000)
	r.exhaustMemory(c)
	for left := 200; left > 0; {
		n := strings.Count(c.do("XREADGROUP GROUP g c STREAMS s >"), `"k"`)
		if n == 0 || n > min(left, 64) {
			t.Fatalf("%d of %d entries were delivered", n, left)
		}
		left -= n
	}
}

func TestStalledReaderGoesBeforeProducers(t *testing.T) {
	suite.Long(t, "it sends much data")
	r := newRig(t, 2, "dir", t.TempDir(), "appendfsync", "no")
	c, x := r.client(), r.client()
	x.addEntries("s", 2000, 16_000)
	c.send("XRANGE", "s", "-", "+")
	x.awaitOutput()
	x.want(":1", "DEL", "s")
	live := heap() - 8<<20
	r.memory.Store(max(min(2*live, live+48<<20), live/4*5)) // the image does not fit beside the headroom
	for deadline := time.Now().Add(patience); x.info("connected_clients") != "1"; x.do("SET k v") {
		if time.Now().After(deadline) {
			t.Fatal("the reader stays connected")
		}
	}
	x.until("+OK", "SET", "k", "v")
}

func TestSubscriberCannotTakeTheLastMemory(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "no")
	c, x := r.client(), r.client()
	c.do("SUBSCRIBE news")
	r.exhaustMemory(x)
	for range 1000 { // stays below client-output-buffer-limit
		if x.do("PUBLISH news "+strings.Repeat("v", 8000)) == ":0" {
			return
		}
	}
	t.Error("the subscriber stays connected")
}

// fillProcess makes the process full but not critical, and waits until the server knows.
func (r *rig) fillProcess(c *client) {
	ballast := make([]byte, 16<<20) // dwarfs what the test allocates later
	r.t.Cleanup(func() { runtime.KeepAlive(ballast) })
	live := heap()
	r.memory.Store(min(live/2*3, live+24<<20))
	for deadline := time.Now().Add(patience); !strings.HasPrefix(c.do("XADD probe MAXLEN 0 * k v"), "-OOM"); {
		if time.Now().After(deadline) {
			r.t.Fatal("writes are not refused")
		}
	}
}

// stall sends a command, and reads nothing but the first byte of its reply.
func (c *client) stall(words ...string) {
	c.t.Helper()
	if len(words) > 0 {
		c.send(words...)
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(c.conn, first); err != nil {
		c.t.Fatal(err)
	}
	c.in = resp.NewReader(io.MultiReader(bytes.NewReader(first), c.conn))
}

// untilGone repeats a write until the client with that name is disconnected.
func (c *client) untilGone(name, write string) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); strings.Contains(c.do("CLIENT LIST"), " name="+name+" "); c.do(write) {
		if time.Now().After(deadline) {
			c.t.Fatalf("%s stays connected", name)
		}
	}
}

// TestRemovedDataOutlastsProducers: the workers stall before the reader does, so its end shows that
// they were spared.
func TestRemovedDataOutlastsProducers(t *testing.T) {
	r := newRig(t, 2, "dir", t.TempDir(), "appendfsync", "no")
	x, job := r.client(), strings.Repeat("j", 600<<10)
	workers := map[string]*client{"woken": r.client(), "transaction": r.client()}
	workers["woken"].send("BRPOP", "empty", "0")
	x.untilInfo("blocked_clients", 1)
	x.want(":1", "RPUSH", "empty", job)
	workers["woken"].stall()

	x.want(":5", "RPUSH", "list", job, job, job, job, job)
	x.want(":1", "SADD", "set", job)
	x.want(":1", "ZADD", "zset", "1", job)
	x.want("+OK", "MSET", "string", job, "kept", job)
	x.want("+OK", strings.Fields("XGROUP CREATE s g 0 MKSTREAM")...)
	x.want(`"1-0"`, "XADD", "s", "1", "job", job)
	workers["transaction"].want("+OK", "MULTI")
	workers["transaction"].want("+QUEUED", "LPOP", "list")
	workers["transaction"].stall("EXEC")
	for _, line := range []string{
		"BRPOP list 0", "BLMPOP 0 1 list LEFT", "SPOP set", "ZPOPMIN zset", "GETDEL string",
		"XREADGROUP GROUP g c NOACK STREAMS s >", "EVAL return(redis.call('LPOP',KEYS[1])) 1 list",
	} {
		workers[line] = r.client()
		workers[line].stall(strings.Fields(line)...)
	}
	reader := r.client()
	reader.want("+OK", "CLIENT", "SETNAME", "reader")
	reader.want(":1", "INCR", "earlier") // an answered write protects nothing
	reader.stall("GET", "kept")

	r.fillProcess(x)
	x.untilGone("reader", "SET k v")
	for name, worker := range workers {
		if got := worker.read(); !strings.Contains(got, job) {
			t.Errorf("%s: %.50s", name, got)
		}
	}
}

func TestForwardedRemovedDataOutlastsProducers(t *testing.T) {
	f := newForwarding(t, 1)
	x, worker, reader := f.client(), f.client(), f.client()
	job := strings.Repeat("j", 400<<10) // more than a socket takes, and less than stops the upstream
	reply := fmt.Sprintf("$%d\r\n%s\r\n", len(job), job)
	worker.send("LPOP", "list")
	f.peers[0].want("LPOP list").answer(t, reply)
	worker.stall()
	reader.want("+OK", "CLIENT", "SETNAME", "reader")
	reader.send("GET", "kept")
	f.peers[0].want("GET kept").answer(t, reply)
	reader.stall()

	f.lead(-1)
	f.fillProcess(x)
	x.untilGone("reader", "SET k v")
	if got := worker.read(); !strings.Contains(got, job) {
		t.Errorf("%.50s", got)
	}
}

func TestStalledWorkerCannotTakeTheLastMemory(t *testing.T) {
	r := newRig(t, 1, "appendfsync", "no")
	worker, x := r.client(), r.client()
	x.want(":1", "RPUSH", "list", strings.Repeat("j", 1<<20))
	worker.want("+OK", "CLIENT", "SETNAME", "worker")
	worker.stall("LPOP", "list")
	r.memory.Store(1 << 20)
	x.untilGone("worker", "PING")
}

func TestFindingNamesStalledWorker(t *testing.T) {
	r := newRig(t, 2, "appendfsync", "no")
	x, worker := r.client(), r.client()
	x.addEntries("s", 500, 4000)
	x.want("+OK", "XGROUP", "CREATE", "s", "g", "0")
	worker.want("+OK", "CLIENT", "SETNAME", `%s"`+strings.Repeat("n", 1000))
	id := strings.TrimPrefix(worker.do("CLIENT ID"), ":")
	worker.stall(strings.Fields("XREADGROUP GROUP g c STREAMS s >")...)
	r.fillProcess(x)
	checks := ""
	for deadline := time.Now().Add(patience); !strings.Contains(checks, "`CLIENT KILL ID "+id+"`"); {
		if time.Now().After(deadline) {
			t.Fatalf("no finding names the worker: %s", checks)
		}
		checks = x.do("INFO checks")
	}
	for text, want := range map[string]bool{"%s": true, "xreadgroup": true, "popped": true, strings.Repeat("n", 64): false} {
		if strings.Contains(checks, text) != want {
			t.Errorf("want %v for %s in %s", want, text, checks)
		}
	}
	x.want(":1", "CLIENT", "KILL", "ID", id)
	x.untilInfo("connected_clients", 1)
	if checks := x.do("INFO checks"); strings.Contains(checks, "CLIENT KILL") {
		t.Errorf("after the kill: %s", checks)
	}
}
