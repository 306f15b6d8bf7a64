package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/redrive"
)

type redriveFlags struct {
	connection
	dryRun bool
}

func redriveCommand() *cobra.Command {
	f := &redriveFlags{}
	cmd := &cobra.Command{
		Use:   "redrive STREAM [GROUP]",
		Short: "Send dead letters back to their groups",
		Long: `redrive sends the dead letters of a stream back, each to the group in which it failed. Their attempts
count from 1 again. STREAM may also be a dead-letter stream. The exit code is 1 if a letter stays.`,
		Example: `  streamd redrive orders
  streamd redrive orders billing --text 'bank does not answer' --dry-run`,
		Args:              usage(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: f.completeStream(cobra.ShellCompDirectiveNoFileComp),
		RunE:              f.run,
	}
	flags := cmd.Flags()
	flags.String("text", "", "only letters with this `TEXT` in their error or in a value")
	flags.String("filter", "", "only letters that match this `EXPRESSION`")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only count the letters")
	f.define(cmd)
	return cmd
}

func (f *redriveFlags) run(cmd *cobra.Command, args []string) error {
	// An empty variable in a script must not select all letters.
	group, options := strings.Join(args[1:], ""), []string{}
	if len(args) > 1 && group == "" {
		return cli.Usagef("GROUP is empty")
	}
	for _, name := range []string{"text", "filter"} {
		if flag := cmd.Flags().Lookup(name); flag.Value.String() != "" {
			options = append(options, name, flag.Value.String())
		} else if flag.Changed {
			return cli.Usagef("--%s is empty", name)
		}
	}
	if cmd.Flags().Changed("text") {
		options = append(options, "WITHERRORS")
	}
	ctx, _, stop := interruptible(cmd)
	defer stop()
	client, err := f.open(ctx, cmd)
	if err != nil {
		return err
	}
	defer client.Close()
	found, err := redrive.Find(client, args[0], group, options)
	if err != nil {
		return err
	}
	verb, sent := "would send", 0
	for _, letters := range found {
		n, failure := len(letters.IDs), error(nil)
		if !f.dryRun {
			verb = "sent"
			n, failure = letters.Send(client)
		}
		if failure == nil && n < len(letters.IDs) {
			failure = fmt.Errorf("%s stayed in %s, because a stream is full or a group is gone: XTRACE tells which",
				deadLetters(len(letters.IDs)-n), letters.Key)
		}
		sent, err = sent+n, errors.Join(err, failure)
	}
	_, printErr := fmt.Fprintln(cmd.OutOrStdout(), verb, "back", deadLetters(sent))
	return errors.Join(err, printErr)
}

func deadLetters(n int) string { return cli.Count(int64(n), "dead letter", "dead letters") }
