package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/bench"
)

// summaryFlags are the flags of bench summary: those of the suite, without --strict.
type summaryFlags struct{ suiteFlags }

func summaryCommand() *cobra.Command {
	f := &summaryFlags{}
	cmd := &cobra.Command{
		Use:   "summary",
		Short: "Measure the published figures: the main loads of one server, of a cluster and of scale",
		Long: `summary starts this binary and each server given with --redis, runs the loads of docs/benchmarks.md
on them in rounds, and prints the tables of that page. It takes about ten minutes. All servers are
stopped and their data is removed at the end.

The exit code is 1 if a reply was wrong or a server failed.`,
		Example: `  streamd bench summary --redis redis-server,valkey-server
  streamd bench summary --only 'add-16|cluster-kill' --rounds 9`,
		Args: usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	o, flags := &f.options, cmd.Flags()
	flags.SortFlags = false
	flags.StringSliceVar(&f.servers, "redis", []string{"redis-server"}, "programs to compare with: redis-server, or others that take its flags")
	flags.IntVar(&o.Rounds, "rounds", 5, "rounds; in each, all servers have their turn")
	flags.DurationVar(&o.Warm, "warm", 200*time.Millisecond, "load before each measurement begins")
	flags.DurationVar(&o.Measure, "time", time.Second, "how long each measurement takes")
	flags.StringVar(&f.only, "only", "", "run only the loads whose names match this `REGEXP`")
	flags.BoolVar(&o.Quick, "quick", false, "tiny loads: shows that everything works, not how fast it is")
	flags.StringVar(&o.Dir, "dir", "", "where the servers keep their data (default: the directory for temporary files)")
	flags.StringVar(&f.out, "out", "", "replace the tables in this Markdown `FILE`")
	flags.StringVar(&f.readme, "readme", "", "write a short table into this Markdown `FILE`")
	flags.StringVar(&f.json, "json", "", "write the figures of all rounds to this `FILE` as JSON")
	return cmd
}

func (f *summaryFlags) run(cmd *cobra.Command) error {
	if f.only != "" && (f.out != "" || f.readme != "") {
		return usageError{errors.New("--out and --readme replace all figures: leave out --only")}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := f.complete(ctx); err != nil {
		return err
	}
	live := newRowLine(cmd)
	f.options.Out, f.options.Progress = live.out, live.progress
	report, err := bench.Summary(ctx, f.options)
	if err := live.end(err); err != nil {
		return err
	}
	if err := f.write(cmd.OutOrStdout(), report); err != nil || len(report.Failed) == 0 {
		return err
	}
	return fmt.Errorf("failed: %s", strings.Join(report.Failed, ", "))
}

// write prints the tables, and then puts them into the files that the flags name.
func (f *summaryFlags) write(w io.Writer, r bench.SummaryReport) error {
	parts := r.Parts()
	for _, part := range parts {
		if part.Text != "" {
			_, _ = fmt.Fprint(w, "\n", part.Text)
		}
	}
	for _, part := range parts {
		if err := rewrite(f.out, part.Name, part.Text); err != nil {
			return err
		}
	}
	if err := rewrite(f.readme, bench.SuitePart, r.Headlines()); err != nil || f.json == "" {
		return err
	}
	return writeJSON(w, f.json, r)
}
