package executor

import (
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// leaderWait parks commands until their shard has a leader. They wait while a leader is
// being elected, is taking over, or is about to announce itself. If such commands were refused at
// once, clients would repeat them a few times within a tenth of a second, which is less than an
// election takes, and then give up.
//
// The wait begins with the first command that finds no leader, and ends at a deadline. Later
// commands are refused at once, because nodes without a majority must report an error and not hang.
type leaderWait struct {
	settings *settings.Settings
	clock    *batchClock
	tasks    *tasks
	// outages has the shards without a leader for which commands were held. The value is the uptime
	// after which such commands are refused at once. The key nil stands for commands
	// without keys, which need all shards.
	outages map[*shard.Shard]time.Duration
}

// park keeps a command that would be refused with err, to offer it again later. It reports whether
// the command was parked. across means that the command covers several shards.
func (h *leaderWait) park(c *call, across bool, err error) bool {
	limit := h.settings.HoldTimeout()
	if limit == 0 || !passes(err) {
		return false
	}
	about := c.shard
	if across {
		about = nil
	}
	until, known := h.outages[about]
	if !known {
		if until = h.clock.uptime + limit; h.outages == nil {
			h.outages = map[*shard.Shard]time.Duration{}
		}
		h.outages[about] = until
	}
	if h.clock.uptime >= until {
		return false
	}
	h.tasks.waitUntil(c, until)
	return true
}

// passes reports whether an error is temporary and will end when the next leader is found.
func passes(err error) bool {
	switch err {
	case resp.ErrClusterDown, resp.ErrClusterReadOnly, errNotCaughtUp, // no leader, or this node is taking over or catching up
		errSplitting,
		resp.ErrSlotNotServed: // a node that has just started knows no shards yet
		return true
	}
	return false
}

// leaderFound ends the outages of shards that have a leader, as far as this node knows. It offers
// the held commands again in any case.
func (ex *Executor) leaderFound(t *session.Topology) {
	if t != nil && t.Healthy {
		leaderless := func(sh *shard.Shard) bool { return !ex.hasLeader(t, sh) }
		known := ex.shards[:min(len(ex.shards), len(t.Shards))]
		for sh := range ex.leaderWait.outages {
			if sh != nil && !leaderless(sh) || sh == nil && t.Covered() && !slices.ContainsFunc(known, leaderless) {
				delete(ex.leaderWait.outages, sh)
			}
		}
	}
	ex.tasks.resumeAll()
}

// hasLeader reports whether a shard has a leader, as far as this node knows: either this node
// leads, or another node does and the state here has only committed changes.
func (ex *Executor) hasLeader(t *session.Topology, sh *shard.Shard) bool {
	if sh.At >= len(t.Shards) || !t.Shards[sh.At].Served() || sh.Halted() || outdates(sh, t) {
		return false
	}
	return ex.replicated && sh.Leads() || !ex.shouldLead(t, sh) && sh.Clean()
}
