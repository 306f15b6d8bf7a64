package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

func rescheduleCommand() *cobra.Command {
	t := &target{within: time.Minute}
	cmd := &cobra.Command{
		Use:   "reschedule [FILE.conf]",
		Short: "Get schedules going again after a clock was ahead",
		Long: `reschedule sends XSCHEDULE RESET for the streams of all databases and shards. Schedules that wait for the time of a clock that
was ahead then run at their next regular time. Set the clock first. Ids do not change, and the command may be repeated.`,
		Example: `  streamd reschedule --addr 10.0.0.2:6379`,
		Args:    usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := t.find(args)
			if err != nil {
				return err
			}
			defer done()
			moved, failed := a.reschedule()
			if failed == nil || moved > 0 {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "schedules that were reset: %d\n", moved)
			}
			return cmp.Or(probed(failed), err)
		},
	}
	t.define(cmd)
	return cmd
}

// reschedule resets all stalled schedules, and returns their number.
func (a *asker) reschedule() (moved int64, err error) {
	err = a.eachDatabase(func(db int) error {
		list, err := a.appendQueues(nil, db, nil)
		for _, q := range list {
			if q.number("delayed") == 0 { // a next run is a delayed entry
				continue
			}
			v, err := a.do("XSCHEDULE", "RESET", q.name())
			if err != nil {
				return fmt.Errorf("stream %q: %w", q.name(), err)
			}
			n, _ := v.Int()
			moved += n
		}
		return err
	})
	return moved, err
}
