package admin

import (
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// stoppedClock is a Host that only tells a time.
type stoppedClock struct {
	session.Host
	nowMS int64
}

func (h stoppedClock) NowMS() int64 { return h.nowMS }

func TestSteerGoRedis(t *testing.T) {
	const lib, electedMS = "go-redis(,go1)", 5000
	for _, c := range []struct {
		name, lib                 string
		leader, otherPort         int
		createdMS, nowMS          int64
		subscribed, decline, late bool
	}{
		{"old connection, new master", lib, 0, 26379, 1, 5100, true, true, false},
		{"a second later", lib, 0, 26379, 1, 6000, true, false, false},
		{"new connection", lib, 0, 26379, 5050, 5100, true, false, true},
		{"no failover client", lib, 0, 26379, 1, 5100, false, false, false},
		{"another library", "ioredis", 0, 26379, 1, 5100, true, false, false},
		{"a follower", lib, 1, 26379, 1, 5100, true, false, false},
		{"no other Sentinel", lib, 0, 0, 1, 5100, true, false, false},
	} {
		n := session.NewNode(machine.New(1), settings.New())
		n.Host, n.Sentinel.SwitchedMS = stoppedClock{nowMS: c.nowMS}, electedMS
		if c.subscribed {
			n.Sentinel.Events.Subscribe(&session.Session{}, session.Channel, []byte(goRedisEvent))
		}
		v := sentinelView{node: n, client: &session.Session{LibName: c.lib, CreatedMS: c.createdMS}, t: &session.Topology{
			Healthy: true, Shards: []session.ClusterShard{{Leader: c.leader}},
			Nodes: []session.ClusterNode{{}, {Contact: facts.Contact{SentinelPort: c.otherPort}}},
		}}
		if decline, late := v.steerGoRedis(); decline != c.decline || late != c.late {
			t.Errorf("%s: decline %v, late %v", c.name, decline, late)
		}
	}
}
