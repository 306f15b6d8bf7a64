package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/salvage"
)

func salvageCommand() *cobra.Command {
	var f backupReading
	var r salvage.Options
	cmd := &cobra.Command{
		Use:   "salvage DIR...",
		Short: "Make a backup of what stopped nodes still have, when a majority is lost for good",
		Long: `salvage reads the data directories of nodes that do not run and changes nothing in them. Of each shard it says which of the nodes have a
copy and how far that reaches, the newest first. With --to it writes a backup of the newest copy of every shard, which streamd restore
makes a new cluster of.

This is the last resort. Writes that were answered may be missing, if only nodes that are lost had them, and the newest ones may be there
although nobody was told that they were done. So give the directories of all nodes that are left, and say with --accept how far
the copy of each shard must reach.

A shard without a copy needs --accept SHARD=backup and --from, or --accept SHARD=empty.`,
		Example: `  streamd cluster salvage A B
  streamd cluster salvage A B --to last.backup --accept 1=81734,2=backup --from /backup/orders`,
		Args: usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, dirs []string) error {
			return f.reading(cmd, func(ctx context.Context) error {
				r.Options, r.Storage, r.Out = f.Options, f.storage.Access, cmd.OutOrStdout()
				return salvage.Run(ctx, dirs, r)
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.To, "to", "", "write a backup to `TARGET`: s3://bucket/prefix, a directory if it is one or there are bundles or users, else a file")
	flags.BoolVar(&r.AllowDamage, "allow-damage", false, allowDamageUsage)
	flags.StringToStringVar(&r.Accept, "accept", nil, "the lowest entry that the copy of each `SHARD=ENTRY` must reach to, or backup, or empty")
	flags.StringVar(&r.From, "from", "", "the `BACKUP` for --accept SHARD=backup")
	flags.StringVar(&r.History, "history", "", "take the history with this `ID` from the backup (default: this cluster's)")
	flags.StringVar(&r.Users, "backup-users", "auto", "`yes|no`: with the cluster's users; auto keeps them out of an unencrypted bucket")
	f.define(cmd)
	f.storage.defineRecipients(cmd)
	return cmd
}
