package kit

import (
	"flag"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// Trio are three processes that are one cluster.
type Trio struct {
	T     *testing.T
	Nodes []*Process
}

// StartTrio starts a cluster of three nodes, which is whole when it returns.
func StartTrio(t *testing.T, path string, args ...string) *Trio {
	t.Helper()
	c := StartNodes(t, path, args...)
	c.Whole()
	return c
}

// StartNodes starts three nodes that are about to be one cluster.
func StartNodes(t *testing.T, path string, args ...string) *Trio {
	t.Helper()
	return StartEach(t, path, func() []string { return args })
}

// StartEach is StartNodes with other arguments for each node.
func StartEach(t *testing.T, path string, args func() []string) *Trio {
	t.Helper()
	c := &Trio{T: t}
	t.Cleanup(func() {
		if t.Failed() {
			c.Logs()
		}
	})
	first := FreeAddr(t)
	for i := range 3 {
		peer := first
		begin := []string{"--cluster-bootstrap", "yes"}
		if i > 0 {
			peer, begin = FreeAddr(t), []string{"--cluster-join", first}
		}
		_, port, _ := net.SplitHostPort(peer)
		all := append([]string{"--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", port}, begin...)
		c.Nodes = append(c.Nodes, StartTCP(t, path, slices.Concat(all, Timing(), args())...))
	}
	return c
}

// Whole waits until every node knows a leader and two replicas of it that vote, and until the
// cluster has the feature level of their program.
func (c *Trio) Whole() {
	c.T.Helper()
	deadline := time.Now().Add(Patience)
	for _, p := range c.Nodes {
		client := p.Client()
		for {
			info := string(client.Do("CLUSTER", "NODES").Text)
			status := p.ClusterStatus(c.T) // CLUSTER NODES also shows a leader that was only the last one
			risen := status.Level > 0
			for _, n := range status.Nodes {
				risen = risen && n.Level <= status.Level
			}
			if strings.Count(info, "connected\n") == 2 &&
				strings.Contains(info, " connected 0-16383\n") && strings.Count(info, "slave ") == 2 &&
				risen && len(status.Shards) > 0 && status.Shards[0].Leader != "" {
				break
			}
			if time.Now().After(deadline) {
				c.T.Fatalf("the cluster does not become whole:\n%s\n%s", info, p.Log)
			}
			<-time.After(20 * time.Millisecond)
		}
	}
	for strings.Count(c.replication(), ",state=online,") < 2 {
		if time.Now().After(deadline) {
			c.T.Fatalf("not all replicas vote:\n%s", c.replication())
		}
		<-time.After(20 * time.Millisecond)
	}
}

// replication is what the leader tells of its replicas.
func (c *Trio) replication() string {
	client := NewClient(c.T, c.Leader().Dial())
	defer func() { _ = client.Conn.Close() }()
	return string(client.Do("INFO", "replication").Text)
}

// Leader waits for the node that leads.
func (c *Trio) Leader() *Process {
	c.T.Helper()
	for deadline := time.Now().Add(Patience); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
		for _, p := range c.Nodes {
			client := NewClient(c.T, p.Dial())
			v := client.Do("ROLE")
			_ = client.Conn.Close()
			if len(v.Elems) > 0 && string(v.Elems[0].Text) == "master" {
				return p
			}
		}
	}
	c.T.Fatal("no leader")
	return nil
}

// Follower returns a node that does not lead.
func (c *Trio) Follower() *Process {
	c.T.Helper()
	leader := c.Leader()
	for _, p := range c.Nodes {
		if p != leader {
			return p
		}
	}
	return nil
}

// Same waits until all nodes have the same state.
func (c *Trio) Same() {
	c.T.Helper()
	var digests [3]string
	for deadline := time.Now().Add(Patience); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
		for i, p := range c.Nodes {
			client := NewClient(c.T, p.Dial())
			digests[i] = string(client.Do("DEBUG", "DIGEST").Text)
			_ = client.Conn.Close()
		}
		if digests[0] == digests[1] && digests[1] == digests[2] {
			return
		}
	}
	c.T.Errorf("the nodes differ: %v", digests)
}

// NodeSettings returns the arguments that make a server a node, and its address for other nodes.
func NodeSettings(t *testing.T, more ...string) (args []string, peer string) {
	peer = FreeAddr(t)
	_, port, _ := net.SplitHostPort(peer)
	return slices.Concat([]string{"--cluster", "--insecure-peers", "--cluster-port", port}, Timing(), more), peer
}

// Adopt restarts a single server as the first node of a cluster, and returns its address for other
// nodes.
func (p *Process) Adopt(more ...string) (peer string) {
	p.T.Helper()
	args, peer := NodeSettings(p.T, "--cluster-adopt", "yes")
	p.Args = slices.Concat(p.Args, args, more)
	p.Restart()
	p.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	return peer
}

// A long trial is `go test ./tests/integration/clusters -run ClusterKills -kills 30 -every 10s
// -timeout 20m`.
var (
	ClusterKills = flag.Int("kills", 0, "how often the cluster's leader is killed under go-redis; 0: as often as there is time for")
	KillEvery    = flag.Duration("every", 0, "the least time between two of these kills")
)

// WritesAgain is how long no write may be answered after the leader's death.
const WritesAgain = 5 * time.Second

// Logs shows what the nodes said last.
func (c *Trio) Logs() {
	for i, p := range c.Nodes {
		text := p.Log.String()
		c.T.Logf("node %d:\n%s", i+1, text[max(0, len(text)-4000):])
	}
}

// StartMember starts a node, and returns it with its address for other nodes.
func StartMember(t *testing.T, more ...string) (*Process, string) {
	t.Helper()
	args, peer := NodeSettings(t, more...)
	return StartTCP(t, Binary, args...), peer
}

// Without returns all nodes but one.
func Without(nodes []*Process, dead *Process) []*Process {
	var rest []*Process
	for _, p := range nodes {
		if p != dead {
			rest = append(rest, p)
		}
	}
	return rest
}

// PatientNodes are settings with which a busy machine causes no elections and no refusals.
func PatientNodes() []string {
	return []string{"--cluster-timing", "slow", "--cluster-hold-timeout", "60000"}
}

// Timing returns the settings of nodes whose test chooses none. The quick run must pass on a machine
// that pauses, and the full run tests the defaults.
func Timing() []string { return suite.Pick(PatientNodes(), nil) }

// LeadElsewhere makes another node than p the leader.
func (c *Trio) LeadElsewhere(p *Process) {
	c.T.Helper()
	Until(c.T, "another leader", func() bool {
		if c.Leader() != p {
			return true
		}
		for _, other := range c.Nodes {
			if other != p {
				other.Client().Do("CLUSTER", "FAILOVER")
				break
			}
		}
		return false
	})
}

// KillAll ends all nodes at once and starts them again, so that shards elect their leaders while no
// node knows the feature level.
func (c *Trio) KillAll() {
	for _, p := range c.Nodes {
		p.Kill()
	}
	for _, p := range c.Nodes {
		p.StartWith(p.Path)
	}
}
