package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

// rebalanceAttempts bounds the rounds in which replicas move.
const rebalanceAttempts = 20

// Rebalance replaces the replicas of nodes that are down, and spreads replicas and leaderships
// evenly over the zones and the nodes. It does what it can, and fails if that is not all.
func (n *Node) Rebalance(ctx context.Context) error {
	if err := n.awaitZones(ctx); err != nil {
		return err
	}
	if err := n.spreadReplicas(ctx); err != nil {
		return err
	}
	return cmp.Or(n.plan(n.host.committed.Load()).unbalanced(), n.leaders.spread(ctx))
}

// awaitZones fails if only some of the live nodes have a zone. Just after a restart or an upgrade,
// the cluster needs a moment to record the zones.
func (n *Node) awaitZones(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, failedAfter)
	defer cancel()
	var lacking error
	err := n.untilState(ctx, 0, func(s *metaState) bool {
		lacking = nil
		zones := s.zones()
		for _, id := range s.taking() {
			if s.Level >= zonesLevel && (len(zones) > 0 || n.options.Zone != "") && zones[id] == "" && n.alive(id) {
				lacking = fmt.Errorf("node %s has no zone, and others have one: restart it with cluster-zone", id)
			}
		}
		return lacking == nil && !n.mayRise(s)
	})
	if err != nil {
		return cmp.Or(lacking, fmt.Errorf("the feature level has not risen yet: %w", err))
	}
	return nil
}

// rollCall waits until each member has either answered since the call began or counts as failed. It
// returns the members that have answered.
func (n *Node) rollCall(ctx context.Context) (up []string, err error) {
	began := time.Now()
	err = n.untilState(ctx, 0, func(s *metaState) bool {
		up = nil
		others := n.others(s)
		n.watch.mu.Lock()
		defer n.watch.mu.Unlock()
		for _, id := range others {
			if silence := n.watch.silence(id); silence < min(time.Since(began), suspectAfter) {
				up = append(up, id)
			} else if silence < failedAfter {
				return false
			}
		}
		return true
	})
	return up, err
}

// spreadReplicas moves replicas in rounds, because a round moves about one of each shard.
func (n *Node) spreadReplicas(ctx context.Context) error {
	if err := n.awaitSplit(ctx); err != nil {
		return err
	}
	up, err := n.rollCall(ctx)
	if err != nil {
		return err
	}
	for range rebalanceAttempts {
		revision, err := n.request(ctx, petition{Do: doRebalance})
		if err != nil {
			return err
		}
		err = n.untilState(ctx, revision, func(s *metaState) bool {
			p := n.plan(s)
			return slices.ContainsFunc(up, p.down) || s.splitting() == nil && n.inPlace(p)
		})
		if err == nil {
			_, err = n.rollCall(ctx)
		}
		if err != nil {
			return fmt.Errorf("replicas are on their way to other nodes, but not all are there: %w", err)
		}
		p := n.plan(n.host.committed.Load())
		if i := slices.IndexFunc(up, p.down); i >= 0 {
			return fmt.Errorf("node %s went down during the rebalance: start it again or remove it, then repeat the command", up[i])
		}
		if n.inPlace(p) && len(p.rebalance()) == 0 {
			break
		}
	}
	return nil
}

// inPlace reports whether all groups have their planned members, as far as that is possible while
// some nodes are down.
func (n *Node) inPlace(p *planner) bool {
	for _, sh := range p.state.Shards {
		servers := n.serversOf(sh.Group)
		voters, up := votersOf(servers), slices.DeleteFunc(slices.Clone(sh.Replicas), p.down)
		fills := func(id string) bool { return !slices.Contains(voters, id) }
		switch {
		case 2*len(up) <= len(sh.Replicas): // the shard has no majority
		case slices.ContainsFunc(up, fills), len(servers) != len(sh.Replicas) && !slices.ContainsFunc(sh.Replicas, fills):
			return false
		}
	}
	voters := votersOf(n.serversOf(metaGroup))
	return p.state.Level < zonesLevel || sameSet(voters, p.metaVoters(voters)) // older leaders differ
}

// unbalanced says what a rebalance has left undone, or returns nil.
func (p *planner) unbalanced() error {
	for _, sh := range p.shards {
		i := slices.IndexFunc(sh.Replicas, p.down)
		switch {
		case i < 0:
		case len(p.voters[sh.Group]) == 0:
			return fmt.Errorf("node %s is down, and shard %d has no leader to copy from: start the node again", sh.Replicas[i], sh.Group)
		default:
			where := ""
			if zone := p.zones[sh.Replicas[i]]; zone != "" {
				where = " in zone " + zone
			}
			return fmt.Errorf("node %s is down, and no node has taken its replica of shard %d: start it again, or add a node with room%s",
				sh.Replicas[i], sh.Group, where)
		}
	}
	for id, node := range p.nodes {
		node.full, node.capacity = false, facts.Room{}
		p.nodes[id] = node
	}
	for _, sh := range p.rebalance() {
		for _, id := range sh.Replicas {
			if !slices.Contains(p.state.shard(sh.Group).Replicas, id) {
				return fmt.Errorf("node %s has not taken shard %d: "+
					"check that it has room in memory and on disk, then repeat the command", id, sh.Group)
			}
		}
	}
	return nil
}
