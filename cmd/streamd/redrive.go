package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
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
count from 1 again. That includes letters that wait in their group for memory or a usable DLQ.
STREAM may also be a dead-letter stream. The exit code is 1 if a letter stays.`,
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
	if found[0].Key != args[0] { // otherwise STREAM is a dead-letter stream
		sent, err = f.sendWaiting(cmd, client, args[0], group, len(options) > 0)
	}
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

// sendWaiting sends back the letters that wait in their groups. They come first, because they would
// move into the room that the others leave. selects says that the user wants only some letters.
func (f *redriveFlags) sendWaiting(
	cmd *cobra.Command, client *connect.Client, stream, group string, selects bool,
) (sent int, err error) {
	const advice = "run this again when the DLQ has taken them (streamd status says what it needs)"
	groups, err := redrive.FindWaiting(client, stream, group)
	for _, waiting := range groups {
		n, failure := 0, error(nil)
		switch {
		case selects:
			cmd.PrintErrf("did not search %s waiting in group %s: %s\n", deadLetters(waiting.Count), waiting.Group, advice)
			continue
		case f.dryRun:
			n = waiting.Count
		case waiting.Retryable:
			n, failure = waiting.Send(client)
		}
		if failure == nil && n < waiting.Count {
			failure = fmt.Errorf("%s of group %s stayed: %s", deadLetters(waiting.Count-n), waiting.Group, advice)
		}
		sent += n
		err = errors.Join(err, failure)
	}
	return sent, err
}

func deadLetters(n int) string { return cli.Count(int64(n), "dead letter", "dead letters") }
