package integration

import (
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// TestTranscriptForwarded plays every transcript on a follower that forwards: its clients see one server. What is about the node itself
// says so.
func TestTranscriptForwarded(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	c := startTrio(t, binary, "--cluster-forward", "yes")
	playAll(t, stage{pick: c.follower, leader: c.leader, cluster: true, forward: true})
	c.same()
}

// TestForwardedPipeline: a pipeline goes to the leader at once, and its replies keep the order of its commands, wherever these are
// carried out.
func TestForwardedPipeline(t *testing.T) {
	t.Parallel()
	c := startTrio(t, binary, "--cluster-forward", "yes")
	at, leader := c.follower().client(), c.leader().client()
	at.do("SET", "warm", "up")
	before := leader.number("stats", "total_reads_processed")
	var commands [][]string
	for i := range 50 {
		commands = append(commands, []string{"XADD", "s", "*", "n", strconv.Itoa(i)}, []string{"ECHO", strconv.Itoa(i)})
	}
	at.pipeline(commands...)
	last := "0-0"
	for i := range 50 {
		id := string(at.read().Text)
		if compareIDs(id, last) <= 0 {
			t.Fatalf("entry %d has the id %s, after %s", i, id, last)
		}
		if token := string(at.read().Text); token != strconv.Itoa(i) {
			t.Fatalf("token %s, want %d", token, i)
		}
		last = id
	}
	if reads := leader.number("stats", "total_reads_processed") - before; reads > 20 {
		t.Errorf("the leader read %d times for one pipeline", reads)
	}
	if n := at.number("cluster", "cluster_forward_commands"); n < 51 {
		t.Errorf("%d commands were forwarded, says INFO", n)
	}
}

// TestForwardedWaits: what blocks waits at the leader, and only as long as its client is there.
func TestForwardedWaits(t *testing.T) {
	t.Parallel()
	c := startTrio(t, binary, "--cluster-forward", "yes")
	p := c.follower()
	at, other, leader := p.client(), p.client(), c.leader().client()
	at.do("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
	gone := newClient(t, p.dial())
	gone.send("XREADGROUP", "GROUP", "g", "gone", "BLOCK", "0", "STREAMS", "s", ">")
	until(t, "the wait is the leader's", func() bool { return leader.number("clients", "blocked_clients") == 1 })
	if list := string(other.do("CLIENT", "LIST").Text); !strings.Contains(list, "cmd=xreadgroup") || !strings.Contains(list, "flags=b") {
		t.Errorf("a client that waits elsewhere is not shown to be blocked:\n%s", list)
	}
	_ = gone.conn.Close()
	until(t, "the wait ended with its client", func() bool { return leader.number("clients", "blocked_clients") == 0 })

	id := strconv.Itoa(int(mustInt(t, at.do("CLIENT", "ID"))))
	at.send("XREADGROUP", "GROUP", "g", "here", "BLOCK", "0", "STREAMS", "s", ">")
	until(t, "another waits", func() bool { return leader.number("clients", "blocked_clients") == 1 })
	if v := other.do("CLIENT", "UNBLOCK", id); string(v.Text) != "1" {
		t.Errorf("CLIENT UNBLOCK: %s", v)
	}
	if v := at.read(); !v.IsNull() {
		t.Errorf("unblocked with %s", v)
	}
	at.send("XREADGROUP", "GROUP", "g", "here", "BLOCK", "0", "STREAMS", "s", ">")
	entry := string(other.do("XADD", "s", "*", "a", "b").Text)
	if v := at.read(); !strings.Contains(v.String(), entry) {
		t.Errorf("woken with %s, want entry %s", v, entry)
	}
	if v := other.do("XPENDING", "s", "g"); !strings.Contains(v.String(), `"here", "1"`) || strings.Contains(v.String(), "gone") {
		t.Errorf("pending: %s", v)
	}

	at.send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	until(t, "a third waits", func() bool { return leader.number("clients", "blocked_clients") == 1 })
	other.do("CLIENT", "KILL", "ID", id)
	until(t, "the killed client's wait ended", func() bool { return leader.number("clients", "blocked_clients") == 0 })
}

func mustInt(t *testing.T, v resp.Value) int64 {
	t.Helper()
	n, ok := v.Int()
	if !ok {
		t.Fatalf("%s is no number", v)
	}
	return n
}

// TestForwardedWatch: transactions see what changes at the leader.
func TestForwardedWatch(t *testing.T) {
	t.Parallel()
	c := startTrio(t, binary, "--cluster-forward", "yes")
	p, first := c.follower(), c.leader()
	for _, p := range c.nodes {
		p.client().do("CONFIG", "SET", "requirepass", "secret")
	}
	open := func(p *process) *client {
		cl := p.client()
		cl.do("AUTH", "secret")
		return cl
	}
	at, leader := open(p), open(first)
	at.do("SET", "n", "1")
	at.do("WATCH", "n")
	at.pipeline([]string{"MULTI"}, []string{"INCR", "n"}, []string{"GET", "n"}, []string{"EXEC"})
	for _, want := range []string{"+OK", "+QUEUED", "+QUEUED", `*2[:2, "2"]`} {
		if v := at.read(); v.String() != want {
			t.Errorf("got %s, want %s", v, want)
		}
	}
	at.do("WATCH", "n")
	leader.do("SET", "n", "7")
	at.pipeline([]string{"MULTI"}, []string{"INCR", "n"}, []string{"EXEC"})
	at.read()
	at.read()
	if v := at.read(); !v.IsNull() {
		t.Errorf("EXEC after a change: %s", v)
	}
	at.do("SELECT", "3")
	at.do("SET", "n", "in 3")
	at.pipeline([]string{"MULTI"}, []string{"SELECT", "0"}, []string{"GET", "n"}, []string{"EXEC"}, []string{"GET", "n"})
	for _, want := range []string{"+OK", "+QUEUED", "+QUEUED", `*2[+OK, "7"]`, `"7"`} {
		if v := at.read(); v.String() != want {
			t.Errorf("got %s, want %s", v, want)
		}
	}
}

// TestForwardedScriptOutlivesLeader: a client's connection outlives the leader, so its scripts must
// too. ioredis sends the text of a script in a transaction only once on each connection.
func TestForwardedScriptOutlivesLeader(t *testing.T) {
	t.Parallel()
	const script, sha = "return 1", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
	c := startTrio(t, binary, "--cluster-forward", "yes")
	first, p := c.leader(), c.follower()
	at := p.client()
	at.want("+OK", "MULTI")
	at.want("+QUEUED", "EVAL", script, "1", "k")
	at.want("*1[:1]", "EXEC")
	c.leadElsewhere(first)
	p.eventually("+OK", "SET", "k", "v")
	at.want(":1", "EVALSHA", sha, "1", "k")
}
