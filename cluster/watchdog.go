package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/store"
)

// A leader whose disk stalls, or whose network loses large packets, commits nothing. But its
// heartbeats go on, so Raft would never replace it. Raft's own handover needs the disk and the
// network too. So the leader itself asks a voter to stand for election. If that voter's log is too
// short to win, its higher term still ends the leadership.

const (
	// stuckSamples is for how many samples in a row a leader may commit nothing. Samples are counted
	// instead of time, so that a pause of the whole process does not count.
	stuckSamples = 5
	// sampleBytes of entries in flight allow one more sample.
	sampleBytes = 2 << 20
	// abstainElections is for how many election timeouts a node that has resigned is no candidate.
	// It has the longest log, and would often win again.
	abstainElections = 8
)

// watchdog finds the groups that this node leads in vain. Only monitor.run uses it.
type watchdog struct {
	node   *Node
	groups [1 + store.MaxShards]commitProgress
}

// commitProgress is what the watchdog remembers of one leadership.
type commitProgress struct {
	term, commit uint64
	stuck        int // samples in a row at which the entry after commit was waiting
	unanswered   int // samples in a row at which no majority was answering this node's status
}

func (d *watchdog) check() {
	n := d.node
	own := n.monitor.vitals()
	for id := range uint16(n.ids()) {
		switch stuck := d.stuck(id); {
		case own.DiskWait >= stalledAfter:
			d.releaseClients(id)
			n.running.Go(func() { d.resign(id, facts.Stalled) })
		case own.Blocked, stuck && own.DiskWait < sampleEvery: // the groups share the connections
			n.running.Go(func() { d.resign(id, facts.Blocked) })
		}
	}
}

// stuck takes a sample of a group, and reports whether this node has led it for too long without a
// commit. The same goes if its status is lost, because clients are not sent to it then.
func (d *watchdog) stuck(id uint16) bool {
	n := d.node
	g, p := n.group(id), &d.groups[id]
	if g == nil || g.Raft().State() != raft.Leader {
		return false
	}
	f := g.Figures()
	voters := votersOf(configuredServers(g.Raft()))
	if f.Term != p.term || len(d.heard(id, f.Term, voters)) <= len(voters)/2 { // the fault may be the others'
		*p = commitProgress{term: f.Term}
	}
	if f.Commit != p.commit {
		p.commit, p.stuck = f.Commit, 0
	}
	if f.Last > f.Commit {
		p.stuck++
	}
	p.unanswered++
	if 1+n.watch.answering(voters) > len(voters)/2 {
		p.unanswered = 0
	}
	allowed := stuckSamples + int(f.InFlightBytes/sampleBytes)
	return p.stuck > allowed || p.unanswered >= allowed
}

// heard returns the other voters that answer heartbeats, with the newest entry that each has
// synced. They may be Silent through this node's own fault.
func (d *watchdog) heard(id uint16, term uint64, voters []string) map[string]uint64 {
	t := d.node.net.Transport(id)
	if t == nil {
		return nil
	}
	synced := map[string]uint64{}
	for _, voter := range voters {
		if index, at := t.Copied(raft.ServerID(voter), term); time.Since(at) < d.node.options.Timing.Election {
			synced[voter] = index
		}
	}
	return synced
}

// releaseClients ends the wait of a stalled leader's clients, once another node leads.
func (d *watchdog) releaseClients(id uint16) {
	leader, state := d.node.watch.leader(id)
	if g := d.node.group(id); g != nil && g.Leads() && leader != "" {
		g.Deposed(state.Term)
	}
}

// relieves reports whether a voter is free of the trouble for which a leader would resign.
// Otherwise the leadership would go round.
func relieves(voter, own vitals, cause facts.Grade, inFlightBytes int64) bool {
	disk := max(voter.DiskWait, voter.Sync.High)
	if cause == facts.Stalled {
		return muchSlower*disk <= own.DiskWait
	}
	triedAlready := voter.Blocked || voter.Probation && inFlightBytes >= sampleBytes
	return !triedAlready && disk < sampleEvery
}

// resign asks the best voter to take over a group that this node leads. It does nothing unless
// the other voters can serve as a majority without this node.
func (d *watchdog) resign(id uint16, cause facts.Grade) {
	n := d.node
	g, t := n.group(id), n.net.Transport(id)
	if g == nil || t == nil || g.Raft().State() != raft.Leader {
		return
	}
	servers := configuredServers(g.Raft())
	voters, better := votersOf(servers), successorOrder(n, id, servers)
	inFlight := g.Figures().InFlightBytes
	synced := d.heard(id, g.Raft().CurrentTerm(), voters)
	able := slices.DeleteFunc(slices.Clone(voters), func(voter string) bool {
		_, heard := synced[voter]
		return !heard || !relieves(n.watch.said(voter).Vitals, n.monitor.vitals(), cause, inFlight)
	})
	ctx, cancel := context.WithTimeout(n.ctx, sampleEvery)
	defer cancel()
	// While Raft waits for a write, it does not notice that another node leads now. So ask the
	// voters whether this node still leads.
	if len(able) <= len(voters)/2 || g.StillLeads(ctx) != nil {
		return
	}
	next := slices.MinFunc(rotated(able, int(id)), func(a, b string) int {
		return cmp.Or(cmp.Compare(synced[b], synced[a]), better(a, b))
	})
	if cause == facts.Blocked {
		if synced[next] > 0 && synced[next] < g.Raft().CommitIndex() {
			return // the group waits for voters that catch up
		}
		n.monitor.setBlocked(true)
	}
	if t.Resign(raft.ServerID(next), abstainElections*n.options.Timing.Election) == nil { // else check tries again
		n.logger.Warn("this node cannot commit: another node was asked to lead",
			"group", id, "node", next, "fitness", cause.String())
	}
}
