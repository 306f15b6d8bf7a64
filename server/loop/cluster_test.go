package loop_test

import (
	"context"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/suite"
)

// trio are three nodes that were told they are a cluster. Nothing is replicated between them.
type trio [3]*rig

func newTrio(t *testing.T, leaders ...int) *trio {
	t.Helper()
	x := &trio{}
	for i := range x {
		x[i] = newRig(t, 1)
		x[i].locked(x[i].node.Machine.IndexSlots)
	}
	x.lead(t, leaders...)
	return x
}

// lead makes a shard for each of leaders, which are nodes; -1 has none.
func (x *trio) lead(t *testing.T, leaders ...int) {
	t.Helper()
	var top session.Topology
	for i, r := range x {
		host, port, err := net.SplitHostPort(r.tcp)
		if err != nil {
			t.Fatal(err)
		}
		n, _ := strconv.Atoi(port)
		top.Nodes = append(top.Nodes, session.ClusterNode{ID: session.ClusterID(strconv.Itoa(i)), IP: host, Port: n, BusPort: n, Epoch: uint64(i), Contact: facts.Contact{Connected: true}})
	}
	top.Healthy, top.Epoch = true, 3
	share := machine.Slots / len(leaders)
	for i, leader := range leaders {
		to := (i+1)*share - 1
		if i == len(leaders)-1 {
			to = machine.Slots - 1
		}
		top.Shards = append(top.Shards, session.ClusterShard{
			ID: session.ClusterID("shard" + strconv.Itoa(i)), Leader: leader, Slots: []facts.SlotRange{{From: i * share, To: to}},
			Replicas: []session.Replica{{Node: 0}, {Node: 1}, {Node: 2}},
		})
	}
	for i, r := range x {
		mine := top
		mine.Self = i
		done, err := session.NewTopology(mine)
		if err != nil {
			t.Fatal(err)
		}
		r.locked(func() { r.ex.SetTopology(done) })
	}
}

func (r *rig) locked(do func()) {
	r.ex.Lock()
	defer r.ex.Unlock()
	r.ex.BeginBatch()
	do()
	r.ex.EndBatch()
}

// cli runs redis-cli, which asks a node at first.
func cli(t *testing.T, words ...string) string {
	t.Helper()
	path := suite.Tool(t, "redis-cli")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, path, words...).CombinedOutput()
	if err != nil {
		t.Errorf("redis-cli %s: %v", strings.Join(words, " "), err)
	}
	return string(out)
}

func TestRedisCLIUnderstandsTheCluster(t *testing.T) {
	for name, tt := range map[string]struct {
		leaders []int
		check   []string
	}{
		"one shard": {[]int{1}, []string{"S: " + session.ClusterID("0"), "M: " + session.ClusterID("1"), "2 additional replica(s)", "replicates " + session.ClusterID("1")}},
		"three":     {[]int{2, 0, 1}, []string{"M: " + session.ClusterID("0"), "M: " + session.ClusterID("1"), "slots:[0-5460] (5461 slots) master"}},
	} {
		t.Run(name, func(t *testing.T) {
			x := newTrio(t, tt.leaders...)
			_, port, _ := net.SplitHostPort(x[0].tcp)
			for _, key := range []string{"foo", "b", "{a}1"} {
				if got := cli(t, "-c", "-p", port, "SET", key, "v"); got != "OK\n" {
					t.Errorf("SET %s: %s", key, got)
				}
				if got := cli(t, "-3", "-c", "-p", port, "GET", key); got != "v\n" {
					t.Errorf("GET %s: %s", key, got)
				}
			}
			got := cli(t, "--cluster", "check", x[0].tcp)
			for _, want := range append(tt.check, "[OK] All nodes agree about slots configuration.", "[OK] All 16384 slots covered.", "[OK] 3 keys in") {
				if !strings.Contains(got, want) {
					t.Errorf("check does not say %q:\n%s", want, got)
				}
			}
			if got := cli(t, "--cluster", "info", x[2].tcp); !strings.Contains(got, "[OK] 3 keys in") {
				t.Error(got)
			}
			if got := cli(t, "--cluster", "call", x[1].tcp, "CLUSTER", "MYID"); strings.Count(got, session.ClusterID("0")) != 1 || strings.Count(got, session.ClusterID("2")) != 1 {
				t.Error(got)
			}
		})
	}
}

func TestBlockedReadersFollowTheLeader(t *testing.T) {
	x := newTrio(t, 0)
	c, other := x[0].client(), x[0].client()
	c.want("+OK", "XGROUP", "CREATE", "foo", "g", "$", "MKSTREAM")
	c.send("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "foo", ">")
	c.send("PING")
	other.untilInfo("blocked_clients", 1)
	x.lead(t, 2)
	c.want("-MOVED 12182 " + x[2].tcp)
	c.want("+PONG")
	other.want("-MOVED 12182 "+x[2].tcp, "XLEN", "foo")
	other.want("+OK", "READONLY")
	other.want(":0", "XLEN", "foo")
}

// transfers is a cluster in which leadership is where it is asked for.
type transfers struct {
	session.ClusterActions
	do func(node string) error
}

func (a transfers) Transfer(_ context.Context, _, node string) error { return a.do(node) }

func TestFailoverIsAnsweredWhenItIsDone(t *testing.T) {
	x := newTrio(t, 0)
	actions := transfers{do: func(node string) error {
		if node != session.ClusterID("1") {
			t.Errorf("transferred to %s", node)
		}
		x.lead(t, 1) // takes the lock of every node: nothing waits under it
		return nil
	}}
	x[1].locked(func() { x[1].node.Actions = actions })
	c := x[1].client()
	c.want("-MOVED 12182 "+x[0].tcp, "SET", "foo", "v")
	c.send("CLUSTER", "FAILOVER")
	c.send("SET", "foo", "v")
	c.want("+OK")
	c.want("+OK")
	c.want("-ERR You should send CLUSTER FAILOVER to a replica", "CLUSTER", "FAILOVER")
}
