package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/tests/history"
)

const peerPort = "17000"

// Cluster is a simulated cluster with its clients' history.
type Cluster struct {
	t testing.TB

	shards int
	tiny   bool // all entries move into tiny bundles
	net    *nettest.Network
	nodes  []*node
	rec    *history.Recorder
	conns  atomic.Int64
	log    *slog.Logger
	onStep atomic.Pointer[func(*node, step)] // see process.passes

	repairAfter time.Duration // cluster-repair-after

	mu     sync.Mutex
	deaths []string        // processes that ended themselves
	mortal map[string]bool // nodes that may, because their disk fails
}

// New starts a cluster of size nodes and so many shards, which is whole when it returns.
func New(t testing.TB, seed uint64, size, shards int) *Cluster {
	t.Helper()
	return newCluster(t, seed, size, shards, false)
}

func newCluster(t testing.TB, seed uint64, size, shards int, tiny bool) *Cluster {
	t.Helper()
	c := planCluster(t, seed, size, shards, tiny)
	c.begin()
	return c
}

func planCluster(t testing.TB, seed uint64, size, shards int, tiny bool) *Cluster {
	c := &Cluster{t: t, tiny: tiny, shards: shards, net: nettest.New(seed), mortal: map[string]bool{}, log: slog.New(slog.DiscardHandler)}
	c.rec = history.NewRecorder(func() int64 { return time.Now().UnixNano() })
	for i := range size {
		name := fmt.Sprintf("n%d", i)
		c.nodes = append(c.nodes, &node{c: c, name: name, host: c.net.Host(name), fs: crashfs.New(), first: i == 0})
	}
	return c
}

func (c *Cluster) begin() {
	c.t.Helper()
	for _, n := range c.nodes {
		if err := n.start(); err != nil {
			c.t.Fatal(err)
		}
	}
	c.waitVoters(min(len(c.nodes), 3) * c.shards)
}

// waitVoters waits until each node knows of that many votes in the shards' groups.
func (c *Cluster) waitVoters(want int) {
	c.t.Helper()
	for range 2400 {
		short := false
		for _, n := range c.nodes {
			p := n.life()
			short = short || p == nil || p.voters() < want
		}
		if !short {
			return
		}
		<-time.After(50 * time.Millisecond)
	}
	c.t.Fatalf("not %d votes after two minutes", want)
}

// voters is how many votes there are in the shards' groups, as far as the node knows.
func (p *process) voters() (n int) {
	for _, sh := range p.member.View().Shards {
		for _, r := range sh.Replicas {
			if r.Votes && r.Placed {
				n++
			}
		}
	}
	return n
}

// Close ends all nodes.
func (c *Cluster) Close() {
	for _, n := range c.nodes {
		n.stop()
	}
}

func (c *Cluster) nextConn() int64 { return c.conns.Add(1) }

func (c *Cluster) logger(name string) *slog.Logger { return c.log.With("node", name) }

// fatal notes that a process ended itself; from then on nothing of it is heard.
func (c *Cluster) fatal(p *process, err error) {
	c.mu.Lock()
	c.deaths = append(c.deaths, fmt.Sprintf("%s, life %d: %v", p.n.name, p.life, err))
	mortal := c.mortal[p.n.name]
	c.mu.Unlock()
	if !mortal {
		c.t.Errorf("%s, life %d, ended itself: %v", p.n.name, p.life, err)
	}
	p.dead.Store(true)
	p.n.host.Kill()
}

// Leader waits for a node whose shard carries commands out.
func (c *Cluster) Leader() *node {
	c.t.Helper()
	for range 1200 {
		for _, n := range c.nodes {
			if p := n.life(); p != nil && p.group.Ready() == nil {
				return n
			}
		}
		<-time.After(50 * time.Millisecond)
	}
	c.t.Fatal("no leader for a minute")
	return nil
}

// client is a client of the cluster that follows redirections with its next command; it never sends one twice.
type client struct {
	c        *Cluster
	readonly bool
	at       int
	conn     *executor.Client // to the node at; nil: none
	id       int64            // of conn
	timeout  time.Duration
}

// Client returns a client that writes; Reader one that reads from the node with a number.
func (c *Cluster) Client() history.Client { return &client{c: c, timeout: 10 * time.Second} }

func (c *Cluster) Reader(at int) history.Client {
	return &client{c: c, at: at, readonly: true, timeout: 10 * time.Second}
}

// Where implements history.Located.
func (k *client) Where() (string, int64) {
	if k.conn == nil {
		return k.c.nodes[k.at].name, 0
	}
	return k.c.nodes[k.at].name, k.id
}

// Do implements history.Client.
func (k *client) Do(ctx context.Context, args ...string) (resp.Value, history.Class, error) {
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	v, err := k.do(ctx, args)
	class := history.Classify(v, err)
	for hops := 0; hops < k.c.shards && k.c.shards > 1 && class == history.Refused && bytes.HasPrefix(v.Text, []byte("MOVED ")); hops++ {
		k.redirected(string(v.Text)) // with several shards it goes to and fro; nothing was done
		v, err = k.do(ctx, args)
		class = history.Classify(v, err)
	}
	switch {
	case err != nil:
		k.hangUp()
		k.away(k.at + 1)
		<-time.After(20 * time.Millisecond)
	case class == history.Refused:
		k.redirected(string(v.Text))
	}
	return v, class, err
}

func (k *client) do(ctx context.Context, args []string) (resp.Value, error) {
	if k.conn == nil {
		conn, err := k.c.nodes[k.at].client()
		if err != nil {
			return resp.Value{}, err
		}
		k.conn, k.id = conn, k.c.nextConn()
		if k.readonly {
			if v, err := conn.Do(ctx, "READONLY"); err != nil || v.Err() != nil {
				return v, fmt.Errorf("%w: READONLY: %v, %v", history.ErrNotSent, err, v.Err())
			}
		}
	}
	v, err := k.conn.Do(ctx, args...)
	if errors.Is(err, executor.ErrNotDone) {
		err = fmt.Errorf("%w: %w", history.ErrNotSent, err)
	}
	return v, err
}

func (k *client) hangUp() {
	if k.conn != nil {
		k.conn.Close()
		k.conn = nil
	}
}

// away makes the next command go to another node.
func (k *client) away(to int) {
	if k.readonly {
		return
	}
	k.hangUp()
	k.at = to % len(k.c.nodes)
}

func (k *client) redirected(text string) {
	word, rest, _ := strings.Cut(text, " ")
	switch word {
	case "MOVED":
		_, addr, _ := strings.Cut(rest, " ")
		host, _, _ := strings.Cut(addr, ":")
		if i := slices.IndexFunc(k.c.nodes, func(n *node) bool { return n.name == host }); i >= 0 && i != k.at {
			k.away(i)
		}
	case "CLUSTERDOWN", "TRYAGAIN":
		<-time.After(50 * time.Millisecond)
		k.away(k.at + 1)
	}
}
