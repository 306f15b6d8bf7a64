package admin

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

func slowlogRows() []command.Spec {
	flags := command.Admin | command.Loading | command.Stale
	return []command.Spec{
		command.ContainerRow("slowlog", "2.2.12", "Shows which commands were slow."),
		{Name: "slowlog|get", Arity: -2, Flags: flags, Since: "2.2.12",
			Tips: []string{"request_policy:all_nodes", "nondeterministic_output"}, Args: "[count]",
			Summary: "Shows slow commands, the newest first.", Complexity: "O(N) for N commands returned", Local: slowlogGet},
		{Name: "slowlog|len", Arity: 2, Flags: flags, Since: "2.2.12",
			Tips:    []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
			Summary: "Counts the slow commands that are remembered.", Local: func(c *command.Ctx) { c.W.Int(int64(c.Node.Slowlog.Len())) }},
		{Name: "slowlog|reset", Arity: 2, Flags: flags, Since: "2.2.12",
			Tips:    []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			Summary: "Forgets all slow commands.", Complexity: "O(1)",
			Local: func(c *command.Ctx) {
				c.Node.Slowlog.Reset()
				c.W.OK()
			}},
		command.HelpRow("slowlog", "server", "6.2.0", 0),
	}
}

func slowlogGet(c *command.Ctx) {
	count := int64(10)
	if len(c.Args) > 3 {
		c.W.Error(command.BadSubcommand(c.Args))
		return
	}
	if len(c.Args) == 3 {
		var ok bool
		if count, ok = resp.ParseInt(c.Args[2]); !ok || count < -1 {
			c.W.Error(resp.Error("ERR count should be greater than or equal to -1"))
			return
		}
	}
	entries := c.Node.Slowlog.Get(count)
	c.W.Array(len(entries))
	for i := range entries {
		e := &entries[i]
		c.W.Array(8)
		c.W.Int(e.ID)
		c.W.Int(e.UnixSec)
		c.W.Int(e.Micros)
		c.W.Array(len(e.Args))
		for _, arg := range e.Args {
			c.W.Bulk(arg)
		}
		c.W.BulkString(e.Addr)
		c.W.BulkString(e.Name)
		c.W.Int(int64(e.Argc))
		c.W.Int(e.CPUMicros)
	}
}
