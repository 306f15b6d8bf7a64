package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/group"
)

// memberReconciler changes the members of one group until they are what the meta group says they should be, while this node leads that group. It has
// a goroutine of its own, because a change of members waits for Raft, and Raft's own goroutines must not wait for that.
type memberReconciler struct {
	node    *Node
	group   uint16
	kick    chan struct{}
	servers atomic.Pointer[[]server] // Raft's configuration, nil while another node leads

	said string // the last failure logged
}

const (
	// changeWithin bounds the wait for Raft to take a change, which waits for others to be finished.
	changeWithin = 5 * time.Second
	// proposeWithin bounds the wait for an operation of the meta group.
	proposeWithin = 5 * time.Second
	// transferPause is the time between two attempts to hand a leadership over.
	transferPause = time.Second
)

func (s *memberReconciler) run() {
	for {
		select {
		case <-s.kick:
		case <-s.node.ctx.Done():
			return
		}
		for s.reconcile() {
			if s.node.ctx.Err() != nil {
				return
			}
		}
	}
}

// idle tells that there is nothing to do: another node leads the group, and reconcile has seen that.
func (s *memberReconciler) idle() bool {
	g := s.node.groups[s.group].Load()
	return g == nil || !g.Leads() && s.servers.Load() == nil && !s.lingers(g)
}

// lingers reports whether a shard that is placed elsewhere has a state here. A late entry builds a
// freed state again, and no news follows it.
func (s *memberReconciler) lingers(g *group.Group) bool {
	p := s.node.host.committed.Load().shard(s.group)
	return p != nil && g.HasState() && !slices.Contains(p.Replicas, s.node.identity.NodeID)
}

// reconcile makes one change. It reports whether there may be another one to make at once.
func (s *memberReconciler) reconcile() bool {
	n := s.node
	g := n.groups[s.group].Load()
	if g == nil || !g.Leads() {
		if g != nil && (g.Pauses() || g.Leads()) {
			return false
		}
		s.servers.Store(nil)
		s.keepState(g)
		return false
	}
	configured := g.MembersEntry() // before the members: with an older one no change is made
	servers := configuredServers(g.Raft())
	if old := s.servers.Swap(&servers); old == nil || !slices.Equal(*old, servers) {
		n.learned()
	}
	state := n.host.committed.Load()
	if s.group == metaGroup {
		acted, err := n.govern(state, servers)
		if s.report(err); acted || err != nil {
			return err == nil && n.host.committed.Load() != state
		}
	}
	if state.Revision == 0 || state.find(n.identity.NodeID) == nil || s.group != metaGroup && state.shard(s.group) == nil {
		return false
	}
	st := s.situation(state, servers).next()
	if st.kind == stepNone {
		s.report(nil)
		return false
	}
	err := s.do(g, st, configured)
	if err == nil {
		n.logger.Info("changed the members of a group", "group", s.group, "change", st.kind.String(), "node", st.node)
	}
	s.report(err)
	return err == nil && st.kind != stepTransfer
}

// configuredServers returns the members of a group, as this node's Raft has them.
func configuredServers(r *raft.Raft) (servers []server) {
	for _, sv := range r.GetConfiguration().Configuration().Servers {
		servers = append(servers, server{string(sv.ID), sv.Suffrage == raft.Voter})
	}
	return servers
}

// keepState frees the state of a shard that another node leads, unless that leader counts this node among the members.
func (s *memberReconciler) keepState(g *group.Group) {
	if g == nil || s.group == metaGroup {
		return
	}
	if servers := s.node.serversOf(s.group); len(servers) > 0 {
		g.KeepState(slices.ContainsFunc(servers, func(sv server) bool { return sv.ID == s.node.identity.NodeID }))
	}
}

// report logs a failure that is not the same as the last.
func (s *memberReconciler) report(err error) {
	if err == nil {
		s.said = ""
		return
	}
	if s.said != err.Error() {
		s.said = err.Error()
		s.node.logger.Warn("cannot change the members of a group yet", "group", s.group, "error", err)
	}
}

