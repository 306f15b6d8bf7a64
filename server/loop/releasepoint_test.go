package loop

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/executortest"
)

// fatedGroup is an journal.Group whose frames have the fate that a test says, once it is known.
type fatedGroup struct {
	journal.Group
	written uint64
	known   bool
	fate    error
}

func (g *fatedGroup) Append([]byte) (uint64, error) { g.written++; return g.written, nil }
func (g *fatedGroup) Confirm() uint64               { g.written++; return g.written }
func (g *fatedGroup) Written() uint64               { return g.written }
func (g *fatedGroup) Settled(index uint64) (bool, error) {
	return index == 0 || g.known, g.fateOf(index)
}
func (g *fatedGroup) Ready() error { return nil }
func (g *fatedGroup) Clean() bool  { return true }
func (g *fatedGroup) Err() error   { return nil }
func (g *fatedGroup) fateOf(index uint64) error {
	if index == 0 || !g.known {
		return nil
	}
	return g.fate
}

// partedConn is a connection without a socket to a node that leads two shards: b is in the first, foo in the second.
func partedConn(t *testing.T) (*conn, []*fatedGroup) { return connOf(t, 2) }

// stillPoller is that of a loop whose rounds a test begins.
type stillPoller struct{ poller }

func (stillPoller) change(int, uint32)             {}
func (stillPoller) wake()                          {}
func (stillPoller) alarm(time.Time, time.Duration) {}

func connOf(t *testing.T, shards int) (*conn, []*fatedGroup) {
	t.Helper()
	st := settings.New()
	m := machine.New(1)
	node := session.NewNode(m, st)
	ex := executortest.New(executor.Options{Node: node, Replicated: true})
	ex.Split(shards)
	var groups []*fatedGroup
	var joined []journal.Group
	top := &session.Topology{Healthy: true, Nodes: []session.ClusterNode{{ID: "a"}}}
	for range shards {
		groups = append(groups, &fatedGroup{})
		joined = append(joined, groups[len(groups)-1])
	}
	ex.Join(joined...)
	for at := range shards {
		ex.Replica(at).Lead(true)
		share := facts.SlotRange{From: at * machine.Slots / shards, To: (at+1)*machine.Slots/shards - 1}
		top.Shards = append(top.Shards, session.ClusterShard{Slots: []facts.SlotRange{share}, Replicas: []session.Replica{{}}})
	}
	top, err := session.NewTopology(*top)
	if err != nil {
		t.Fatal(err)
	}
	l := &Loop{executor: ex, node: node, settings: st, poller: stillPoller{}}
	l.lock()
	defer l.unlock()
	ex.BeginBatch()
	ex.SetTopology(top)
	c := &conn{l: l}
	c.s = &session.Session{Conn: c, Local: true}
	node.Join(c.s)
	return c, groups
}

// round carries out commands, parted by "; ", as one round of the loop.
func (c *conn) round(commands string) {
	l := c.l
	l.lock()
	defer l.unlock()
	l.executor.BeginBatch()
	for _, text := range strings.Split(commands, "; ") {
		l.executor.Execute(c.s, bytes.Fields([]byte(text)))
	}
	l.executor.EndBatch()
	index, _ := l.executor.EndRound(&l.failures)
	c.take(index)
}

// left is what may leave by now.
func (c *conn) left() string {
	c.release(c.l.executor.Settled)
	return strings.ReplaceAll(string(c.out[:c.free]), "\r\n", " ")
}

