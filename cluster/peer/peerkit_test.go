package peer

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/cluster/store"
)

// peerKit is some nodes on a network in memory, each with one Raft group whose stores are in memory.
type peerKit struct {
	t      *testing.T
	net    *nettest.Network
	nodes  map[string]*peerNode
	ids    []string
	wrap   func(id string, t *Transport) raft.Transport
	tune   func(id string, c *raft.Config)
	logs   func(id string, s *raft.InmemStore) raft.LogStore
	stores func(id string) (raft.LogStore, raft.StableStore, raft.SnapshotStore) // nil: in memory
	behind func(id string) *store.GroupLog                                       // nil: there is none
	limit  Limits
	refuse func(uint16, string, RPCKind) error

	reported func(id string, group uint16) (term, commit uint64)
}

type peerNode struct {
	id        string
	net       *Net
	transport *Transport
	wrapped   raft.Transport
	raft      *raft.Raft
	logs      *raft.InmemStore
	fsm       *peerFSM
}

const peerGroup = 1

func newPeerKit(t *testing.T, ids ...string) *peerKit {
	return &peerKit{t: t, net: nettest.New(1), nodes: map[string]*peerNode{}, ids: ids}
}

func peerAddress(id string) string { return id + ":7000" }

func (k *peerKit) options(id string) Options {
	h := k.net.Host(id)
	l, err := h.Listen("7000")
	if err != nil {
		k.t.Fatal(err)
	}
	return Options{
		NodeID: id, ClusterID: "test", Listener: l, Dial: h.Dial, Limits: k.limit, Refuse: k.refuse, Vouch: sameName,
		Reported: k.reported,
		Resolve: func(id raft.ServerID) (string, bool) {
			return peerAddress(string(id)), slices.Contains(k.ids, string(id))
		},
	}
}

// sameName vouches for nodes that are called as their ids are.
func sameName(id, name string) error {
	if id != name {
		return fmt.Errorf("node %s came with the certificate of %s", id, name)
	}
	return nil
}

