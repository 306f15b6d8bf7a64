package executor

import (
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// holding keeps commands that wait for their shard to have a leader. This happens while a leader is
// being elected, is taking over, or is about to announce itself. If such commands were refused at
// once, clients would repeat them a few times within a tenth of a second, which is less than an
// election takes, and then give up.
//
// Holding begins with the first command that finds no leader, and ends at a deadline. Later
// commands are refused at once, because nodes without a majority must report an error and not hang.
type holding struct {
	list  []*session.Session // in the order in which they came
	until time.Duration      // age of the Executor at which the first command in list is refused
	// outages has the shards without a leader for which commands were held. The value is the age of
	// the Executor after which such commands are refused at once. The key nil stands for commands
	// without keys, which need all shards.
	outages map[*shard.Shard]time.Duration
}

// hold keeps a command that would be refused with err, to offer it again later. It reports whether
// the command is held.
func (ex *Executor) hold(c *call, err error) bool {
	limit := ex.node.Settings.HoldTimeout()
	if limit == 0 || !passes(err) {
		return false
	}
	h, about := &ex.held, c.shard
	if ex.several() && !c.placed {
		about = nil
	}
	until, known := h.outages[about]
	if !known {
		if until = ex.age + limit; h.outages == nil {
			h.outages = map[*shard.Shard]time.Duration{}
		}
		h.outages[about] = until
	}
	if ex.age >= until {
		return false
	}
	if len(h.list) == 0 || until < h.until {
		h.until = until
		ex.options.Sooner()
	}
	c.s.Held = true
	h.list = append(h.list, c.s)
	return true
}

// holdUntilTick keeps a command until the next tick.
func (ex *Executor) holdUntilTick(s *session.Session) {
	h, until := &ex.held, ex.age+tickEvery
	if len(h.list) == 0 || until < h.until {
		h.until = until
	}
	s.Held = true
	h.list = append(h.list, s)
	ex.options.Sooner()
}

// passes reports whether an error is temporary and will end when the next leader is found.
func passes(err error) bool {
	switch err {
	case resp.ErrClusterDown, resp.ErrClusterReadOnly, errNotCaughtUp, // no leader, or this node is taking over or catching up
		resp.ErrSlotNotServed: // a node that has just started knows no shards yet
		return true
	}
	return false
}

// offerHeld offers the held commands to the gate again.
func (ex *Executor) offerHeld() {
	list := ex.held.list
	ex.held.list = nil
	for _, s := range list {
		s.Held = false
		s.Conn.Resume()
	}
}

// leaderFound ends the outages of shards that have a leader, as far as this node knows. It offers
// the held commands again in any case.
func (ex *Executor) leaderFound(t *session.Topology) {
	if t != nil && t.Healthy {
		leaderless := func(sh *shard.Shard) bool { return !ex.hasLeader(t, sh) }
		for sh := range ex.held.outages {
			if sh != nil && !leaderless(sh) || sh == nil && t.Covered() && !slices.ContainsFunc(ex.shards, leaderless) {
				delete(ex.held.outages, sh)
			}
		}
	}
	ex.offerHeld()
}

// hasLeader reports whether a shard has a leader, as far as this node knows: either this node
// leads, or another node does and the state here has only committed changes.
func (ex *Executor) hasLeader(t *session.Topology, sh *shard.Shard) bool {
	if sh.At >= len(t.Shards) || !t.Shards[sh.At].Served() {
		return false
	}
	return ex.replicated && sh.Leads() || !ex.shouldLead(t, sh) && sh.Clean()
}

// tickHeld offers the held commands again once the earliest deadline has passed.
func (ex *Executor) tickHeld() {
	if len(ex.held.list) > 0 && ex.age >= ex.held.until {
		ex.offerHeld()
	}
}

// dropHeld removes a connection that has ended.
func (ex *Executor) dropHeld(s *session.Session) {
	if !s.Held {
		return
	}
	s.Held = false
	for i, other := range ex.held.list {
		if other == s {
			ex.held.list = append(ex.held.list[:i], ex.held.list[i+1:]...)
			return
		}
	}
}
