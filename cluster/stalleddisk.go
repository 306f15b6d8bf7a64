package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// A leader whose disk stalls commits nothing, but its heartbeats go on, so Raft would never replace
// it. Raft's own handover needs the disk too. So the leader itself asks a voter to stand for
// election. If that voter's log is too short to win, its higher term still ends the leadership.

const (
	// stalledAfter is how long a write or sync of the log may take. It is far above the election
	// timeout, because large entries keep a sound disk busy for seconds.
	stalledAfter = 5 * time.Second
	// checkDiskEvery is how often watchDisk checks the disk.
	checkDiskEvery = time.Second
)

// diskStalls reports whether the log has waited too long for the disk.
func (n *Node) diskStalls() bool { return n.logs.Waiting() >= stalledAfter }

// watchDisk is the goroutine that gives up this node's leaderships while its disk stalls.
func (n *Node) watchDisk() {
	tick := time.NewTicker(checkDiskEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.ctx.Done():
			return
		}
		if n.diskStalls() {
			for id := range n.ids() {
				n.running.Go(func() { n.resign(uint16(id)) })
			}
		}
	}
}

// resign asks another voter to take over a group that this node leads. It does nothing unless the
// voters that answer are a majority without this node, which cannot store a vote.
func (n *Node) resign(id uint16) {
	g, t := n.group(id), n.net.Transport(id)
	if g == nil || t == nil || g.Raft().State() != raft.Leader {
		return
	}
	voters := 0
	var able []raft.Server
	for _, s := range g.Raft().GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if _, heard := t.Copied(s.ID, g.Raft().CurrentTerm()); time.Since(heard) < n.options.Timing.Election {
			able = append(able, s)
		}
	}
	ctx, cancel := context.WithTimeout(n.ctx, checkDiskEvery)
	defer cancel()
	// While Raft waits for a write, it does not notice that another node leads now. So ask the
	// voters whether this node still leads.
	if len(able) <= voters/2 || g.StillLeads(ctx) != nil {
		return
	}
	self, next := []byte(n.identity.NodeID), able[int(id)%len(able)] // spreads the groups
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}
	err := t.TimeoutNow(next.ID, next.Address, &raft.TimeoutNowRequest{RPCHeader: header}, &raft.TimeoutNowResponse{})
	if err == nil { // else watchDisk tries again
		n.logger.Warn("the disk stalls: another node was asked to lead", "group", id, "node", string(next.ID))
	}
}
