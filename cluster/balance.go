package cluster

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
)

// Where a cluster has several shards its nodes lead about as many of them each. Nobody hurries: to hand a leadership over holds up its
// clients for a moment, and a node that has just come back may go again.

const (
	// unevenFor is how long leaderships could be spread better before that is done.
	unevenFor = 10 * time.Second
	// balanceWithin bounds it.
	balanceWithin = time.Minute
)

// ledBy returns the groups of shards that a node leads, as far as is known.
func (n *Node) ledBy(id string) (groups []uint16) {
	for group := shardGroup; group < n.ids(); group++ {
		if leader, _ := n.leaderOf(uint16(group)); leader == id {
			groups = append(groups, uint16(group))
		}
	}
	return groups
}

// handovers returns which leaderships should move to the nodes that suit, or why nobody can say at
// the moment.
func (v *View) handovers(suits func(*NodeView) bool) ([]handover, error) {
	leaders, voters := map[uint16]string{}, map[uint16][]string{}
	for _, sh := range v.Shards {
		if sh.Leader == "" {
			return nil, noLeaderError(sh.Group)
		}
		leaders[sh.Group] = sh.Leader
		for _, r := range sh.Replicas {
			if m := v.Find(r.Node); r.Votes && r.Placed && m != nil && m.State == StateMember && m.Health == facts.Online &&
				v.yields(sh.Group, r.Node) == nil && suits(m) {
				voters[sh.Group] = append(voters[sh.Group], r.Node)
			}
		}
	}
	return spread(leaders, maps.Clone(voters)), nil
}

// balance has leaderships spread when they have been uneven for a while. The leader of the meta group sees to it, so that one node does.
func (n *Node) balance(state *metaState) {
	if len(state.Shards) < 2 || !n.host.leads.Load() || n.balancing.Load() || state.splitting() != nil {
		n.uneven = time.Time{}
		return
	}
	v := n.View()
	moves, err := v.handovers(func(m *NodeView) bool {
		// The shards of a node share its disk and network. Transfer waits for a short lag to end.
		return v.worst(m.ID).Grade <= facts.Behind && !m.Probation && !n.watch.full(m.ID)
	})
	switch {
	case err != nil || len(moves) == 0:
		n.uneven = time.Time{}
	case n.uneven.IsZero():
		n.uneven = time.Now()
	case time.Since(n.uneven) >= unevenFor:
		n.uneven = time.Time{}
		n.balancing.Store(true)
		n.running.Go(func() {
			defer n.balancing.Store(false)
			ctx, cancel := context.WithTimeout(n.ctx, balanceWithin)
			defer cancel()
			for _, h := range moves {
				if err := n.Transfer(ctx, h.group, h.to); err != nil {
					n.logger.Info("leaderships are not spread yet", "group", h.group, "error", err)
					return
				}
				n.logger.Info("a leadership was handed over so that nodes lead as many shards each", "group", h.group, "to", h.to)
			}
		})
	}
}

// Retire hands over what this node leads, once: a node that stops costs no election then, and no write that was carried out is refused.
// What cannot be handed over in time is elected for. Close does it too, but who serves clients has to do it while they are served.
func (n *Node) Retire() {
	n.finishPause()
	extra := map[string]int{} // given away here, which nobody knows yet
	var all sync.WaitGroup
	for id := n.ids() - 1; id > metaGroup; id-- {
		n.handOver(uint16(id), extra, &all)
	}
	all.Wait()
	n.handOver(metaGroup, extra, &all) // to the last it says who is in the cluster
	all.Wait()
}

// handOver gives one leadership to another node, on a goroutine of its own: each waits for what is under way in its group.
func (n *Node) handOver(id uint16, extra map[string]int, all *sync.WaitGroup) {
	g := n.group(id)
	if g == nil || !g.Leads() || n.Err() != nil {
		return
	}
	sit := n.reconcilers[id].situation(n.host.committed.Load(), n.serversOf(id))
	sit.leads = func(id string) int { return len(n.ledBy(id)) + extra[id] }
	heirs := sit.heirs()
	if len(heirs) == 0 {
		return
	}
	extra[heirs[0]]++
	all.Go(func() {
		for _, heir := range heirs[:min(len(heirs), 2)] { // the first one may have failed just now
			err := n.transferTo(g, heir)
			if err == nil || errors.Is(err, raft.ErrNotLeader) {
				return
			}
			n.logger.Warn("the leadership was not handed over", "group", id, "error", err)
		}
	})
}
