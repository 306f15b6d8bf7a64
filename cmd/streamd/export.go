package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/moment"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/shell"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/stream"
)

var outputFormats = []string{"jsonl", "csv", "text"}

// readFlags is the command line of export and tail.
type readFlags struct {
	connection
	read                            shell.ReadOptions
	output                          shell.OutputOptions
	since, until, filter, separator string
}

func exportCommand() *cobra.Command {
	f := &readFlags{read: shell.ReadOptions{Last: shell.All}}
	cmd := &cobra.Command{
		Use:   "export STREAM",
		Short: "Write a stream as JSON Lines or CSV",
		Long: `export writes the entries that a stream has at this moment, the oldest first. It takes nothing away
from consumers. The exit code is 0 only if the output is complete.

JSON Lines lose nothing: "streamd add" makes the same entries of them. CSV is for spreadsheets: it
has a column for each field, and an apostrophe before each value that would be taken for a formula.`,
		Example: `  streamd export orders > orders.jsonl
  streamd export orders --since 2h --filter '.amount > 100' -o orders.csv
  streamd export orders | streamd add orders --keep-ids --addr redis://10.0.0.2:6379`,
		RunE: func(cmd *cobra.Command, args []string) error {
			extension := strings.ToLower(filepath.Ext(f.output.Path))
			if extension == ".xlsx" || extension == ".xls" || extension == ".gz" || extension == ".zip" {
				return cli.Usagef("export cannot write %s files: name a .csv or .jsonl file", extension)
			}
			if extension == ".tsv" {
				f.separator = cmp.Or(f.separator, "tab")
			}
			if extension == ".csv" || f.separator != "" {
				f.output.Format = cmp.Or(f.output.Format, "csv")
			}
			if f.output.Path == "-" || f.output.Path == "/dev/stdout" {
				f.output.Path = ""
			}
			if f.output.Path != "" || isFile(unfiltered(cmd)) {
				f.read.Progress = progress.New(cmd.ErrOrStderr(), nil)
			}
			return f.run(cmd, args[0])
		},
	}
	flags := cmd.Flags()
	flags.StringVarP(&f.output.Path, "output", "o", "", "write this `FILE`, whole or not at all (default: standard output)")
	flags.StringVar(&f.output.Format, "format", "", "`FORMAT`: jsonl, csv or text (default: csv for a FILE.csv, else jsonl)")
	flags.StringVar(&f.separator, "separator", "", "CSV: the `CHARACTER` between cells, or tab (default: a comma)")
	f.define(cmd)
	return cmd
}

func (f *readFlags) define(cmd *cobra.Command) {
	cmd.Args, cmd.ValidArgsFunction = usage(cobra.ExactArgs(1)), f.completeStream(cobra.ShellCompDirectiveNoFileComp)
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.filter, "filter", "", "only entries that match an `EXPRESSION` such as '.amount > 100 and .type == \"paid\"'")
	flags.StringVar(&f.since, "since", "", "begin at this `MOMENT`: 2h, 2026-12-01, '2026-12-01 09:30', 09:30, or an id")
	flags.StringVar(&f.until, "until", "", "end with this `MOMENT`")
	flags.StringSliceVar(&f.output.Fields, "fields", nil, "only the fields with these `NAMES` or paths, such as order,data.customer")
	f.connection.define(cmd)
	completeValues(cmd, "format", outputFormats...)
}

func (f *readFlags) check(cmd *cobra.Command) (err error) {
	if f.output.Format != "" && !slices.Contains(outputFormats, f.output.Format) {
		return fmt.Errorf("--format cannot be %q: it takes %s", f.output.Format, strings.Join(outputFormats, ", "))
	}
	given := cmd.Flags().Changed
	if err := f.checkRange(given, time.Now()); err != nil {
		return err
	}
	if given("filter") {
		if f.read.Filter, err = filter.Parse(f.filter); err != nil {
			return fmt.Errorf("--filter cannot be '%s': %w", f.filter, err)
		}
		if doubt := f.read.Filter.Doubt(); doubt != "" {
			remark(cmd, "the filter "+doubt)
		}
	}
	f.output.Separator, err = parseSeparator(cmp.Or(f.separator, ","))
	return err
}

// checkRange reads --since and --until. A time without a date is today's, unless the range would
// begin in the future.
func (f *readFlags) checkRange(given func(flag string) bool, now time.Time) (err error) {
	since, until, latest := moment.Span{}, moment.Span{Last: stream.MaxID}, now
	if f.read.Follow {
		latest = now.Add(12 * time.Hour) // tail can wait for it
	}
	if given("since") {
		if since, err = moment.Parse(f.since, now, latest); err != nil {
			return fmt.Errorf("--since cannot be %q: %w", f.since, err)
		}
	}
	latest = now.AddDate(0, 0, 2)
	if since.Yesterday {
		latest = time.UnixMilli(int64(since.First.MS)-1).AddDate(0, 0, 1)
	}
	if given("until") {
		if until, err = moment.Parse(f.until, now, latest); err != nil {
			return fmt.Errorf("--until cannot be %q: %w", f.until, err)
		}
	}
	f.read.From = since.First
	f.read.To = until.Last
	if f.read.To.Less(f.read.From) {
		return fmt.Errorf("--since %s is later than --until %s", f.since, f.until)
	}
	return nil
}

func (f *readFlags) run(cmd *cobra.Command, key string) (err error) {
	if err := f.check(cmd); err != nil {
		return cli.Usage(err)
	}
	ctx, late, stop := interruptible(cmd)
	defer stop()
	defer f.read.Progress.Clear()
	ended := make(chan error, 1)
	go func() { ended <- f.write(ctx, cmd, key) }()
	select {
	case err = <-ended:
	case <-late.Done(): // nobody reads the output
		err = shell.ErrInterrupted
	}
	if f.read.Follow && errors.Is(err, shell.ErrInterrupted) {
		return nil
	}
	return err
}

func (f *readFlags) write(ctx context.Context, cmd *cobra.Command, key string) error {
	s, err := f.openStream(ctx, cmd, key, f.read.Progress)
	if err != nil {
		return err
	}
	defer s.Client.Close()
	out, err := shell.OpenOutput(unfiltered(cmd), f.output)
	if err != nil {
		return err
	}
	defer out.Close()
	if err = s.Read(f.read, out); err == nil {
		err = out.Finish(ctx)
	}
	switch {
	case err != nil && (out.Count == 0 || f.read.Follow):
		return err
	case err != nil && f.output.Path != "":
		return fmt.Errorf("%w\n%s was not written", err, f.output.Path)
	case err != nil:
		return fmt.Errorf("%w; the output is not complete", err)
	case out.Count == 0 && progress.IsTerminal(cmd.ErrOrStderr()):
		s.Note("no entries")
	case f.read.Progress.Live():
		s.Note("exported " + shell.Entries(out.Count))
	}
	if names := out.Fields.Missing(); names != nil && out.Count > 0 {
		s.Note("--fields: no entry has " + strings.Join(names, " or "))
	}
	if n := out.Escaped(); n > 0 {
		s.Note(fmt.Sprintf(`binary and control characters are written like \xff (in %d of the cells); --format jsonl keeps them`, n))
	}
	return nil
}

// isFile reports whether w is a regular file. The program behind a pipe may use the terminal.
func isFile(w io.Writer) bool {
	f, _ := w.(*os.File)
	info, err := f.Stat() // fails for nil
	return err == nil && info.Mode().IsRegular()
}
