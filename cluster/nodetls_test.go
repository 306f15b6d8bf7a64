package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/tests/suite"
)

// tlsKit is a nodeKit whose nodes have certificates.
type tlsKit struct {
	*nodeKit
	ca *peer.Authority
}

func inTLS(t *testing.T, f func(*tlsKit)) {
	nettest.Bubble(t, func(t *testing.T) {
		ca, err := peer.NewAuthority("test", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		k := &tlsKit{newNodeKit(t), ca}
		defer k.close()
		f(k)
	})
}

// certified has a node use the certificate of a name, and take its own name from it.
func (k *tlsKit) certified(name string, how func(*cluster.NodeOptions)) func(*cluster.NodeOptions) {
	return func(o *cluster.NodeOptions) {
		o.TLS, o.Insecure, o.Name = cluster.IssueTLS(k.t, k.ca, "test", name), false, ""
		if how != nil {
			how(o)
		}
	}
}

// begin makes a cluster of these nodes.
func (k *tlsKit) begin(names ...string) {
	k.t.Helper()
	for i, name := range names {
		how := bootstrap
		if i > 0 {
			how = joining(k.get(names[0]).address())
		}
		k.must(k.get(name).open(context.Background(), k.certified(name, how)))
	}
}

// diary is what a node logs.
type diary struct{ suite.Log }

func (d *diary) says(text string) bool { return strings.Contains(d.String(), text) }

func (d *diary) keep(how func(*cluster.NodeOptions)) func(*cluster.NodeOptions) {
	return func(o *cluster.NodeOptions) {
		how(o)
		o.Logger = slog.New(slog.NewTextHandler(d, nil))
	}
}

// TestCertifiedNodes: nodes with certificates begin, join, lose power and come back, under load.
func TestCertifiedNodes(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		k.begin("a", "b", "c")
		k.voters("a", "b", "c")
		l := k.load(4)
		l.some(100)
		for _, name := range []string{"b", "a"} {
			n := k.get(name)
			n.crash()
			k.must(n.open(context.Background(), k.certified(name, nil)))
			k.voters("a", "b", "c")
			l.some(50)
		}
		l.end(200)
		for _, m := range k.get("a").node.View().Nodes {
			if n := k.get(m.Name); n.id() != m.ID {
				t.Errorf("%q is node %s", m.Name, m.ID)
			}
		}
	})
}

// TestCertifiedPeers: nodes with the same list make one cluster; they need not be told which of the list they are.
func TestCertifiedPeers(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		peers := func(o *cluster.NodeOptions) {
			o.Peers = map[string]string{"a": "a:7000", "b": "b:7000", "c": "c:7000"}
		}
		var wait sync.WaitGroup
		for _, name := range []string{"c", "a", "b"} {
			wait.Go(func() { k.must(k.get(name).open(within(time.Minute), k.certified(name, peers))) })
		}
		wait.Wait()
		k.voters("a", "b", "c")
		all := k.live()
		for _, n := range all {
			n.crash()
		}
		for _, n := range all {
			k.must(n.open(context.Background(), k.certified(n.name, peers)))
		}
		k.voters("a", "b", "c")
	})
}

// TestCertifiedWiped: a node that lost its data is taken under its name once the one that it was has been removed, not before. It need
// not be started again for that.
func TestCertifiedWiped(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		k.begin("a", "b", "c")
		k.voters("a", "b", "c")
		l := k.load(2)
		l.some(20)
		c := k.get("c")
		old := c.id()
		c.crash()
		c.wipe()
		var d diary
		opened := make(chan error, 1)
		go func() {
			opened <- c.open(within(10*time.Minute), k.certified("c", d.keep(joining("a:7000", "b:7000"))))
		}()
		k.wait("a precise refusal", func() bool {
			return d.says(fmt.Sprintf(`the name \"c\" is that of node %s at c:7000: if its data is lost, remove that node`, old))
		})
		<-time.After(20 * time.Second)
		select {
		case err := <-opened:
			t.Fatalf("there are two nodes of one name: %v", err)
		default:
		}
		k.must(k.get("b").node.Remove(within(time.Minute), old))
		k.must(<-opened)
		k.voters("a", "b", "c")
		l.some(20)
		l.end(40)
		if c.id() == old {
			t.Error("a wiped node has its old id")
		}
	})
}

// TestCertifiedRemoved: a node that was removed while it was away learns that it was, although it is a stranger by then.
func TestCertifiedRemoved(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		k.begin("a", "b", "c")
		k.voters("a", "b", "c")
		c := k.get("c")
		gone := c.id()
		c.crash()
		k.must(k.get("a").node.Remove(within(time.Minute), gone))
		k.must(c.open(context.Background(), k.certified("c", nil)))
		k.wait("the removed node to end", func() bool { return c.failure() != nil })
		var removed *cluster.RemovedError
		if err := c.failure(); !errors.As(err, &removed) || removed.Node != gone {
			t.Errorf("it ended with %v", err)
		}
	})
}

