package admin

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

// The failover client of go-redis stays with the Sentinel that answers first, until that one names
// no master. If its Sentinel dies, it redials for over three seconds before it asks another. The
// Sentinel port of the master dies with the master, so the master steers go-redis to the others.
const (
	steerForMS   = 1000 // how long a master, or a connection, counts as new
	headStartMS  = 25   // how much sooner the other nodes answer a new connection
	goRedisEvent = "+replica-reconf-done"
)

// steerGoRedis decides how to answer GET-MASTER-ADDR-BY-NAME. If a failover client is subscribed, a
// new master names no master on connections from before its election. That client then asks all
// nodes on new connections, where the master delays its answer.
func (v *sentinelView) steerGoRedis() (decline, late bool) {
	online := func(n *session.ClusterNode) bool { return n.Health == facts.Online }
	if !strings.HasPrefix(v.client.LibName, "go-redis") || v.t.Master() != v.t.Self || !slices.ContainsFunc(v.sentinels(), online) {
		return false, false
	}
	port, now := &v.node.Sentinel, v.node.Host.NowMS()
	recent := func(ms int64) bool { return ms <= now && now-ms < steerForMS }
	subscribed := port.Events.Subscribers(session.Channel, []byte(goRedisEvent)) > 0
	return subscribed && recent(port.SwitchedMS) && v.client.CreatedMS < port.SwitchedMS, recent(v.client.CreatedMS)
}
