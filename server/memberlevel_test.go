package server

import (
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

func TestStartWaitsForTheLevel(t *testing.T) {
	const newest = machine.NewestLevel
	type step struct {
		after          time.Duration
		cluster, other int // feature levels
		serves         bool
	}
	for name, steps := range map[string][]step{
		"a new cluster":                {{0, 1, 0, false}, {0, 2, newest, false}, {0, newest, newest, true}},
		"an older member, upgraded":    {{0, 2, 2, true}, {0, 2, 0, true}, {0, 2, newest, true}},
		"an older member that is down": {{0, 2, 0, false}, {levelWithin, 2, 0, true}},
		"a new member that is down":    {{0, newest, 0, true}},
	} {
		var f firstLevel
		for i, s := range steps {
			top := session.Topology{Healthy: true, Level: s.cluster, Nodes: []session.ClusterNode{
				{Contact: facts.Contact{Level: newest}}, {Contact: facts.Contact{Level: s.other}},
			}}
			f.await(&top, time.Unix(1, 0).Add(s.after))
			if top.Healthy != s.serves || (top.Waiting == "") != s.serves {
				t.Errorf("%s, step %d: healthy %v, waits for %q", name, i, top.Healthy, top.Waiting)
			}
		}
	}
}
