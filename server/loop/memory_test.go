package loop_test

import (
	"bytes"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// heap returns how many bytes of the heap are in use.
func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// allocated returns how many bytes the process has allocated since its start.
func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}

// startCounting syncs the log and returns allocated. The rig's disk is memory, and a sync copies
// all that was written, so a sync in the background would count as memory of the next commands.
func (r *rig) startCounting() uint64 {
	r.t.Helper()
	if err := r.log.Sync(); err != nil {
		r.t.Fatal(err)
	}
	return allocated()
}

// TestLargeRequestIsLetGo: after a long request, or one with many arguments, its memory is freed
// although the client stays connected.
func TestLargeRequestIsLetGo(t *testing.T) {
	r := newRig(t, 1)
	c := r.client()
	many := append([]byte("*300001\r\n$3\r\nDEL\r\n"), bytes.Repeat([]byte("$0\r\n\r\n"), 300_000)...)
	long := append(append([]byte("*2\r\n$6\r\nEXISTS\r\n$8000000\r\n"), make([]byte, 8_000_000)...), "\r\n"...)
	c.want("+PONG", "PING")
	before := heap()
	for _, request := range [][]byte{many, long} {
		if _, err := c.conn.Write(request); err != nil {
			t.Fatal(err)
		}
		c.want(":0")
		if stays := heap() - before; stays > 1<<20 {
			t.Errorf("of %d bytes %d stay", len(request), stays)
		}
	}
	runtime.KeepAlive(many)
	runtime.KeepAlive(long)
}

// TestWaitingCommandIsCounted: the memory of a blocked command is shown while it waits, and is
// freed afterwards.
func TestWaitingCommandIsCounted(t *testing.T) {
	r := newRig(t, 1)
	c, other := r.client(), r.client()
	words := append([]string{"XREAD", "BLOCK", "0", "STREAMS"}, strings.Fields(strings.Repeat("s ", 1000))...)
	c.send(append(words, strings.Fields(strings.Repeat("$ ", 1000))...)...)
	other.untilInfo("blocked_clients", 1)
	shown := func() string {
		other.send("CLIENT", "LIST", "ID", "1")
		_, rest, _ := strings.Cut(other.read(), " argv-mem=")
		value, _, _ := strings.Cut(rest, " ")
		return value
	}
	if got := shown(); got != "258000" {
		t.Errorf("argv-mem is %s", got)
	}
	other.want(":1", "CLIENT", "UNBLOCK", "1")
	c.want("*-1")
	if got := shown(); got != "0" {
		t.Errorf("argv-mem is %s after the wait", got)
	}
}

// TestLongRepliesUseBuffersAgain: replies that are sent in pieces reuse their buffers.
func TestLongRepliesUseBuffersAgain(t *testing.T) {
	suite.Long(t, "it sends much data")
	r := newRig(t, 1)
	c := r.client()
	c.fillLong("s")
	reply, ask := make([]byte, len(longReply(1, 1000, 1))), resp.AppendRequest(nil, "XRANGE", "s", "-", "+", "COUNT", "1000")
	clients := []*client{c}
	for range 19 {
		clients = append(clients, r.client())
	}
	again := func() {
		for _, c := range clients {
			if _, err := c.conn.Write(ask); err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range clients {
			if _, err := io.ReadFull(c.conn, reply); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range 10 {
		again()
	}
	before := r.startCounting()
	for range 100 {
		again()
	}
	if each := (allocated() - before) / uint64(100*len(clients)); each > 32<<10 {
		t.Errorf("a reply of %d bytes took %d bytes of new memory", len(reply), each)
	}
}
