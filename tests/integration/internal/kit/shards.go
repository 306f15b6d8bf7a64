package kit

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/server/admin"
)

// ClusterStatus is what a node tells of its cluster, nothing while it knows of none.
func (p *Process) ClusterStatus(t *testing.T) (s admin.ClusterStatus) {
	t.Helper()
	c := NewClient(t, p.Dial())
	defer func() { _ = c.Conn.Close() }()
	if v := c.Do("CLUSTER", "STATUS"); v.Err() == nil {
		if err := json.Unmarshal(v.Text, &s); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// Spread waits until every node says that each shard has three votes and that each node leads as
// many shards.
func (c *Trio) Spread(shards int) {
	c.T.Helper()
	picture := ""
	for deadline := time.Now().Add(Patience); time.Now().Before(deadline); <-time.After(100 * time.Millisecond) {
		even := true
		for _, p := range c.Nodes {
			s := p.ClusterStatus(c.T)
			leads := map[string]int{}
			for _, sh := range s.Shards {
				leads[sh.Leader]++
				votes := slices.IndexFunc(sh.Replicas, func(r admin.ClusterStatusReplica) bool { return !r.Votes }) < 0 &&
					len(sh.Replicas) == 3
				even = even && votes && sh.Leader != ""
			}
			for _, n := range leads {
				even = even && n == shards/3
			}
			even = even && s.State == "ok" && len(s.Shards) == shards && len(leads) == 3
			picture = fmt.Sprintf("%+v", s)
		}
		if even {
			return
		}
	}
	c.T.Fatalf("the leaders are not spread: %s\n%s", picture, c.Nodes[0].Log)
}

// AwaitReady waits until all nodes are ready. A node that has handed over a shard is not, until it
// has asked the new leader how far behind it is.
func (c *Trio) AwaitReady() {
	c.T.Helper()
	for _, p := range c.Nodes {
		p.Eventually("ready:1", "INFO", "health")
	}
}

// SameAll waits until all nodes have the same state of all shards.
func (c *Trio) SameAll() {
	c.T.Helper()
	var digests []string
	for deadline := time.Now().Add(Patience); time.Now().Before(deadline); <-time.After(50 * time.Millisecond) {
		digests = nil
		for _, p := range c.Nodes {
			client := NewClient(c.T, p.Dial())
			client.Want("+OK", "READONLY")
			digests = append(digests, string(client.Do("DEBUG", "DIGEST").Text))
			_ = client.Conn.Close()
		}
		if len(slices.Compact(slices.Clone(digests))) == 1 {
			return
		}
	}
	c.T.Errorf("the nodes differ: %v", digests)
}

// Replicated waits until every shard has three voting replicas.
func (c *Trio) Replicated(shards int) {
	c.T.Helper()
	for _, p := range c.Nodes {
		Until(c.T, "every shard has a leader and three votes", func() bool {
			s := p.ClusterStatus(c.T)
			return s.State == "ok" && len(s.Shards) == shards && !slices.ContainsFunc(s.Shards, func(sh admin.ClusterStatusShard) bool {
				return len(sh.Replicas) != 3 ||
					slices.ContainsFunc(sh.Replicas, func(r admin.ClusterStatusReplica) bool { return !r.Votes })
			})
		})
	}
}
