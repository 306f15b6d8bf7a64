package admin

import (
	"context"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

const errNoFiles resp.Error = "ERR This server has no files to back up"

// backupRows are the commands by which `streamd backup` fetches files in pieces.
func backupRows() []command.Spec {
	const since = "0.4.0"
	const flags = command.Admin | command.NoScript | command.NoMulti | command.Stale | command.NoAsyncLoading
	container := command.ContainerRow("xbackup", since, "Gives out the files of a backup.")
	container.Audit = auditBackup
	return []command.Spec{
		container,
		{
			Name:       "xbackup|begin",
			Arity:      -2,
			Flags:      flags,
			Since:      since,
			Args:       "[shard-id]",
			Summary:    "Writes a snapshot, and keeps it and its bundles readable.",
			Complexity: "O(N) for N bytes in memory",
			Local:      beginBackup,
		},
		{
			Name:       "xbackup|read",
			Arity:      -5,
			Flags:      flags,
			Since:      since,
			Args:       "backup-id offset count [bundle]",
			Summary:    "Returns a piece of the snapshot, or of one of its bundles.",
			Complexity: "O(N) for N bytes",
			Local:      readBackup,
		},
		{
			Name:    "xbackup|end",
			Arity:   3,
			Flags:   flags,
			Since:   since,
			Args:    "backup-id",
			Summary: "Releases the snapshot and its bundles.",
			Local:   endBackup,
		},
		{
			Name:    "xbackup|takeover",
			Arity:   2,
			Flags:   flags,
			Since:   since,
			Summary: "Makes this server the owner of the history in backup-target.",
			Local:   takeOverBackup,
		},
		{
			Name:       "xbackup|repair",
			Arity:      -2,
			Flags:      flags,
			Since:      "0.5.0",
			Args:       "[FORCE]",
			Summary:    "Checks backup-target for losses, and sends new snapshots if there are any.",
			Complexity: "O(N) for N objects since the last snapshots",
			Local:      repairBackup,
		},
		command.HelpRow("xbackup", "server", since, 0),
	}
}

// lastArg returns the optional last argument, or answers that there are too many.
func lastArg(c *command.Ctx, at int) (arg string, ok bool) {
	if len(c.Args) > at+1 {
		c.W.Error(command.WrongArity(c.Spec.Name))
		return "", false
	}
	if len(c.Args) > at {
		arg = lowerCase(command.Shown(c.Args[at]))
	}
	return arg, true
}

func beginBackup(c *command.Ctx) {
	if shard, ok := lastArg(c, 2); ok {
		askBackups(c, func(ctx context.Context, b session.Backups) ([]byte, error) {
			return b.Begin(ctx, shard)
		})
	}
}

func readBackup(c *command.Ctx) {
	id := string(command.Shown(c.Args[2]))
	offset, ok1 := resp.ParseInt(c.Args[3])
	count, ok2 := resp.ParseInt(c.Args[4])
	if !ok1 || !ok2 {
		c.W.Error(resp.ErrNotInteger)
	} else if bundle, ok := lastArg(c, 5); ok {
		askBackups(c, func(ctx context.Context, b session.Backups) ([]byte, error) {
			return b.Read(ctx, id, bundle, offset, count)
		})
	}
}

func endBackup(c *command.Ctx) {
	id, b := string(command.Shown(c.Args[2])), c.Node.Backups
	if b == nil {
		c.W.OK()
		return
	}
	c.Later = func(context.Context) func(*resp.Writer) {
		b.End(id)
		return (*resp.Writer).OK
	}
}

func takeOverBackup(c *command.Ctx) {
	askUploader(c, func(ctx context.Context, u session.Uploader) (string, error) { return "OK", u.TakeOver(ctx) })
}

func repairBackup(c *command.Ctx) {
	switch option, ok := lastArg(c, 2); {
	case !ok:
	case len(c.Args) > 2 && option != "force":
		c.W.Error(resp.ErrSyntax)
	default:
		askUploader(c, func(ctx context.Context, r session.BackupRepairer) (string, error) {
			return r.Repair(ctx, option == "force")
		})
	}
}

// askUploader calls ask without the lock, and replies with the status that it returns.
func askUploader[U session.Uploader](c *command.Ctx, ask func(context.Context, U) (string, error)) {
	switch u, ok := c.Node.Uploader.(U); {
	case !c.Node.BackupStatus().Enabled:
		c.W.Error(resp.Error("ERR this server has no backup-target"))
	case !ok:
		c.W.Error(errNotJoined)
	default:
		c.Later = func(ctx context.Context) func(*resp.Writer) {
			status, err := ask(ctx, u)
			if err != nil {
				return func(w *resp.Writer) { w.Error(session.ActionError(err)) }
			}
			return func(w *resp.Writer) { w.Simple(status) }
		}
	}
}

func askBackups(c *command.Ctx, ask func(context.Context, session.Backups) ([]byte, error)) {
	if b := c.Node.Backups; b == nil {
		c.W.Error(errNoFiles)
	} else {
		bulkLater(c, func(ctx context.Context) ([]byte, error) { return ask(ctx, b) })
	}
}
