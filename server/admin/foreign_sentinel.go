package admin

import (
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

// A Sentinel finds this server in the list of replicas of the Redis that it follows, and never
// forgets it. After a switch the Sentinel sees a second master, and sends SLAVEOF, CONFIG REWRITE
// and CLIENT KILL every ten seconds. This server refuses all three.

const errSentinel resp.Error = "ERR this server takes no orders from a Sentinel: SENTINEL RESET makes the Sentinel forget it"

// fromSentinel reports whether the client is a Sentinel. A Sentinel names its connection
// sentinel-ID-cmd, with the first eight characters of its id.
func fromSentinel(c *command.Ctx) bool {
	name := c.S.Name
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
