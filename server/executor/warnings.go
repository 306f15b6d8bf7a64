package executor

import (
	"fmt"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/shard"
)

// checkMinutes handles the durations of op that look like months. It returns an error if one would
// delete entries in the shards at once. Otherwise it logs a warning.
func (ex *Executor) checkMinutes(op *machine.Op, shards ...*shard.Shard) error {
	t := ex.node.Topology.Load()
	for _, sh := range shards {
		if t == nil || sh.Leads() || sh.At < len(t.Shards) && t.Holds(sh.At) {
			if err := streams.CheckLimits(sh.Machine, op, ex.nowMS); err != nil {
				return err
			}
		} else if limits := streams.DoubtfulLimits(op, t.Policies); len(limits) > 0 {
			x := limits[0]
			return resp.Error(fmt.Sprintf("ERR %s %s may delete entries on other nodes at once. %s", x.Option, x.Given, x.Advice())).Safe()
		}
	}
	for _, x := range op.Minutes {
		ex.logWarning(op, x.Warning())
	}
	return nil
}

// logWarning logs a warning about the key, group or policy of op, unless there were too many.
func (ex *Executor) logWarning(op *machine.Op, x policy.Warning) {
	if ok, _, _ := ex.lacking.take(ex.age); ok {
		ex.node.LogWarning(op, x)
	}
}

// reviewedKeys bounds the keys of a database that logStoredWarnings reads, because clients wait.
const reviewedKeys = 1000

// logStoredWarnings logs the warnings about the policies and streams that a shard begins to serve.
func (ex *Executor) logStoredWarnings(m *machine.Machine) {
	for _, p := range m.Policies().All() {
		for _, x := range p.Values.Warnings() {
			ex.logWarning(&machine.Op{Kind: machine.XPolicySet, Key: []byte(p.Name)}, x)
		}
	}
	streams.EachStoredWarning(m, reviewedKeys, func(key string, group []byte, x policy.Warning) {
		ex.logWarning(&machine.Op{Kind: machine.XGroupCfgSet, Key: []byte(key), Group: group}, x)
	})
}
