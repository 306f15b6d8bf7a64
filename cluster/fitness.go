package cluster

import (
	"slices"
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

// Fitness decides who should lead, and when a planned change is made. It never decides who votes or
// what is committed. Each node grades all replicas by itself, from the statuses that it hears.

const (
	// laggingAfter is the lag from which a replica could not stand in for another one.
	laggingAfter = 5 * time.Second
	// stalledAfter is how long a write or sync of the log may take. It is far above the election
	// timeout, because large entries keep a sound disk busy for seconds.
	stalledAfter = 5 * time.Second
	// muchSlower is the factor by which a node must be slower than its peers.
	muchSlower = 5
	// fitnessLevel is the first feature level whose programs look at fitness.
	fitnessLevel = 6
)

// evidence is what is known of a replica. A program before fitnessLevel has no vitals.
type evidence struct {
	vitals
	silent bool
	empty  bool
	lag    time.Duration // age of the oldest committed entry that it has not applied
}

// fitness grades a replica beside the other voters of its group.
func fitness(e evidence, peers []evidence, election time.Duration) facts.Fitness {
	peerSync, syncKnown := majorityPace(peers, func(p evidence) latency { return p.Sync })
	peerTrip, tripKnown := majorityPace(peers, func(p evidence) latency { return p.RoundTrip })
	peerLost, _ := majorityPace(peers, func(p evidence) latency { return latency{High: max(p.DiskLost, 1)} })
	// An entry waits for the request before it, and then for its own.
	usualLag := min(election+2*(peerSync+peerTrip), laggingAfter)
	caughtUp := e.lag < usualLag
	// With new connections, a handover takes up to twelve round trips. It should end within two
	// election timeouts.
	longTrip := election / 6
	switch {
	case e.silent:
		return facts.Fitness{Grade: facts.Silent}
	case e.DiskWait >= stalledAfter:
		return facts.Fitness{Grade: facts.Stalled, Measured: e.DiskWait}
	case e.lag >= laggingAfter:
		return facts.Fitness{Grade: facts.Lagging, Measured: e.lag}
	case e.empty:
		return facts.Fitness{Grade: facts.Empty}
	case e.Blocked:
		return facts.Fitness{Grade: facts.Blocked, CaughtUp: caughtUp}
	case syncKnown && e.Sync.Median >= max(facts.SlowSync, muchSlower*peerSync):
		return facts.Fitness{Grade: facts.SlowDisk, Measured: e.Sync.Median, CaughtUp: caughtUp}
	case syncKnown && e.DiskLost >= max(facts.HangLimit, muchSlower*peerLost):
		return facts.Fitness{Grade: facts.SlowDisk, Measured: e.DiskLost, CaughtUp: caughtUp, Hangs: true}
	case tripKnown && e.RoundTrip.Median >= max(longTrip, muchSlower*peerTrip):
		return facts.Fitness{Grade: facts.Distant, Measured: e.RoundTrip.Median, CaughtUp: caughtUp}
	case !caughtUp:
		return facts.Fitness{Grade: facts.Behind, Measured: e.lag}
	}
	return facts.Fitness{CaughtUp: true}
}

// majorityPace returns the latency that the peers of a replica reach as a majority without it.
// known is false if too few of them report one.
func majorityPace(peers []evidence, of func(evidence) latency) (pace time.Duration, known bool) {
	var paces []time.Duration
	for _, p := range peers {
		if high := of(p).High; high > 0 && !p.silent {
			paces = append(paces, high)
		}
	}
	needed := min((len(peers)+1)/2+1, len(peers))
	if needed == 0 || len(paces) < needed {
		return 0, false
	}
	slices.Sort(paces)
	return paces[needed-1], true
}

// timeline records when a group was first known to have applied its entries, the oldest first.
type timeline []milestone

type milestone struct {
	index uint64
	at    time.Time
}

// add notes an applied index. It thins out older milestones, so that their number grows with the
// logarithm of the uptime, and a lag is at most an eighth too low.
func (t *timeline) add(index uint64, now time.Time) {
	all := *t
	if len(all) > 0 && index <= all[len(all)-1].index {
		return
	}
	all = append(all, milestone{index, now})
	kept := all[:1]
	for i := 1; i < len(all); i++ {
		before := kept[len(kept)-1].at
		if i == len(all)-1 || all[i+1].at.Sub(before) > now.Sub(before)/8 {
			kept = append(kept, all[i])
		}
	}
	*t = kept
}

// lag returns a lower bound for the lag of a replica that had applied an index at a time.
func (t timeline) lag(applied uint64, at time.Time) (lag time.Duration) {
	for i := len(t) - 1; i >= 0 && t[i].index > applied; i-- {
		lag = at.Sub(t[i].at)
	}
	return max(lag, 0)
}

// assess returns the fitness of the replicas of a group, by node. It does not wait for the disk.
func (n *Node) assess(group uint16, servers []server) map[string]facts.Fitness {
	known := n.evidenceOf(group, servers)
	result := make(map[string]facts.Fitness, len(servers))
	var peers []evidence
	for i, sv := range servers {
		peers = peers[:0]
		for j, other := range servers {
			if j != i && other.Votes {
				peers = append(peers, known[j])
			}
		}
		result[sv.ID] = fitness(known[i], peers, n.options.Timing.Election)
	}
	return result
}

// evidenceOf returns what is known of each replica, and extends the group's timeline.
func (n *Node) evidenceOf(group uint16, servers []server) []evidence {
	own := n.monitor.vitals()
	w := &n.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	now, line := time.Now(), &w.timelines[group]
	list := make([]evidence, len(servers))
	for i, sv := range servers {
		e := &list[i]
		applied, at := uint64(0), now
		switch p := w.peers[sv.ID]; {
		case sv.ID == n.identity.NodeID:
			e.vitals = own
			if g := n.group(group); g != nil {
				applied = g.Applied()
			}
		case p == nil || now.Sub(p.heardAt) >= suspectAfter:
			e.silent = true
		default:
			e.vitals = p.status.Vitals
			if g := p.status.of(group); g != nil {
				applied, at = g.Applied, p.heardAt
			}
		}
		line.add(applied, now)
		e.empty = applied == 0
		e.lag = line.lag(applied, at)
	}
	return list
}

// worst returns the worst fitness among a node's voting replicas of shards.
func (v *View) worst(id string) (worst facts.Fitness) {
	for i := range v.Shards {
		for _, r := range v.Shards[i].Replicas {
			if r.Node == id && r.Votes && r.Fitness.Grade > worst.Grade {
				worst = r.Fitness
			}
		}
	}
	return worst
}

// wardsOff reports whether this node should tell a peer that it has no room. A program before
// fitnessLevel stops a shard by handing it to a lagging node, but hands none to a node without
// room. The claim costs nothing while all other nodes are sound, because a majority with room
// remains.
func (v *View) wardsOff(peer string) bool {
	if p := v.Find(peer); p == nil || p.Level >= fitnessLevel || v.worst(v.Self).Grade.Counts() {
		return false
	}
	return v.Replicas >= 3 && len(v.Nodes) >= 3 && !slices.ContainsFunc(v.Nodes, func(n NodeView) bool {
		return n.ID != v.Self && (n.NoRoom || !v.worst(n.ID).Grade.Counts())
	})
}
