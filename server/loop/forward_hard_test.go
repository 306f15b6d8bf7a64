package loop_test

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/suite"
)

// TestForwardingBetweenShards: one pipeline over keys of three shards is answered in its order at each node, as by one server.
func TestForwardingBetweenShards(t *testing.T) {
	x := newTrio(t, 2, 0, 1)
	for _, r := range x {
		r.client().want("+OK", "CONFIG", "SET", "cluster-forward", "yes")
	}
	for at, r := range x {
		c := r.client()
		var b []byte
		for i := range 200 {
			key := "k" + strconv.Itoa(i%7)
			b = resp.AppendRequest(b, "APPEND", key, strconv.Itoa(at))
			b = resp.AppendRequest(b, "ECHO", strconv.Itoa(i))
			b = resp.AppendRequest(b, "STRLEN", key)
		}
		c.raw(string(b))
		for i := range 200 {
			length := ":" + strconv.Itoa(at*200/7+i/7+1)
			got := []string{c.read(), c.read(), c.read()}
			if n, _ := strconv.Atoi(got[0][1:]); got[0] != got[2] || n < at*28+i/7 || got[1] != fmt.Sprintf("%q", strconv.Itoa(i)) {
				t.Fatalf("node %d, command %d: %v, want about %s", at, i, got, length)
			}
		}
		c.want("-CROSSSLOT Keys in request don't hash to the same slot", "MGET", "k1", "k2", "k3")
		c.want("+OK", "MULTI")
		c.want("+QUEUED", "STRLEN", "k1")
		c.want("+QUEUED", "PING")
		c.want("*2[:"+strconv.Itoa((at+1)*29)+", +PONG]", "EXEC")
	}
}

// TestSilentNodeIsGivenUp: a leader that was deposed and says nothing any more leaves its writes in doubt and its readers to the next one.
func TestSilentNodeIsGivenUp(t *testing.T) {
	suite.Long(t, "it waits in real time")
	f := newForwarding(t, 2)
	c, reader := f.client(), f.client()
	c.send("SET", "k", "1")
	f.peers[0].want("SET k 1")
	reader.send("XREAD", "BLOCK", "100000", "STREAMS", "s", "5-0")
	f.peers[0].want("XREAD BLOCK 100000 STREAMS s 5-0")
	f.lead(1)
	q := f.peers[1].next()
	var left int
	if _, err := fmt.Sscanf(q.words, "XREAD BLOCK %d STREAMS s 5-0", &left); err != nil || left >= 100000 || left < 1 {
		t.Errorf("%s: it waits as long as from the beginning", q.words)
	}
	q.answer(t, "*-1\r\n")
	reader.want("*-1")
	c.want("-INDOUBT the connection to the leader of the shard ended before this was answered: it may or may not have been done")
	f.peers[1].quiet()
}

// TestClientThatSendsOnBehindAWait: what is sent behind a command that waits is answered after it. The client is read on up to
// client-query-buffer-limit, so that its end is seen and it is given nothing any more.
func TestClientThatSendsOnBehindAWait(t *testing.T) {
	f := newForwarding(t, 1, "client-query-buffer-limit", "8mb")
	other, p := f.client(), f.peers[0]
	for _, count := range []int{10_000, 1001, 1000} { // more than the limit, hangs up, is answered
		c := f.client()
		c.send("BLPOP", "l", "0")
		q := p.want("BLPOP l 0")
		var all []byte
		for i := range count {
			all = resp.AppendRequest(all, "ECHO", strconv.Itoa(i)+strings.Repeat("x", 4<<10))
		}
		if _, err := c.conn.Write(all); (err != nil) != (count == 10_000) {
			t.Errorf("%d commands: %v", count, err)
		}
		other.want("+PONG", "PING")
		if count > 1000 {
			_ = c.conn.Close()
			f.lines(0) // it waits at the other node no longer
			continue
		}
		q.answer(t, "*-1\r\n")
		c.want("*-1")
		for i := range count {
			if v := c.read(); !strings.HasPrefix(v, `"`+strconv.Itoa(i)+"x") {
				t.Fatalf("reply %d is %.20s", i, v)
			}
		}
	}
}

// TestForwardingSurvivesNonsense: a node that answers what is no reply, or what nobody asked for, is hung up on.
func TestForwardingSurvivesNonsense(t *testing.T) {
	for _, nonsense := range []string{"hello\r\n", "$-7\r\n", "*99999999999\r\n", ":1\r\n:2\r\n"} {
		f := newForwarding(t, 1)
		c := f.client()
		c.send("GET", "k")
		f.peers[0].want("GET k").answer(t, nonsense)
		if nonsense[0] != ':' {
			f.peers[0].want("GET k").answer(t, "$1\r\nv\r\n")
			c.want(`"v"`)
		} else {
			c.want(":1")
			f.lines(0)
		}
		c.want("+PONG", "PING")
	}
}

