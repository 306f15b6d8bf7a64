package executor

import (
	"fmt"
	"time"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// warnings logs suspicious stream options and lasting problems, at a limited rate.
type warnings struct {
	node  *session.Node
	clock *batchClock

	budget      auditBudget   // for the lines about options
	nextTrouble time.Duration // uptime from which mayLogTrouble allows the next line
}

// checkMinutes handles durations in op, such as 6M, that mean minutes but look like months. It
// returns an error if such a duration would delete entries in the shards at once. Otherwise it logs
// a warning.
func (w *warnings) checkMinutes(op *machine.Op, shards ...*shard.Shard) error {
	t := w.node.Topology.Load()
	for _, sh := range shards {
		if t == nil || sh.Leads() || sh.At < len(t.Shards) && t.Holds(sh.At) {
			if err := streams.CheckLimits(sh.Machine, op, w.clock.nowMS); err != nil {
				return err
			}
		} else if limits := streams.DoubtfulLimits(op, t.Policies); len(limits) > 0 {
			x := limits[0]
			return resp.Error(fmt.Sprintf("ERR %s %s may delete entries on other nodes at once. %s", x.Option, x.Given, x.Advice())).Safe()
		}
	}
	for _, x := range op.Minutes {
		w.logWarning(op, x.Warning())
	}
	return nil
}

// logWarning logs a warning about the key, group or policy of op, unless there were too many.
func (w *warnings) logWarning(op *machine.Op, x policy.Warning) {
	if ok, _, _ := w.budget.take(w.clock.uptime); ok {
		w.node.LogWarning(op, x)
	}
}

// reviewedKeys bounds the keys of a database that logStoredWarnings reads, because clients wait.
const reviewedKeys = 1000

// logStoredWarnings logs the warnings about the policies and streams that a shard begins to serve.
func (w *warnings) logStoredWarnings(m *machine.Machine) {
	for _, p := range m.Policies().All() {
		for _, x := range p.Values.Warnings() {
			w.logWarning(&machine.Op{Logged: machine.Logged{Kind: machine.XPolicySet, Key: []byte(p.Name)}}, x)
		}
	}
	streams.EachStoredWarning(m, reviewedKeys, func(key string, group []byte, x policy.Warning) {
		w.logWarning(&machine.Op{Logged: machine.Logged{Kind: machine.XGroupCfgSet, Key: []byte(key), Group: group}}, x)
	})
}

// logLacking logs options that op has set but that have little effect, because another option is
// missing. It also logs the warnings about them.
func (w *warnings) logLacking(sh *shard.Shard, op *machine.Op) {
	for _, l := range streams.Lacking(sh.Machine, op) {
		if ok, _, _ := w.budget.take(w.clock.uptime); ok {
			w.node.LogLacking(op, l)
		}
	}
	for _, x := range streams.NewWarnings(sh.Machine, op) {
		w.logWarning(op, x)
	}
}

// troubleEvery is the shortest time between two log lines about stream options that cannot be
// obeyed. A million entries may have the same problem.
const troubleEvery = 10 * time.Second

// mayLogTrouble reports whether a lasting problem may be logged now, and if so counts it as logged.
func (w *warnings) mayLogTrouble() bool {
	if w.clock.uptime < w.nextTrouble {
		return false
	}
	w.nextTrouble = w.clock.uptime + troubleEvery
	return true
}
