package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/peer"
)

// What users may ask of a cluster, through any of its nodes. Each waits for the outcome, or for the end of ctx.

// Transfer makes a node the leader of a shard. What is under way is finished first. It refuses a
// node that does not become fit within a few seconds, or that balancing would replace with one in
// the zone for leaders.
func (n *Node) Transfer(ctx context.Context, group uint16, to string) error {
	for began := time.Now(); ; {
		v := n.View()
		sh := v.Shard(group)
		switch {
		case sh == nil:
			return fmt.Errorf("there is no shard %d", group)
		case v.Find(to) == nil:
			return &UnknownNodeError{to}
		case v.Find(to).State != StateMember:
			return fmt.Errorf("node %s is %s, and is to lead nothing", to, v.Find(to).State) // it would hand it over at once
		case sh.Leader == to:
			return nil
		case !slices.ContainsFunc(sh.Replicas, func(r ReplicaView) bool { return r.Node == to && r.Votes }):
			return fmt.Errorf("node %s cannot lead: it has no vote in %s", to, groupName(group))
		case sh.Leader == "":
			return noLeaderError(group)
		}
		if why := n.leaders.refuses(v, sh, to); why != nil {
			return fmt.Errorf("node %s cannot lead: %w", cmp.Or(v.Find(to).Name, to), why)
		}
		if f := n.assess(group, sh.servers())[to]; f.Grade != facts.Fit {
			if f.Grade.Impaired() || time.Since(began) >= fitWithin || ctx.Err() != nil || !n.pause(requestAgain) {
				return unfitError(to, group, f)
			}
			continue
		}
		if err := n.sendTransfer(ctx, sh.Leader, transfer{group, to}); err != nil {
			return err
		}
		if err := n.until(ctx, func(v *View) bool { s := v.Shard(group); return s == nil || s.Leader != sh.Leader && s.Leader != "" }); err != nil {
			return fmt.Errorf("node %s has not taken over yet: %w", to, err)
		}
		if v := n.View(); v.Shard(group) != nil && v.Shard(group).Leader != to {
			return fmt.Errorf("node %s was elected instead of %s", v.Shard(group).Leader, to)
		}
	}
}

// fitWithin is how long a planned action waits for a replica to become fit.
const fitWithin = 3 * time.Second

func unfitError(id string, group uint16, f facts.Fitness) error {
	return fmt.Errorf("node %s cannot take over %s: it %v", id, groupName(group), f)
}

// transferTo hands over a group that this node leads. Up to three entries are under way, and each
// takes a sync and a round trip.
func (n *Node) transferTo(g *group.Group, id string) error {
	own := n.monitor.vitals()
	extra := min(3*max(own.Sync.High, own.RoundTrip.High), stalledAfter)
	return g.TransferSlowly(raft.ServerID(id), raft.ServerAddress(id), extra)
}

func noLeaderError(group uint16) error {
	return fmt.Errorf("%s has no leader at the moment", groupName(group))
}

// groupName returns what users call a group.
func groupName(group uint16) string {
	if group == metaGroup {
		return "the meta group"
	}
	return fmt.Sprintf("shard %d", group)
}

// transfer is the question of callTransfer.
type transfer struct {
	Group uint16 `json:"group"`
	To    string `json:"to"`
}

func (n *Node) sendTransfer(ctx context.Context, leader string, t transfer) error {
	_, err := ask[struct{}](ctx, n, leader, callTransfer, t)
	return err
}

// takeTransfer answers callTransfer.
func (n *Node) takeTransfer(_ context.Context, _ string, payload []byte) ([]byte, error) {
	var t transfer
	if err := json.Unmarshal(payload, &t); err != nil {
		return nil, err
	}
	g := n.group(t.Group)
	if g == nil {
		return nil, peer.ErrNoGroup
	}
	// The caller may run an older program. A short lag is left to the group, which knows it exactly.
	if f := n.assess(t.Group, configuredServers(g.Raft()))[t.To]; f.Grade.Impaired() || f.Grade == facts.Silent {
		return nil, unfitError(t.To, t.Group, f)
	}
	return []byte("{}"), n.transferTo(g, t.To)
}

// joinWithin bounds the wait for a node that was invited. Only that node knows why it is refused.
const joinWithin = 30 * time.Second

// Add asks the node at an address, which belongs to no cluster, to join this one.
func (n *Node) Add(ctx context.Context, peer string) error {
	answer, err := ask[greeting](ctx, n, peer, callHello, struct{}{})
	if err != nil {
		return err
	}
	if answer.Cluster == n.identity.ClusterID && n.View().Find(answer.Node) != nil {
		return nil
	}
	if answer.Cluster != "" && answer.Cluster != n.identity.ClusterID {
		return fmt.Errorf("node %s at %s belongs to another cluster, %s: it can join with an empty data directory only",
			answer.Node, peer, answer.Cluster)
	}
	if _, err := ask[struct{}](ctx, n, peer, callInvite, n.options.Advertise); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinWithin)
	defer cancel()
	if err := n.until(ctx, func(v *View) bool { return v.Find(answer.Node) != nil }); err != nil {
		return fmt.Errorf("node %s at %s has not joined yet, and goes on trying; its CLUSTER STATUS and its log say what it waits for: %w",
			answer.Node, peer, err)
	}
	return nil
}

