package loop_test

import (
	"bytes"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
)

// peer is another node's client port, as a test wants it to be. What a line asks for itself is answered; the commands of clients come out
// of a channel, and the test answers them or does not.
type peer struct {
	t     *testing.T
	l     net.Listener
	asked chan request

	deny string // the answer to a greeting, "" it is welcome

	mu      sync.Mutex
	conns   []net.Conn
	hello   string // the last greeting
	greets  int
	selects int
	ids     int
}

// request is a command that came to a peer, and where.
type request struct {
	words string
	conn  net.Conn
}

// answer sends raw replies.
func (q request) answer(t *testing.T, text string) {
	t.Helper()
	if _, err := q.conn.Write([]byte(text)); err != nil {
		t.Errorf("answer %s: %v", q.words, err)
	}
}

func newPeer(t *testing.T) *peer {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &peer{t: t, l: l, asked: make(chan request, 10000)}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			p.mu.Lock()
			p.conns = append(p.conns, c)
			p.mu.Unlock()
			running.Go(func() { p.serve(c) })
		}
	})
	t.Cleanup(func() {
		p.stop()
		running.Wait()
	})
	return p
}

// stop ends the peer and its connections.
func (p *peer) stop() {
	_ = p.l.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		_ = c.Close()
	}
}

func (p *peer) serve(c net.Conn) {
	defer c.Close()
	var in []byte
	var parser resp.Parser
	limits := &resp.Limits{MaxBulk: 1 << 26, MaxArgs: 1 << 16}
	buf := make([]byte, 64<<10)
	for {
		n, err := c.Read(buf)
		if err != nil {
			return
		}
		in = append(in, buf[:n]...)
		for {
			args, used, err := parser.Parse(in, limits)
			if err != nil || used == 0 {
				break
			}
			words := string(bytes.Join(args, []byte(" ")))
			in = in[used:]
			switch {
			case strings.HasPrefix(words, "HELLO "):
				p.mu.Lock()
				p.greets++
				p.hello = words
				p.mu.Unlock()
				if p.deny != "" {
					_, _ = c.Write([]byte(p.deny))
					return
				}
				_, _ = c.Write([]byte("*2\r\n+server\r\n+redis\r\n"))
			case strings.HasPrefix(words, "CLIENT SETINFO"), strings.HasPrefix(words, "SELECT "):
				p.mu.Lock()
				if words[0] == 'S' {
					p.selects++
				}
				p.mu.Unlock()
				_, _ = c.Write([]byte("+OK\r\n"))
			case words == "CLIENT ID":
				p.mu.Lock()
				p.ids++
				id := p.ids
				p.mu.Unlock()
				_, _ = c.Write([]byte(":" + strconv.Itoa(id) + "\r\n"))
			default:
				p.asked <- request{words, c}
			}
		}
	}
}

// next waits for a command.
func (p *peer) next() request {
	p.t.Helper()
	select {
	case q := <-p.asked:
		return q
	case <-time.After(patience):
		p.t.Fatal("no command comes")
		return request{}
	}
}

// want is next for a command that is known.
func (p *peer) want(words string) request {
	p.t.Helper()
	q := p.next()
	if q.words != words {
		p.t.Fatalf("%q comes, want %q", q.words, words)
	}
	return q
}

// quiet fails if a command comes within a moment.
func (p *peer) quiet() {
	p.t.Helper()
	select {
	case q := <-p.asked:
		p.t.Errorf("%s comes, want nothing", q.words)
	case <-time.After(50 * time.Millisecond):
	}
}

// forwarding is a node that forwards, with peers that may lead.
type forwarding struct {
	*rig
	peers []*peer
}

func newForwarding(t *testing.T, peers int, pairs ...string) *forwarding {
	f := &forwarding{}
	for range peers {
		f.peers = append(f.peers, newPeer(t))
	}
	f.rig = newRig(t, 1, append([]string{"cluster-forward", "yes"}, pairs...)...)
	f.locked(f.node.Machine.IndexSlots)
	f.lead(min(peers, 1) - 1)
	return f
}

// lead makes a peer the leader of all slots; -1: this node. The silent peers are disconnected.
func (f *forwarding) lead(leader int, silent ...int) {
	f.t.Helper()
	top := session.Topology{Healthy: true, Nodes: []session.ClusterNode{{ID: session.ClusterID("self"), IP: "127.0.0.1", Port: 1, Contact: facts.Contact{Connected: true}}}}
	for i, p := range f.peers {
		_, port, _ := net.SplitHostPort(p.l.Addr().String())
		n, _ := strconv.Atoi(port)
		top.Nodes = append(top.Nodes, session.ClusterNode{ID: session.ClusterID(strconv.Itoa(i)), IP: "127.0.0.1", Port: n, Contact: facts.Contact{Connected: true}})
	}
	for _, i := range silent {
		top.Nodes[i+1].Connected = false
	}
	shard := session.ClusterShard{ID: session.ClusterID("shard"), Leader: leader + 1, Slots: []facts.SlotRange{{From: 0, To: 16383}}}
	for i := range top.Nodes {
		shard.Replicas = append(shard.Replicas, session.Replica{Node: i})
	}
	top.Shards = []session.ClusterShard{shard}
	done, err := session.NewTopology(top)
	if err != nil {
		f.t.Fatal(err)
	}
	f.locked(func() { f.ex.SetTopology(done) })
}

// moved is what a peer that does not lead answers: another one does.
func (f *forwarding) moved(to int) string {
	return "-MOVED 1 " + f.peers[to].l.Addr().String() + "\r\n"
}

// lines waits until there are so many connections to other nodes.
func (f *forwarding) lines(want int64) {
	f.t.Helper()
	for deadline := time.Now().Add(patience); f.node.Forwarding.Connections.Load() != want; <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatalf("%d connections to other nodes, want %d", f.node.Forwarding.Connections.Load(), want)
		}
	}
}

func (c *client) raw(text string) {
	c.t.Helper()
	if _, err := c.conn.Write([]byte(text)); err != nil {
		c.t.Errorf("send: %v", err)
	}
}

func requests(commands ...string) string {
	var b []byte
	for _, command := range commands {
		b = resp.AppendRequest(b, strings.Fields(command)...)
	}
	return string(b)
}