// start starts all nodes and gives them the same first configuration.
func (k *peerKit) start() {
	var c raft.Configuration
	for _, id := range k.ids {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	for _, id := range k.ids {
		n, err := NewNet(k.options(id))
		if err != nil {
			k.t.Fatal(err)
		}
		node := &peerNode{id: id, net: n, transport: n.NewTransport(peerGroup), logs: raft.NewInmemStore(), fsm: &peerFSM{}}
		k.nodes[id] = node
		go func() {
			if err := n.Serve(); err != nil {
				k.t.Error(err)
			}
		}()
		var trans raft.Transport = node.transport
		if k.wrap != nil {
			trans = k.wrap(id, node.transport)
		}
		node.wrapped = trans
		var logs raft.LogStore = node.logs
		if k.logs != nil {
			logs = k.logs(id, node.logs)
		}
		var stable raft.StableStore = raft.NewInmemStore()
		var snaps raft.SnapshotStore = raft.NewInmemSnapshotStore()
		if k.stores != nil {
			logs, stable, snaps = k.stores(id)
		}
		conf := raft.DefaultConfig()
		conf.LocalID = raft.ServerID(id)
		conf.HeartbeatTimeout, conf.ElectionTimeout = 500*time.Millisecond, 500*time.Millisecond
		conf.LeaderLeaseTimeout = 250 * time.Millisecond
		conf.Logger = hclog.New(&hclog.LoggerOptions{Output: io.Discard})
		if k.tune != nil {
			k.tune(id, conf)
		}
		if err := raft.BootstrapCluster(conf, logs, stable, snaps, trans, c); err != nil {
			k.t.Fatal(err)
		}
		if k.behind != nil {
			node.transport.UseLog(k.behind(id))
		}
		if node.raft, err = raft.NewRaft(conf, node.fsm, logs, stable, snaps, trans); err != nil {
			k.t.Fatal(err)
		}
		node.transport.Bind(node.raft)
	}
}

// stop ends everything; a goroutine that stays makes the bubble's end fail.
func (k *peerKit) stop() {
	for _, n := range k.nodes {
		f := n.raft.Shutdown()
		_ = n.transport.Close()
		if err := f.Error(); err != nil {
			k.t.Error(err)
		}
	}
	for _, n := range k.nodes {
		if err := n.net.Close(); err != nil {
			k.t.Error(err)
		}
	}
}

// leader waits for a leader among the nodes named, or all.
func (k *peerKit) leader(among ...string) *peerNode {
	k.t.Helper()
	if len(among) == 0 {
		among = k.ids
	}
	for range 1000 {
		for _, id := range among {
			if n := k.nodes[id]; n.raft.State() == raft.Leader && n.raft.VerifyLeader().Error() == nil {
				return n
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	k.t.Fatal("no leader in 20 s")
	return nil
}

func (k *peerKit) others(id string) []string {
	return slices.DeleteFunc(slices.Clone(k.ids), func(o string) bool { return o == id })
}

func (k *peerKit) cutOff(id string) { k.net.Partition([]string{id}, k.others(id)) }

// sameLogs fails unless all nodes hold the same entry wherever two have one, and returns the values of the longest log.
func (k *peerKit) sameLogs() []string {
	k.t.Helper()
	if at := k.divergence(); at != "" {
		k.t.Fatal(at)
	}
	var longest []string
	for _, n := range k.nodes {
		if v := n.fsm.values(); len(v) > len(longest) {
			longest = v
		}
	}
	return longest
}

// divergence describes the first index at which two nodes hold different entries of one term.
func (k *peerKit) divergence() string {
	type held struct{ node, data string }
	seen := map[[2]uint64]held{}
	for _, id := range k.ids {
		n := k.nodes[id]
		first, _ := n.logs.FirstIndex()
		last, _ := n.logs.LastIndex()
		for i := first; i > 0 && i <= last; i++ {
			var e raft.Log
			if n.logs.GetLog(i, &e) != nil {
				continue
			}
			at := [2]uint64{i, e.Term}
			if o, ok := seen[at]; ok && o.data != string(e.Data) {
				return fmt.Sprintf("index %d of term %d is %q on %s and %q on %s", i, e.Term, o.data, o.node, e.Data, id)
			}
			seen[at] = held{id, string(e.Data)}
		}
	}
	return ""
}

func (k *peerKit) heal() {
	k.net.HealAll()
}

func (n *peerNode) apply(value string) error {
	return n.raft.Apply([]byte(value), time.Second).Error()
}

type peerFSM struct {
	mu  sync.Mutex
	all []string
}

func (f *peerFSM) values() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.all)
}

func (f *peerFSM) Apply(l *raft.Log) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = append(f.all, string(l.Data))
	return nil
}

func (f *peerFSM) Snapshot() (raft.FSMSnapshot, error) { return peerImage(f.values()), nil }

func (f *peerFSM) Restore(r io.ReadCloser) error {
	b, err := io.ReadAll(r)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = strings.Fields(string(b))
	return err
}

type peerImage []string

func (i peerImage) Persist(s raft.SnapshotSink) error {
	if _, err := io.WriteString(s, strings.Join(i, " ")); err != nil {
		return err
	}
	return s.Close()
}

func (peerImage) Release() {}

// netPair is two nets that know each other, without Raft.
func netPair(t *testing.T, change func(a, b *Options)) (nw *nettest.Network, a, b *Net) {
	t.Helper()
	k := newPeerKit(t, "a", "b")
	oa, ob := k.options("a"), k.options("b")
	if change != nil {
		change(&oa, &ob)
	}
	nets := [2]*Net{}
	for i, o := range []Options{oa, ob} {
		n, err := NewNet(o)
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = n.Serve() }()
		nets[i] = n
	}
	return k.net, nets[0], nets[1]
}

func closeNets(t *testing.T, nets ...*Net) {
	for _, n := range nets {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}
