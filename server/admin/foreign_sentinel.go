package admin

import (
	"net"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// A Sentinel finds this server in the list of replicas of the Redis that it follows, and never
// forgets it. After a switch the Sentinel sees a second master, and sends SLAVEOF, CONFIG REWRITE
// and CLIENT KILL every ten seconds. This server refuses all three.

const errSentinel resp.Error = "ERR this server takes no orders from a Sentinel: SENTINEL RESET makes the Sentinel forget it"

// fromSentinel reports whether the client is a Sentinel. A Sentinel names its connection
// sentinel-ID-cmd, with the first eight characters of its id.
func fromSentinel(c *command.Ctx) bool { return isSentinelName(c.S.Name) }

func isSentinelName(name string) bool {
	return len(name) == len("sentinel-01234567-cmd") && strings.HasPrefix(name, "sentinel-") && strings.HasSuffix(name, "-cmd")
}

// notForSentinels wraps a command so that a Sentinel gets an error.
func notForSentinels(run func(*command.Ctx)) func(*command.Ctx) {
	return func(c *command.Ctx) {
		if fromSentinel(c) {
			c.W.Error(errSentinel)
			return
		}
		run(c)
	}
}

// infoForSentinel writes INFO replication for a Sentinel while another server has the writes, and
// reports whether it did. A Sentinel reads replica_announced only after role:slave, which neither
// the leader of a shard nor a server that was handed back shows to other clients.
func infoForSentinel(r *infoReport) bool {
	if r.session == nil || !isSentinelName(r.session.Name) {
		return false
	}
	f := r.node.Host.Following()
	if f == nil {
		to := handedBackTo(r.node, r.session)
		if to == "" {
			return false
		}
		f = &session.Following{HeardMS: -1}
		f.Host, f.Port, _ = net.SplitHostPort(to) // empty for a unix socket
	}
	infoFollowing(r, f)
	return true
}
