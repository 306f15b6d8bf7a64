package executor

import (
	"slices"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// hearsShardChannels reports whether this node serves the subscribers of a shard as a follower. The
// messages come directly from the leader.
func hearsShardChannels(t *session.Topology, at int) bool {
	sh := &t.Shards[at]
	return t.Level >= session.ShardMessagesLevel && t.Holds(at) && !sh.Lost &&
		(sh.Leader < 0 || t.Nodes[sh.Leader].Connected)
}

func sameContacts(t, before *session.Topology) bool {
	return slices.EqualFunc(t.Nodes, before.Nodes, func(a, b session.ClusterNode) bool { return a.Connected == b.Connected })
}

// revokeShardChannels ends the subscriptions that this node no longer serves. The subscribers of a
// former leader move on too, because SPUBLISH counts only those at the leader.
func revokeShardChannels(ex *Executor, t, before *session.Topology) {
	ex.node.PubSub.Revoke(func(channel []byte) bool {
		slot := machine.Slot(channel)
		at := t.ShardOf(slot)
		if at < 0 || leadsSlot(t, slot) || ex.splits.keepsClients(at) {
			return at < 0
		}
		return leadsSlot(before, slot) || !hearsShardChannels(t, at)
	})
	ex.node.Tracking.Flush()
}

func leadsSlot(t *session.Topology, slot int) bool {
	return t != nil && t.ShardOf(slot) >= 0 && t.Shards[t.ShardOf(slot)].Leader == t.Self
}
