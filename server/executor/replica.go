package executor

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// In a cluster the leader's shard carries out commands as on a single server, but appends its
// changes to a Raft group instead of a log of its own. The shards of the other nodes apply the
// entries that the group gives them.

const errNotCaughtUp resp.Error = "TRYAGAIN this node does not know yet what of its state is committed"

// Join gives each shard its group. It holds the lock throughout, so no command sees only some of
// the shards joined. This node leads no shard until the shard's group says so. Join is called once.
func (ex *Executor) Join(groups ...journal.Group) {
	ex.Lock()
	defer ex.Unlock()
	for at, g := range groups {
		ex.shards[at].Join(g)
	}
	ex.joined = true
}

// presentable returns an error if s must not see this node's state of a shard. READONLY
// connections, and commands without keys, may see the committed state of a replica. All other
// commands may only see the state of a leader.
func (ex *Executor) presentable(sh *shard.Shard, s *session.Session) error {
	switch t := ex.node.Topology.Load(); {
	case sh.Halted():
		return errSplitting
	case sh.Leads():
		return nil
	case !sh.Clean():
		return errNotCaughtUp
	case t == nil, ex.shouldLead(t, sh) && !s.ReadOnly:
		return resp.ErrClusterDown // just started, or just won or lost the leadership
	case sh.Absent() && sh.At < len(t.Shards) && t.Holds(sh.At):
		return errNotCaughtUp // the shard is just being moved away from this node, or back to it
	}
	return nil
}

// shouldLead reports whether the other nodes consider this node the leader of a shard.
func (ex *Executor) shouldLead(t *session.Topology, sh *shard.Shard) bool {
	if ex.several() {
		return sh.At < len(t.Shards) && t.Shards[sh.At].Leader == t.Self
	}
	return t.Leads(t.Self)
}

// mayShow calls presentable for the shard of a command, or presentableAcross if the command covers
// all shards.
func (ex *Executor) mayShow(c *call, flags command.Flags, across bool) error {
	if across {
		return ex.presentableAcross(c.s, flags)
	}
	return ex.presentable(c.shard, c.s)
}

// Replica returns a shard as the journal.Host for its group.
func (ex *Executor) Replica(at int) journal.Host {
	return replica{ex, splitter{&ex.splits, ex.shardAt(at)}}
}

// replica is a journal.Host. It takes the executor's lock, and serves the waiters of changed keys.
type replica struct {
	ex *Executor
	splitter
}

// batch runs f under the lock, as one batch.
func (r replica) batch(f func()) { partHost{r.ex}.Batch(f) }

// foresee does the slow work for a frame without the lock, before the frame is applied. Nothing
// else changes the shard meanwhile.
func (r replica) foresee(ops []byte) {
	for more := true; more; {
		r.ex.Lock()
		work := r.sh.Machine.Foresee(ops)
		r.ex.Unlock()
		if more = work != nil; more {
			work(&atomic.Bool{})
		}
	}
}

// Commit implements journal.Host.
func (r replica) Commit(ops []byte) (err error) {
	if err := r.sh.PaceReplica(); err != nil {
		return err
	}
	if r.ex.memory.Ask(room.Committed, int64(len(ops))) == room.Refused {
		return errReplicaFull
	}
	if machine.MayForesee(ops) {
		if err := r.roomToForesee(ops); err != nil {
			return err
		}
		r.foresee(ops)
	}
	for job := (*coldread.Job)(nil); ; job.Load(r.ex.workers.Context()) {
		r.batch(func() {
			r.ex.ticks.stir() // the ticks watch the disk
			ruled := r.sh.Machine.SlotRules()
			err = r.ex.disk.replay(r.sh, ops, &job)
			if errors.Is(err, journal.ErrNoMemory) {
				r.sh.Forget()
			}
			if !ruled && r.sh.Machine.SlotRules() {
				r.ex.slots.refuseWaiters()
			}
			r.ex.serveReady()
			r.ex.node.Tracking.Flush()
		})
		if err != coldread.ErrNotLoaded {
			return err
		}
	}
}

// Slots implements journal.Splitter.
func (r replica) Slots() slots.Set {
	r.ex.Lock()
	defer r.ex.Unlock()
	return r.sh.Machine.Slots()
}

