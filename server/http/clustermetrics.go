package http

import (
	"strconv"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

// clusterView is the source of the metrics about the cluster. It is read under the executor's lock.
type clusterView struct {
	*view
	t *session.Topology
}

// nodeName returns the name of a node in labels.
func (v *clusterView) nodeName(at int) string {
	if n := &v.t.Nodes[at]; n.Name != "" {
		return n.Name
	}
	return v.t.Nodes[at].ID[:8]
}

// ofPeers returns the read function of a metric about each of the other nodes.
func ofPeers(value func(v clusterView, n *session.ClusterNode) float64) func(clusterView, *values) {
	return func(v clusterView, out *values) {
		for i := range v.t.Nodes {
			if i != v.t.Self {
				out.set(value(v, &v.t.Nodes[i]), v.nodeName(i))
			}
		}
	}
}

// ofShards returns the read function of a metric about each shard that this node has a replica of.
// If ok is false, the shard is left out.
func ofShards(value func(v clusterView, at int) (n float64, ok bool)) func(clusterView, *values) {
	return func(v clusterView, out *values) {
		for at := range v.t.Shards {
			if !v.t.Holds(at) {
				continue
			}
			if n, ok := value(v, at); ok {
				out.set(n, strconv.Itoa(at))
			}
		}
	}
}

// figureOf returns the read function of a metric that INFO cluster also reports. part selects a
// section of session.ShardFigures, and name is the figure in that section.
func figureOf(part func(*session.ShardFigures) session.Figures, name string) func(clusterView, *values) {
	return ofShards(func(v clusterView, at int) (float64, bool) {
		f := v.Figures
		if f == nil {
			return 0, false
		}
		sh := f.Shard(v.t.Shards[at].ID)
		if sh == nil {
			return 0, false
		}
		return part(sh).Number(name)
	})
}

func stateOf(f *session.ShardFigures) session.Figures   { return f.State }
func writesOf(f *session.ShardFigures) session.Figures  { return f.Writes }
func changesOf(f *session.ShardFigures) session.Figures { return f.Changes }

// ofFollowers returns the read function of a metric that a shard's leader reports for each
// follower.
func ofFollowers(name string, unit float64) func(clusterView, *values) {
	return func(v clusterView, out *values) {
		for at := range v.t.Shards {
			if v.Figures == nil || v.t.Shards[at].Leader != v.t.Self {
				continue
			}
			sh := v.Figures.Shard(v.t.Shards[at].ID)
			if sh == nil {
				continue
			}
			for _, follower := range sh.Replicas {
				id, _ := follower.Value("node").(string)
				n, ok := follower.Number(name)
				if node := v.t.Find(id); ok && node >= 0 {
					out.set(n*unit, strconv.Itoa(at), v.nodeName(node))
				}
			}
		}
	}
}

// readFitness reports the grades of the replicas of the shards that this node leads.
func readFitness(v clusterView, out *values) {
	for at := range v.t.Shards {
		if sh := &v.t.Shards[at]; sh.Leader == v.t.Self {
			for _, r := range sh.Replicas {
				out.set(1, strconv.Itoa(at), v.nodeName(r.Node), r.Fitness.Grade.String())
			}
		}
	}
}

// clusterMetrics are the metrics of a node of a cluster.
func clusterMetrics() []metric[clusterView] {
	ofShard, ofNode := []string{"shard"}, []string{"node"}
	return []metric[clusterView]{
		{
			"streamd_cluster_ok",
			gauge,
			"1 if every slot has a leader that can write, as far as this node knows.",
			nil,
			func(v clusterView, out *values) { out.flag(!v.ClusterDown(v.t)) },
		},
		{
			"streamd_cluster_nodes",
			gauge,
			"Members of the cluster, as this node sees them.",
			[]string{"health"},
			func(v clusterView, out *values) {
				var count [facts.Failed + 1]int
				for i := range v.t.Nodes {
					count[v.t.Nodes[i].Health]++
				}
				for health, n := range count {
					out.set(float64(n), facts.Health(health).String())
				}
			},
		},
		{
			"streamd_cluster_feature_level",
			gauge,
			"Feature level of the cluster: that of its oldest program.",
			nil,
			func(v clusterView, out *values) { out.set(float64(v.t.Level)) },
		},
		{
			"streamd_peer_connected",
			gauge,
			"1 if another node was heard within a second.",
			ofNode,
			ofPeers(func(_ clusterView, n *session.ClusterNode) float64 { return oneIf(n.Connected) }),
		},
		{
			"streamd_peer_round_trip_seconds",
			gauge,
			"How long another node took to answer the last exchange.",
			ofNode,
			ofPeers(func(_ clusterView, n *session.ClusterNode) float64 { return n.RTT.Seconds() }),
		},
		{
			"streamd_peer_reconnects_total",
			counter,
			"How often this node had to connect to another one again.",
			ofNode,
			ofPeers(func(_ clusterView, n *session.ClusterNode) float64 {
				return float64(n.Reconnects)
			}),
		},

		{"streamd_shard_leads", gauge, "1 if this node leads the shard.", ofShard, ofShards(func(v clusterView, at int) (float64, bool) {
			return oneIf(v.t.Shards[at].Leader == v.t.Self), true
		})},
		{
			"streamd_shard_has_leader",
			gauge,
			"1 if the shard has a leader that can write, as far as this node knows.",
			ofShard,
			ofShards(func(v clusterView, at int) (float64, bool) {
				return oneIf(v.t.Shards[at].Served()), true
			}),
		},
		{
			"streamd_shard_stale_seconds",
			gauge,
			"How old the state of a follower may be.",
			ofShard,
			ofShards(func(v clusterView, at int) (float64, bool) {
				return float64(v.StaleMS(at, v.nowMS)) / 1000, v.t.Shards[at].Leader != v.t.Self
			}),
		},
		{"streamd_shard_term", gauge, "Term of the shard's Raft group: it grows with each election.", ofShard, figureOf(stateOf, "term")},
		{"streamd_shard_commit_index", gauge, "Newest log entry that is known to be committed.", ofShard, figureOf(stateOf, "commit")},
		{"streamd_shard_applied_index", gauge, "Newest log entry in the state.", ofShard, figureOf(stateOf, "applied")},
		{"streamd_shard_last_index", gauge, "Newest log entry on this node's disk.", ofShard, figureOf(stateOf, "last_index")},
		{"streamd_shard_elections_won_total", counter, "Elections that this node has won.", ofShard, figureOf(changesOf, "elections_won")},
		{
			"streamd_shard_failovers_total",
			counter,
			"Elections that this node has won without a handover.",
			ofShard,
			figureOf(changesOf, "failovers"),
		},
		{
			"streamd_shard_leaderships_lost_total",
			counter,
			"Leaderships that this node has lost or handed over.",
			ofShard,
			figureOf(changesOf, "leaderships_lost"),
		},
		{"streamd_shard_queued_bytes", gauge, "Writes that this leader has not proposed yet.", ofShard, figureOf(writesOf, "queued_bytes")},
		{
			"streamd_shard_refused_total",
			counter,
			"Rounds of writes that were answered TRYAGAIN because the leadership was lost.",
			ofShard,
			figureOf(writesOf, "refused"),
		},
		{
			"streamd_shard_in_doubt_total",
			counter,
			"Rounds of writes that were answered INDOUBT because the leadership was lost.",
			ofShard,
			figureOf(writesOf, "in_doubt"),
		},

		{
			"streamd_replica_lag_entries",
			gauge,
			"Log entries by which another replica lags, as the shard's leader sees it.",
			[]string{"shard", "node"},
			ofFollowers("lag", 1),
		},
		{
			"streamd_replica_lag_seconds",
			gauge,
			"Since when the leader has had the first of these entries.",
			[]string{"shard", "node"},
			ofFollowers("lag_ms", 0.001),
		},
		{
			"streamd_replica_fitness",
			gauge,
			"1 for the grade of each replica, as the shard's leader sees it.",
			[]string{"shard", "node", "grade"},
			readFitness,
		},
	}
}
