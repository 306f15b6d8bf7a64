package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/shell"
	"github.com/streamd/streamd/internal/policy"
)

// addFlags is the command line of add.
type addFlags struct {
	connection
	options       shell.AddOptions
	separator     string
	dryRun, quiet bool
}

func addCommand() *cobra.Command {
	f := &addFlags{}
	cmd := &cobra.Command{
		Use:   "add STREAM [FILE...]",
		Short: "Add the lines of JSON or CSV files to a stream",
		Long: `add makes an entry of each JSON object or CSV row, from files or from standard input. Members and
columns become fields; a member that is null is left out. add detects the format, the separator
and the header, and also reads the output of "streamd export".

Files are checked before anything is added. Lines from a pipe are added as they arrive. A lost
connection or a failover adds nothing twice. The exit code is 0 only if all entries were added.
Otherwise the message says how to resume.`,
		Example: `  streamd add orders orders.jsonl
  streamd add orders orders.csv --dry-run | head
  echo '{"order":4711,"amount":19.90}' | streamd add orders
  tail -f app.log | streamd add logs --field line --addr redis://10.0.0.2:6379`,
		Args:              usage(cobra.MinimumNArgs(1)),
		ValidArgsFunction: f.completeStream(cobra.ShellCompDirectiveDefault),
		RunE:              f.run,
	}
	flags, file := cmd.Flags(), &f.options.File
	flags.SortFlags = false
	flags.StringVar(&file.Field, "field", "", "store each line whole, in the field `NAME`")
	flags.BoolVar(&f.options.KeepIDs, "keep-ids", false, "give the entries of an export their old ids")
	flags.Func("delay", "deliver each entry this `DURATION` after it is added, such as 10m or 2d", f.setDelay)
	flags.BoolVar(&f.dryRun, "dry-run", false, "print the entries instead of adding them; needs no server")
	flags.Int64Var(&f.options.Skip, "skip", 0, "skip the first `N` entries, to resume an interrupted run")
	flags.StringVar(&file.Format, "format", "", "`FORMAT`: jsonl, json, csv, or objects for JSON that only looks like an export")
	flags.StringVar(&file.Encoding, "encoding", "", "`NAME` such as windows-1252 (default: UTF-8 or UTF-16)")
	flags.StringVar(&f.separator, "separator", "", "CSV: the `CHARACTER` between cells, or tab")
	flags.Int64Var(&file.HeaderLine, "header-line", 0, "CSV: the header is in line `N`")
	flags.StringSliceVar(&file.Columns, "columns", nil, "CSV: the `NAMES` of the columns, if there is no header")
	flags.StringSliceVar(&file.DecimalComma, "decimal-comma", nil, "CSV: store 1.234,50 in these `COLUMNS` as 1234.50")
	flags.StringSliceVar(&file.DecimalPoint, "decimal-point", nil, "CSV: store 1,234.50 in these `COLUMNS` as 1234.50")
	flags.StringVar(&file.Quoting, "quoting", "", "CSV: quoting `MODE`: off reads double quotes as text, "+
		"on always reads them as quoting")
	flags.BoolVar(&file.ShortRows, "short-rows", false, "CSV: a row may lack its last cells")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "show neither progress nor the result")
	f.define(cmd)
	completeValues(cmd, "quoting", "on", "off")
	completeValues(cmd, "format", entryfile.Formats...)
	completeValues(cmd, "encoding", "windows-1252", "windows-1250", "windows-1251", "macintosh", "shift_jis", "utf-16le")
	return cmd
}

func (f *addFlags) setDelay(text string) error {
	ms, err := policy.ParseDuration("", []byte(text))
	if err != nil {
		return errors.New("give a duration with a unit, such as 30s, 10m or 2d")
	} else if policy.LooksLikeMonths(text) {
		return errors.New(policy.Minutes{Given: text}.Advice())
	}
	f.options.Delay = policy.FormatDuration(ms)
	return nil
}

func (f *addFlags) check(cmd *cobra.Command, args []string) (err error) {
	f.options.File.Separator, err = parseSeparator(f.separator)
	f.options.FullTimeout = f.retryTimeout
	_, missing := os.Stat(args[0])
	switch extension := strings.ToLower(filepath.Ext(args[0])); {
	case missing == nil && slices.Contains([]string{".csv", ".tsv", ".json", ".jsonl", ".ndjson"}, extension):
		return fmt.Errorf("the name of the stream comes before the file: `streamd add STREAM %s`", cli.Quote(args[0]))
	case args[0] == "":
		return errors.New("the name of the stream is empty")
	case f.options.Skip < 0:
		return errors.New("--skip must not be negative")
	case cmd.Flags().Changed("field") && f.options.File.Field == "":
		return errors.New("--field needs a name")
	case f.options.KeepIDs && f.options.Delay != "":
		return errors.New("a delayed entry gets the id of its due time, so --keep-ids cannot be used with --delay")
	case f.options.KeepIDs && f.options.File.Field != "":
		return errors.New("--field stores whole lines, so there are no ids for --keep-ids")
	}
	return cmp.Or(err, f.options.File.Check())
}

func (f *addFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(cmd, args); err != nil {
		return cli.Usage(err)
	}
	f.options.File.MemoryBytes = limitHeap()
	if len(args) == 1 {
		args = append(args, "-")
	}
	if !f.quiet && !f.dryRun {
		f.options.Progress = progress.New(cmd.ErrOrStderr(), nil)
	}
	for _, path := range args[1:] {
		if path == "-" {
			if in, ok := cmd.InOrStdin().(*os.File); ok && progress.IsTerminal(in) {
				remark(cmd, `type one JSON object a line, such as {"order":4711}; Ctrl-D ends`)
				f.options.Progress = nil
			}
			f.options.Inputs = append(f.options.Inputs, shell.NewInput("standard input", cmd.InOrStdin()))
			continue
		}
		file, err := os.Open(path)
		if err != nil && strings.ContainsAny(path, "{=") {
			err = fmt.Errorf("%w; add one entry with `echo '{\"a\":1}' | streamd add %s`", err, cli.Quote(args[0]))
		}
		if err != nil {
			return cli.Usage(err)
		}
		defer func() { _ = file.Close() }() // nothing was written
		f.options.Inputs = append(f.options.Inputs, shell.NewInput(path, file))
	}
	if f.dryRun {
		return shell.Preview(f.options, notes(cmd, nil), unfiltered(cmd))
	}
	return f.add(cmd, args[0])
}

func (f *addFlags) add(cmd *cobra.Command, key string) error {
	ctx, late, stop := interruptible(cmd)
	defer stop()
	s, err := f.openStream(late, cmd, key, f.options.Progress)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer s.Client.Close()
	added, err := s.Add(ctx, f.options)
	if err != nil || f.quiet {
		return err
	}
	text := fmt.Sprintf("added %s to %s", shell.Entries(added), key)
	if f.options.Delay != "" {
		text += ", with a delay of " + f.options.Delay
	} else if v, err := s.Client.Once("XLEN", key); err == nil { // the user may lack the permission
		if length, _ := v.Int(); length != added {
			text += ", which now holds " + shell.Entries(length)
		}
	}
	_, _ = fmt.Fprintln(cmd.OutOrStdout(), text) // an error exit would make a script add everything again
	return nil
}
