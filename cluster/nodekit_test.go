package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/grouptest"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/internal/journal"
)

// nodeKit is a cluster in memory: nodes with toys as shards, disks that can crash, and a network.
type nodeKit struct {
	t     *testing.T
	net   *nettest.Network
	peers map[string]string

	mu    sync.Mutex
	nodes map[string]*kitNode
	loads []*load
}

type kitNode struct {
	kit  *nodeKit
	name string
	port string
	fs   *crashfs.FS
	toy  *grouptest.Host
	node *cluster.Node
	// opened is called with the node before it starts, if there is one.
	opened func(*cluster.Node)

	mu    sync.Mutex
	fatal error
	fresh time.Time
	dead  *atomic.Bool // of this life: nothing it does gets out
}

func newNodeKit(t *testing.T) *nodeKit {
	return &nodeKit{t: t, net: nettest.New(1), nodes: map[string]*kitNode{}}
}

// get returns a node, with an empty disk when it is asked for first.
func (k *nodeKit) get(name string) *kitNode {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.nodes[name]
	if n == nil {
		n = &kitNode{kit: k, name: name, port: "7000", fs: crashfs.New()}
		k.nodes[name] = n
	}
	return n
}

func (n *kitNode) address() string { return n.name + ":" + n.port }

// open starts a node and returns once it belongs to a cluster.
func (n *kitNode) open(ctx context.Context, change func(*cluster.NodeOptions)) error {
	l, err := n.kit.net.Host(n.name).Listen(n.port)
	if err != nil {
		return err
	}
	h := grouptest.NewHost()
	n.mu.Lock()
	dead := &atomic.Bool{}
	n.toy, n.fatal, n.dead = h, nil, dead
	n.mu.Unlock()
	o := cluster.NodeOptions{
		Dir: "/data", FS: n.fs, SegmentBytes: 256 << 10, Name: n.name, Listener: l, Dial: n.dial(dead), Advertise: n.address(),
		Client: cluster.ClientAddress{IP: "10.0.0.1", Port: 7001}, Insecure: true, Timing: group.DefaultTiming(),
		Hosts: func(int) []journal.Host { return []journal.Host{h} }, Settled: h.Wake,
		Fresh: func(_ int, at time.Time) {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.fresh = at
		},
		Fatal: func(err error) {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.fatal = err
		},
	}
	if os.Getenv("CLUSTER_TEST_LOG") != "" {
		o.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("on", n.name)
	}
	if change != nil {
		change(&o)
	}
	give := o.Hosts
	var hosts []journal.Host
	o.Hosts = func(shards int) []journal.Host {
		hosts = give(shards)
		return hosts
	}
	node, err := cluster.OpenNode(ctx, o)
	if err == nil {
		for at, h := range hosts {
			h.(*grouptest.Host).Group = node.Group(uint16(1 + at))
		}
		if n.opened != nil {
			n.opened(node)
		}
		node.Start()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.node = node
	return err
}

func bootstrap(o *cluster.NodeOptions) { o.Bootstrap = true }

func joining(at ...string) func(*cluster.NodeOptions) {
	return func(o *cluster.NodeOptions) { o.Join = at }
}

func (k *nodeKit) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

// start makes a cluster of these nodes, the first of which begins it, and waits until all of them vote.
func (k *nodeKit) start(names ...string) {
	k.t.Helper()
	for i, name := range names {
		how := bootstrap
		if i > 0 {
			how = joining(k.get(names[0]).address())
		}
		k.must(k.get(name).open(context.Background(), how))
	}
	k.voters(names...)
}

// live are the nodes that run.
func (k *nodeKit) live() []*kitNode {
	k.mu.Lock()
	defer k.mu.Unlock()
	var list []*kitNode
	for _, n := range k.nodes {
		if n.alive() {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, func(a, b *kitNode) int { return strings.Compare(a.name, b.name) })
	return list
}

func (n *kitNode) alive() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.node != nil && n.fatal == nil && !n.dead.Load()
}

// running returns the node for a goroutine beside those that may crash it, nil if it is not there.
func (n *kitNode) running() *cluster.Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.node
}

func (n *kitNode) failure() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.fatal
}

// id is what the node is called in the cluster.
func (n *kitNode) id() string { return n.node.ID() }

// wait polls for up to a minute of the test's time.
func (k *nodeKit) wait(what string, is func() bool) {
	k.t.Helper()
	for range 6000 {
		if is() {
			return
		}
		<-time.After(10 * time.Millisecond)
	}
	k.t.Fatalf("waited in vain for %s\n%s", what, k.picture())
}

func (k *nodeKit) picture() string {
	var b strings.Builder
	for _, n := range k.live() {
		v := n.node.View()
		fmt.Fprintf(&b, "%s (%s): healthy %v epoch %d\n", n.name, n.id(), v.Healthy, v.Epoch)
		for _, m := range v.Nodes {
			fmt.Fprintf(&b, "  node %s %s %s %s health %d\n", m.ID, m.Name, m.Peer, m.State, m.Health)
		}
		for _, sh := range append([]cluster.ShardView{v.Meta}, v.Shards...) {
			fmt.Fprintf(&b, "  group %d leader %q term %d: %+v\n", sh.Group, sh.Leader, sh.Term, sh.Replicas)
		}
		fmt.Fprintf(&b, "  shard here: %+v\n", n.node.Shard().Status())
	}
	return b.String()
}

