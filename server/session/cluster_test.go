package session

import (
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/machine"
)

func nodes(n int) []ClusterNode {
	list := make([]ClusterNode, n)
	for i := range list {
		list[i] = ClusterNode{ID: ClusterID(string(rune('a' + i))), IP: "10.0.0.1", Port: 7001 + i, Contact: facts.Contact{Connected: true}}
	}
	return list
}

func TestClusterIDIsStable(t *testing.T) {
	id := ClusterID("6ba7b810-9dad-11d1-80b4-00c04fd430c8")
	if want := "e5855ff48799c52c9ccf80b82bab9492c347a316"; len(id) != 40 || id != want {
		t.Errorf("got %s, want %s", id, want)
	}
}

func TestTopologyRefusesContradictions(t *testing.T) {
	all := []facts.SlotRange{{To: machine.Slots - 1}}
	for want, top := range map[string]Topology{
		"this node is not in it":                      {Nodes: nodes(1), Self: 1},
		"shard 1 is led by a node that is not in it":  {Nodes: nodes(1), Shards: []ClusterShard{{Leader: 1, Slots: all}}},
		"shard 1 is held by a node that is not in it": {Nodes: nodes(1), Shards: []ClusterShard{{Leader: -1, Slots: all, Replicas: []Replica{{Node: 3}}}}},
		"shard 1 has no such slots as 5 to 4":         {Nodes: nodes(1), Shards: []ClusterShard{{Slots: []facts.SlotRange{{From: 5, To: 4}}}}},
		"shard 1 has no such slots as 5 to 16384":     {Nodes: nodes(1), Shards: []ClusterShard{{Slots: []facts.SlotRange{{From: 5, To: 16384}}}}},
		"slot 7 is in two shards":                     {Nodes: nodes(1), Shards: []ClusterShard{{Slots: []facts.SlotRange{{To: 7}}}, {Slots: []facts.SlotRange{{From: 7, To: 9}}}}},
		"more shards than slots":                      {Nodes: nodes(1), Shards: make([]ClusterShard, machine.Slots)},
	} {
		if _, err := NewTopology(top); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestTopologyShowsNodesAsMastersOrReplicas(t *testing.T) {
	three := []Replica{{Node: 0}, {Node: 1}, {Node: 2}}
	top, err := NewTopology(Topology{
		Nodes: nodes(4), Self: 2, Healthy: true,
		Shards: []ClusterShard{
			{Leader: 1, Slots: []facts.SlotRange{{To: 99}, {From: 200, To: 299}}, Replicas: three},
			{Leader: 0, Slots: []facts.SlotRange{{From: 100, To: 199}}, Replicas: three[:2]},
			{Leader: 1, Slots: []facts.SlotRange{{From: 300, To: 16383}}, Replicas: three},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	for slot, want := range map[int]int{0: 0, 99: 0, 100: 1, 199: 1, 200: 0, 300: 2, 16383: 2} {
		if got := top.ShardOf(slot); got != want {
			t.Errorf("slot %d is in shard %d, want %d", slot, got, want)
		}
	}
	type seen struct {
		leads, replica bool
		master, shard  int
	}
	for i, want := range []seen{{true, false, -1, 1}, {true, false, -1, 0}, {false, true, 1, 0}, {false, false, -1, -1}} {
		master, replica := top.IsReplica(i)
		if got := (seen{top.Leads(i), replica, master, top.MainShard(i)}); got != want {
			t.Errorf("node %d: got %+v, want %+v", i, got, want)
		}
	}
	if !top.Holds(0) || top.Holds(1) || !top.Holds(2) || top.Sole() {
		t.Error("this node holds the first and the last shard and leads none")
	}
	if top.Find(ClusterID("d")) != 3 || top.Find("") != -1 {
		t.Error("nodes are found by their ids")
	}
}

func TestClusterIsDownWithoutAMajorityOrWithoutALeader(t *testing.T) {
	n := newTestNode()
	if n.ClusterMode() {
		t.Error("there is no cluster")
	}
	for _, tt := range []struct {
		healthy  bool
		leader   int
		coverage string
		lost     bool
		down     bool
	}{{true, 0, "yes", true, true}, {true, 0, "no", true, false}, {true, 0, "yes", false, false}, {false, 0, "yes", false, true},
		{false, 0, "no", false, true}, {true, -1, "yes", false, true}, {true, -1, "no", false, false}} {
		set(t, n, "cluster-require-full-coverage", tt.coverage)
		top, err := NewTopology(Topology{Nodes: nodes(1), Healthy: tt.healthy, Shards: []ClusterShard{{Leader: tt.leader, Lost: tt.lost, Slots: []facts.SlotRange{{To: 16383}}}}})
		if err != nil {
			t.Fatal(err)
		}
		n.Topology.Store(top)
		if n.ClusterDown(top) != tt.down || !n.ClusterMode() || top.Sole() != (tt.healthy && tt.leader == 0 && !tt.lost) {
			t.Errorf("%+v: down %t, sole %t", tt, !tt.down, top.Sole())
		}
	}
}

func TestOneShardHasAllDatabases(t *testing.T) {
	n := newTestNode()
	if n.OneDatabase() {
		t.Error("there is no cluster")
	}
	for _, tt := range []struct {
		shards []ClusterShard
		one    bool
	}{
		{[]ClusterShard{{Slots: []facts.SlotRange{{To: 16383}}}}, false},
		{[]ClusterShard{{Slots: []facts.SlotRange{{To: 16382}}}}, true},
		{[]ClusterShard{{Slots: []facts.SlotRange{{To: 99}}}, {Slots: []facts.SlotRange{{From: 100, To: 16383}}}}, true},
	} {
		top, err := NewTopology(Topology{Nodes: nodes(1), Shards: tt.shards})
		if err != nil {
			t.Fatal(err)
		}
		n.Topology.Store(top)
		if n.OneDatabase() != tt.one || top.Whole() == tt.one {
			t.Errorf("%v: one database %t, want %t", tt.shards, n.OneDatabase(), tt.one)
		}
	}
}

func TestTopologiesThatServeAlike(t *testing.T) {
	build := func(change func(*Topology)) *Topology {
		top := Topology{Nodes: nodes(2), Healthy: true, Shards: []ClusterShard{{Slots: []facts.SlotRange{{To: 16383}}, Replicas: []Replica{{Node: 0}, {Node: 1}}}}}
		change(&top)
		done, err := NewTopology(top)
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
	before := build(func(*Topology) {})
	for name, tt := range map[string]struct {
		change func(*Topology)
		alike  bool
	}{
		"nothing":    {func(*Topology) {}, true},
		"offsets":    {func(t *Topology) { t.Shards[0].Replicas[1].Offset, t.Nodes[1].Heard, t.Epoch = 7, time.UnixMilli(8), 9 }, true},
		"leader":     {func(t *Topology) { t.Shards[0].Leader = 1 }, false},
		"no leader":  {func(t *Topology) { t.Shards[0].Leader = -1 }, false},
		"no cluster": {func(t *Topology) { t.Healthy = false }, false},
		"quorum":     {func(t *Topology) { t.Shards[0].Lost = true }, false},
		"slots":      {func(t *Topology) { t.Shards[0].Slots[0].To-- }, false},
		"no replica": {func(t *Topology) { t.Shards[0].Replicas = t.Shards[0].Replicas[1:] }, false},
		"nodes":      {func(t *Topology) { t.Nodes[1].ID = "x" }, false},
		"a new node": {func(t *Topology) { t.Nodes = nodes(3) }, false},
	} {
		if got := build(tt.change).ServesLike(before); got != tt.alike {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestRevokeTellsSubscribersOfShardChannels(t *testing.T) {
	n := newTestNode()
	a, b := n.testJoin(), n.testJoin()
	b.W.RESP3 = true
	for _, name := range []string{"x", "y", "z"} {
		n.PubSub.Subscribe(a, ShardChannel, []byte(name))
	}
	n.PubSub.Subscribe(b, ShardChannel, []byte("x"))
	n.PubSub.Subscribe(b, Channel, []byte("x"))
	n.PubSub.Revoke(func(channel []byte) bool { return string(channel) != "y" })
	want(t, "the first", got(n, a), "*3\r\n$12\r\nsunsubscribe\r\n$1\r\nx\r\n:2\r\n*3\r\n$12\r\nsunsubscribe\r\n$1\r\nz\r\n:1\r\n")
	want(t, "the second", got(n, b), ">3\r\n$12\r\nsunsubscribe\r\n$1\r\nx\r\n:0\r\n")
	if n.PubSub.Len(ShardChannel) != 1 || n.PubSub.Len(Channel) != 1 {
		t.Error("one shard channel and one channel are left")
	}
}