// TestCertifiedAway: a node that was away while all others were replaced finds out who they are.
func TestCertifiedAway(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		k.begin("a", "b", "c")
		k.voters("a", "b", "c") // if d got a vote, no other voter could be removed while it is away
		d := k.get("d")
		k.must(d.open(context.Background(), k.certified("d", joining("a:7000"))))
		k.members(4)
		away := d.id()
		d.stop()
		k.wait("the node to be missed", func() bool { return k.get("a").node.View().Find(away).Health == facts.Failed })
		for i, name := range []string{"e", "f", "g"} {
			at := k.live()[0].address()
			k.must(k.get(name).open(context.Background(), k.certified(name, joining(at))))
			old := k.get([]string{"a", "b", "c"}[i])
			k.must(k.get(name).node.Remove(within(time.Minute), old.id()))
			k.wait("the removed node to end", func() bool { return old.failure() != nil })
			k.must(old.node.Close())
			old.node = nil
		}
		k.must(d.open(context.Background(), k.certified("d", joining("f:7000"))))
		k.wait("a leader that is heard of", func() bool {
			v := d.node.View()
			return v.Healthy && v.Shards[0].Leader != "" && v.Find(k.get("g").id()) != nil
		})
	})
}

// members waits until so many are known everywhere, with leaders.
func (k *tlsKit) members(many int) {
	k.t.Helper()
	k.wait(fmt.Sprint(many, " members"), func() bool {
		for _, n := range k.live() {
			if v := n.node.View(); !v.Healthy || len(v.Nodes) != many || v.Meta.Leader == "" || len(v.Shards) != 1 || v.Shards[0].Leader == "" {
				return false
			}
		}
		return true
	})
}

// impostor is a net of a node with a certificate of its own name and another's id.
func (k *tlsKit) impostor(host, id, certificate string) *peer.Net {
	l, err := k.net.Host(host).Listen("7000")
	k.must(err)
	n, err := peer.NewNet(peer.Options{
		NodeID: id, ClusterID: k.get("a").node.ClusterID(), Listener: l, Dial: k.net.Host(host).Dial,
		TLS: cluster.IssueTLS(k.t, k.ca, "test", certificate), Vouch: func(string, string) error { return nil },
		Resolve: func(to raft.ServerID) (string, bool) {
			for _, n := range k.live() {
				if n.id() == string(to) {
					return n.address(), true
				}
			}
			return "", false
		},
	})
	k.must(err)
	go func() { _ = n.Serve() }()
	return n
}

// TestImpostors: a node with a certificate, but of another name, is neither taken for a member nor told anything in its place.
func TestImpostors(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		k.begin("a", "b", "c")
		k.voters("a", "b", "c")
		a, c := k.get("a").id(), k.get("c").id()
		vote := &raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte(c), Addr: []byte(c)}, Candidate: []byte(c), Term: 1000, LastLogTerm: 1000,
		}
		for name, id := range map[string]string{"a foreign id": c, "a new id": store.NewNodeID()} {
			n := k.impostor("z", id, "z")
			vote.Candidate, vote.ID, vote.Addr = []byte(id), []byte(id), []byte(id)
			for call := range peer.RPCKind(8) { // the first three are open
				question := fmt.Sprintf(`{"id": %q, "node": %q, "name": "d", "peer": "z:7000"}`, id, id)
				_, err := n.Call(within(time.Second), a, peer.FirstCall+call, []byte(question))
				if err == nil && (id == c || call > 0) {
					t.Errorf("%s: call %d was answered", name, call)
				}
			}
			var answer raft.RequestVoteResponse
			if err := n.NewTransport(1).RequestVote(raft.ServerID(a), raft.ServerAddress(a), vote, &answer); err == nil {
				t.Errorf("%s: %+v", name, answer)
			}
			k.must(n.Close())
		}
		k.get("c").stop()
		n := k.impostor("c", c, "z")
		n.Handle(peer.FirstCall+3, func(context.Context, string, []byte) ([]byte, error) {
			t.Error("an impostor was told how a node is")
			return nil, nil
		})
		k.wait("the node to be missed", func() bool { return k.get("a").node.View().Find(c).Health == facts.Failed })
		l := k.load(1)
		l.some(50)
		l.end(50)
		k.must(n.Close())
	})
}

