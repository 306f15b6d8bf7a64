package loop_test

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/suite"
)

func TestForwardedRepliesKeepTheirOrder(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.raw(requests("ECHO a", "SET k 1", "ECHO b", "NOSUCH", "GET k", "PING"))
	set, get := f.peers[0].want("SET k 1"), f.peers[0].want("GET k")
	if set.conn != get.conn {
		t.Error("the commands of a client come on two connections")
	}
	c.want(`"a"`)
	c.silent()
	set.answer(t, "+OK\r\n$1")
	c.want("+OK")
	c.want(`"b"`)
	if got := c.read(); !strings.HasPrefix(got, "-ERR unknown command") {
		t.Error(got)
	}
	c.silent()
	get.answer(t, "\r\n1\r\n")
	c.want(`"1"`)
	c.want("+PONG")
	f.lines(1)
}

func TestForwardedTransactionIsOneRequest(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.raw(requests("MULTI", "SET k 1", "PING", "GET k", "EXEC", "ECHO after"))
	for range 1 {
		c.want("+OK")
	}
	for range 3 {
		c.want("+QUEUED")
	}
	p := f.peers[0]
	first := p.want("MULTI")
	for _, words := range []string{"SET k 1", "PING", "GET k", "EXEC"} {
		if q := p.want(words); q.conn != first.conn {
			t.Error("a transaction on two connections")
		}
	}
	first.answer(t, "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n+PONG\r\n$1\r\n1\r\n")
	c.want(`*3[+OK, +PONG, "1"]`)
	c.want(`"after"`)
}

