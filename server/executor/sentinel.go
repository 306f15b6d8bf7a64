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

// sentinelHost is what a sentinelPort needs of the executor.
type sentinelHost interface {
	taskHost
	Shards() []*shard.Shard
	// EndWait ends the wait of the command of s, without a reply.
	EndWait(s *session.Session)
}

// sentinelPort knows when the port that answers as a Sentinel may name the master, and how the data
// port treats the clients that seek it.
type sentinelPort struct {
	host    sentinelHost
	node    *session.Node
	workers *workers.Pool
	tasks   *tasks
	held    *holding

	table        *command.Table // nil before the first command
	begun, ended uint64         // numbers of confirmations; one runs at a time
	wasMaster    bool           // clients that seek the master may have connected here
	warned       bool           // the log says that cluster-forward is missing
}

// dispatchSentinel is the gate of the Sentinel port. Its commands touch no data, so pauses, memory
// limits and the rights of users do not apply.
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

// awaitsMaster holds a question about the master until its answer is known, and reports whether it
// did. During an election, waiting is quicker than the pauses of clients between their attempts.
func (p *sentinelPort) awaitsMaster(c *call) bool {
	t := p.node.Topology.Load()
	if t == nil || !t.Healthy || len(t.Shards) == 0 || t.Shards[0].Lost {
		return false
	}
	c.placed = true
	named, leads := t.Master() == t.Self, c.shard.Leads()
	if (t.Master() < 0 || named != leads) && p.held.hold(c, false, resp.ErrClusterDown) {
		c.s.Confirmation = 0
		return true
	}
	return named && p.awaitsConfirmation(c)
}

// awaitsConfirmation holds a question until a majority was asked, after the question came, whether
// this node still leads. A node that was stalled or cut off could name itself otherwise. All
// questions that wait share one confirmation. It reports whether the question is held.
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
	p.node.AnnounceMaster(t)
	p.node.Tracking.Flush()
	switch first := &t.Shards[0]; {
	case first.Leader == t.Self:
		p.wasMaster = true
	case p.wasMaster && (first.Leader >= 0 || first.Lost):
		p.wasMaster = false
		p.dismissSeekers()
	}
}
