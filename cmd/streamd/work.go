package main

import (
	"context"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/work"
)

func workCommand() *cobra.Command {
	var c connection
	var w work.Worker
	cmd := &cobra.Command{
		Use:   "work STREAM GROUP -- PROGRAM [ARGUMENT...]",
		Short: "Run a program for each message of a group",
		Long: `work runs a program for each message, through restarts and failovers, until Ctrl-C or SIGTERM. It
creates the group, with retries, and keeps a message for as long as its program runs. The program
reads one line on standard input, and answers with its exit code:

  {"id":"1795302012345-0","fields":{"amount":"19.90"},"attempt":1}

  0         the message is done
  65        it can never succeed, and becomes a dead letter at once
  75        it comes again after --later, and this attempt does not count
  126, 127  the program cannot run: work gives the message back, and stops
  others    the attempt has failed, and the end of standard error says why`,
		Example: `  streamd work orders billing --concurrency 8 -- ./bill.py
  streamd work orders audit --until-empty -- jq -r .fields.amount`,
		ValidArgsFunction: c.completeStream(cobra.ShellCompDirectiveDefault),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case cmd.ArgsLenAtDash() != 2 || len(args) < 3:
				return cli.Usagef("give a stream, a group, -- and a program: streamd work orders billing -- ./bill.py")
			case w.Concurrency < 1 || w.Concurrency > 1000:
				return cli.Usagef("--concurrency takes a number from 1 to 1000")
			case min(w.TimeLimit, w.StopTimeout, w.Later) < 0:
				return cli.Usagef("--time-limit, --stop-timeout and --later cannot be negative")
			}
			if _, err := exec.LookPath(args[2]); err != nil {
				return cli.Usage(err)
			}
			w.Stream, w.Group, w.Log = args[0], args[1], cmd.ErrOrStderr()
			w.Program = work.Program{Args: args[2:], Stdout: unfiltered(cmd), Stderr: w.Log, Attr: *ownGroup()}
			connected, disconnect := context.WithCancel(context.Background())
			defer disconnect()
			client, err := c.open(connected, cmd)
			if err != nil {
				return err
			}
			ctx, _, stop := interruptible(cmd)
			defer stop()
			return w.Run(ctx, client)
		},
	}
	flags := cmd.Flags()
	flags.IntVarP(&w.Concurrency, "concurrency", "c", 1, "run up to `N` programs at once")
	flags.DurationVar(&w.TimeLimit, "time-limit", 0, "end a program after this time, which fails the attempt (default: no limit)")
	flags.DurationVar(&w.StopTimeout, "stop-timeout", 5*time.Second, "after a signal, wait this long for the programs; then end them, and give their messages back")
	flags.DurationVar(&w.Later, "later", time.Minute, "the wait after exit code 75")
	flags.BoolVar(&w.UntilEmpty, "until-empty", false, "stop once every message is done or a dead letter; delayed messages do not count")
	c.define(cmd)
	timeout := flags.Lookup("timeout")
	timeout.DefValue = "0s" // a worker waits for its server
	_ = timeout.Value.Set(timeout.DefValue)
	return cmd
}
