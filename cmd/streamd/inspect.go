package main

import (
	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/inspect"
)

func inspectCommand() *cobra.Command {
	var databases int
	var commands bool
	var after uint64
	cmd := &cobra.Command{
		Use:   "inspect FILE",
		Short: "Show a log segment, a snapshot or a backup as text",
		Long: `inspect shows a file of a single server, or of a node of a cluster: a segment of the log (.log), a snapshot or a backup.
Of a stream with bundles it shows the first ten entries and the bundles, and of a bundle (.bundle) the blocks.

With --commands it writes what a segment of a single server holds as clients send it, so that a running server carries it
out again. Entries keep their ids, unless their stream has newer entries: so send the commands before clients write.
An entry that cannot keep its id is added under a new one. A note here, or the reply NEWID, says so.`,
		Example: `  streamd inspect data/00000000000000000042.log
  streamd inspect --commands --after 980 data/00000000000000000042.log.dropped | redis-cli --pipe`,
		Args: usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if commands {
				err = inspect.Commands(unfiltered(cmd), cmd.ErrOrStderr(), args[0], after)
			} else {
				err = inspect.File(cmd.OutOrStdout(), args[0], databases)
			}
			if err != nil {
				return backupError{err}
			}
			return nil
		},
	}
	cmd.Flags().IntVar(&databases, "databases", 16, "number of databases in a snapshot")
	cmd.Flags().BoolVar(&commands, "commands", false, "write the commands of a segment, for redis-cli --pipe")
	cmd.Flags().Uint64Var(&after, "after", 0, "with --commands: only those of frames above this `INDEX`")
	return cmd
}