// TestEachShardAnswersForItself: of one round on one connection, what a shard refused becomes errors, and what another one did is told.
func TestEachShardAnswersForItself(t *testing.T) {
	const refused = "-TRYAGAIN the leader of the shard changed before this was done; nothing was changed "
	const doubt = "-INDOUBT the leader of the shard changed before this was known to be replicated: it may or may not survive "
	c, groups := partedConn(t)
	c.round("SET b 1; SET foo 1; PING; INCR b; INCR foo; GET foo; DBSIZE; PING")
	if got := c.left(); got != "" {
		t.Fatalf("left at once: %s", got)
	}
	groups[0].known = true
	if got, want := c.left(), "+OK "; got != want {
		t.Fatalf("left with the first shard's fate: %s, want %s", got, want)
	}
	groups[1].known, groups[1].fate = true, journal.ErrRefused
	if got, want := c.left(), "+OK "+refused+"+PONG :2 "+refused+refused+refused+"+PONG "; got != want {
		t.Fatalf("left %s, want %s", got, want)
	}

	c, groups = partedConn(t)
	c.round("SET b 1; FLUSHALL; SET b 2")
	groups[0].known, groups[1].known = true, true
	groups[1].fate = journal.ErrRefused
	if got, want := c.left(), "+OK "+doubt+"+OK "; got != want {
		t.Errorf("a flush that one of two shards refused: left %s, want %s", got, want)
	}
	c, groups = partedConn(t)
	c.round("SET foo 1; FLUSHALL; PING")
	groups[0].known, groups[1].known = true, true
	groups[0].fate, groups[1].fate = journal.ErrRefused, journal.ErrRefused
	if got, want := c.left(), refused+refused+"+PONG "; got != want {
		t.Errorf("a flush that all refused: left %s, want %s", got, want)
	}
}

// TestWhatOtherRoundsLeft: what another loop's round left in a session waits for what that round did.
func TestWhatOtherRoundsLeft(t *testing.T) {
	for shards := range 2 {
		whatOtherRoundsLeft(t, shards+1)
	}
}

func whatOtherRoundsLeft(t *testing.T, shards int) {
	c, groups := connOf(t, shards)
	l := c.l
	l.lock()
	l.executor.BeginBatch()
	l.executor.Execute(c.s, [][]byte{[]byte("SET"), []byte("foo"), []byte("1")})
	c.l = &Loop{executor: l.executor, node: l.node, settings: l.settings, poller: stillPoller{}}
	c.Flush()
	other := 0
	l.executor.EndRound(&other)
	index, _ := l.executor.EndRound(&other)
	c.take(index)
	l.unlock()
	if got := c.left(); got != "" {
		t.Errorf("left before it was certain: %s", got)
	}
	groups[shards-1].known = true
	if got := c.left(); got != "+OK " {
		t.Errorf("left %q", got)
	}
}

// rest is the rest of a reply.
type rest struct{}

func (rest) Append(*resp.Writer, int) bool { return false }

// TestPushesBehindALongReply: what is pushed behind a reply that goes on, and tells of another shard, waits for that shard alone.
func TestPushesBehindALongReply(t *testing.T) {
	c, groups := partedConn(t)
	l := c.l
	l.lock()
	l.executor.BeginBatch()
	l.executor.Execute(c.s, [][]byte{[]byte("SET"), []byte("b"), []byte("1")})
	l.executor.Execute(c.s, [][]byte{[]byte("SET"), []byte("foo"), []byte("1")})
	w := &c.s.W
	w.Array(1)
	w.PutOff(rest{})
	w.Raw([]byte("+end\r\n"))
	c.s.Note(1, 1, false)
	w.Raw([]byte("+pushed\r\n"))
	c.s.Note(2, 0, false)
	index, _ := l.executor.EndRound(&l.failures)
	c.take(index)
	l.unlock()
	if got, want := string(c.out), "+OK\r\n+OK\r\n*1\r\n"; got != want || len(c.later) != 1 || string(c.later[0].text) != "+end\r\n" {
		t.Errorf("out %q, later %v", got, c.later)
	}
	if len(c.queue) != 1 || string(c.queue[0].out) != "+pushed\r\n" || c.waiting() != len("+OK\r\n+OK\r\n*1\r\n+end\r\n+pushed\r\n") {
		t.Errorf("%d bytes wait, behind the reply %v", c.waiting(), c.queue)
	}
	groups[0].known = true
	if got := c.left(); got != "+OK " {
		t.Errorf("left %q", got)
	}
	groups[1].known = true
	if got := c.left(); got != "+OK +OK *1 " {
		t.Errorf("left %q", got)
	}
	c.next()
	if got := c.left(); got != "+pushed " || c.waiting() != len("+pushed\r\n") {
		t.Errorf("left %q of %d bytes", got, c.waiting())
	}
}
