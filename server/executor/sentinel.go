package executor

import (
	"context"
	"time"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// confirmWithin is how long a leader waits for a majority before it names no master.
const confirmWithin = 500 * time.Millisecond

// switchDelay returns how long +switch-master is delayed after an election, given the number of
// connections. The clients of the old master are looking up the new one at that time, and some give
// up for good if the event interrupts the lookup. The delay covers a pause of one second between
// two attempts, and the lookups of a busy process that runs all these clients.
func switchDelay(connections int) time.Duration {
	return min(2*time.Second+time.Duration(connections)*50*time.Millisecond, 10*time.Second)
}

// sentinelHost is what a sentinelPort needs of the executor.
type sentinelHost interface {
	taskHost
	Shards() []*shard.Shard
	// EndWait ends the wait of the command of s, without a reply.
	EndWait(s *session.Session)
}

// sentinelPort decides when the Sentinel port may name the master, and how the data port treats the
// clients of Sentinel.
type sentinelPort struct {
	host       sentinelHost
	node       *session.Node
	workers    *workers.Pool
	tasks      *tasks
	leaderWait *leaderWait
	ticks      *ticks

	table        *command.Table // nil before the first command
	begun, ended uint64         // numbers of confirmations; one runs at a time
	wasMaster    bool           // this node leads, or has led and still has its clients
	warned       bool           // the warning about cluster-forward was logged
	// mayHaveWriters is set from the start, and from an election of this node, until another node
	// leads. Clients that get no answer from Sentinel return to their last master meanwhile.
	mayHaveWriters bool

	masterless bool          // no master is known
	switchDue  time.Duration // uptime at which +switch-master is published; 0: none waits
}

// dispatchSentinel is the gate of the Sentinel port. Its commands touch no data, so pauses, memory
// limits and the permissions of users do not apply.
func (ex *Executor) dispatchSentinel(c *call) Outcome {
	if ex.sentinel.table == nil {
		ex.sentinel.table = admin.NewSentinelTable()
	}
	s := c.s
	spec, err := ex.sentinel.table.Find(c.args)
	switch {
	case err != nil:
	case !s.Authenticated && spec.Flags&command.NoAuth == 0:
		err = resp.ErrNoAuth
	default:
		err = ex.fits(s, spec, 0)
	}
	if err != nil {
		s.W.Error(err)
		return Done
	}
	if ex.stopping || spec.Flags&command.ReadOnly != 0 && ex.sentinel.awaitsMaster(c) {
		return Again
	}
	s.LastCommand, s.LastMS, s.Confirmation = spec.Name, ex.nowMS, 0
	s.KeepsCaching = spec.Traits.Has(command.KeepsCaching)
	s.Commands++
	c.ctx = command.Ctx{Node: ex.node, S: s, W: &s.W, Spec: spec, Args: c.args}
	spec.Local(&c.ctx)
	switch {
	case c.ctx.Later != nil:
		return ex.await(s, spec, c.ctx.Later)
	case c.ctx.Delayed != nil:
		return ex.delay(s, spec, &c.ctx)
	}
	return Done
}

// awaitsMaster parks a query for the master until the answer is known, and reports whether it did.
// During an election, waiting is quicker than the pauses of clients between their attempts.
func (p *sentinelPort) awaitsMaster(c *call) bool {
	t := p.node.Topology.Load()
	if t == nil || !t.Healthy || len(t.Shards) == 0 || t.Shards[0].Lost {
		return false
	}
	c.placed = true
	named, leads := t.Master() == t.Self, c.shard.Leads()
	if (t.Master() < 0 || named != leads) && p.leaderWait.park(c, false, resp.ErrClusterDown) {
		c.s.Confirmation = 0
		return true
	}
	return named && p.awaitsConfirmation(c)
}

// awaitsConfirmation parks a query for the master until a majority was asked whether this node
// still leads. The confirmation must begin after the query arrived; otherwise a node that was
// stalled or partitioned could name itself. All waiting queries share one confirmation.
// awaitsConfirmation reports whether it parked the query.
func (p *sentinelPort) awaitsConfirmation(c *call) bool {
	s := c.s
	if s.Confirmation == 0 {
		s.Confirmation = p.begun + 1
	}
	if p.ended >= s.Confirmation {
		return false
	}
	if p.begun == p.ended {
		p.begun++
		p.workers.Go(p.confirmMaster)
	}
	p.tasks.waitForTick(c)
	return true
}

// confirmMaster runs one confirmation. The caller does not hold the lock.
func (p *sentinelPort) confirmMaster() {
	ctx, cancel := context.WithTimeout(p.workers.Context(), confirmWithin)
	defer cancel()
	err := p.node.Sentinel.Confirm(ctx)
	p.host.Lock()
	defer p.host.Unlock()
	p.ended++
	p.node.Sentinel.Unconfirmed = err != nil
	if !p.host.Stopping() {
		p.tasks.resumeAll()
	}
}

// followMaster tells the clients of Sentinel what has changed with t. A former master keeps its
// clients until it knows its successor or is cut off, so that their next question has an answer.
func (p *sentinelPort) followMaster(t *session.Topology) {
	if t == nil || len(t.Shards) == 0 || p.node.Settings.SentinelPort() == 0 {
		return
	}
	lacks := len(t.Shards) > 1 && !p.node.Settings.Forward()
	if lacks && !p.warned {
		p.node.Logger.Error("sentinel-port names no master: a cluster with several shards needs cluster-forward yes on all nodes")
	}
	p.warned = lacks
	p.announce(t)
	switch first := &t.Shards[0]; {
	case first.Leader == t.Self:
		if !p.wasMaster {
			p.promoteSeekers()
		}
		p.wasMaster, p.mayHaveWriters = true, true
	case first.Leader >= 0:
		if p.wasMaster || p.mayHaveWriters && !p.node.Settings.Forward() {
			p.dismissSeekers()
		}
		p.wasMaster, p.mayHaveWriters = false, false
	case first.Lost && p.wasMaster:
		p.dismissSeekers()
		p.wasMaster = false
	}
}

// announce schedules +switch-master if t has a new master, and postpones it after an outage.
func (p *sentinelPort) announce(t *session.Topology) {
	before := p.node.Sentinel.Switches
	p.node.AnnounceMaster(t)
	p.node.Tracking.Flush()
	if p.node.Sentinel.Switches != before || p.switchDue != 0 && p.masterless {
		p.switchDue = p.ticks.clock.uptime + switchDelay(p.node.Sentinel.Owed)
		p.ticks.stir()
	}
	p.masterless = t.Master() < 0
}

// tick publishes +switch-master when it is due, unless that master is gone again.
func (p *sentinelPort) tick() {
	if p.switchDue != 0 && !p.masterless && p.ticks.clock.uptime >= p.switchDue {
		p.switchDue = 0
		p.node.PublishSwitch()
	}
}