func (s *memberReconciler) situation(state *metaState, servers []server) *situation {
	n := s.node
	member := func(id string) bool {
		m := state.find(id)
		return m != nil && m.State == StateMember
	}
	view, fit := n.View(), n.assess(s.group, servers)
	mayLead := func(id string) bool { return member(id) && view.yields(s.group, id) == nil }
	sit := &situation{
		self: n.identity.NodeID, servers: servers, alive: n.alive,
		yield:   !mayLead(n.identity.NodeID) || n.diskReady() != nil,
		leader:  func(id string) bool { return mayLead(id) && !n.watch.full(id) },
		fitness: func(id string) facts.Fitness { return fit[id] },
		leads:   func(id string) int { return len(n.leaders.ledBy(id)) }, turn: int(s.group),
	}
	sit.hanging = n.logs.Waiting() >= facts.SlowSync
	sit.standing = view.standing
	sit.zones = state.zones()
	sit.leaves = func(id string) bool {
		m := state.find(id)
		return m == nil || m.State == StateLeaving || m.State == StateRemoved
	}
	if s.group == metaGroup {
		for _, m := range state.members() {
			sit.want.replicas = append(sit.want.replicas, m.ID)
		}
		sit.want.voters = n.plan(state).metaVoters(votersOf(servers))
	} else if p := state.shard(s.group); p != nil {
		sit.want = want{p.Replicas, p.Replicas}
	}
	return sit
}

// do makes a change, unless the configuration is another by now.
func (s *memberReconciler) do(g *group.Group, st step, configuration uint64) error {
	id, at := raft.ServerID(st.node), raft.ServerAddress(st.node)
	var f raft.IndexFuture
	switch st.kind {
	case stepAdd:
		f = g.Raft().AddNonvoter(id, at, configuration, changeWithin)
	case stepPromote:
		f = g.Raft().AddVoter(id, at, configuration, changeWithin)
	case stepDemote:
		f = g.Raft().DemoteVoter(id, configuration, changeWithin)
	case stepRemove:
		f = g.Raft().RemoveServer(id, configuration, changeWithin)
	case stepTransfer:
		err := s.node.transferTo(g, st.node)
		if err != nil {
			s.pause(transferPause)
		}
		return err
	}
	if err := g.Wait(f); err != nil {
		return fmt.Errorf("%s node %s: %w", st.kind, st.node, err)
	}
	return nil
}

func (s *memberReconciler) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.node.ctx.Done():
	}
}

// govern does what else the leader of the meta group is there for: it begins the cluster, decides which node has which shard, and removes leaving
// nodes that have nothing any more. It reports whether there was anything to do.
func (n *Node) govern(state *metaState, servers []server) (acted bool, err error) {
	ctx, cancel := context.WithTimeout(n.ctx, proposeWithin)
	defer cancel()
	if state.Revision == 0 {
		now := time.Now()
		n.founded.Store(&now)
		o := &metaOp{
			Kind: metaInit, Cluster: n.identity.ClusterID, Replicas: n.options.Replicas, Node: n.record().readableAt(firstLevel),
			Shards: n.firstShards(), Policies: n.restoredPolicies(),
			Libraries: n.restoredLibraries(),
		}
		return true, n.host.propose(ctx, func(s *metaState) (*metaOp, error) {
			if s.Revision > 0 {
				return nil, nil
			}
			return o, nil
		})
	}
	if state.Level >= UsersLevel && len(state.Secret) == 0 {
		return true, n.makeSecret(ctx)
	}
	if len(n.due(state)) > 0 {
		return true, n.place(ctx, n.due)
	}
	for _, m := range state.members() {
		if m.State == StateLeaving && n.bare(state, servers, m.ID) {
			return true, n.host.propose(ctx, func(*metaState) (*metaOp, error) {
				return &metaOp{Kind: metaMark, Node: Member{ID: m.ID, State: StateRemoved}}, nil
			})
		}
	}
	return false, nil
}

// place has the meta group decide that the shards which moves returns for its newest state are on the nodes that moves says.
func (n *Node) place(ctx context.Context, moves func(*metaState) []Placement) error {
	return n.host.propose(ctx, func(s *metaState) (*metaOp, error) {
		if list := moves(s); len(list) > 0 {
			return &metaOp{Kind: metaPlace, Shards: list}, nil
		}
		return nil, nil
	})
}

// bare tells whether a node has no replica of a shard, no claim on one, and no vote in the meta group.
func (n *Node) bare(state *metaState, servers []server, id string) bool {
	if slices.Contains(votersOf(servers), id) {
		return false
	}
	for _, p := range state.Shards {
		has := n.serversOf(p.Group)
		if len(has) == 0 || slices.Contains(p.Replicas, id) ||
			slices.ContainsFunc(has, func(sv server) bool { return sv.ID == id }) {
			return false
		}
	}
	return true
}