// Remove takes a node out of the cluster, for ever. What it has is given to others first; if it is dead, what it had is.
func (n *Node) Remove(ctx context.Context, id string) error {
	if n.host.committed.Load().removed(id) {
		return nil
	}
	if err := n.awaitSplit(ctx); err != nil {
		return err
	}
	if _, err := n.request(ctx, petition{Do: doRemove, Node: Member{ID: id}}); err != nil {
		return err
	}
	err := n.untilMoved(ctx, 0, id, func(*metaState) bool { return n.View().Find(id) == nil })
	if gone := (*RemovedError)(nil); id == n.identity.NodeID && errors.As(n.Err(), &gone) {
		return nil // the answer is the last that this node does
	}
	if err != nil {
		return fmt.Errorf("node %s is leaving, but has not gone yet: %w", id, err)
	}
	return nil
}

// Drain moves leaderships away from a node, and replicas if others can have them. It stays a member; a restart ends this.
func (n *Node) Drain(ctx context.Context, id string) error {
	if err := n.awaitSplit(ctx); err != nil {
		return err
	}
	revision, err := n.request(ctx, petition{Do: doDrain, Node: Member{ID: id}})
	if err != nil {
		return err
	}
	back := false
	err = n.untilMoved(ctx, revision, id, func(s *metaState) bool {
		m := s.find(id)
		back = m != nil && m.State == StateMember
		return back || n.drained(s, id)
	})
	if err != nil {
		return fmt.Errorf("node %s is draining, but has not finished: %w", id, err)
	}
	if back {
		return fmt.Errorf("node %s was started again, which ended its draining", id)
	}
	return nil
}

// untilMoved is untilState for replicas that move away from node id. It fails if one of them waits
// for a node that is down or stalled, and cannot go elsewhere.
func (n *Node) untilMoved(ctx context.Context, revision uint64, id string, done func(*metaState) bool) error {
	var stuck error
	err := n.untilState(ctx, revision, func(s *metaState) bool {
		if done(s) {
			return true
		}
		p := n.plan(s)
		for _, sh := range p.shards {
			p.relieve(sh)
			stuck = cmp.Or(stuck, n.stalledSuccessor(sh, id))
			i := slices.IndexFunc(sh.Replicas, func(to string) bool { return p.down(to) && !p.votes(sh, to) })
			if i >= 0 && p.nodes[id].alive && p.votes(sh, id) && !slices.Contains(sh.Replicas, id) && len(p.voters[sh.Group]) <= len(sh.Replicas) {
				stuck = fmt.Errorf("node %s should take shard %d, and is down: start it again, or remove it", sh.Replicas[i], sh.Group)
			}
		}
		return stuck != nil
	})
	return cmp.Or(err, stuck)
}

// stalledSuccessor returns an error if a shard that moves away from a live node waits for a learner
// whose disk stalls.
func (n *Node) stalledSuccessor(sh *Placement, from string) error {
	servers := n.serversOf(sh.Group)
	voters := votersOf(servers)
	if !n.alive(from) || !slices.Contains(voters, from) || slices.Contains(sh.Replicas, from) {
		return nil
	}
	for id, f := range n.assess(sh.Group, servers) {
		if f.Grade == facts.Stalled && !slices.Contains(voters, id) {
			return unfitError(id, sh.Group, f)
		}
	}
	return nil
}

// drained tells whether a node leads nothing, and has nothing but what nobody else can have.
func (n *Node) drained(s *metaState, id string) bool {
	leader, meta := n.leaderOf(metaGroup)
	voters := votersOf(meta.Servers)
	if leader == "" || leader == id || slices.Contains(voters, id) && !slices.Contains(n.plan(s).metaVoters(voters), id) {
		return false
	}
	return !slices.ContainsFunc(s.Shards, func(p Placement) bool {
		leader, state := n.leaderOf(p.Group)
		has := slices.ContainsFunc(state.Servers, func(sv server) bool { return sv.ID == id })
		return leader == "" || leader == id || has && !slices.Contains(p.Replicas, id)
	})
}

// Snapshot makes this node write a snapshot of a shard.
func (n *Node) Snapshot(_ context.Context, group uint16) error {
	g := n.group(group)
	if g == nil {
		return peer.ErrNoGroup
	}
	return g.Snapshot()
}

// untilState waits for what the meta group has decided to be carried out, as far as fits tells, from a revision on.
func (n *Node) untilState(ctx context.Context, revision uint64, fits func(*metaState) bool) error {
	return n.until(ctx, func(*View) bool {
		s := n.host.committed.Load()
		return s.Revision >= revision && fits(s)
	})
}

// until waits for a view that fits. It also looks again as often as nodes hear of each other: some of what fits asks for is no part of the
// view, and changes without a new one.
func (n *Node) until(ctx context.Context, fits func(*View) bool) error {
	again := time.NewTicker(exchangeEvery)
	defer again.Stop()
	for {
		next := n.watch.next()
		if fits(n.View()) {
			return nil
		}
		select {
		case <-next:
		case <-again.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-n.ctx.Done():
			return errors.New("this node is closing")
		}
	}
}
