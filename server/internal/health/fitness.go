package health

import (
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

const (
	diskAdvice = "check its disk with `iostat -x 1` and `dmesg`, or replace the node"
	// unfitAdvice replaces the advice to move replicas, which would not help an unfit voter.
	unfitAdvice = "wait for the slow node, or repair it: `streamd cluster status` names it"
)

// fitnessAdvice has the grades that are findings. The others pass quickly, have another check, or
// may be intended: a distant replica keeps up.
var fitnessAdvice = map[facts.Grade]string{
	facts.SlowDisk: diskAdvice,
	facts.Blocked:  "check the bandwidth and the MTU between the nodes, for example with `tracepath`",
	facts.Lagging:  "stop no other node until `streamd ping` succeeds there; if it never does, check its network and disk",
	facts.Stalled:  diskAdvice,
}

func checkFitness(c cluster, found report) {
	for n := range c.online {
		worst := c.worstFitness(n)
		if worst.Grade == facts.Fit && n.SyncTime >= facts.SlowSync { // its peers are no faster
			worst = facts.Fitness{Grade: facts.SlowDisk, Measured: n.SyncTime}
		}
		if worst.Grade == facts.Fit && n.DiskLost >= facts.HangLimit {
			worst = facts.Fitness{Grade: facts.SlowDisk, Measured: n.DiskLost, Hangs: true}
		}
		if worst.Grade != facts.Fit {
			found("node "+name(n)+" "+worst.String(), fitnessAdvice[worst.Grade])
		}
	}
}

// worstFitness returns the worst fitness among a node's replicas that is a finding. A learner is
// expected to lag.
func (c cluster) worstFitness(n *session.ClusterNode) (worst facts.Fitness) {
	for _, g := range append(slices.Clip(c.Shards), c.Meta) {
		for _, r := range g.Replicas {
			grade := r.Fitness.Grade
			finding := fitnessAdvice[grade] != "" && (!r.Loading || grade.Impaired())
			if finding && &c.Nodes[r.Node] == n && grade > worst.Grade {
				worst = r.Fitness
			}
		}
	}
	return worst
}

// unfitVoter reports whether a group has a voter that answers, but lags or stalls.
func unfitVoter(g *session.ClusterShard) bool {
	return slices.ContainsFunc(g.Replicas, func(r session.Replica) bool {
		return !r.Loading && !r.Fitness.Grade.Counts() && r.Fitness.Grade != facts.Silent
	})
}
