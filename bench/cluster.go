package bench

import (
	"fmt"
	"slices"
	"time"
)

// ClusterOptions say what Cluster measures.
type ClusterOptions struct {
	Plan                // Own is what the nodes are, and a server alone beside them
	Other Program       // redis-server, a master with two replicas
	Idle  time.Duration // how long the CPU of clusters at rest is measured
	Kills int           // leaders that are killed for each timing
}

// The contenders of a row, by their place in its results.
const (
	contenderOwn   = iota // three nodes
	contenderOther        // a master with two replicas, and WAIT
	contenderAlone        // our program alone
	contenders
)

// ClusterRow is a load on a cluster, and what that must reach.
type ClusterRow struct {
	Name  string
	Spec  Spec
	Other []Bar // against a master with replicas and WAIT
	Costs []Bar // likewise: the CPU of all, and the latency
	Alone []Bar // against our program alone, with the same durability
	Calm  bool  // the load leaves the nodes idle for much of the time
}

// pacedProducers share the rate of a blocked consumer's load. On a single connection Redis takes an
// entry only after the WAIT of the one before, so a queue grows, and its length is measured.
const pacedProducers = 50

// ClusterRows returns the loads in the order in which they are run.
func ClusterRows() []ClusterRow {
	var rows []ClusterRow
	for _, r := range []struct {
		pipeline int
		bars     [3]float64 // by connections
	}{{1, [3]float64{0.9, 1.5, 1.5}}, {16, [3]float64{1, 2, 2}}, {128, [3]float64{1.5, 2.5, 2.5}}} {
		for i, conns := range []int{1, 50, 200} {
			row := ClusterRow{
				Name:  fmt.Sprintf("XADD 100 B, c=%d P=%d", conns, r.pipeline),
				Spec:  Spec{Load: "xadd", Conns: conns, Pipeline: r.pipeline, Shape: oneField(100)},
				Other: ratios(r.bars[i], 0), Alone: ratios(0, 0),
				Costs: costs(0, 0), Calm: conns == 1 && r.pipeline == 1,
			}
			if row.Calm {
				row.Costs = costs(1/1.2, 1/0.8)
			}
			if r.pipeline >= 16 {
				row.Other[1].AtLeast = 1
			}
			if conns >= 50 {
				row.Alone[0].AtLeast = 0.33
			}
			rows = append(rows, row)
		}
	}
	for _, turn := range []int{16, 1} {
		rows = append(rows, ClusterRow{
			Name: fmt.Sprintf("cycle XADD → XREADGROUP → XACK, %d a turn", turn),
			Spec: Spec{Load: "cycle", Turn: turn, Shape: oneField(100)}, Other: ratios(0, 0), Costs: costs(0, 0),
			Alone: ratios(0, 0),
		})
	}
	latencies := []Bar{{Metric: latency50()}, {Metric: latency99()}}
	return append(rows, ClusterRow{
		Name: "blocked consumer, 1,000 entries/s", Spec: Spec{Load: "e2e", Rate: 1000, Conns: pacedProducers, Shape: oneField(100)}, Other: latencies, Alone: latencies,
		Costs: costs(0, 0), Calm: true,
	})
}

// costs asks for times less CPU of all nodes, and for times lower latency; 0 asks for nothing.
func costs(cpuAtLeast, latencyAtLeast float64) []Bar {
	return []Bar{{Metric: cpuOfAll(), AtLeast: cpuAtLeast}, {Metric: latency50(), AtLeast: latencyAtLeast}}
}

// ClusterReport is all that was measured of a cluster.
type ClusterReport struct {
	Measured
	Own       Program           `json:"own"`
	Other     Program           `json:"other"`
	Loads     []ClusterReported `json:"loads,omitempty"`
	Idle      []IdleReported    `json:"idle,omitempty"`
	Failovers []Failover        `json:"failovers,omitempty"`
}