func TestForwardingLeavesNothingBehind(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.raw(requests("SET a 1", "WATCH b", "XREAD BLOCK 0 STREAMS s 0"))
	for _, words := range []string{"SET a 1"} {
		f.peers[0].want(words).answer(t, "+OK\r\n")
	}
	f.peers[0].want("WATCH b").answer(t, "+OK\r\n")
	f.peers[0].want("XREAD BLOCK 0 STREAMS s 0")
	admin := f.client()
	admin.want(":1", "CLIENT", "KILL", "ADDR", f.sock+":0", "SKIPME", "yes")
	f.lines(0)
	if n := f.node.Forwarding.Bytes.Load(); n != 0 {
		t.Errorf("%d bytes are still counted", n)
	}
	conn, err := net.Dial("tcp", f.peers[0].l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close() // the peer would wait for ever if it accepted this while it stops
}

// TestBlockedReaderIsNotSentAway: who waits here when the leadership leaves knows of one server: only who is told of invalidations, or
// forwards itself, hears who leads now.
func TestBlockedReaderIsNotSentAway(t *testing.T) {
	f := newForwarding(t, 1)
	f.lead(-1)
	c, tracks, forwards, other := f.client(), f.client(), f.client(), f.client()
	tracks.send("HELLO", "3")
	tracks.read()
	tracks.want("+OK", "CLIENT", "TRACKING", "ON")
	forwards.want("+OK", "CLIENT", "SETINFO", "LIB-NAME", session.ForwardingLib)
	for _, reader := range []*client{c, tracks, forwards} {
		reader.send("XREAD", "BLOCK", "0", "STREAMS", "foo", "$")
	}
	other.untilInfo("blocked_clients", 3)
	f.lead(0)
	c.want("-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)")
	for _, reader := range []*client{tracks, forwards} {
		reader.want("-MOVED 12182 " + f.peers[0].l.Addr().String())
	}
}

// TestFlushOfATrackingClientIsForwarded: it is about no key that the client could be sent to the leader for.
func TestFlushOfATrackingClientIsForwarded(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.send("HELLO", "3")
	c.read()
	c.want("+OK", "CLIENT", "TRACKING", "ON")
	for _, flush := range []string{"FLUSHALL", "FLUSHDB ASYNC"} {
		c.send(strings.Fields(flush)...)
		f.peers[0].want(flush).answer(t, "+OK\r\n")
		c.want("+OK")
	}
	c.want("-MOVED 12182 "+f.peers[0].l.Addr().String(), "GET", "foo")
}

// TestRefusedWatchIsForgotten: keys that a node refused to watch are watched where the next one leads, and the transaction goes there.
func TestRefusedWatchIsForgotten(t *testing.T) {
	f := newForwarding(t, 2)
	c := f.client()
	c.send("WATCH", "k")
	q := f.peers[0].want("WATCH k")
	f.lead(1)
	q.answer(t, "-TRYAGAIN later\r\n")
	f.peers[1].want("WATCH k").answer(t, "+OK\r\n")
	c.want("+OK")
	c.raw(requests("MULTI", "GET k", "EXEC"))
	c.want("+OK")
	c.want("+QUEUED")
	for _, words := range []string{"MULTI", "GET k"} {
		f.peers[1].want(words)
	}
	f.peers[1].want("EXEC").answer(t, "+OK\r\n+QUEUED\r\n*1\r\n$1\r\nv\r\n")
	c.want(`*1["v"]`)
}

// TestHalfClosedClientGetsItsEnd: also when the connection to the leader broke.
func TestHalfClosedClientGetsItsEnd(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.send("SET", "k", "1")
	q := f.peers[0].want("SET k 1")
	if err := c.conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	_ = q.conn.Close()
	c.want("-INDOUBT the connection to the leader of the shard ended before this was answered: it may or may not have been done")
	c.want("EOF")

	// one whose next command waits for data is gone, and gets none
	c = f.client()
	c.raw(requests("SET k 1", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >"))
	q = f.peers[0].want("SET k 1")
	f.peers[0].want("XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
	if err := c.conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	q.answer(t, "+OK\r\n")
	c.want("+OK")
	f.lines(0)
}

// What was watched at the other node does not decide a later transaction, after UNWATCH, DISCARD or an EXEC that was refused here.
func TestUnwatchedLineIsNotUsed(t *testing.T) {
	f := newForwarding(t, 1)
	p, c := f.peers[0], f.client()
	c.raw(requests("WATCH k", "SET k 5", "UNWATCH", "MULTI", "GET k", "EXEC"))
	watch := p.want("WATCH k")
	watch.answer(t, "+OK\r\n")
	p.want("SET k 5").answer(t, "+OK\r\n")
	if q := p.want("MULTI"); q.conn == watch.conn {
		t.Error("a transaction without watches is sent on the connection that still watches k")
	}
}
