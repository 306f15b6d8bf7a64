package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/internal/policy"
)

// catalogRun is one run of streamd backup list or verify.
type catalogRun struct {
	backupReading
	json   bool
	maxAge time.Duration // 0: any
}

// catalogReport is the output of --json.
type catalogReport struct {
	OK    bool   `json:"ok"`
	Error string `json:"error,omitempty"`
	*restore.Summary
}

func backupListCommand() *cobra.Command {
	f := new(catalogRun)
	f.Databases = usualDatabases
	cmd := f.catalogCommand(func(_ context.Context, c *restore.Catalog) (int, error) { return len(c.Faults()), nil })
	cmd.Use, cmd.Short = "list TARGET", "Show the times that can be restored, and the gaps"
	cmd.Long = `list shows the single backups of a target, and the times and gaps of its continuous backup.
It exits with 1 if an object is missing. Only streamd backup verify finds all damage.`
	f.storage.define(cmd)
	return cmd
}

func backupVerifyCommand() *cobra.Command {
	f := new(catalogRun)
	cmd := f.catalogCommand(func(ctx context.Context, c *restore.Catalog) (int, error) {
		problems, err := c.Verify(ctx, f.Options)
		if problems == 0 && err == nil {
			f.Note("no damage")
		}
		return problems, err
	})
	cmd.Use, cmd.Short = "verify TARGET", "Test-restore all backups of a target, and compare digests"
	cmd.Long = `verify loads every snapshot of a target, reads its bundles, and replays the changes after it. The
result must have the digest of the next snapshot. It ends with the times that can be restored, and
exits with 1 after any damage. It needs the memory of a server with this data, and changes nothing.`
	f.define(cmd)
	return cmd
}

// targetChecker counts the problems in a backup target.
type targetChecker func(context.Context, *restore.Catalog) (problems int, err error)

// catalogCommand returns a command that examines a target, and then lists it.
func (f *catalogRun) catalogCommand(examine targetChecker) *cobra.Command {
	cmd := &cobra.Command{Args: usage(cobra.ExactArgs(1)), RunE: func(cmd *cobra.Command, args []string) error {
		return f.reading(cmd, func(ctx context.Context) error {
			if f.json {
				f.Note = func(string) {}
			}
			summary, err := f.run(ctx, args[0], examine)
			report := catalogReport{OK: err == nil, Summary: summary}
			if err != nil {
				report.Error = err.Error()
			}
			switch {
			case f.json:
				return errors.Join(err, json.NewEncoder(cmd.OutOrStdout()).Encode(report))
			case summary != nil:
				return errors.Join(err, summary.Print(cmd.OutOrStdout(), time.Now()))
			}
			return err
		})
	}}
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result as JSON")
	cmd.Flags().StringVar(&f.request.History, "history", "", "apply --max-age to the history with this `ID`, not to the current one")
	cmd.Flags().Func("max-age", "fail if the newest complete state is older than this `DURATION`, like 10m or 2d", f.setMaxAge)
	return cmd
}

func (f *catalogRun) setMaxAge(text string) error {
	ms, err := policy.ParseDuration("", []byte(text))
	f.maxAge = time.Duration(ms) * time.Millisecond
	if err != nil {
		f.maxAge, err = time.ParseDuration(text)
	}
	if err != nil || f.maxAge <= 0 {
		return errors.New("give a duration above 0, such as 10m or 2d")
	}
	return nil
}

// run returns no summary if the target cannot be read.
func (f *catalogRun) run(ctx context.Context, path string, examine targetChecker) (*restore.Summary, error) {
	if !storage.IsTarget(path) {
		return nil, fmt.Errorf("%s is not a backup target: verify a file with `streamd inspect`, "+
			"or a data directory with `streamd check`", path)
	}
	target, number, err := f.storage.Open(path)
	if err != nil {
		return nil, err
	}
	defer target.Close()
	began := time.Now() // the time that verify takes does not count as age
	var c *restore.Catalog
	var problems int
	err = restore.WithVersions(ctx, target, f.Report, func() (err error) {
		c, problems, err = restore.Examine(ctx, target, number, f.Report, examine)
		return err
	})
	if err != nil {
		return nil, err
	}
	s := c.Summary(f.request.History, began)
	switch age := began.Sub(time.UnixMilli(s.NewestMS)); {
	case problems > 0:
		err = fmt.Errorf("%s has %s", target, cli.Count(int64(problems), "fault", "faults"))
	case f.maxAge == 0:
	case s.NewestMS == 0:
		err = fmt.Errorf("--max-age finds no complete backup in %s%s", target, c.SettleAdvice(f.request))
	case age > f.maxAge:
		err = fmt.Errorf("the newest whole state of %s is %v old, more than --max-age", target, age.Round(time.Millisecond))
	}
	return &s, err
}
