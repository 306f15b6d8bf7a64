package integration

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/tests/suite"
)

// trio are three processes that are one cluster.
type trio struct {
	t     *testing.T
	nodes []*process
}

// startTrio starts a cluster of three nodes, which is whole when it returns.
func startTrio(t *testing.T, path string, args ...string) *trio {
	t.Helper()
	c := startNodes(t, path, args...)
	c.whole()
	return c
}

// startNodes starts three nodes that are about to be one cluster.
func startNodes(t *testing.T, path string, args ...string) *trio {
	t.Helper()
	c := &trio{t: t}
	first := freeAddr(t)
	for i := range 3 {
		peer := first
		begin := []string{"--cluster-bootstrap", "yes"}
		if i > 0 {
			peer, begin = freeAddr(t), []string{"--cluster-join", first}
		}
		_, port, _ := net.SplitHostPort(peer)
		all := append([]string{"--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", port}, begin...)
		c.nodes = append(c.nodes, startTCP(t, path, append(all, args...)...))
	}
	return c
}

// whole waits until every node knows a leader and two replicas of it that vote, and that all of them understand what this program writes.
func (c *trio) whole() {
	c.t.Helper()
	deadline := time.Now().Add(patience)
	for _, p := range c.nodes {
		client := p.client()
		for {
			info := string(client.do("CLUSTER", "NODES").Text)
			if strings.Count(info, "connected\n") == 2 && strings.Contains(info, " connected 0-16383\n") && strings.Count(info, "slave ") == 2 &&
				p.clusterStatus(c.t).Level == cluster.FeatureLevel {
				break
			}
			if time.Now().After(deadline) {
				c.t.Fatalf("the cluster does not become whole:\n%s\n%s", info, p.log)
			}
			<-time.After(20 * time.Millisecond)
		}
	}
	for strings.Count(c.replication(), ",state=online,") < 2 {
		if time.Now().After(deadline) {
			c.t.Fatalf("not all replicas vote:\n%s", c.replication())
		}
		<-time.After(20 * time.Millisecond)
	}
}

// linked waits until each node has had an answer from both others. A cluster can be whole before
// its followers reach each other.
func (c *trio) linked() {
	c.t.Helper()
	for _, p := range c.nodes {
		client := p.client()
		for _, peer := range []string{"cluster_peer0_", "cluster_peer1_"} {
			until(c.t, "the nodes reach each other", func() bool {
				link := client.infoLines("cluster").of(peer)
				return link["connected"] == "1" && link["rtt_usec"] != "0"
			})
		}
	}
}

// replication is what the leader tells of its replicas.
func (c *trio) replication() string {
	client := newClient(c.t, c.leader().dial())
	defer client.conn.Close()
	return string(client.do("INFO", "replication").Text)
}

// leader waits for the node that leads.
func (c *trio) leader() *process {
	c.t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
		for _, p := range c.nodes {
			client := newClient(c.t, p.dial())
			v := client.do("ROLE")
			_ = client.conn.Close()
			if len(v.Elems) > 0 && string(v.Elems[0].Text) == "master" {
				return p
			}
		}
	}
	c.t.Fatal("no leader")
	return nil
}

// follower returns a node that does not lead.
func (c *trio) follower() *process {
	c.t.Helper()
	leader := c.leader()
	for _, p := range c.nodes {
		if p != leader {
			return p
		}
	}
	return nil
}

// same waits until all nodes have the same state.
func (c *trio) same() {
	c.t.Helper()
	var digests [3]string
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
		for i, p := range c.nodes {
			client := newClient(c.t, p.dial())
			digests[i] = string(client.do("DEBUG", "DIGEST").Text)
			_ = client.conn.Close()
		}
		if digests[0] == digests[1] && digests[1] == digests[2] {
			return
		}
	}
	c.t.Errorf("the nodes differ: %v", digests)
}

// TestTranscriptCluster plays every transcript on the leader of three nodes, which then all have the same state. What is about one
// machine alone says so.
func TestTranscriptCluster(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	c := startTrio(t, heavyBinary)
	playAll(t, stage{pick: c.leader, cluster: true})
	c.same()
}

// number returns a field of INFO.
func (c *client) number(section, field string) int {
	c.t.Helper()
	_, rest, found := strings.Cut(string(c.do("INFO", section).Text), field+":")
	if !found {
		c.t.Fatalf("INFO %s has no %s", section, field)
	}
	value, _, _ := strings.Cut(rest, "\r")
	n, _ := strconv.Atoi(value)
	return n
}

// until waits for a condition.
func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %s", patience, what)
		}
	}
}