// ClusterReported is a load with what came of it.
type ClusterReported struct {
	Row     ClusterRow `json:"row"`
	Results [][]Result `json:"results,omitempty"` // of the cluster, of the other with its replicas, of ours alone; by round
	Other   []Judged   `json:"other,omitempty"`
	Costs   []Judged   `json:"costs,omitempty"`
	Alone   []Judged   `json:"alone,omitempty"`
	Failed  string     `json:"failed,omitempty"` // a wrong reply or a server that ended
}

// finish judges the results of a row.
func (r ClusterRow) finish(results [][]Result) ClusterReported {
	rep := ClusterReported{Row: r, Results: results}
	judge := func(bars []Bar, against int) (judged []Judged) {
		for _, b := range bars {
			judged = append(judged, b.judge([]string{"", ""}, [][]Result{results[contenderOwn], results[against]}, nil))
		}
		return judged
	}
	rep.Other, rep.Costs, rep.Alone = judge(r.Other, contenderOther), judge(r.Costs, contenderOther), judge(r.Alone, contenderAlone)
	return rep
}

func (r ClusterReported) met() bool { return allMet(r.Other, r.Costs, r.Alone) }

// IdleReported is what a cluster costs that nobody asks for anything.
type IdleReported struct {
	Name   string    `json:"name"`
	Groups int       `json:"groups"`
	Nodes  []float64 `json:"nodes"` // % of a core that each node takes
	Limit  float64   `json:"limit"` // for each node
	Failed string    `json:"failed,omitempty"`
}

func (r IdleReported) met() bool { return len(r.Nodes) > 0 && slices.Max(r.Nodes) < r.Limit }

// Failover is how long nothing could be written after a leader was killed.
type Failover struct {
	Name   string        `json:"name"`
	Timing string        `json:"timing"` // cluster-timing
	Times  []float64     `json:"times"`  // s from the kill to the next write answered, by kill
	Limit  time.Duration `json:"limit_ns"`
	Failed string        `json:"failed,omitempty"`
}

// quantile returns the time that so many percent of the kills did not exceed.
func (f Failover) quantile(percent int) float64 {
	if len(f.Times) == 0 {
		return 0
	}
	times := slices.Sorted(slices.Values(f.Times))
	return times[(len(times)*percent+99)/100-1]
}

func (f Failover) met() bool { return f.Failed == "" && f.quantile(95) <= f.Limit.Seconds() }

func idleRows() []IdleReported {
	return []IdleReported{
		{Name: "a cluster at rest, 1 group", Groups: 1, Limit: 1},
		{Name: "a cluster at rest, 16 groups", Groups: 16, Limit: 10},
	}
}

func failoverRows() []Failover {
	return []Failover{
		{Name: "a leader is killed, cluster-timing default", Timing: "default", Limit: 2 * time.Second},
		{Name: "a leader is killed, cluster-timing fast", Timing: "fast", Limit: time.Second},
	}
}

// check refuses options that ask for nothing.
func (o *ClusterOptions) check() error {
	var names []string
	for _, r := range ClusterRows() {
		names = append(names, r.Name)
	}
	for _, r := range idleRows() {
		names = append(names, r.Name)
	}
	for _, r := range failoverRows() {
		names = append(names, r.Name)
	}
	if !slices.ContainsFunc(names, o.wants) {
		return fmt.Errorf("no row matches %q", o.Only)
	}
	return nil
}

// Missed returns the names of the rows that missed a bar.
func (r ClusterReport) Missed() []string { return r.outcomes().missed }

// Failed returns the names of the rows that gave no result.
func (r ClusterReport) Failed() []string { return r.outcomes().failed }

// Rows is how many rows there are.
func (r ClusterReport) Rows() int { return len(r.Loads) + len(r.Idle) + len(r.Failovers) }

func (r ClusterReport) outcomes() (all outcomes) {
	for _, l := range r.Loads {
		all.add(l.Row.Name, l.Failed, l.met())
	}
	for _, i := range r.Idle {
		all.add(i.Name, i.Failed, i.met())
	}
	for _, f := range r.Failovers {
		all.add(f.Name, f.Failed, f.met())
	}
	return all
}
