package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
)

func backupForgetCommand() *cobra.Command {
	var access storageFlags
	var id string
	var confirmed bool
	cmd := &cobra.Command{
		Use:   "forget TARGET --history ID",
		Short: "Delete an unrelated or abandoned history from a target",
		Long: `forget deletes one of several histories in a target, with its single backups.
streamd backup list shows their ids. Without --yes it only says what it would delete.`,
		Args: usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			target, number, err := access.Open(args[0])
			if err != nil {
				return err
			}
			defer target.Close()
			if id == "" || number != 0 {
				return cli.Usagef("give the target without the number of a backup, " +
					"and --history with an id from `streamd backup list`")
			}
			about, err := restore.Forget(cmd.Context(), target, id, !confirmed)
			if err != nil {
				return err
			}
			if !confirmed {
				return fmt.Errorf("nothing was deleted: add --yes to delete %s", about)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "deleted", about)
			return err
		},
	}
	cmd.Flags().StringVar(&id, "history", "", "the `ID` of the history, or a prefix of it")
	cmd.Flags().BoolVar(&confirmed, "yes", false, "delete the history permanently")
	access.define(cmd)
	return cmd
}