func TestForwardingFollowsTheLeader(t *testing.T) {
	f := newForwarding(t, 2)
	c := f.client()
	c.raw(requests("SET a 1", "ECHO x", "SET b 2", "MULTI", "INCR n", "EXEC"))
	f.peers[0].want("SET a 1").answer(t, f.moved(1))
	f.peers[0].want("SET b 2").answer(t, f.moved(1))
	f.peers[1].want("SET a 1").answer(t, "+OK\r\n")
	f.peers[1].want("SET b 2").answer(t, "+OK\r\n")
	for _, reply := range []string{"+OK", `"x"`, "+OK", "+OK", "+QUEUED"} {
		c.want(reply)
	}
	// this node's knowledge has not changed: the transaction goes to the old leader, and on from there
	for _, words := range []string{"MULTI", "INCR n"} {
		f.peers[0].want(words)
	}
	f.peers[0].want("EXEC").answer(t, "+OK\r\n"+f.moved(1)+"-EXECABORT Transaction discarded because of previous errors.\r\n")
	for _, words := range []string{"MULTI", "INCR n"} {
		f.peers[1].want(words)
	}
	f.peers[1].want("EXEC").answer(t, "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
	c.want("*1[:1]")
}

func TestForwardedImportBringsItsFields(t *testing.T) {
	f := newForwarding(t, 2)
	c := f.client()
	c.raw(requests("HIMPORT PREPARE u b a", "HIMPORT SET k u 1 2", "HIMPORT SET l u 3 4", "HIMPORT SET m nos 1", "HIMPORT DISCARD u"))
	for i, reply := range []string{f.moved(1), "+OK\r\n"} {
		for _, words := range []string{"HIMPORT SET k u 1 2", "HIMPORT SET l u 3 4"} {
			f.peers[i].want("HIMPORT PREPARE u b a")
			f.peers[i].want(words).answer(t, "+OK\r\n"+reply)
		}
	}
	for _, reply := range []string{"+OK", "+OK", "+OK", "-ERR no such fieldset", ":1"} {
		c.want(reply)
	}
	f.peers[1].quiet()
}

func TestRefusalIsPassedOnWhenMoreWasDone(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.raw(requests("SET a 1", "SET b 2", "SET c 3"))
	p := f.peers[0]
	p.want("SET a 1").answer(t, "-TRYAGAIN too many writes wait to be replicated\r\n")
	p.want("SET b 2").answer(t, "+OK\r\n")
	p.want("SET c 3").answer(t, "-TRYAGAIN once more\r\n")
	c.want("-TRYAGAIN too many writes wait to be replicated") // sent again, it would come after b
	c.want("+OK")
	c.want("-TRYAGAIN once more") // the client sends it again with a
}

func TestWhatIsNotAnsweredIsInDoubt(t *testing.T) {
	f := newForwarding(t, 2)
	c := f.client()
	c.raw(requests("SET a 1", "SET b 2", "GET a", "SET c 3", "GET b", "ECHO x"))
	p := f.peers[0]
	q := p.want("SET a 1")
	q.answer(t, "+OK\r\n")
	for _, words := range []string{"SET b 2", "GET a", "SET c 3", "GET b"} {
		p.want(words)
	}
	c.want("+OK")
	f.lead(1)
	p.stop()
	c.want("-INDOUBT the connection to the leader of the shard ended before this was answered: it may or may not have been done")
	c.want("-ERR this was not done, and a write behind it may have been: the connection to the leader of the shard ended before that was answered")
	c.want("-INDOUBT the connection to the leader of the shard ended before this was answered: it may or may not have been done")
	f.peers[1].want("GET b").answer(t, "$1\r\n2\r\n") // nothing in doubt follows: it is asked again
	c.want(`"2"`)
	c.want(`"x"`)
	f.peers[1].quiet()
}

func TestWhatIsNotSentIsSentElsewhere(t *testing.T) {
	f := newForwarding(t, 2)
	f.peers[0].stop()
	c := f.client()
	c.raw(requests("SET a 1", "GET a"))
	f.lead(1)
	f.peers[1].want("SET a 1").answer(t, "+OK\r\n")
	f.peers[1].want("GET a").answer(t, "$1\r\n1\r\n")
	c.want("+OK")
	c.want(`"1"`)
}

func TestNodeThatBecomesLeaderCarriesOutItself(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.raw(requests("SET a 1", "ECHO x", "MULTI", "GET a", "EXEC"))
	q := f.peers[0].want("SET a 1")
	f.lead(-1)
	q.answer(t, "-TRYAGAIN later\r\n")
	for _, reply := range []string{"+OK", `"x"`, "+OK", "+QUEUED", `*1["1"]`} {
		c.want(reply)
	}
}

func TestWatchedKeysHaveAConnection(t *testing.T) {
	f := newForwarding(t, 2)
	c, other, p := f.client(), f.client(), f.peers[0]
	c.send("WATCH", "k")
	watch := p.want("WATCH k")
	watch.answer(t, "+OK\r\n")
	c.want("+OK")
	other.send("SET", "k", "1")
	if q := p.want("SET k 1"); q.conn == watch.conn {
		t.Error("another client uses the connection that watches")
	} else {
		q.answer(t, "+OK\r\n")
	}
	other.want("+OK")
	c.raw(requests("MULTI", "GET k", "EXEC"))
	c.want("+OK")
	c.want("+QUEUED")
	if q := p.want("MULTI"); q.conn != watch.conn {
		t.Error("EXEC is on another connection than WATCH")
	}
	p.want("GET k")
	p.want("EXEC").answer(t, "+OK\r\n+QUEUED\r\n*-1\r\n")
	c.want("*-1")

	// UNWATCH ends it; the connection is not one for others
	c.send("WATCH", "k")
	watch = p.want("WATCH k")
	watch.answer(t, "+OK\r\n")
	c.want("+OK")
	c.want("+OK", "UNWATCH")
	c.send("GET", "k")
	if q := p.want("GET k"); q.conn == watch.conn {
		t.Error("the connection still watches")
	} else {
		q.answer(t, "$-1\r\n")
	}
	c.want("$-1")

	// if it breaks, the keys count as changed
	c.send("WATCH", "k")
	watch = p.want("WATCH k")
	watch.answer(t, "+OK\r\n")
	c.want("+OK")
	before := f.node.Forwarding.Connections.Load()
	_ = watch.conn.Close()
	f.lines(before - 1)
	f.lead(1)
	c.raw(requests("MULTI", "SET k 2", "EXEC"))
	c.want("+OK")
	c.want("+QUEUED")
	c.want("*-1")
	f.peers[1].quiet()
}

// TestWaitEndsWithTheLeader: who waits to take something at a leader that dies loses the connection, as with Redis.
func TestWaitEndsWithTheLeader(t *testing.T) {
	f := newForwarding(t, 2)
	for _, words := range []string{"XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "BRPOP l 0"} {
		c := f.client()
		c.send(strings.Fields(words)...)
		_ = f.peers[0].want(words).conn.Close()
		c.want("EOF")
	}
	c := f.client()
	c.send("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">") // does not wait
	_ = f.peers[0].want("XREADGROUP GROUP g c STREAMS s >").conn.Close()
	c.want("-INDOUBT the connection to the leader of the shard ended before this was answered: it may or may not have been done")
	f.lines(0)
}

func TestHangUpEndsTheWaitThere(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.send("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">")
	f.peers[0].want("XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
	f.lines(1)
	_ = c.conn.Close()
	f.lines(0)

	// a client that only ends its sending side gets what it asked for
	c = f.client()
	c.raw(requests("SET k 1", "PING"))
	q := f.peers[0].want("SET k 1")
	if err := c.conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	q.answer(t, "+OK\r\n")
	c.want("+OK")
	c.want("+PONG")
	c.want("EOF")
}

func TestBlockedClientIsUnblockedThere(t *testing.T) {
	f := newForwarding(t, 1)
	c, other, p := f.client(), f.client(), f.peers[0]
	c.send("CLIENT", "ID")
	id := strings.TrimPrefix(c.read(), ":")
	c.raw(requests("SET k 1", "XREAD BLOCK 0 STREAMS s $"))
	p.want("SET k 1").answer(t, "+OK\r\n")
	c.want("+OK")
	read := p.want("XREAD BLOCK 0 STREAMS s $")
	other.send("CLIENT", "UNBLOCK", id, "ERROR")
	p.want("CLIENT UNBLOCK 1 ERROR").answer(t, ":1\r\n")
	other.want(":1")
	read.answer(t, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n")
	c.want("-UNBLOCKED client unblocked via CLIENT UNBLOCK")

	// one that waits for what comes next must not skip what came meanwhile, by waiting elsewhere
	c.send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	p.want("XREAD BLOCK 0 STREAMS s $").answer(t, "-MOVED 1 127.0.0.1:1\r\n")
	c.want("-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)")
	c.send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	read = p.want("XREAD BLOCK 0 STREAMS s $")
	c.silent()
	read.answer(t, "-CLUSTERDOWN The cluster is down\r\n")
	c.want("-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)")

	// the number by which a client is known there is another's elsewhere
	c.send("XREAD", "BLOCK", "0", "STREAMS", "s", "0")
	read = p.want("XREAD BLOCK 0 STREAMS s 0")
	other.send("CLIENT", "UNBLOCK", id)
	p.next().answer(t, "-LOADING streamd is loading the dataset in memory\r\n")
	other.want(":0")
	read.answer(t, "*-1\r\n")
	c.want("*-1")
}

func TestPushesPassBlockedCommands(t *testing.T) {
	f := newForwarding(t, 1)
	c, other := f.client(), f.client()
	c.send("HELLO", "3")
	c.read()
	c.want(`>3["subscribe", "ch", :1]`, "SUBSCRIBE", "ch")
	c.send("XREAD", "BLOCK", "0", "STREAMS", "s", "0")
	q := f.peers[0].want("XREAD BLOCK 0 STREAMS s 0")
	other.want(":1", "PUBLISH", "ch", "hello")
	c.want(`>3["message", "ch", "hello"]`)
	q.answer(t, "_\r\n")
	c.want("_")
}

func TestForwardingHasLimits(t *testing.T) {
	suite.Long(t, "it waits in real time")
	f := newForwarding(t, 1, "cluster-forward-connections", "1", "cluster-forward-buffer", "1mb")
	c, other, p := f.client(), f.client(), f.peers[0]
	c.send("XREAD", "BLOCK", "0", "STREAMS", "s", "0")
	block := p.want("XREAD BLOCK 0 STREAMS s 0")
	other.want("-TRYAGAIN too many connections to other nodes (cluster-forward-connections)", "GET", "k")
	other.send("GET", "k") // waits
	block.answer(t, "*-1\r\n")
	c.want("*-1")
	p.want("GET k").answer(t, "$-1\r\n")
	other.want("$-1")

	big := strings.Repeat("x", 900<<10)
	c.send("SET", "k", big)
	q := p.next()
	other.want("-TRYAGAIN too many commands are under way to other nodes (cluster-forward-buffer)", "SET", "k", big)
	q.answer(t, "+OK\r\n")
	c.want("+OK")
}

func TestForwardingClientOfAnotherNodeIsSentAway(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.want("+OK", "CLIENT", "SETINFO", "LIB-NAME", session.ForwardingLib)
	if got := c.readAfter("GET", "k"); !strings.HasPrefix(got, "-MOVED ") {
		t.Error(got)
	}
	f.peers[0].quiet()
}

func (c *client) readAfter(words ...string) string {
	c.send(words...)
	return c.read()
}

func TestSlowReaderHoldsUpItsOwnConnectionOnly(t *testing.T) {
	f := newForwarding(t, 1)
	c, other, p := f.client(), f.client(), f.peers[0]
	const size = 64 << 20
	c.send("GET", "huge")
	q := p.want("GET huge")
	// Otherwise the kernel could have room for the whole reply.
	if err := q.conn.(*net.TCPConn).SetWriteBuffer(256 << 10); err != nil {
		t.Fatal(err)
	}
	sent := make(chan error, 1)
	go func() {
		_, err := q.conn.Write([]byte("$" + strconv.Itoa(size) + "\r\n" + strings.Repeat("x", size) + "\r\n"))
		sent <- err
	}()
	other.send("GET", "k")
	p.want("GET k").answer(t, "$1\r\nv\r\n")
	other.want(`"v"`)
	other.send("CLIENT", "LIST")
	if list := other.read(); strings.Contains(list, "oll=") && biggest(list, " omem=") > 1<<20 {
		t.Errorf("the node holds what nobody takes: %s", list)
	}
	select {
	case err := <-sent:
		t.Errorf("the node took all of a reply that nobody reads: %v", err)
	default:
	}
	v, err := c.in.Read()
	if err != nil || len(v.Text) != size {
		t.Fatalf("%d bytes, %v", len(v.Text), err)
	}
	if err := <-sent; err != nil {
		t.Error(err)
	}
	c.want("+PONG", "PING")
}

// biggest returns the largest of a field in CLIENT LIST.
func biggest(list, field string) (most int) {
	for rest := list; ; {
		_, after, found := strings.Cut(rest, field)
		if !found {
			return most
		}
		value, _, _ := strings.Cut(after, " ")
		n, _ := strconv.Atoi(value)
		most, rest = max(most, n), after
	}
}

func TestReplyThatBreaksOffEndsTheConnection(t *testing.T) {
	f := newForwarding(t, 1)
	c := f.client()
	c.send("GET", "huge")
	q := f.peers[0].want("GET huge")
	sent := make(chan struct{})
	go func() { // the sockets need not have room for all of it
		defer close(sent)
		q.answer(t, "$1000000\r\n"+strings.Repeat("x", 500000))
		_ = q.conn.Close()
	}()
	if b := make([]byte, 1000); true {
		if _, err := c.conn.Read(b); err != nil {
			t.Fatal(err)
		}
	}
	for b := make([]byte, 1<<20); ; {
		if _, err := c.conn.Read(b); err != nil {
			if err.Error() != "EOF" {
				t.Error(err)
			}
			break
		}
	}
	<-sent

	// one that was not shown yet is a read that can be repeated
	c = f.client()
	c.send("GET", "k")
	q = f.peers[0].want("GET k")
	q.answer(t, "$3\r\nab")
	_ = q.conn.Close()
	f.peers[0].want("GET k").answer(t, "$3\r\nabc\r\n")
	c.want(`"abc"`)
}

func TestKeptConnectionFollowsItsSession(t *testing.T) {
	f := newForwarding(t, 1)
	c, p := f.client(), f.peers[0]
	c.send("WATCH", "k")
	watch := p.want("WATCH k")
	watch.answer(t, "+OK\r\n")
	c.want("+OK")
	c.want("+OK", "SELECT", "3")
	c.send("HELLO", "3")
	c.read()
	p.mu.Lock()
	greets, selects := p.greets, p.selects
	p.mu.Unlock()
	c.send("GET", "k")
	if q := p.want("GET k"); q.conn != watch.conn {
		t.Error("another connection than the one that watches")
	} else {
		q.answer(t, "_\r\n")
	}
	c.want("_")
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.greets != greets+1 || p.selects != selects+1 {
		t.Errorf("%d greetings and %d selections before GET, want one each", p.greets-greets, p.selects-selects)
	}
}

func TestForwardedRepliesMayBeUnwanted(t *testing.T) {
	f := newForwarding(t, 1)
	c, p := f.client(), f.peers[0]
	c.raw(requests("CLIENT REPLY SKIP", "SET a 1", "SET b 2"))
	p.want("SET a 1").answer(t, "-TRYAGAIN later\r\n")
	p.want("SET b 2").answer(t, "-TRYAGAIN later\r\n")
	p.want("SET a 1").answer(t, "+OK\r\n") // offered again it still is not answered
	p.want("SET b 2").answer(t, "$1\r\nb\r\n")
	c.want(`"b"`)
	c.want("+PONG", "PING")
}

func TestForwardingIsToldWhyItIsRefused(t *testing.T) {
	suite.Long(t, "it waits in real time")
	f := newForwarding(t, 0, "masterauth", "secret")
	p := newPeer(t)
	p.deny = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
	f.peers = append(f.peers, p)
	f.lead(0)
	f.client().want("-ERR the leader of the shard takes no commands of this node: WRONGPASS invalid username-password pair or user is disabled.", "GET", "k")
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hello != "HELLO 2 AUTH default secret" {
		t.Errorf("greeted with %q", p.hello)
	}
}
