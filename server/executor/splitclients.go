package executor

import (
	"container/heap"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// A split reaches the state of a shard and the topology at different times, in either order. The
// state decides which slots a shard serves. Commands for the slots that it gave away wait until the
// topology names the child, and blocked clients move there at that moment.

// errSplitting answers a command that has waited for cluster-hold-timeout.
const errSplitting resp.Error = "TRYAGAIN the shard is being split; nothing was changed"

// outdates reports whether t still gives a shard slots that its state has given away.
func outdates(sh *shard.Shard, t *session.Topology) bool {
	own := sh.Machine.Slots()
	if own == nil || t == nil || sh.At >= len(t.Shards) {
		return false
	}
	return slices.ContainsFunc(t.Shards[sh.At].Slots, func(r facts.SlotRange) bool {
		return !own.Covers(slots.Range{First: r.From, Last: r.To})
	})
}

// duringSplit adjusts the routing result for a command on a slot of sh while a split is under way.
// err is the result according to the topology: nil if this node serves the slot.
func duringSplit(sh *shard.Shard, slot int, err error) error {
	if err == nil && (sh.Halted() || sh.GaveAway(slot)) || sh.Split >= shard.Paused && passes(err) {
		return errSplitting
	}
	return err
}

// reachesAnyKey reports whether a command that names no key may look keys up all the same.
func reachesAnyKey(spec *command.Spec) bool {
	return spec.Step == command.StepEval || spec.Step == command.StepExec || spec.Traits.Has(command.Debugs)
}

// readsOwnDefinitions reports whether a command reads policies or libraries that the first shard
// has not handed to the cluster yet.
func readsOwnDefinitions(t *session.Topology, spec *command.Spec) bool {
	return spec.Cluster != nil && spec.Flags&command.Write == 0 && t != nil && t.Whole()
}

// delaysLongCommand parks a long command if one of its shards is about to pause, and reports
// whether it did. shards has a bit for each of them. Commands from this process pass, because they
// may be steps of MIGRATE.
func (sp *splits) delaysLongCommand(c *call, shards uint64) bool {
	drains := func(sh *shard.Shard) bool { return sh.Split == shard.Draining && shards&sh.Bit() != 0 }
	if c.s.InProcess || c.s.Deny || !slices.ContainsFunc(sp.host.Shards(), drains) {
		return false
	}
	sp.tasks.waitForTick(c)
	return true
}

// delaysWaiter reports whether a blocked client cannot be served until a split has gone on.
func (sp *splits) delaysWaiter(w *waiter) bool {
	sh := w.shard
	return sh.Halted() || outdates(sh, sp.node.Topology.Load()) &&
		(sh.GaveAway(machine.Slot(w.op.Args[0])) || w.breaksSlotRules() != nil)
}

// setTopology brings shards and blocked clients in line with a new topology.
func (sp *splits) setTopology(t, before *session.Topology) {
	sp.host.AddShards(len(t.Shards))
	sp.noteAnnounced(t)
	if t.Splitting() {
		sp.promised = 0
	}
	if before == nil || len(t.Shards) == len(before.Shards) || len(sp.host.Shards()) == 1 {
		return
	}
	sp.inheritFresh(t, before)
	sp.slots.refuseWaiters()
	var moved uint64
	for key, q := range sp.parked.byKey {
		at := t.ShardOf(machine.Slot([]byte(key.Key)))
		if at < 0 || at == q.shard.At {
			continue
		}
		q.moveTo(sp.host.Shards()[at])
		moved |= q.shard.Bit()
	}
	for _, sh := range sp.host.Shards() {
		if moved&sh.Bit() == 0 {
			continue
		}
		sp.parked.reopen(sh)
		if !sh.Leads() {
			sp.host.Orphan(sh)
			sp.ticks.stir()
		}
	}
}

// inheritFresh keeps a follower ready if its topology names a child shard before the split has
// reached its state.
func (sp *splits) inheritFresh(t, before *session.Topology) {
	for at := len(before.Shards); at < len(t.Shards); at++ {
		for _, r := range t.Shards[at].Slots {
			if parent := before.ShardOf(r.From); parent >= 0 && !sp.host.Shards()[parent].GaveAway(r.From) {
				sp.node.InheritFresh(at, parent)
			}
		}
	}
}

// noteAnnounced ends the last stage of a split for the shards whose leader t names correctly.
func (sp *splits) noteAnnounced(t *session.Topology) {
	for _, sh := range sp.host.Shards() {
		if sh.Split == shard.Unannounced && t != nil && sp.host.ShouldLead(t, sh) && t.Shards[sh.At].Served() {
			sh.Split = shard.NoSplit
		}
	}
}

// keepsClients reports whether the blocked clients and subscribers of a shard stay here, whatever
// the topology says.
func (sp *splits) keepsClients(at int) bool {
	return at < len(sp.host.Shards()) && sp.host.Shards()[at].Split >= shard.Paused
}

// moveTo gives a queue and its clients to another shard.
func (q *queue) moveTo(sh *shard.Shard) {
	q.shard = sh
	for _, l := range q.lines {
		for _, p := range l.items {
			p.w.shard = sh
		}
	}
}

// reopen makes the next tick look at the waiters of a shard, which a split has kept waiting.
func (p *parking) reopen(sh *shard.Shard) {
	p.touchedAll(-1, sh)
	for _, w := range p.due {
		if w.shard == sh {
			w.due = p.nextLook(w)
		}
	}
	heap.Init(&p.due)
	p.sooner()
}