// Freeze implements journal.Host.
func (r replica) Freeze(now func()) (journal.Image, error) {
	r.ex.Lock()
	defer r.ex.Unlock()
	return r.sh.Freeze(now)
}

// Restore implements journal.Host.
func (r replica) Restore(load func(journal.State) error) error {
	next, err := r.build(load)
	if err != nil {
		return err
	}
	r.batch(func() {
		r.sh.Become(next, load == nil)
		if own := r.sh.Machine.Slots(); own != nil && own.Len() < machine.Slots {
			r.ex.addShards(2) // the snapshot may be the first news of a split
			r.ex.parked.reopen(r.sh)
			r.ex.leaderFound(r.ex.node.Topology.Load())
		}
		r.ex.serveReady()
		r.ex.node.Tracking.Flush()
	})
	return nil
}

// Lead implements journal.Host. When this node stops leading, clients that wait for data are sent
// to the next leader as soon as it is known (SetTopology). If no leader is known after a while, the
// clients get an error.
func (r replica) Lead(on bool) { r.batch(func() { r.ex.lead(r.sh, on) }) }

func (ex *Executor) lead(sh *shard.Shard, on bool) {
	if ex.postpones(sh, on) || sh.Leads() == on {
		return
	}
	ex.ticks.stir()
	sh.Lead(on, ex.nowMS)
	if !on {
		ex.sources.DropLink(sh)
		ex.cutTasks(sh)
		ex.orphans[sh] = ex.uptime
		return
	}
	ex.takePolicies(ex.node.Topology.Load(), sh)
	ex.warnings.logStoredWarnings(sh.Machine)
	ex.sources.ResumeLink(sh)
	delete(ex.orphans, sh)
	ex.parked.touchedAll(-1, sh) // serve waiters for writes that were made elsewhere
	if sh.Split == shard.Unannounced {
		ex.parked.reopen(sh)
		ex.splits.noteAnnounced(ex.node.Topology.Load())
	}
	ex.leaderFound(ex.node.Topology.Load())
	ex.slots.logStrays(sh)
}

// takePolicies writes the cluster's policies and libraries to a shard that this node leads. Only
// clusters with several shards keep them outside of the shards.
func (ex *Executor) takePolicies(t *session.Topology, sh *shard.Shard) {
	if t == nil || !ex.several() || !sh.Leads() {
		return
	}
	sh.ProposeLibraries(t.Libraries, ex.nowMS)
	if sh.ProposePolicies(t.Policies, ex.nowMS) {
		ex.ticks.stir() // let a tick serve waiters and make changes that are due now
	}
}

// Policies returns the cluster's policies that are in force in a shard, see shard.Shard.Policies.
// It is safe without the lock.
func (ex *Executor) Policies(at int) policy.List { return (*ex.settling.Load())[at].Policies() }

// tellAfter is how long clients may go on waiting for data after this node has lost the leadership.
// They must get an error within a second.
const tellAfter = 700 * time.Millisecond

// orphaned reports whether this node has stopped leading a shard, and the clients that wait there
// for data have not been told yet.
func (ex *Executor) orphaned(sh *shard.Shard) bool {
	_, yes := ex.orphans[sh]
	return yes
}

// tickOrphans ends waits that only a leader can serve, if no leader was found in time.
func (ex *Executor) tickOrphans() {
	if len(ex.orphans) == 0 {
		return
	}
	for _, sh := range ex.shards {
		since, yes := ex.orphans[sh]
		if !yes || ex.uptime-since < tellAfter {
			continue
		}
		delete(ex.orphans, sh)
		waiting := append([]*waiter(nil), ex.parked.due...)
		for _, w := range waiting {
			if w.shard == sh && orphan(w) {
				ex.sendAway(w, resp.ErrUnblockedRole)
			}
		}
	}
}

// orphan reports whether w waits for something that only a leader can serve, while this node does
// not lead the shard of w.
func orphan(w *waiter) bool {
	if w.shard.Leads() || w.shard.Split == shard.Paused || w.kind == waitDelay {
		return false
	}
	return w.kind != waitData || !w.s.ReadOnly && !w.s.SeeksMaster() || w.op.Kind.Writes()
}
