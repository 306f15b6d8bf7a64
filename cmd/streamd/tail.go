package main

import (
	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/shell"
)

func tailCommand() *cobra.Command {
	f := &readFlags{}
	cmd := &cobra.Command{
		Use:   "tail STREAM",
		Short: "Show the newest entries of a stream, and follow it",
		Long: `tail shows the last ten entries of a stream, or all since a moment. With -f it then shows new entries
as they arrive, through restarts and failovers, until Ctrl-C. It takes nothing away from consumers,
and says so if entries were deleted before it could read them.`,
		Example: `  streamd tail orders
  streamd tail orders -f --filter '.amount > 100'
  streamd tail orders --since 10m | jq -r .fields.customer`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch given := cmd.Flags().Changed; {
			case f.read.Last < 0:
				return cli.Usagef("-n must not be negative")
			case f.read.Follow && given("until"):
				return cli.Usagef("-f never ends, so it cannot be used with --until")
			case f.read.Follow && f.output.Format == "csv":
				return cli.Usagef("-f cannot write CSV, whose columns are known only at the end: use --format jsonl or text")
			case given("since") && !given("lines"):
				f.read.Last = shell.All
			}
			if f.output.Format == "" && progress.IsTerminal(unfiltered(cmd)) {
				f.output.Format = "text"
			}
			return f.run(cmd, args[0])
		},
	}
	flags := cmd.Flags()
	flags.BoolVarP(&f.read.Follow, "follow", "f", false, "wait for new entries")
	flags.Int64VarP(&f.read.Last, "lines", "n", 10, "begin with the last `N` entries that match")
	flags.StringVar(&f.output.Format, "format", "", "`FORMAT`: text, jsonl or csv (default: text on a terminal, else jsonl)")
	f.define(cmd)
	return cmd
}
