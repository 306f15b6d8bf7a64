package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/errcode"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// route tells why a command is not served here, nil if it is. The order of what is looked at is that of Redis's
// getNodeByQuery. For EXEC it is about the keys of all queued commands. Keys of a cluster with one shard may be in several
// slots while the slot rules are off: all of them are in the same place, that of the first.
func (ex *Executor) route(t *session.Topology, c *call) error {
	s, spec := c.s, c.spec
	sole := t.Sole() && !ex.several()
	if s.DB != 0 && ex.node.OneDatabase() && touchesData(s, spec) {
		return otherDatabase(s.DB)
	}
	if sole && spec.OneKey() {
		return nil
	}
	if s.Standalone && spec.Flags&command.PubSub != 0 {
		return nil // these clients are all at this node, whatever the shard of their channel
	}
	if t.Waiting != "" && len(t.Shards) > 0 && touchesData(s, spec) {
		return resp.ErrSlotNotServed // who may do what is not known yet
	}
	slot, cross, flags := slotOf(c)
	if slot < 0 {
		if ex.splits.dividing > 0 && reachesAnyKey(spec) {
			return errSplitting
		}
		c.placed = ex.several() && readsOwnDefinitions(t, spec)
		return nil
	}
	c.cross = cross || spec.Step == command.StepExec && watchesElsewhere(s, slot)
	if ex.several() {
		cross = ex.choose(t, c, slot) || cross
	}
	if t.Whole() {
		cross = c.cross && ex.slots.simulated(t)
	}
	if sole && !cross {
		return nil
	}
	err := ex.place(t, s, slot, cross, flags)
	if isMoved(err) && ex.elected(t.ShardOf(slot)) {
		return resp.ErrClusterDown // it is held until it is known
	}
	return duringSplit(c.shard, slot, err)
}

// slotOf is command.Spec.Slot for a command or transaction. It also returns the flags for place.
func slotOf(c *call) (slot int, cross bool, flags command.Flags) {
	switch s, spec := c.s, c.spec; {
	case len(spec.Keys) > 0:
		slot, cross = spec.Slot(c.args)
		if spec.Flags&command.PubSub != 0 && spec.Traits.Has(command.Publishes) {
			return slot, cross, spec.Flags | command.Write // the leader orders the messages
		}
		return slot, cross, spec.Flags
	case spec.Step == command.StepExec && s.Multi:
		flags = command.Flags(s.QueueFlags)
		if flags&command.PubSub != 0 { // only leaders serve shard channels in a transaction
			flags = flags&^command.PubSub | command.Write
		}
		slot, cross = queueSlot(s.Queue)
		return slot, cross, flags
	case spec.AtLeaderOf != nil:
		return spec.AtLeaderOf(c.args), false, command.Write
	}
	return -1, false, 0
}

// touchesData tells whether a command reads or changes anything that the shards have, also where it names no keys.
func touchesData(s *session.Session, spec *command.Spec) bool {
	flags := spec.Flags
	if spec.Step == command.StepExec && s.Multi {
		flags = command.Flags(s.QueueFlags)
	}
	return flags&(command.Write|command.ReadOnly) != 0 || spec.Step == command.StepEval
}

// choose makes the shard that has a slot the one that the command is about. It reports whether the keys that its transaction watches are in
// another one, where nothing could be promised about what happens to them before it is carried out.
func (ex *Executor) choose(t *session.Topology, c *call, slot int) (cross bool) {
	at := t.ShardOf(slot)
	if at < 0 || at >= len(ex.shards) {
		return false // place refuses it
	}
	c.shard, c.placed = ex.shards[at], true
	if c.spec.Step == command.StepExec {
		for key := range c.s.Watching {
			cross = cross || t.ShardOf(machine.Slot([]byte(key.Key))) != at
		}
	}
	return cross
}

// queueSlot is command.Spec.Slot for the commands of a transaction.
func queueSlot(queue []session.Queued) (slot int, cross bool) {
	slot = -1
	for i := range queue {
		other, mixed := queue[i].Spec.(*command.Spec).Slot(queue[i].Args)
		switch {
		case other < 0:
			continue
		case slot < 0:
			slot = other
		case slot != other:
			cross = true
		}
		cross = cross || mixed
	}
	return slot, cross
}

