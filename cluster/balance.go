package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
)

const (
	// unevenFor is how long leaderships could be spread better before that is done.
	unevenFor = 10 * time.Second
	// balanceWithin bounds it.
	balanceWithin = time.Minute
)

// leaderBalancer makes the planned handovers: those that chooseLeaders finds, and those of a node
// that stops. It does not hurry, because a handover disturbs clients, and a node that has just come
// back may go again.
type leaderBalancer struct {
	node   *Node
	moving atomic.Bool // move is running
	uneven time.Time   // since when handovers are due, zero: none is; only exchangeAll uses it
}

// ledBy returns the groups of shards that a node leads, as far as is known.
func (b *leaderBalancer) ledBy(id string) (groups []uint16) {
	n := b.node
	for group := shardGroup; group < n.ids(); group++ {
		if leader, _ := n.leaderOf(uint16(group)); leader == id {
			groups = append(groups, uint16(group))
		}
	}
	return groups
}

// trusts reports whether a node may get a leadership that no operator has asked for.
func (b *leaderBalancer) trusts(v *View, m *NodeView) bool {
	// The shards of a node share its disk and network. Transfer waits for a short lag to end.
	return v.worst(m.ID).Grade <= facts.Behind && !m.Probation && !b.node.watch.full(m.ID)
}

// observe keeps the probations of the other nodes. Every node does, because any may have to balance
// or to choose its successor.
func (b *leaderBalancer) observe() {
	n := b.node
	for id, length := range n.watch.noteFaults(n.View()) {
		n.logger.Info("a node is silent or impaired: balancing avoids it until it restarts or passes a probation",
			"node", id, "probation", length.String())
	}
}

// refuses returns why a node should not be given a group, or nil: the handover would be undone.
func (b *leaderBalancer) refuses(v *View, sh *ShardView, id string) error {
	if why := v.yields(sh.Group, id); why != nil {
		return why
	}
	trusted := v.candidates(sh, func(m *NodeView) bool { return b.trusts(v, m) })
	if sh.Group != metaGroup && !v.preferred(id) && slices.ContainsFunc(trusted, v.preferred) {
		return fmt.Errorf("cluster-leader-zone keeps the leaders in zone %s: "+
			"change that setting on all nodes, or drain the leader", v.leaderZone())
	}
	return nil
}

// balance begins the handovers that have been due for a while. Only the leader of the meta group
// does so, and therefore no two nodes work against each other.
func (b *leaderBalancer) balance(state *metaState) {
	n := b.node
	if !n.host.leads.Load() || b.moving.Load() || state.splitting() != nil {
		b.uneven = time.Time{}
		return
	}
	v := n.View()
	moves, err := v.handovers(func(m *NodeView) bool { return b.trusts(v, m) })
	switch {
	case err != nil || len(moves) == 0:
		b.uneven = time.Time{}
	case b.uneven.IsZero():
		b.uneven = time.Now()
	case time.Since(b.uneven) >= unevenFor:
		b.uneven = time.Time{}
		b.moving.Store(true)
		n.running.Go(func() { b.move(moves) })
	}
}

func (b *leaderBalancer) move(moves []handover) {
	defer b.moving.Store(false)
	n := b.node
	ctx, cancel := context.WithTimeout(n.ctx, balanceWithin)
	defer cancel()
	for _, h := range moves {
		if err := n.Transfer(ctx, h.group, h.to); err != nil {
			n.logger.Info("leaderships are not spread yet", "group", h.group, "error", err)
			return
		}
		n.logger.Info("a leadership was handed over to spread the leaders, or for cluster-leader-zone",
			"group", h.group, "to", h.to)
	}
}

// spreadOnce spreads the leaderships over the fit nodes. It fails if an unfit node lacks its share,
// unless that node is merely far away.
func (b *leaderBalancer) spreadOnce(ctx context.Context) error {
	n := b.node
	v := n.View()
	moves, err := v.handovers(func(m *NodeView) bool { return v.worst(m.ID).Grade != facts.Distant })
	var unfit error
	for _, h := range moves {
		if f := v.worst(h.to); f.Grade > facts.Behind {
			unfit = unfitError(h.to, h.group, f)
		}
	}
	if unfit != nil {
		moves, err = v.handovers(func(m *NodeView) bool { return v.worst(m.ID).Grade <= facts.Behind })
	}
	for _, h := range moves {
		if err == nil {
			err = n.Transfer(ctx, h.group, h.to)
		}
	}
	return cmp.Or(err, unfit)
}

// spread repeats spreadOnce for a few seconds, until it succeeds.
func (b *leaderBalancer) spread(ctx context.Context) error {
	for began := time.Now(); ; {
		err := b.spreadOnce(ctx)
		if err == nil || time.Since(began) >= 2*fitWithin {
			return err
		}
		select { // another node may be spreading them, or an election be under way
		case <-time.After(requestAgain):
		case <-ctx.Done():
			return err
		case <-b.node.ctx.Done():
			return err
		}
	}
}

// Retire hands over what this node leads, once: a node that stops costs no election then, and no write that was carried out is refused.
// What cannot be handed over in time is elected for. Close does it too, but who serves clients has to do it while they are served.
func (n *Node) Retire() {
	n.finishPause()
	extra := map[string]int{} // given away here, which nobody knows yet
	var all sync.WaitGroup
	for id := n.ids() - 1; id > metaGroup; id-- {
		n.leaders.handOver(uint16(id), extra, &all)
	}
	all.Wait()
	n.leaders.handOver(metaGroup, extra, &all) // to the last it says who is in the cluster
	all.Wait()
}

// handOver gives one leadership to another node, on a goroutine of its own: each waits for what is under way in its group.
func (b *leaderBalancer) handOver(id uint16, extra map[string]int, all *sync.WaitGroup) {
	n := b.node
	g := n.group(id)
	if g == nil || !g.Leads() || n.Err() != nil {
		return
	}
	sit := n.reconcilers[id].situation(n.host.committed.Load(), n.serversOf(id))
	sit.leads = func(id string) int { return len(b.ledBy(id)) + extra[id] }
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