// TestRemovedIsCutOff: what a node has connected while it was a member is of no use to it afterwards.
func TestRemovedIsCutOff(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		k.begin("a")
		k.members(1)
		a, id := k.get("a"), store.NewNodeID()
		n := k.impostor("z", id, "z")
		defer func() { k.must(n.Close()) }()
		group := n.NewTransport(0)
		ask := func() error {
			return group.RequestVote(raft.ServerID(a.id()), raft.ServerAddress(a.id()), &raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte(id), Addr: []byte(id)}, Candidate: []byte(id),
			}, &raft.RequestVoteResponse{})
		}
		_, err := n.Call(within(time.Minute), a.id(), peer.FirstCall+1, fmt.Appendf(nil, `{"id": %q, "name": "z", "peer": "z:7000", "level": %d}`, id, cluster.FeatureLevel))
		k.must(err)
		k.must(ask())
		k.must(a.node.Remove(within(time.Minute), id))
		k.wait("it to be cut off", func() bool { return ask() != nil })
	})
}

// TestNodeNames: what a node is told to be called and what its certificate says must agree, also with its data directory.
func TestNodeNames(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		refused := func(name, text string, how func(*cluster.NodeOptions)) {
			t.Helper()
			err := k.get(name).open(within(time.Minute), how)
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("got %v, want …%s…", err, text)
			}
		}
		refused("a", `shall be called "a", and its certificate is of "b"`, k.certified("b", func(o *cluster.NodeOptions) {
			o.Name, o.Bootstrap = "a", true
		}))
		refused("a", `the peers do not include this node, "a"`, k.certified("a", func(o *cluster.NodeOptions) {
			o.Peers = map[string]string{"b": "b:7000"}
		}))
		k.begin("a")
		k.wait("a leader", func() bool { return k.get("a").node.View().Healthy })
		k.get("a").stop()
		refused("a", `certificate is of "b", and its data directory of node`, k.certified("b", nil))
		k.must(k.get("a").open(context.Background(), k.certified("a", func(o *cluster.NodeOptions) { o.Name = "a" })))
		// Without certificates a node may be called anything, and nothing.
		k.get("d").name = "d"
		k.must(k.get("d").open(context.Background(), func(o *cluster.NodeOptions) { o.Name, o.Bootstrap = "", true }))
		k.wait("a leader", func() bool { return k.get("d").node.View().Healthy })
		k.get("d").stop()
		refused("d", "start it once without certificates and with that name", k.certified("d", nil))
		k.must(k.get("d").open(context.Background(), nil))
		k.wait("the new name", func() bool { v := k.get("d").node.View(); return v.Healthy && v.Nodes[0].Name == "d" })
		k.get("d").stop()
		k.must(k.get("d").open(context.Background(), k.certified("d", nil)))
	})
}

// TestCertifiedLoopback is the whole with real connections and files.
func TestCertifiedLoopback(t *testing.T) {
	suite.Long(t, "it waits in real time")
	dir := t.TempDir()
	ca, err := peer.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	k := newNodeKit(t)
	defer k.close()
	k.must(ca.Save(dir))
	addresses := map[string]string{}
	open := func(name string, ctx context.Context, how func(*cluster.NodeOptions)) error {
		return k.get(name).open(ctx, func(o *cluster.NodeOptions) {
			_ = o.Listener.Close()
			o.Listener, err = net.Listen("tcp", "127.0.0.1:0")
			k.must(err)
			o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, "tcp", address)
			}
			o.Advertise, o.Insecure, o.Name = o.Listener.Addr().String(), false, ""
			o.TLS, err = peer.OpenTLS(filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"), filepath.Join(dir, "ca.crt"))
			k.must(err)
			addresses[name] = o.Advertise
			if how != nil {
				how(o)
			}
		})
	}
	for _, name := range []string{"a", "b", "c"} {
		k.must(ca.SaveNode(dir, name, "test", name, time.Now()))
		how := bootstrap
		if name != "a" {
			how = joining(addresses["a"])
		}
		k.must(open(name, context.Background(), how))
	}
	k.voters("a", "b", "c")
	l := k.load(2)
	l.some(20)
	k.get("b").stop()
	k.must(open("b", context.Background(), nil)) // at another address
	k.voters("a", "b", "c")
	l.some(20)
	c := k.get("c")
	old := c.id()
	c.stop()
	c.wipe()
	k.wait("the loss to be noticed", func() bool { return k.get("a").node.View().Find(old).Health != facts.Online })
	k.must(k.get("a").node.Remove(within(time.Minute), old))
	k.must(open("c", within(time.Minute), joining(addresses["b"])))
	k.voters("a", "b", "c")
	l.some(20)
	l.end(60)
}
