package admin

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

// holdRows are the commands about keys on hold. Each node has its own holds, so the key of XHOLD
// LIFT is not declared as a key: it would send the command to the leader.
func holdRows() []command.Spec {
	const since, flags = "0.4.0", command.Admin | command.NoScript | command.Stale
	return []command.Spec{
		command.ContainerRow("xhold", since, "Shows and lifts the holds of keys whose timed work has panicked."),
		{
			Name:       "xhold|list",
			Arity:      2,
			Flags:      flags,
			Since:      since,
			Tips:       []string{"request_policy:all_nodes", "nondeterministic_output"},
			Summary:    "Lists the keys whose timed work this node holds back.",
			Complexity: "O(N) for N keys on hold",
			Local:      listHolds,
		},
		{
			Name:       "xhold|lift",
			Arity:      3,
			Flags:      flags | command.NoMulti,
			Since:      since,
			Args:       "keyname",
			Tips:       []string{"request_policy:all_nodes", "response_policy:agg_max"},
			Summary:    "Lets this node do the timed work of a key again.",
			Complexity: "O(N) for N keys on hold",
			Local:      liftHold,
		},
		command.HelpRow("xhold", "server", since, 0),
	}
}

func listHolds(c *command.Ctx) {
	w, n := c.W, 0
	mark := w.Begin()
	for _, m := range c.Node.Machines {
		for _, h := range m.Holds() {
			if h.Deleted {
				continue
			}
			n++
			w.Map(5)
			w.BulkString("db")
			w.Int(int64(h.DB))
			for _, text := range []string{"key", h.Key, "work", string(h.Work), "cause", h.Cause, "since-ms"} {
				w.BulkString(text)
			}
			w.Int(h.SinceMS)
		}
	}
	w.End(mark, n)
}

func liftHold(c *command.Ctx) {
	switch lifted, err := c.Node.Host.LiftHold(c.S.DB, c.Args[2]); {
	case err != nil:
		c.W.Error(resp.Error("ERR the hold stays: " + err.Error()).Safe())
	case lifted:
		c.W.Int(1)
	default:
		c.W.Int(0)
	}
}
