package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/work"
	"github.com/streamd/streamd/queue"
)

func workCommand() *cobra.Command {
	var f workFlags
	cmd := &cobra.Command{
		Use:   "work STREAM GROUP [flags] -- PROGRAM [ARGUMENT...]",
		Short: "Run a program for each message of a group",
		Long: `work runs a program for each message, through restarts and failovers, until Ctrl-C or SIGTERM. It
creates the group, with retries, and keeps a message for as long as its program runs. The program
reads one line on standard input, and answers with its exit code:

  {"id":"1795302012345-0","fields":{"amount":"19.90"},"attempt":1}

  0         the message is done
  65        it can never succeed, and becomes a dead letter at once
  75        it comes again after --later, and this attempt does not count
  126, 127  a command cannot run: the message waits, and fails only if the program works for
            others. After ten such messages in a row, work stops
  others    the attempt has failed, and the end of standard error says why

If a policy sets the stream's retention, omit --keep, which overrides the policy.

All words after -- belong to the program, so the flags of work come before it.`,
		Example: `  streamd work orders billing --keep 1d --concurrency 8 -- ./bill.py
  streamd work orders audit --keep 1d --addr 10.0.0.2:6379 --until-empty -- jq -r .fields.amount`,
		ValidArgsFunction: f.completeStream(cobra.ShellCompDirectiveDefault),
		RunE:              f.run,
	}
	f.define(cmd)
	return cmd
}

type workFlags struct {
	connection
	worker                         work.Worker
	concurrency, attempts          int
	timeLimit, stopTimeout         time.Duration
	cancelWhenCutOff, hidePassword bool
}

func (f *workFlags) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.IntVarP(&f.concurrency, "concurrency", "c", 1, "run up to `N` programs at once")
	flags.Func("keep", "let the server delete finished messages at this `AGE`, such as 1d, 0 or forever", f.setKeep)
	flags.IntVar(&f.attempts, "attempts", 0, "make a dead letter after `N` attempts (default: as the group says, or 10)")
	flags.Func("backoff", "the `WAITS` before retries, such as 1s,1m,1h (default: as the group says)", f.setBackoff)
	flags.StringArrayVar(&f.worker.LowerPriority, "lower-priority", nil,
		"also serve this `STREAM`, while those before it have no message ready; may be repeated")
	flags.Var(newDurationFlag(&f.timeLimit, 0), "time-limit",
		"end a program after this time, which fails the attempt (default: no limit)")
	flags.Var(newDurationFlag(&f.stopTimeout, 5*time.Second), "stop-timeout",
		"after a signal, wait this long for the programs; then end them, and give their messages back")
	flags.Var(newDurationFlag(&f.worker.Later, time.Minute), "later", "the wait after exit code 75")
	flags.BoolVar(&f.worker.UntilEmpty, "until-empty", false,
		"stop once every message is done or a dead letter; delayed messages do not count")
	flags.BoolVar(&f.cancelWhenCutOff, "cancel-when-cut-off", false,
		"end a program when the server has confirmed no heartbeat for VISIBILITY")
	flags.BoolVar(&f.hidePassword, "hide-password", false, "keep the server's password out of the programs' environment")
	f.connection.define(cmd)
	f.retryTimeout = 0 // a worker waits for its server
	flags.Lookup("timeout").DefValue = "0"
}

func (f *workFlags) add(options ...queue.WorkOption) {
	f.worker.Options = append(f.worker.Options, options...)
}

var errNegative = errors.New("it cannot be negative")

func (f *workFlags) setKeep(text string) error {
	if strings.EqualFold(text, "forever") {
		f.add(queue.Keep(queue.Forever))
		return nil
	}
	d, err := parseDuration(text)
	if d < 0 {
		return errNegative
	}
	f.add(queue.Keep(d))
	return err
}

func (f *workFlags) setBackoff(text string) error {
	var waits []time.Duration
	for word := range strings.SplitSeq(text, ",") {
		d, err := parseDuration(strings.TrimSpace(word))
		if err != nil {
			return err
		} else if d < 0 {
			return errNegative
		}
		waits = append(waits, d)
	}
	f.add(queue.Backoff(waits...))
	return nil
}

func (f *workFlags) check(cmd *cobra.Command, args []string) error {
	if cmd.ArgsLenAtDash() != 2 || len(args) < 3 {
		return errors.New("give a stream, a group, -- and a program: streamd work orders billing -- ./bill.py")
	}
	streams := append([]string{args[0]}, f.worker.LowerPriority...)
	slices.Sort(streams)
	switch {
	case f.concurrency < 1 || f.concurrency > 1000:
		return errors.New("--concurrency takes a number from 1 to 1000")
	case min(f.timeLimit, f.stopTimeout, f.worker.Later) < 0:
		return errors.New("--time-limit, --stop-timeout and --later cannot be negative")
	case cmd.Flags().Changed("attempts") && f.attempts < 1:
		return errors.New("--attempts takes a number above 0")
	case slices.Contains(f.worker.LowerPriority, ""), len(slices.Compact(streams)) < len(streams):
		return errors.New("each --lower-priority takes the name of another stream")
	}
	_, err := exec.LookPath(args[2])
	return err
}

func (f *workFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(cmd, args); err != nil {
		return cli.Usage(err)
	}
	f.add(queue.Concurrency(f.concurrency), queue.Timeout(f.timeLimit), queue.StopTimeout(f.stopTimeout))
	if f.attempts > 0 {
		f.add(queue.Attempts(f.attempts))
	}
	if f.cancelWhenCutOff {
		f.add(queue.CancelWhenCutOff())
	}
	w := &f.worker
	w.Stream, w.Group = args[0], args[1]
	w.Log = cmd.ErrOrStderr()
	w.Program = work.Program{Args: args[2:], Stdout: unfiltered(cmd), Stderr: w.Log, Attr: *ownGroup()}
	if f.hidePassword {
		w.Program.Env = work.WithoutPasswords(os.Environ())
		if err := hideMemory(); err != nil {
			return err
		}
	}
	isAddr := func(word string) bool { return word == "--addr" || strings.HasPrefix(word, "--addr=") }
	if f.addr == "" && slices.ContainsFunc(args[3:], isAddr) {
		remark(cmd, "--addr after -- goes to the program; put it before -- to choose the worker's server")
	}
	connected, disconnect := context.WithCancel(context.Background())
	defer disconnect()
	client, err := f.open(connected, cmd)
	if err != nil {
		return err
	}
	ctx, _, stop := interruptible(cmd)
	defer stop()
	return w.Run(ctx, client)
}
