package admin

import (
	"errors"
	"fmt"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

// NewTable returns the table of all commands: those on data, and those of this package.
func NewTable() *command.Table { return command.NewTable(append(adminRows(), connectionRows()...)...) }

// adminRows are the commands that look after the server.
func adminRows() []command.Spec {
	var rows []command.Spec
	for _, family := range [][]command.Spec{
		serverRows(), configRows(), slowlogRows(), latencyRows(), memoryRows(), aclRows(), debugRows(), holdRows(),
		handbackRows(), backupRows(), purgeRows(), syncRows(), ximportRows(),
	} {
		rows = append(rows, family...)
	}
	for i := range rows {
		if rows[i].Group == "" {
			rows[i].Group = "server"
		}
		if rows[i].Complexity == "" {
			rows[i].Complexity = "O(1)"
		}
	}
	return append(rows, clusterRows()...)
}

// adminFlags are those of nearly every command that only administrators send.
const adminFlags = command.Admin | command.NoScript | command.Loading | command.Stale

func serverRows() []command.Spec {
	return []command.Spec{
		{Name: "info", Arity: -1, Flags: command.Loading | command.Stale, Cats: command.CatDangerous, Since: "1.0.0",
			Tips: []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Args: "[section [section ...]]", Summary: "Shows the state of the server: clients, memory, log, cluster, counters.", Local: info},
		{Name: "time", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Since: "2.6.0", Tips: []string{"nondeterministic_output"},
			Summary: "Tells the server's clock: Unix seconds, and microseconds.", Local: serverTime},
		{Name: "lastsave", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Cats: command.CatAdmin | command.CatDangerous, Since: "1.0.0",
			Tips: []string{"nondeterministic_output"}, Summary: "Tells the Unix time of the last snapshot.",
			Local: lastSave},
		{Name: "save", Arity: 1, Flags: command.Admin | command.NoScript | command.NoAsyncLoading | command.NoMulti, Since: "1.0.0",
			Summary:    "Writes a snapshot, and holds up all clients meanwhile.",
			Complexity: "O(N) for N keys", Local: save},
		{Name: "bgsave", Arity: -1, Flags: command.Admin | command.NoScript | command.NoAsyncLoading, Since: "1.0.0", Args: "[SCHEDULE]",
			Summary: "Writes a snapshot that replaces the log before it, while clients are served.", Local: backgroundSave},
		{Name: "bgrewriteaof", Arity: 1, Flags: command.Admin | command.NoScript | command.NoAsyncLoading, Since: "1.0.0",
			Summary: "Writes a snapshot that replaces the log before it; BGSAVE does the same.", Local: backgroundRewrite},
		{Name: "shutdown", Arity: -1, Flags: adminFlags | command.NoMulti | command.AllowBusy, Since: "1.0.0",
			Args:       "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
			Summary:    "Stops the server, after a snapshot if there is no log.",
			Complexity: "O(1); O(N) for N keys in a snapshot",
			Local:      shutdown},
		{Name: "role", Arity: 1, Flags: command.NoScript | command.Loading | command.Stale | command.Fast, Cats: command.CatAdmin | command.CatDangerous, Since: "2.8.12",
			Summary: "Tells whether this node leads or follows, and whom.", Local: role},
		{Name: "replicaof", Arity: 3, Flags: adminFlags | command.NoAsyncLoading, Hidden: command.Loading, Since: "5.0.0", Args: "<host port | NO ONE>",
			Summary: "Copies the keys of a Redis or Valkey and follows its changes, or ends that.", Audit: changesSource, Local: replicaOf},
		{Name: "slaveof", Arity: 3, Flags: adminFlags | command.NoAsyncLoading, Hidden: command.Loading, Since: "1.0.0", Args: "<host port | NO ONE>",
			Summary: "Does what REPLICAOF does.", Audit: changesSource, Local: replicaOf},
		{Name: "failover", Arity: -1, Flags: command.Admin | command.NoScript | command.Stale, Since: "6.2.0",
			Args:    "[TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]",
			Summary: "Refuses: in a cluster, CLUSTER FAILOVER changes who leads.", Local: failover},
		{Name: "lolwut", Arity: -1, Flags: command.ReadOnly | command.Fast, Since: "5.0.0", Args: "[VERSION version]",
			Summary: "Draws a stream, and tells which server this is.", Local: lolwut},
	}
}

func serverTime(c *command.Ctx) {
	us := c.Node.Host.NowMicros()
	c.W.Array(2)
	c.W.BulkInt(us / 1e6)
	c.W.BulkInt(us % 1e6)
}

func lastSave(c *command.Ctx) { c.W.Int(c.Node.Host.LogStatus().LastSaveUnix) }

const (
	errSaving    resp.Error = "ERR Background save already in progress"
	errRewriting resp.Error = "ERR Background append only file rewriting already in progress"

	errBusyRewriting resp.Error = "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a BGSAVE whenever possible."
)

func save(c *command.Ctx) {
	switch {
	case c.Node.Host.LogStatus().SnapshotBusy, c.Node.Host.LogStatus().RewriteBusy: // a rewrite writes a snapshot as well
		c.W.Error(errSaving)
	default:
		saved(c, c.Node.Host.Save())
	}
}

// saved answers SAVE as Redis does, which tells in its log alone what went wrong; what a client can change it is told.
func saved(c *command.Ctx, err error) {
	var told resp.Error
	switch {
	case err == nil:
		c.W.OK()
	case errors.As(err, &told):
		c.W.Error(told)
	default:
		c.W.Error(resp.Error("ERR"))
	}
}

func backgroundSave(c *command.Ctx) {
	log := c.Node.Host.LogStatus()
	switch {
	case len(c.Args) > 2 || len(c.Args) == 2 && !resp.Is(c.Args[1], "SCHEDULE"):
		c.W.Error(resp.ErrSyntax)
	case log.SnapshotBusy:
		c.W.Error(errSaving)
	case log.RewriteBusy && len(c.Args) == 1:
		c.W.Error(errBusyRewriting)
	case c.Node.Host.Background("bgsave") != nil:
		c.W.Error(resp.Error("ERR"))
	case log.RewriteBusy:
		c.W.Simple("Background saving scheduled")
	default:
		c.W.Simple("Background saving started")
	}
}

func backgroundRewrite(c *command.Ctx) {
	log := c.Node.Host.LogStatus()
	switch {
	case log.RewriteBusy:
		c.W.Error(errRewriting)
	case c.Node.Host.Background("rewrite") != nil:
		c.W.Error(resp.Error("ERR Can't execute an AOF background rewriting. Please check the server logs for more information."))
	case log.SnapshotBusy:
		c.W.Simple("Background append only file rewriting scheduled")
	default:
		c.W.Simple("Background append only file rewriting started")
	}
}

// shutdown answers nothing when it succeeds: the connection closes with the server.
func shutdown(c *command.Ctx) {
	var saving, notSaving, abort, other bool
	for _, word := range c.Args[1:] {
		switch {
		case resp.Is(word, "SAVE") && !notSaving:
			saving = true
		case resp.Is(word, "NOSAVE") && !saving:
			notSaving = true
		case resp.Is(word, "NOW"), resp.Is(word, "FORCE"):
			other = true
		case resp.Is(word, "ABORT"):
			abort = true
		default:
			c.W.Error(resp.ErrSyntax)
			return
		}
	}
	switch {
	case abort && (saving || notSaving || other):
		c.W.Error(resp.ErrSyntax)
		return
	case abort:
		c.W.Error(resp.Error("ERR No shutdown in progress."))
		return
	}
	if !notSaving && len(c.Node.Settings.SavePoints()) > 0 {
		saving = true
	}
	if c.Node.Host.Shutdown(saving) != nil { // the host has logged why
		c.W.Error(resp.Error("ERR Errors trying to SHUTDOWN. Check logs."))
	}
}

func role(c *command.Ctx) {
	if t := c.Node.TopologyFor(c.S); t != nil {
		clusterRole(c, t)
		return
	}
	if f := c.Node.Host.Following(); f != nil {
		followingRole(c, f)
		return
	}
	c.W.Array(3)
	c.W.BulkString("master")
	c.W.Int(0)
	c.W.Array(0)
}

func failover(c *command.Ctx) {
	switch {
	case c.Node.ClusterModeFor(c.S):
		c.W.Error(resp.Error("ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead."))
	case len(c.Args) == 2 && resp.Is(c.Args[1], "ABORT"):
		c.W.Error(resp.Error("ERR No failover in progress."))
	default:
		c.W.Error(resp.Error("ERR FAILOVER requires connected replicas."))
	}
}

// lolwut draws a stream and says which server this is; VERSION and what follows it choose nothing.
func lolwut(c *command.Ctx) {
	var b strings.Builder
	for row := range 5 {
		b.WriteString(strings.Repeat(" ", row))
		b.WriteString(strings.Repeat("~ ≈ ", 8-row))
		b.WriteByte('\n')
	}
	fmt.Fprintf(&b, "\nEverything flows. Redis ver. %s, streamd ver. %s\n", resp.RedisVersion, command.Version)
	c.W.Verbatim(b.String())
}
