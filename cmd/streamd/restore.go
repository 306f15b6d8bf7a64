package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
)

func restoreCommand() *cobra.Command {
	r := new(restoreRun)
	cmd := &cobra.Command{
		Use:   "restore BACKUP DIR",
		Short: "Make a data directory of a backup, or bring keys back into a running server",
		Long: `restore makes the data directory of a single server; with --cluster that of the first node of a new
cluster, which others join. DIR must be empty or not exist. After a break, run the command again.

With --match and --to instead of DIR, it brings keys into a running server or cluster. If one of
them exists there, it changes nothing without --merge, --replace or --skip-existing.

restore reads the current history of a target. If another one competes with it, or if newer data
cannot be restored in full, restore fails and prints a command for each choice.

restore verifies all that it reads, and changes none of it. BACKUP is one of these:

  a target of streamd backup or of backup-target, a directory or s3://BUCKET/PREFIX: its newest state
  TARGET/manifests/N.json, for an earlier backup of streamd backup
  a file of streamd cluster backup
  a snapshot (.snap) that needs no bundles
  the data directory of a single server that does not run`,
		Example: `  streamd restore /backup/orders /var/lib/streamd-restored --until 14:02
  streamd restore /backup/orders /var/lib/streamd-node1 --cluster --shards 8
  streamd restore /backup/orders --match orders --deleted --merge --to 10.0.0.1:6379`,
		Args: usage(r.check),
		RunE: func(cmd *cobra.Command, args []string) error {
			return r.reading(cmd, func(ctx context.Context) error { return r.run(ctx, cmd, args) })
		},
	}
	r.define(cmd)
	return cmd
}

// backupError is about a file or directory that is only read here: there is nothing to repair.
type backupError struct{ error }

func (e backupError) Unwrap() error { return e.error }

// reading runs the work of a command that reads a backup, until Ctrl-C.
func (f *backupReading) reading(cmd *cobra.Command, work func(context.Context) error) error {
	if f.Databases < 1 {
		return cli.Usagef("--databases must be at least 1")
	}
	f.Progress = progress.New(cmd.ErrOrStderr(), cmd.ErrOrStderr())
	f.Note = func(text string) { _, _ = fmt.Fprintln(f.Progress.Above(cmd.OutOrStdout()), text) }
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	switch err := work(ctx); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return errors.New("interrupted; run the command again")
	default:
		return backupError{err}
	}
}

func (r *restoreRun) run(ctx context.Context, cmd *cobra.Command, args []string) error {
	if len(args) == 1 {
		r.sender.Report = r.Report
		client, err := r.to.open(ctx, cmd)
		if err != nil {
			return err
		}
		defer client.Close()
		if err := r.sender.Connect(client); err != nil {
			return err
		}
	}
	err := restore.With(ctx, args[0], &r.storage.Access, r.request, r.Report, func(from *restore.Source) error {
		if len(args) == 1 {
			return r.toServer(ctx, from)
		}
		return r.toDirectory(ctx, from, args[1])
	})
	if unsure, ok := errors.AsType[*restore.UnsureError](err); ok {
		return fmt.Errorf("%w%s", err, r.offerCommands(cmd, args, unsure.Offers))
	}
	if damage, ok := errors.AsType[*aof.DamageError](err); ok && damage.Backup != "" {
		return fmt.Errorf("%w. `streamd restore %s NEW-DIR` reads that snapshot alone", err, cli.Quote(filepath.Join(args[0], damage.Backup)))
	}
	return err
}

func (r *restoreRun) toDirectory(ctx context.Context, from *restore.Source, dir string) error {
	r.dir.Path = dir
	node, err := from.ToDirectory(ctx, r.dir, r.Options)
	switch {
	case err != nil:
	case r.dir.Cluster:
		r.Note(fmt.Sprintf("%s has the state of %v: start it with streamd --cluster --dir %s, and other nodes with --join and empty directories\n"+
			"the new cluster is %s, with %s; nodes of the old one cannot join it as they are",
			dir, from, cli.Quote(dir), node.ClusterID, cli.Count(int64(node.Shards), "shard", "shards")))
	default:
		r.Note(fmt.Sprintf("%s has the state of %v: start it with streamd --dir %s", dir, from, cli.Quote(dir)))
	}
	if err == nil {
		r.Note("that command reads no configuration file. To keep the password and settings of a service, " +
			"make this its data directory, and start the service instead (docs/restore.md)")
	}
	if err == nil && from.Continuous() {
		r.Note("if it replaces the original, stop the original and then send the new server XBACKUP TAKEOVER, " +
			"so that it may use the same backup-target")
	}
	if err == nil {
		r.Note(fmt.Sprintf("restored %s with %s%s",
			cli.Count(from.Keys, "key", "keys"), cli.Count(from.Entries, "entry", "entries"), showRemoved(from.Tally)))
	}
	return err
}

// showRemoved returns the end of the last line of a restore.
func showRemoved(t restore.Tally) string {
	removed := cli.Count(t.RemovedEntries, "entry", "entries")
	switch {
	case t.RemovedKeys > 0:
		removed = cli.Count(t.RemovedKeys, "key", "keys") + " and " + removed
	case t.RemovedEntries == 0:
		return ""
	}
	return "; limits remove " + removed + " at once, which --keep-all prevents"
}

func (r *restoreRun) toServer(ctx context.Context, from *restore.Source) error {
	s := &r.sender
	err := from.ToServer(ctx, s, r.choice, r.Options)
	text := "restored " + cli.Count(s.Restored, "key", "keys")
	if s.Merged > 0 {
		text += fmt.Sprintf(", %d by a merge", s.Merged)
	}
	if s.Skipped > 0 {
		text += fmt.Sprintf("; skipped %d that the server has", s.Skipped)
	}
	if s.Expired > 0 {
		text += fmt.Sprintf("; left out %d whose time to live is over", s.Expired)
	}
	if err == nil {
		r.Note(fmt.Sprintf("took %s with %s", cli.Count(from.Keys, "key", "keys"), cli.Count(from.Entries, "entry", "entries")))
		text += showRemoved(from.Tally)
	}
	if err == nil || s.Restored > 0 {
		r.Note(text)
	}
	return err
}
