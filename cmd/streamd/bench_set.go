package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
)

// benchSet has the flags of all benchmarks that start their own servers. Each kind offers some.
type benchSet struct {
	plan                          bench.Plan
	redis, vs                     []string
	others, versus                []bench.Program // the programs of --redis and --vs
	only, nats, out, readme, json string
	size                          float64
	idle                          time.Duration
	kills                         int
	strict, update                bool
	line                          *progress.Line
}

func timedPlan(warm, measure time.Duration) bench.Plan {
	return bench.Plan{Rounds: 5, Warm: warm, Measure: measure}
}

// command gives cmd the named flags, and makes it run a benchmark until a signal interrupts that.
func (f *benchSet) command(cmd *cobra.Command, flags string, run func(context.Context) error) *cobra.Command {
	all, p := new(cobra.Command).Flags(), &f.plan
	all.StringSliceVar(&f.redis, "redis", f.redis, "`PROGRAMS` to compare with: redis-server, or others that take its flags")
	all.StringSliceVar(&f.vs, "vs", nil, "other streamd `PROGRAMS` to compare with")
	all.StringVar(&f.nats, "nats", "", "the nats-server `PROGRAM` to compare with")
	all.IntVar(&p.Rounds, "rounds", p.Rounds, "number of rounds; each runs on all servers")
	all.DurationVar(&p.Warm, "warm", p.Warm, "warm-up time before each measurement")
	all.DurationVar(&p.Measure, "time", p.Measure, "how long each measurement takes")
	all.DurationVar(&f.idle, "idle", 10*time.Second, "how long an idle cluster is measured")
	all.IntVar(&f.kills, "kills", 20, "leaders to kill, for each cluster-timing")
	all.Float64Var(&f.size, "size", 1, "multiply the size of each load by this `FACTOR`")
	all.StringVar(&f.only, "only", "", "run only the loads that match this `REGEXP`")
	all.BoolVar(&p.Quick, "quick", false, "tiny loads: shows that everything works, not how fast it is")
	all.BoolVar(&f.strict, "strict", false, "fail if a performance target is missed")
	all.StringVar(&p.Dir, "dir", "", "where the servers keep their data (default: the directory for temporary files)")
	all.StringVar(&f.out, "out", "", "write the tables into this Markdown `FILE`, and keep its other text")
	all.StringVar(&f.readme, "readme", "", "write a short table into this Markdown `FILE`")
	all.BoolVar(&f.update, "update", false, "replace only the measured rows in --out and --readme")
	all.StringVar(&f.json, "json", "", "write all results to this `FILE` as JSON")
	for name := range strings.FieldsSeq(flags) {
		cmd.Flags().AddFlag(all.Lookup(name))
	}
	cmd.Flags().SortFlags, cmd.Args = false, usage(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		if err := f.complete(ctx, cmd.Flag("time") != nil); err != nil {
			return cli.Usage(err)
		}
		f.line = progress.New(cmd.ErrOrStderr(), nil)
		defer f.line.Clear()
		p.Out = f.line.Above(cmd.OutOrStdout())
		p.Progress = func(row string, now bench.Progress) { f.line.Show(row + ": " + benchProgress(now)) }
		if err := run(ctx); !errors.Is(err, context.Canceled) {
			return err
		}
		return errors.New("interrupted; the servers are stopped and their data is removed")
	}
	return cmd
}

// complete checks the flags, and identifies the programs. The loads of a timed benchmark run for
// --time; other loads have their own size and number of rounds.
func (f *benchSet) complete(ctx context.Context, timed bool) (err error) {
	p := &f.plan
	switch sizeFits := f.size > 0 && f.size <= 1000; {
	case timed && p.Quick:
		p.Rounds, p.Warm, p.Measure = 1, 50*time.Millisecond, 200*time.Millisecond
	case timed && (p.Rounds < 1 || p.Measure <= 0):
		return errors.New("--rounds and --time must be more than 0")
	case p.Rounds < 0:
		return fmt.Errorf("--rounds is %d: give 1 or more", p.Rounds)
	case !sizeFits:
		return fmt.Errorf("--size is %g: give a factor above 0 and up to 1000", f.size)
	}
	if p.Only, err = regexp.Compile(f.only); err != nil {
		return err
	}
	if _, err := exec.LookPath(f.nats); f.nats != "" && err != nil {
		return fmt.Errorf("--nats needs the path of nats-server: %w", err)
	}
	if f.others, err = identifyAll(ctx, f.redis); err != nil {
		return fmt.Errorf("--redis: %w", err)
	}
	if f.versus, err = identifyAll(ctx, f.vs); err != nil {
		return fmt.Errorf("--vs needs the path of a streamd program: %w", err)
	}
	self, err := os.Executable()
	if err == nil {
		p.Own, err = bench.Identify(ctx, self)
	}
	return err
}

func identifyAll(ctx context.Context, paths []string) (programs []bench.Program, err error) {
	programs = make([]bench.Program, len(paths))
	for i := 0; i < len(paths) && err == nil; i++ {
		programs[i], err = bench.Identify(ctx, paths[i])
	}
	return programs, err
}

func (f *benchSet) options() bench.Options {
	o := bench.Options{Plan: f.plan, Others: slices.Concat(f.others, f.versus), NATS: f.nats}
	o.Own.Own = true
	return o
}

func (f *benchSet) scaleOptions() bench.ScaleOptions {
	p := f.plan
	return bench.ScaleOptions{
		Own: p.Own, Others: f.others, Versus: f.versus, Only: p.Only.MatchString, Quick: p.Quick, Dir: p.Dir,
		Rounds: p.Rounds, Size: f.size, Progress: func(now bench.Progress) { f.line.Show(benchProgress(now)) },
	}
}

func (f *benchSet) print(text string) { _, _ = io.WriteString(f.plan.Out, text) }

func (f *benchSet) writeJSON(report any) error { return writeJSON(f.plan.Out, f.json, report) }

// rewrite replaces a part of a Markdown file; path "" does nothing.
func (f *benchSet) rewrite(path, part, text string) error {
	if path == "" {
		return nil
	}
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	doc, err := bench.Rewrite(string(old), part, text)
	if f.update {
		doc, err = bench.Part{Name: part, Text: text}.Update(string(old))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, []byte(doc), 0o644)
}

// verdict prints how many rows meet their targets. It returns an error if a row has failed, or with
// --strict if a row has missed its target.
func (f *benchSet) verdict(rows int, missed, failed []string, took time.Duration) error {
	f.print(fmt.Sprintf("\n%d of %d rows meet their targets, in %v.\n",
		rows-len(missed)-len(failed), rows, took.Round(time.Second)))
	if len(missed) > 0 {
		f.print("Missed:\n  " + strings.Join(missed, "\n  ") + "\n")
		if f.strict && len(failed) == 0 {
			return errors.New("performance targets were missed")
		}
	}
	return failedRows(failed)
}

func failedRows(names []string) error {
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("failed: %s", strings.Join(names, "; "))
}
