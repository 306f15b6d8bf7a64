package admin

import (
	"context"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

func purgeRows() []command.Spec {
	return []command.Spec{{
		Name: "xpurge", Arity: 1, Flags: command.Admin | command.NoScript | command.NoMulti | command.NoAsyncLoading,
		Since: "0.5.0", Summary: "Removes the bytes of deleted data from the files of all nodes.",
		Complexity: "O(N) for N bytes in memory and in bundles with deleted entries", Audit: auditPurge, Local: xpurge,
	}}
}

func xpurge(c *command.Ctx) {
	purge := c.Node.Purge
	if purge == nil {
		c.W.Error(resp.Error("ERR This server has no files to purge"))
		return
	}
	c.Later = func(ctx context.Context) func(*resp.Writer) {
		if err := purge(ctx); err != nil {
			reply := resp.Error("ERR the purge is incomplete, repeat it later: " + err.Error()).Safe()
			return func(w *resp.Writer) { w.Error(reply) }
		}
		return (*resp.Writer).OK
	}
}
