package clusters

import (
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// TestForwardedPipeline: a pipeline goes to the leader at once, and its replies keep the order of its commands, wherever these are
// carried out.
func TestForwardedPipeline(t *testing.T) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary, "--cluster-forward", "yes")
	at, leader := c.Follower().Client(), c.Leader().Client()
	at.Do("SET", "warm", "up")
	before := leader.Number("stats", "total_reads_processed")
	var commands [][]string
	for i := range 50 {
		commands = append(commands, []string{"XADD", "s", "*", "n", strconv.Itoa(i)}, []string{"ECHO", strconv.Itoa(i)})
	}
	at.Pipeline(commands...)
	last := "0-0"
	for i := range 50 {
		id := string(at.Read().Text)
		if compareIDs(id, last) <= 0 {
			t.Fatalf("entry %d has the id %s, after %s", i, id, last)
		}
		if token := string(at.Read().Text); token != strconv.Itoa(i) {
			t.Fatalf("token %s, want %d", token, i)
		}
		last = id
	}
	if reads := leader.Number("stats", "total_reads_processed") - before; reads > 20 {
		t.Errorf("the leader read %d times for one pipeline", reads)
	}
	if n := at.Number("cluster", "cluster_forward_commands"); n < 51 {
		t.Errorf("%d commands were forwarded, says INFO", n)
	}
}

// TestForwardedWaits: what blocks waits at the leader, and only as long as its client is there.
func TestForwardedWaits(t *testing.T) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary, "--cluster-forward", "yes")
	p := c.Follower()
	at, other, leader := p.Client(), p.Client(), c.Leader().Client()
	at.Do("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
	gone := kit.NewClient(t, p.Dial())
	gone.Send("XREADGROUP", "GROUP", "g", "gone", "BLOCK", "0", "STREAMS", "s", ">")
	kit.Until(t, "the wait is the leader's", func() bool { return leader.Number("clients", "blocked_clients") == 1 })
	if list := string(other.Do("CLIENT", "LIST").Text); !strings.Contains(list, "cmd=xreadgroup") || !strings.Contains(list, "flags=b") {
		t.Errorf("a client that waits elsewhere is not shown to be blocked:\n%s", list)
	}
	_ = gone.Conn.Close()
	kit.Until(t, "the wait ended with its client", func() bool { return leader.Number("clients", "blocked_clients") == 0 })

	id := strconv.Itoa(int(kit.MustInt(t, at.Do("CLIENT", "ID"))))
	at.Send("XREADGROUP", "GROUP", "g", "here", "BLOCK", "0", "STREAMS", "s", ">")
	kit.Until(t, "another waits", func() bool { return leader.Number("clients", "blocked_clients") == 1 })
	if v := other.Do("CLIENT", "UNBLOCK", id); string(v.Text) != "1" {
		t.Errorf("CLIENT UNBLOCK: %s", v)
	}
	if v := at.Read(); !v.IsNull() {
		t.Errorf("unblocked with %s", v)
	}
	at.Send("XREADGROUP", "GROUP", "g", "here", "BLOCK", "0", "STREAMS", "s", ">")
	entry := string(other.Do("XADD", "s", "*", "a", "b").Text)
	if v := at.Read(); !strings.Contains(v.String(), entry) {
		t.Errorf("woken with %s, want entry %s", v, entry)
	}
	if v := other.Do("XPENDING", "s", "g"); !strings.Contains(v.String(), `"here", "1"`) || strings.Contains(v.String(), "gone") {
		t.Errorf("pending: %s", v)
	}

	at.Send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	kit.Until(t, "a third waits", func() bool { return leader.Number("clients", "blocked_clients") == 1 })
	other.Do("CLIENT", "KILL", "ID", id)
	kit.Until(t, "the killed client's wait ended", func() bool { return leader.Number("clients", "blocked_clients") == 0 })
}

// TestForwardedWatch: transactions see what changes at the leader.
func TestForwardedWatch(t *testing.T) {
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary, "--cluster-forward", "yes")
	p, first := c.Follower(), c.Leader()
	for _, p := range c.Nodes {
		p.Client().Do("CONFIG", "SET", "requirepass", "secret")
	}
	open := func(p *kit.Process) *kit.Client {
		cl := p.Client()
		cl.Do("AUTH", "secret")
		return cl
	}
	at, leader := open(p), open(first)
	at.Do("SET", "n", "1")
	at.Do("WATCH", "n")
	at.Pipeline([]string{"MULTI"}, []string{"INCR", "n"}, []string{"GET", "n"}, []string{"EXEC"})
	for _, want := range []string{"+OK", "+QUEUED", "+QUEUED", `*2[:2, "2"]`} {
		if v := at.Read(); v.String() != want {
			t.Errorf("got %s, want %s", v, want)
		}
	}
	at.Do("WATCH", "n")
	leader.Do("SET", "n", "7")
	at.Pipeline([]string{"MULTI"}, []string{"INCR", "n"}, []string{"EXEC"})
	at.Read()
	at.Read()
	if v := at.Read(); !v.IsNull() {
		t.Errorf("EXEC after a change: %s", v)
	}
	at.Do("SELECT", "3")
	at.Do("SET", "n", "in 3")
	at.Pipeline([]string{"MULTI"}, []string{"SELECT", "0"}, []string{"GET", "n"}, []string{"EXEC"}, []string{"GET", "n"})
	for _, want := range []string{"+OK", "+QUEUED", "+QUEUED", `*2[+OK, "7"]`, `"7"`} {
		if v := at.Read(); v.String() != want {
			t.Errorf("got %s, want %s", v, want)
		}
	}
}

// TestForwardedScriptOutlivesLeader: a client's connection outlives the leader, so its scripts must
// too. ioredis sends the text of a script in a transaction only once on each connection.
func TestForwardedScriptOutlivesLeader(t *testing.T) {
	t.Parallel()
	const script, sha = "return 1", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
	c := kit.StartTrio(t, kit.Binary, "--cluster-forward", "yes")
	first, p := c.Leader(), c.Follower()
	at := p.Client()
	at.Want("+OK", "MULTI")
	at.Want("+QUEUED", "EVAL", script, "1", "k")
	at.Want("*1[:1]", "EXEC")
	c.LeadElsewhere(first)
	p.Eventually("+OK", "SET", "k", "v")
	at.Want(":1", "EVALSHA", sha, "1", "k")
}
