package executor_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/session"
)

// TestNodeReadsItsData: a node of a cluster that still reads its data answers LOADING as a single
// server does.
func TestNodeReadsItsData(t *testing.T) {
	r := newRig(t)
	for _, loading := range []bool{true, false} {
		seen, err := session.NewTopology(session.Topology{
			Nodes:   []session.ClusterNode{{ID: strings.Repeat("a", 40)}},
			Waiting: "x",
			Loading: loading,
		})
		if err != nil {
			t.Fatal(err)
		}
		r.node.Topology.Store(seen)
		r.say("a", "INFO persistence")
		if told := r.client("a").heard(); strings.Contains(told, "loading_start_time:") != loading {
			t.Errorf("loading %v: %s", loading, told)
		}
	}
}