// place is route for keys in slot; cross tells that others are elsewhere. A command with PubSub among its flags and keys is
// about shard channels.
func (ex *Executor) place(t *session.Topology, s *session.Session, slot int, cross bool, flags command.Flags) error {
	at := t.ShardOf(slot)
	if at < 0 {
		return resp.ErrSlotNotServed
	}
	if cross {
		return resp.ErrCrossSlot
	}
	st, channels, writes := ex.node.Settings, flags&command.PubSub != 0, flags&command.Write != 0
	if ex.node.ShardDown(t, at) {
		switch {
		case channels:
			if !st.ShardChannelsWhenDown() {
				return resp.ErrClusterDown
			}
		case !st.ReadsWhenDown():
			return resp.ErrClusterDown
		case writes:
			return resp.ErrClusterReadOnly
		}
	}
	leader := t.Shards[at].Leader
	if leader == t.Self {
		return nil
	}
	if channels && !writes && !ex.sentinel.seeksMaster(s) && hearsShardChannels(t, at) {
		return nil
	}
	if ex.sentinel.readsReplica(s) && !writes && !channels && t.Holds(at) && !ex.stale(at) {
		return nil
	}
	if leader < 0 {
		return resp.ErrClusterDown
	}
	ex.forward.movedTo, ex.forward.movedShard = leader, at
	return ex.node.Moved(s, slot, &t.Nodes[leader])
}

// elected tells that this node leads a shard that others are still said to lead. They send clients here already, who would go to and fro
// until they give up.
func (ex *Executor) elected(at int) bool {
	return ex.replicated && at < len(ex.shards) && ex.shards[at].Leads()
}

// stale tells that the replica of a shard here is further behind than READONLY connections may read.
func (ex *Executor) stale(at int) bool {
	limit := ex.node.Settings.MaxStaleness()
	return limit > 0 && ex.node.StaleMS(at, ex.nowMS) > limit
}

// redirects tells whether err sends a client elsewhere or to a later time. EXEC answers it as it is.
func redirects(err error) bool {
	e, ok := err.(resp.Error)
	return ok && errcode.Has(e.Code(), errcode.Redirects)
}

// SentAgain tells whether client libraries that get err to the first command of a pipeline send all of it again. After MOVED they send
// that command alone.
func SentAgain(err resp.Error) bool { return errcode.Has(err.Code(), errcode.Resends) }

// SetTopology publishes what this node knows of its cluster, has the shards that are led here take over its policies, and lets go of clients that wait or listen here for what is served
// elsewhere from now on. Under the lock, within a batch.
func (ex *Executor) SetTopology(t *session.Topology) {
	before := ex.node.Topology.Swap(t)
	if t != nil {
		ex.node.TakeUsers(t.Users)
	}
	if t != nil && ex.replicated {
		ex.splits.setTopology(t, before)
	}
	ex.takeLevel(t)
	for _, sh := range ex.shards {
		ex.takePolicies(t, sh)
		ex.sources.ResumeLink(sh)
	}
	ex.sentinel.followMaster(t)
	ex.standalone.followMaster(t)
	ex.leaderFound(t)
	switch {
	case t == nil:
	case before == nil || !t.ServesLike(before):
		ex.releaseClients(t, before)
	case !sameContacts(t, before):
		revokeShardChannels(ex, t, before)
	}
}

// releaseClients ends the waits and the subscriptions to shard channels that belong elsewhere.
func (ex *Executor) releaseClients(t, before *session.Topology) {
	ex.release(t, before)
	revokeShardChannels(ex, t, before)
}

// deposed tells that this node led a shard before and does not any more.
func (ex *Executor) deposed(t, before *session.Topology, sh *shard.Shard) bool {
	switch {
	case before == nil:
		return false
	case !ex.several():
		return before.Leads(before.Self) && !t.Leads(t.Self)
	}
	leads := func(t *session.Topology) bool { return sh.At < len(t.Shards) && t.Shards[sh.At].Leader == t.Self }
	return leads(before) && !leads(t)
}

// release answers the parked commands that belong elsewhere.
func (ex *Executor) release(t, before *session.Topology) {
	waiters := slices.Clone(ex.parked.due)
	slices.SortFunc(waiters, func(a, b *waiter) int { return int(a.s.ID - b.s.ID) })
	for _, w := range waiters {
		var err error
		switch w.kind {
		case waitData:
			if err = ex.place(t, w.s, machine.Slot(w.op.Args[0]), false, w.spec.Flags); ex.orphaned(w.shard) && err == resp.ErrClusterDown {
				err = nil // perhaps there is a leader in a moment
			}
			if isMoved(err) && ex.node.Forwards(w.s) && !seesNodes(w.s) {
				if ex.sendOn(w) {
					continue
				}
				err = resp.ErrUnblockedRole // not sent on: it must not skip what comes meanwhile
			}
		case waitReplicas, waitSync:
			if ex.deposed(t, before, w.shard) {
				err = resp.ErrUnblockedRole
			}
		}
		if err != nil && !ex.splits.keepsClients(w.shard.At) {
			ex.sendAway(w, err)
		}
	}
}
