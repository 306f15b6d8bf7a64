package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/bench"
)

// suiteFlags is what a suite is asked for.
type suiteFlags struct {
	options                 bench.Options
	servers                 []string
	only, out, readme, json string
	strict                  bool
}

func suiteCommand() *cobra.Command {
	f := &suiteFlags{}
	cmd := &cobra.Command{
		Use:   "suite",
		Short: "Start this binary and other servers, run all loads on them in turn, and judge the ratios",
		Long: `suite starts this binary and each server given with --redis, with the same durability and data directories of their own, and runs
every load on all of them in rounds. Each ratio is that of ours and the best other server of the same round; the median of the rounds is
held against a bar. All servers are stopped and their data is removed at the end. It needs strace, for the rows with slowed syncs.

The exit code is 1 if a reply was wrong or a server failed, and with --strict also if a bar was missed.`,
		Example: `  streamd bench suite
  streamd bench suite --only 'XADD.*P=16' --rounds 3
  streamd bench suite --redis redis-server,valkey-server --out suite.md`,
		Args: usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringSliceVar(&f.servers, "redis", []string{"redis-server"}, "programs to compare with: redis-server, or others that take its flags")
	flags.IntVar(&f.options.Rounds, "rounds", 5, "rounds; in each, all servers have their turn")
	flags.DurationVar(&f.options.Warm, "warm", 300*time.Millisecond, "load before each measurement begins")
	flags.DurationVar(&f.options.Measure, "time", 2*time.Second, "how long each measurement takes")
	flags.StringVar(&f.only, "only", "", "run only the rows that match this `REGEXP`")
	flags.BoolVar(&f.options.Quick, "quick", false, "tiny loads: shows that everything works, not how fast it is")
	flags.BoolVar(&f.strict, "strict", false, "fail if a bar is missed")
	flags.StringVar(&f.options.Dir, "dir", "", "where the servers keep their data (default: the directory for temporary files)")
	flags.StringVar(&f.out, "out", "", "write the report into this Markdown `FILE`, and keep what it says beside")
	flags.StringVar(&f.readme, "readme", "", "write a short table into this Markdown `FILE`")
	flags.StringVar(&f.json, "json", "", "write all results to this `FILE` as JSON")
	return cmd
}

// complete checks the flags, and fills in the options that follow from them.
func (f *suiteFlags) complete(ctx context.Context) error {
	o := &f.options
	if o.Quick {
		o.Rounds, o.Warm, o.Measure = 1, 50*time.Millisecond, 200*time.Millisecond
	}
	if o.Rounds < 1 || o.Measure <= 0 {
		return usageError{errors.New("--rounds and --time must be more than 0")}
	}
	var err error
	if o.Only, err = compileOnly(f.only); err != nil {
		return err
	}
	if err := f.programs(ctx); err != nil {
		return usageError{err}
	}
	return nil
}

func (f *suiteFlags) run(cmd *cobra.Command) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := f.complete(ctx); err != nil {
		return err
	}
	o := &f.options
	live := newRowLine(cmd)
	o.Out, o.Progress = live.out, live.progress
	report, err := bench.Suite(ctx, *o)
	if err := live.end(err); err != nil {
		return err
	}
	if err := f.write(cmd.OutOrStdout(), report); err != nil {
		return err
	}
	return verdict(cmd.OutOrStdout(), len(report.Rows), report.Missed(), report.Failed(), report.Took, f.strict)
}

// compileOnly is the flag --only as a pattern, nil for "": all rows.
func compileOnly(text string) (*regexp.Regexp, error) {
	if text == "" {
		return nil, nil
	}
	only, err := regexp.Compile(text)
	if err != nil {
		return nil, usageError{err}
	}
	return only, nil
}

// rowLine shows how far a suite is, below what it prints.
type rowLine struct {
	live *liveLine
	out  io.Writer
}

func newRowLine(cmd *cobra.Command) *rowLine {
	live := newLiveLine(cmd.ErrOrStderr())
	return &rowLine{live, &aboveLive{cmd.OutOrStdout(), live}}
}

func (r *rowLine) progress(row string, p bench.Progress) {
	p.Target = row + ": " + p.Target
	r.live.show(p)
}

// end takes the line away. It returns err, the suite's, in the words of who interrupted it.
func (r *rowLine) end(err error) error {
	r.live.clear()
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted; the servers are stopped and their data is removed")
	}
	return err
}

// programs finds out what is compared.
func (f *suiteFlags) programs(ctx context.Context) error {
	var err error
	if f.options.Others, err = identifyAll(ctx, f.servers); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if f.options.Own, err = bench.Identify(ctx, self); err != nil {
		return err
	}
	f.options.Own.Own = true
	return nil
}

// identifyAll finds out which servers --redis names.
func identifyAll(ctx context.Context, paths []string) (programs []bench.Program, err error) {
	for _, path := range paths {
		p, err := bench.Identify(ctx, path)
		if err != nil {
			return nil, fmt.Errorf("--redis: %w", err)
		}
		programs = append(programs, p)
	}
	return programs, nil
}

// write puts the report where it was asked for.
func (f *suiteFlags) write(w io.Writer, r bench.Report) error {
	err := errors.Join(rewrite(f.out, bench.SuitePart, r.Markdown()), rewrite(f.readme, bench.SuitePart, r.Short()))
	if f.json == "" || err != nil {
		return err
	}
	return writeJSON(w, f.json, r)
}

// rewrite replaces a part of a Markdown file; path "" does nothing.
func rewrite(path, part, text string) error {
	if path == "" {
		return nil
	}
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	doc, err := bench.Rewrite(string(old), part, text)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, []byte(doc), 0o644)
}

// verdict tells how many rows meet their bars. A row that failed is an error, and with strict one that missed a bar.
func verdict(w io.Writer, rows int, missed, failed []string, took time.Duration, strict bool) error {
	fmt.Fprintf(w, "\n%d of %d rows meet their bars, in %v.\n", rows-len(missed)-len(failed), rows, took.Round(time.Second))
	if len(missed) > 0 {
		fmt.Fprintf(w, "Missed:\n  %s\n", strings.Join(missed, "\n  "))
	}
	switch {
	case len(failed) > 0:
		return fmt.Errorf("failed: %s", strings.Join(failed, "; "))
	case strict && len(missed) > 0:
		return errors.New("bars were missed")
	}
	return nil
}

// aboveLive writes lines that stay above the live line.
type aboveLive struct {
	w    io.Writer
	live *liveLine
}

func (a *aboveLive) Write(p []byte) (int, error) {
	a.live.clear()
	return a.w.Write(p)
}
