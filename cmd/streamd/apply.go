package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/definitions"
	"github.com/streamd/streamd/internal/textfile"
)

// differsError says that a dry run has found a difference.
type differsError struct{ error }

type applyFlags struct {
	connection
	dryRun, prune, yes, strict, check bool
}

func applyCommand() *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use:   "apply FILE.yaml",
		Short: "Make policies, groups, options, schedules and totals match a file",
		Long: `apply checks the whole file, shows how the server differs, and makes the changes. It asks first if a
change deletes entries. "streamd definitions" writes such a file, and "-" reads standard input.

  policies:
    jobs: {match: 'jobs:*', retry: yes, keep: 1d}
  streams:
    orders:
      maxage: 7d
      groups:
        billing: {retry: yes, visibility: 1m}
      schedules:
        report: {cron: '0 9 * * 1-5', tz: Europe/Berlin, fields: {kind: report}}
      totals:
        per-minute: {window: 1m, sum: amount}

Exit codes: 0 the server matches, 1 failure, 2 the file has a mistake, 5 --dry-run found a difference.`,
		Example: `  streamd apply queues.yaml --check --strict
  streamd apply queues.yaml --dry-run
  streamd apply queues.yaml --addr redis://10.0.0.2:6379 --prune`,
		Args: usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := f.run(cmd, args[0])
			if errors.As(err, new(definitions.Mistakes)) {
				return cli.Usagef("%s cannot be applied, and nothing was changed:\n%w", args[0], err)
			}
			return err
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.dryRun, "dry-run", false, "only show the difference")
	flags.BoolVar(&f.prune, "prune", false,
		"remove the definitions that the file lacks, but no stream, and no group with unfinished messages")
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask before a change that deletes or skips entries")
	flags.BoolVar(&f.strict, "strict", false, "fail if there is a warning, and change nothing")
	flags.BoolVar(&f.check, "check", false, "only validate the file; needs no server")
	f.define(cmd)
	return cmd
}

func readDefinitions(cmd *cobra.Command, path string) (string, error) {
	if path != "-" {
		return textfile.Read(path, definitions.MaxFileBytes)
	}
	data, err := io.ReadAll(io.LimitReader(cmd.InOrStdin(), definitions.MaxFileBytes+1))
	if err != nil {
		return "", err
	} else if len(data) > definitions.MaxFileBytes {
		return "", fmt.Errorf("standard input has more than %d bytes", definitions.MaxFileBytes)
	}
	return textfile.Decode(data)
}

func (f *applyFlags) run(cmd *cobra.Command, path string) error {
	memoryBytes := limitHeap()
	text, err := readDefinitions(cmd, path)
	if err != nil {
		return cli.Usage(err)
	}
	file, err := definitions.Parse(text, memoryBytes)
	if err != nil {
		return err
	}
	if f.check {
		return f.checkOnly(cmd, file)
	}
	client, err := f.open(cmd.Context(), cmd)
	if err != nil {
		return err
	}
	defer client.Close()
	server, err := definitions.Meet(client)
	if err != nil {
		return err
	}
	plan, err := server.NewPlan(file, f.prune)
	if err != nil {
		return err
	}
	_, err = io.WriteString(cmd.OutOrStdout(), plan.Difference()+
		listUnder("These stay, although the file lacks them; --prune removes them:", plan.Unlisted)+
		listUnder("The server does not keep these schedules, because they have no run left:", plan.Ended)+
		listUnder("These groups stay, because they have unfinished messages:", plan.Kept)+
		listUnder("Notes:", plan.Notes)+
		listUnder("Warnings:", plan.Warnings)+
		listUnder("These filters match no waiting message, so their groups skip them all:", plan.Skips)+
		listUnder("The changes delete entries at once:", plan.Losses))
	if err != nil {
		return err
	}
	return f.carryOut(cmd, plan)
}

var errWarnings = errors.New("--strict allows no warnings; nothing was changed")

func (f *applyFlags) checkOnly(cmd *cobra.Command, file definitions.Set) error {
	warnings, notes, err := definitions.Check(file)
	if err == nil {
		verdict := cmp.Or(listUnder("Warnings:", warnings), "the file is valid\n")
		_, err = io.WriteString(cmd.OutOrStdout(), listUnder("Notes:", notes)+verdict)
	}
	if err == nil && f.strict && len(warnings) > 0 {
		return errWarnings
	}
	return err
}

func listUnder(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return title + "\n  " + strings.Join(lines, "\n  ") + "\n"
}

func (f *applyFlags) carryOut(cmd *cobra.Command, plan *definitions.Plan) error {
	if f.strict && len(plan.Warnings)+len(plan.Skips) > 0 {
		return errWarnings
	}
	if f.dryRun && plan.Len()+len(plan.Kept) > 0 {
		return differsError{errors.New("the server differs from the file; nothing was changed")}
	}
	if atTerminal(cmd) && len(plan.Skips) > 0 && !f.yes {
		if err := confirm(cmd, "Skip all waiting messages of these groups?"); err != nil {
			return err
		}
	}
	if len(plan.Losses) > 0 && !f.yes {
		if err := confirm(cmd, "Delete these entries?"); err != nil {
			return err
		}
	}
	if err := plan.Apply(); err != nil {
		return err
	}
	done := fmt.Sprintf("made %d changes", plan.Len())
	if plan.Len() < 2 {
		done = []string{"nothing to change", "made 1 change"}[plan.Len()]
	}
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), done); err != nil || len(plan.Kept) == 0 {
		return err
	}
	return errors.New("--prune is not complete: let the groups finish, add them to the file, or use XGROUP DESTROY")
}
