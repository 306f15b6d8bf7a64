package admin

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

const (
	errNoReplicas resp.Error = "ERR streamd sends no changes to replicas: SYNC serves redis-cli --rdb, " +
		"and `streamd import --back` moves to a Redis"
	errSyncInProcess resp.Error = "ERR SYNC needs a connection of its own: use redis-cli --rdb"
)

// syncRows are the commands that redis-cli --rdb sends.
func syncRows() []command.Spec {
	const flags = command.Admin | command.NoScript
	return []command.Spec{
		{
			Name:       "sync",
			Arity:      1,
			Flags:      flags | command.NoMulti | command.NoAsyncLoading,
			Since:      "1.0.0",
			Summary:    "Sends all data as an RDB file, and closes the connection.",
			Complexity: "O(N) for N bytes",
			Audit:      auditSync,
			Local:      syncCommand,
		},
		{
			Name:    "replconf",
			Arity:   -1,
			Flags:   flags | command.Loading | command.Stale | command.AllowBusy,
			Since:   "3.0.0",
			Args:    "[option value [option value ...]]",
			Summary: "Sets options for SYNC.",
			Local:   replConf,
		},
	}
}

func syncCommand(c *command.Ctx) {
	err := c.Node.CheckAllShards(c.S, false)
	switch o := c.S.Sync; {
	case err != nil:
	case o.Replica && !o.FileOnly: // it would drop its data for a copy that never changes
		err = errNoReplicas
	case c.S.InProcess:
		err = errSyncInProcess
	default:
		c.Later, err = c.Node.Syncs.Begin(c.S)
	}
	if err != nil {
		c.W.Error(err)
	}
}

func replConf(c *command.Ctx) {
	if len(c.Args)%2 == 0 {
		c.W.Error(resp.ErrSyntax)
		return
	}
	o := c.S.Sync
	for at := 1; at < len(c.Args); at += 2 {
		switch name, value := c.Args[at], c.Args[at+1]; {
		case resp.Is(name, "CAPA"):
			o.Marked = o.Marked || resp.Is(value, "EOF")
		case resp.Is(name, "RDB-ONLY") && (string(value) == "0" || string(value) == "1"):
			o.FileOnly = value[0] == '1'
		case resp.Is(name, "RDB-FILTER-ONLY") && resp.Is(value, "FUNCTIONS"):
			o.Functions = true
		case resp.Is(name, "LISTENING-PORT"), resp.Is(name, "IP-ADDRESS"),
			resp.Is(name, "RDB-FILTER-ONLY") && len(value) == 0: // redis-cli --replica
			o.Replica = true
		case resp.Is(name, "VERSION"): // of Valkey; all versions get the same file
		default:
			c.W.Error(resp.Error("ERR Unrecognized REPLCONF option: " + string(command.Shown(name))).Safe())
			return
		}
	}
	c.S.Sync = o
	c.W.OK()
}