// voters waits until exactly these nodes vote in both groups, and everybody knows a leader.
func (k *nodeKit) voters(names ...string) {
	k.t.Helper()
	k.wait("the voters "+strings.Join(names, ", "), func() bool {
		var want []string
		for _, name := range names {
			want = append(want, k.get(name).id())
		}
		slices.Sort(want)
		for _, n := range k.live() {
			v := n.node.View()
			if !v.Healthy || len(v.Shards) != 1 {
				return false
			}
			for _, sh := range []cluster.ShardView{v.Meta, v.Shards[0]} {
				var got []string
				for _, r := range sh.Replicas {
					if r.Votes {
						got = append(got, r.Node)
					}
				}
				slices.Sort(got)
				if sh.Leader == "" || !slices.Equal(got, want) {
					return false
				}
			}
		}
		return true
	})
}

// leader waits for the node that leads the shard.
func (k *nodeKit) leader() *kitNode {
	k.t.Helper()
	var found *kitNode
	k.wait("a leader of the shard", func() bool {
		for _, n := range k.live() {
			leads := n.toy.Leads()
			if leads {
				found = n
				return true
			}
		}
		return false
	})
	return found
}

// followers are the nodes that run and do not lead.
func (k *nodeKit) followers(lead *kitNode) (list []*kitNode) {
	for _, n := range k.live() {
		if n != lead {
			list = append(list, n)
		}
	}
	return list
}

// same waits until all that run and have the shard have the same state, and returns it.
func (k *nodeKit) same() []string {
	k.t.Helper()
	var words []string
	k.wait("equal states", func() bool {
		var states [][]string
		for _, n := range k.live() {
			sh := n.node.View().Shard(1)
			if sh == nil || sh.Leader == "" {
				return false
			}
			if slices.ContainsFunc(sh.Replicas, func(r cluster.ReplicaView) bool { return r.Node == n.id() }) {
				states = append(states, n.toy.Words())
			}
		}
		for _, s := range states {
			if !slices.Equal(s, states[0]) {
				return false
			}
		}
		if len(states) > 0 {
			words = states[0]
		}
		return len(states) > 0
	})
	return words
}

// dial is how one life of the node connects to others.
func (n *kitNode) dial(dead *atomic.Bool) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		c, err := n.kit.net.Host(n.name).Dial(ctx, address)
		if err == nil && dead.Load() {
			_ = c.Close()
			return nil, errors.New("this process has died")
		}
		return c, err
	}
}

// crash ends a node as a power cut does: what was not synced is gone.
func (n *kitNode) crash() {
	n.mu.Lock()
	node := n.node
	n.node = nil
	n.dead.Store(true)
	n.mu.Unlock()
	n.kit.net.Host(n.name).Kill()
	n.fs, _ = n.fs.Branch(nil), node.Close()
}

// die ends the process of a node without a word. What is left of it is to be buried by crash.
func (n *kitNode) die() {
	n.mu.Lock()
	n.dead.Store(true)
	n.mu.Unlock()
	n.kit.net.Host(n.name).Kill()
}

// stop ends a node as its operator does.
func (n *kitNode) stop() {
	n.mu.Lock()
	node := n.node
	n.node = nil
	n.mu.Unlock()
	if err := node.Close(); err != nil {
		n.kit.t.Errorf("close %s: %v", n.name, err)
	}
}

// wipe gives the node an empty disk.
func (n *kitNode) wipe() { n.fs = crashfs.New() }

func (k *nodeKit) close() {
	for _, l := range k.loads {
		l.halt()
	}
	for _, n := range k.live() {
		_ = n.node.Close()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, n := range k.nodes {
		if n.node != nil {
			_ = n.node.Close()
		}
	}
}

// load writes from several clients to whoever leads, until it is stopped; it knows what became of every word.
type load struct {
	kit  *nodeKit
	stop chan struct{}
	once sync.Once
	wait sync.WaitGroup

	mu      sync.Mutex
	done    []string
	refused []string
	doubt   []string
}

func (k *nodeKit) load(clients int) *load {
	l := &load{kit: k, stop: make(chan struct{})}
	k.loads = append(k.loads, l)
	for c := range clients {
		l.wait.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-l.stop:
					return
				case <-time.After(5 * time.Millisecond):
				}
				l.write(fmt.Sprintf("c%d-%d", c, i))
			}
		})
	}
	return l
}

func (l *load) write(word string) {
	for _, n := range l.kit.live() {
		n.mu.Lock()
		h := n.toy
		n.mu.Unlock()
		err := h.Write(word)
		if errors.Is(err, grouptest.ErrNotLeader) {
			continue
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		switch {
		case err == nil:
			l.done = append(l.done, word)
		case errors.Is(err, journal.ErrRefused):
			l.refused = append(l.refused, word)
		default:
			l.doubt = append(l.doubt, word)
		}
		return
	}
}

func (l *load) halt() { l.once.Do(func() { close(l.stop) }) }

// end stops the load and checks that all it was told is true.
func (l *load) end(least int) {
	k := l.kit
	k.t.Helper()
	l.halt()
	l.wait.Wait()
	count := map[string]int{}
	for _, w := range k.same() {
		count[w]++
	}
	for _, w := range l.done {
		if count[w] != 1 {
			k.t.Errorf("%s was done and is there %d times", w, count[w])
		}
	}
	for _, w := range l.refused {
		if count[w] != 0 {
			k.t.Errorf("%s was refused and is there", w)
		}
	}
	for w, c := range count {
		if c > 1 {
			k.t.Errorf("%s is there %d times", w, c)
		}
	}
	if len(l.done) < least {
		k.t.Errorf("only %d writes were done, %d refused, %d in doubt", len(l.done), len(l.refused), len(l.doubt))
	}
}
