package main

import (
	"cmp"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/cmd/streamd/internal/fetch"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

func backupCommand() *cobra.Command {
	var quick bool
	var users string
	var access storageFlags
	var cmd *cobra.Command
	cmd = asking("backup TARGET", "Add a backup of a running server or cluster to a directory or bucket",
		cobra.ExactArgs(1), func(a *clusterctl.Admin, args []string) error {
			store, err := access.Create(args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			if !cmd.Flags().Changed("quick") {
				quick = objects.IsURL(args[0])
			}
			run := fetch.Backup{Conn: a.Conn, Quick: quick, Out: a.Out, Line: progress.New(cmd.ErrOrStderr(), cmd.ErrOrStderr())}
			run.Warn = access.Warn
			users = cmp.Or(users, os.Getenv("STREAMD_BACKUP_USERS"), "auto")
			switch users {
			case "auto", "yes", "no":
				run.Users = users == "yes" || users == "auto" && backup.Encrypts(store)
			default:
				return cli.Usagef("--backup-users must be auto, yes or no")
			}
			remarkIfEmptied(cmd, store)
			if err := run.ToStore(store); err != nil {
				return backupError{err}
			}
			return nil
		})
	cmd.PreRunE = confirmTarget
	access.define(cmd)
	access.defineRecipients(cmd)
	cmd.Long = `backup makes the server, or one node of each shard, write a snapshot with all acknowledged writes.
It fetches the snapshots, and the bundles that TARGET lacks. Clients are served meanwhile.

TARGET is a directory on this machine or s3://bucket/prefix: new, empty, or with earlier backups.
The exit code is 0 only if the backup is complete. After an interruption, run the command again.`
	cmd.Example = `  streamd backup /backup/orders --addr 10.0.0.1:6379
  streamd backup s3://backups/orders --backup-endpoint https://storage.example.com
  streamd restore /backup/orders /var/lib/streamd-restored`
	cmd.Annotations = map[string]string{ifInterrupted: "the next backup reuses the bundles that were already copied"}
	cmd.Flags().BoolVar(&quick, "quick", false, "check only the length of the bundles that TARGET has already (for s3:// the default)")
	cmd.Flags().StringVar(&users, "backup-users", "", "`yes|no`: include users and settings (default: yes if the backup is encrypted)")
	cmd.AddCommand(backupListCommand(), backupVerifyCommand(), backupSettleCommand(), backupForgetCommand())
	return cmd
}

// remarkIfEmptied speaks only before the first new backup, so that a nightly job does not repeat
// it.
func remarkIfEmptied(cmd *cobra.Command, store objects.Store) {
	hint := backup.EmptiedHint(cmd.Context(), store)
	if hint == "" {
		return
	}
	if marked, _ := backup.Marked(cmd.Context(), store); !marked { // the backup reports an error
		remark(cmd, hint)
	}
}

func clusterBackupCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd = asking("backup FILE", "Write all data of the running cluster to a file, which streamd restore reads", cobra.ExactArgs(1),
		func(a *clusterctl.Admin, args []string) error {
			run := fetch.Backup{Conn: a.Conn, Out: a.Out, Line: progress.New(cmd.ErrOrStderr(), cmd.ErrOrStderr())}
			switch {
			case strings.Contains(args[0], "://"):
				return cli.Usagef("cluster backup writes a file: `streamd backup` takes s3://bucket/prefix")
			case args[0] != "-":
				return run.ToFile(args[0])
			case progress.IsTerminal(unfiltered(cmd)):
				return cli.Usagef("a backup is not written to a terminal: redirect the output, or name a file")
			}
			return run.ToWriter(unfiltered(cmd))
		})
	cmd.PreRunE = confirmTarget
	cmd.Long = `backup makes one replica of each shard write a snapshot with all acknowledged writes, and fetches
the snapshots. Clients are served meanwhile. FILE must not exist. It gets its name once it is
complete and was read back. If FILE is -, the backup goes to standard output, and is complete only
if the exit code is 0.

A cluster with bundles (stream-memory) needs streamd backup instead.`
	return cmd
}
