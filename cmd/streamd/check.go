package main

import (
	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/check"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
)

func checkCommand() *cobra.Command {
	var o check.Options
	var access storageFlags
	cmd := &cobra.Command{
		Use:   "check DIR",
		Short: "Examine a data directory, and repair it if asked to",
		Long: `check reads the snapshot and the log of a data directory that no server has open, and looks for all
its bundles; --deep reads these too. It says what is in the directory, what is damaged, and how many
entries and keys a repair keeps and loses. It changes nothing.

With --repair it makes a server start again. Everything before the damage stays, and so does everything
behind it if what is wrong can be told from the rest, as a single wrong byte can. Each file that it changes
is kept as it was, under a name that ends in ".dropped", and check says how to undo the repair.
With --from it first replaces bad bundles, from a TARGET of streamd backup or another data directory.
If the log needs a lost block of a bundle, a repair drops the entries of that block.

The directory of a node of a cluster is examined as a whole: identity, log, vote and snapshot of each group.
A repair of it never drops anything: the other nodes have the data.`,
		Args: usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Storage, o.Progress = access.Access, progress.New(cmd.ErrOrStderr(), cmd.ErrOrStderr())
			return check.Run(cmd.OutOrStdout(), args[0], o)
		},
	}
	cmd.Flags().BoolVar(&o.Deep, "deep", false, "read all bundles too")
	cmd.Flags().StringVar(&o.From, "from", "", "with --repair: read all bundles, and replace the bad ones from this `BACKUP`")
	cmd.Flags().BoolVar(&o.Repair, "repair", false, "mend or drop what keeps a server from starting; the files as they were stay beside")
	access.define(cmd)
	access.defineIdentities(cmd)
	return cmd
}
