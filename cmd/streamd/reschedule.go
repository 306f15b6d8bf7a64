package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/queues"
)

func rescheduleCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reschedule [FILE.conf]",
		Short: "Resume stalled schedules after a clock was ahead",
		Long: `reschedule sends XSCHEDULE RESET for the streams of all databases and shards. A schedule stalls if
it has run while the clock was ahead. After the reset it runs at its next regular time. Correct the
clock first. Ids do not change, and the command may be repeated.`,
		Example: `  streamd reschedule --addr 10.0.0.2:6379`,
	}
	return probing(cmd, time.Minute, func(c *connect.Conn) (err error) {
		moved, failed := queues.Reschedule(c)
		if failed == nil || moved > 0 {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "schedules that were reset: %d\n", moved)
		}
		return cmp.Or(failed, err)
	})
}
