package executor

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/obstacles"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// slotHost is the executor as the slot rules see it.
type slotHost interface {
	shardHost
	// SplitImminent reports whether a split is under way or about to begin.
	SplitImminent() bool
	// OwnRound runs f as a round of the server itself. seen is passed to EndRound.
	OwnRound(seen *int, f func()) shard.Fate
	// Refuse answers a blocked client with err.
	Refuse(w *waiter, err error)
}

// slotRules is the part of the executor that keeps keys in their slots. With the rules on, a
// cluster of one shard refuses all that several shards would. This file enforces the rules,
// slotscan.go turns them on, and strays.go handles keys in a wrong shard.
type slotRules struct {
	host       slotHost
	node       *session.Node
	clock      *batchClock
	logger     *slog.Logger
	meter      *budget.Meter
	parked     *parking
	replicated bool

	searches int // number of running searches for obstacles that will turn the rules on
}

// enforced reports whether the rules apply, or are being turned on.
func (sr *slotRules) enforced(t *session.Topology) bool {
	return sr.node.SlotRules(t) || sr.searches > 0
}

// simulated reports whether the cluster has one shard, and the slot rules are on.
func (sr *slotRules) simulated(t *session.Topology) bool {
	return t != nil && t.Whole() && sr.node.Machine.SlotRules()
}

// otherDatabase returns the error for a client that has selected db before the rules came on.
func otherDatabase(db int) error {
	return resp.Error(fmt.Sprintf("ERR database %d is selected, and the slot rules allow only database 0: send SELECT 0", db))
}

// checkOp is command.ClusterRefuses for a cluster that may have one shard. During the search for
// obstacles, it refuses only the ops that could add or hide an obstacle.
func (sr *slotRules) checkOp(t *session.Topology, op *machine.Op, err error) error {
	if sr.node.SlotRules(t) || sr.searches > 0 && !opSteps[op.Kind].noObstacle {
		return command.ClusterRefuses(op, err)
	}
	return err
}

// checkLateRestore checks a RESTORE that may have begun before the rules came on.
func (sr *slotRules) checkLateRestore(op *machine.Op) error {
	switch t := sr.node.Topology.Load(); {
	case t == nil || !t.Whole():
		return nil
	case op.DB != 0 && sr.simulated(t):
		return otherDatabase(op.DB)
	case sr.enforced(t):
		return command.ClusterRefuses(op, nil)
	}
	return nil
}

// guardsNames reports whether a stream must keep its DLQs and totals in the slot of a new name.
func (sr *slotRules) guardsNames(m *machine.Machine) bool {
	return sr.replicated && (m.SlotRules() || sr.searches > 0)
}

// newObstacle returns an error if the stream o would be an obstacle after a RENAME or COPY.
func newObstacle(o *machine.Object, op *machine.Op) error {
	var found obstacles.List
	found.AddGroups(o, string(op.Destination()))
	if op.Kind == machine.Rename {
		found.AddTotals(o, string(op.Destination()))
	}
	if found.Count == 0 {
		return nil
	}
	return resp.Error("ERR with the new name, " + found.First[0].Reason + ": " + found.First[0].Remedy).Safe()
}

// beforePolicyList refuses XPOLICY LIST where several shards could not wait for its answer.
func beforePolicyList(ex *Executor, c *call) error {
	if c.s.Deny && ex.slots.simulated(ex.node.Topology.Load()) {
		return errQueuedWait
	}
	return nil
}

// watchesElsewhere reports whether s watches a key outside of a slot.
func watchesElsewhere(s *session.Session, slot int) bool {
	for key := range s.Watching {
		if machine.Slot([]byte(key.Key)) != slot {
			return true
		}
	}
	return false
}

// refuseWaiters answers the blocked clients whose commands break the slot rules.
func (sr *slotRules) refuseWaiters() {
	for _, w := range slices.Clone(sr.parked.due) {
		if err := w.breaksSlotRules(); err != nil {
			sr.host.Refuse(w, err)
		}
	}
}

// breaksSlotRules returns the error that the slot rules have for the command of w, or nil.
func (w *waiter) breaksSlotRules() error {
	if w.kind != waitData {
		return nil
	}
	if w.op.DB != 0 {
		return otherDatabase(w.op.DB)
	}
	slot, movesTo := machine.Slot(w.op.Args[0]), opSteps[w.op.Kind].movesTo
	elsewhere := func(key []byte) bool { return machine.Slot(key) != slot }
	if slices.ContainsFunc(w.op.Args[1:], elsewhere) || movesTo != nil && elsewhere(movesTo(w.op)) {
		return resp.ErrCrossSlot
	}
	return nil
}

// countCrossCommand counts a command or transaction whose keys are in several slots.
func (sr *slotRules) countCrossCommand(c *call) {
	sr.node.Stats.CrossSlotCommands++
	example := sr.node.CrossSlot.Renew(c.spec.Name, false, c.s, sr.clock.nowMS)
	if example == nil {
		return
	}
	example.AddKeys(slotKeys(c.spec, c.args)...)
	if c.spec.Step != command.StepExec {
		return
	}
	for _, q := range c.s.Queue {
		example.AddKeys(slotKeys(q.Spec.(*command.Spec), q.Args)...)
	}
	for key := range c.s.Watching {
		example.AddKeys([]byte(key.Key))
	}
}

// slotKeys returns the keys or shard channels of a command.
func slotKeys(spec *command.Spec, args [][]byte) [][]byte {
	if spec.Flags&command.PubSub != 0 && len(spec.Keys) > 0 {
		return args[1:]
	}
	keys, _ := spec.KeysOf(args, nil) // a malformed command has none
	return keys
}

// scriptSlots tracks the slots that a script uses in a cluster.
type scriptSlots struct {
	name    string // the script's hash, or the function's name
	slot    int    // slot of the first key; -1: no key yet
	key     []byte // a copy of the first key
	crossed bool
}

// begin starts with the keys that a script declares.
func (u *scriptSlots) begin(name string, declared [][]byte) {
	u.name, u.slot, u.key, u.crossed = name, -1, u.key[:0], false
	if len(declared) > 0 {
		u.slot, u.key = machine.Slot(declared[0]), append(u.key, declared[0]...)
	}
}

// leavesSlot notes a command of the script, and reports whether it has a key outside of the
// script's slot. slot and cross are the results of Spec.Slot.
func (sr *slotRules) leavesSlot(u *scriptSlots, s *session.Session, spec *command.Spec, args [][]byte, slot int, cross bool) bool {
	if u.slot < 0 {
		if keys := slotKeys(spec, args); len(keys) > 0 {
			u.key = append(u.key, keys[0]...)
		}
		u.slot = slot
	}
	leaves := cross || slot != u.slot
	if leaves && !u.crossed {
		u.crossed, sr.node.CrossSlot.LastScriptMS = true, sr.clock.nowMS
		if example := sr.node.CrossSlot.Renew(u.name, true, s, sr.clock.nowMS); example != nil {
			example.AddKeys(u.key)
			example.AddKeys(slotKeys(spec, args)...)
		}
	}
	return leaves
}
