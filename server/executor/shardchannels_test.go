package executor_test

import (
	"slices"
	"testing"

	"github.com/streamd/streamd/server/session"
)

func TestShardSubscribersLeaveANodeThatMissesMessages(t *testing.T) {
	r, _ := newReplica(t)
	r.leader(0)
	publish := func(leader int, heard bool) {
		next := *r.node.Topology.Load()
		next.Level = session.ShardMessagesLevel
		next.Nodes, next.Shards = slices.Clone(next.Nodes), slices.Clone(next.Shards)
		next.Nodes[1].Connected = heard
		next.Shards[0].Leader = leader
		topology, err := session.NewTopology(next)
		if err != nil {
			t.Fatal(err)
		}
		r.locked(func() { r.ex.SetTopology(topology) })
	}
	const subscribe, revoked = "a: SSUBSCRIBE ch\n" + `a< *3["ssubscribe", "ch", :1]`, `a< *3["sunsubscribe", "ch", :0]`
	r.talk(subscribe)
	publish(1, true)
	r.talk(revoked)

	r.talk(subscribe)
	publish(-1, true)
	publish(1, true)
	r.talk("b: PUBSUB SHARDNUMSUB ch\n" + `b< *2["ch", :1]`)
	publish(1, false)
	r.talk(revoked)
}
