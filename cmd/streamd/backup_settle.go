package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
)

func backupSettleCommand() *cobra.Command {
	var access storageFlags
	cmd := &cobra.Command{
		Use:   "settle TARGET",
		Short: "Make the history of the target's owner current, and keep the others",
		Long: `settle confirms that the server or cluster which now uploads to TARGET has the right data. Its
finding about other histories ends, and restore and --max-age no longer need --history.
Nothing is deleted. If another server has the right data, send XBACKUP TAKEOVER to that one first.

In a target with only single backups, settle chooses the history of the newest one. So back up the
server that has the right data first.`,
		Args: usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			target, number, err := access.Open(args[0])
			if err != nil {
				return err
			}
			defer target.Close()
			if number != 0 {
				return cli.Usagef("give the target without the number of a backup")
			}
			about, err := restore.Settle(cmd.Context(), target)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), about)
			return err
		},
	}
	access.define(cmd)
	return cmd
}
