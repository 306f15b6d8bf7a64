package cluster

import (
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

// SetRoom sets the capacity and the usage of this node. The cluster moves replicas to the node only
// if they fit.
func (n *Node) SetRoom(room facts.Room) { n.capacity.Store(&room) }

// plan returns a planner for a state and for what this node observes now.
func (n *Node) plan(s *metaState) *planner {
	seen := observed{nodes: map[string]observedNode{}, voters: map[uint16][]string{}}
	for _, p := range s.Shards {
		seen.voters[p.Group] = votersOf(n.serversOf(p.Group))
	}
	fit := n.assess(metaGroup, n.serversOf(metaGroup)) // every member has a replica of it
	for _, m := range s.members() {
		node := n.observe(m.ID)
		node.impaired = fit[m.ID].Grade.Impaired()
		seen.nodes[m.ID] = node
	}
	return newPlanner(s, seen)
}

func (n *Node) observe(id string) observedNode {
	if id == n.identity.NodeID {
		return observedNode{alive: true, upFor: time.Since(n.openedAt), full: n.noRoom() || n.diskReady() != nil, capacity: *n.capacity.Load()}
	}
	w := &n.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.peers[id]; p != nil && time.Since(p.heardAt) < suspectAfter {
		return observedNode{alive: true, upFor: time.Since(p.upSince), full: p.status.NoRoom || p.status.Full, capacity: p.status.Room}
	}
	if silence := w.silence(id); silence >= failedAfter {
		return observedNode{downFor: silence}
	}
	return observedNode{}
}

// due returns the shards that the cluster should move by itself, as far as this node knows.
func (n *Node) due(s *metaState) []Placement {
	var repairAfter time.Duration
	if n.options.RepairAfter != nil && s.Level >= zonesLevel { // zones are not known below this level
		repairAfter = n.options.RepairAfter()
	}
	return n.plan(s).due(repairAfter)
}
