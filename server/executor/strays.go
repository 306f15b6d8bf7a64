package executor

import (
	"fmt"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
)

// loggedStrays is how many stray keys of a shard the log names.
const loggedStrays = 100

// logStrays names the keys of a shard that belong to other shards, see session.Stray.
func (sr *slotRules) logStrays(sh *shard.Shard) {
	t, st := sr.node.Topology.Load(), sr.node.Settings
	if t == nil {
		return
	}
	list, count := t.Strays(sh.At, sh.Machine, loggedStrays)
	for _, s := range list {
		sr.logger.Warn("a key is in the wrong shard, where commands cannot find it: "+
			"recover it with CLUSTER RECOVER key newkey",
			"key", st.ForLog(s.Key), "newkey", st.ForLog(s.NewKey), "shard", sh.At+1)
	}
	if count > loggedStrays {
		sr.logger.Warn("more keys are in the wrong shard: CLUSTER STRAYS lists them", "keys", count, "shard", sh.At+1)
	}
}

// owns reports whether a key belongs to a shard.
func (sr *slotRules) owns(sh *shard.Shard, key []byte) bool {
	slot := machine.Slot(key)
	return len(sr.host.Shards()) == 1 || sr.node.Topology.Load().ShardOf(slot) == sh.At && !sh.GaveAway(slot)
}

// checkStray returns an error unless the key that a CLUSTER RECOVER names is a stray of its shard.
func (sr *slotRules) checkStray(c *call) error {
	if !sr.node.ClusterMode() {
		return resp.ErrNoCluster
	}
	op := &c.op
	if sr.owns(c.shard, op.Key) || c.shard.Machine.UnexpiredAt(op.DB, op.Key, sr.clock.nowMS) == nil {
		return resp.Error(fmt.Sprintf("ERR the shard of '%s' has no stray key '%s': "+
			"CLUSTER STRAYS lists such keys, each with a new name that fits",
			command.Shown(op.Destination()), command.Shown(op.Key))).Safe()
	}
	return nil
}
