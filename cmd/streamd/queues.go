package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/queues"
)

func queuesCommand() *cobra.Command {
	asJSON, each, match, count := false, false, "*", 0
	byFinished := false
	cmd := &cobra.Command{
		Use:   "queues [FILE.conf]",
		Short: "List all queues with their backlogs",
		Long: `queues lists the streams of a server with their consumer groups, the largest backlog first, in all
databases and on all nodes of a cluster. Without --addr, it asks the server that FILE.conf and the
environment describe. The streams that XPARTITIONS names are summed up in one row, NAME:*.

  UNREAD    messages that wait for a consumer
  HELD      messages that consumers are working on
  RETRY     messages that have failed, and will be delivered again
  DELAYED   messages that will be added later
  DEAD      dead letters
  OLDEST    the age of the oldest message that is not done
  FINISHED  the estimated size of the stream's messages that all groups are done with;
            the option KEEP deletes them
  TROUBLE   what needs a look, such as no-consumers, late or paused; deleted-early says
            that finished messages went before KEEP was over, because room was short
  SKIPPED   if there are any: messages before the start of all groups, which KEEP leaves`,
		Example: `  streamd queues
  streamd queues --addr 10.0.0.2:6379 --match 'jobs:*' --count 20`,
	}
	cmd.Flags().StringVar(&match, "match", match, "only streams whose keys match this `PATTERN`")
	cmd.Flags().IntVar(&count, "count", 0, "only the `N` queues with the largest backlog (default: all)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON instead of a table")
	cmd.Flags().BoolVar(&each, "partitions", false, "list each partition instead of their sum")
	cmd.Flags().BoolVar(&byFinished, "finished", false, "sort by the size of finished and skipped messages instead of the backlog")
	return probing(cmd, time.Minute, func(c *connect.Conn) error { // there may be very many queues
		if count < 0 {
			return cli.Usagef("--count cannot be %d: it must not be negative", count)
		}
		ask := queues.Summed
		if each {
			ask = queues.Busiest
		}
		asked := count
		if byFinished {
			asked = 0 // the server does not know this order
		}
		list, err := ask(c, match, asked)
		if err != nil && len(list) == 0 {
			return err
		}
		if byFinished {
			queues.SortByFinished(list)
		}
		if count > 0 {
			list = list[:min(count, len(list))]
		}
		if asJSON {
			return cmp.Or(err, printJSON(cmd.OutOrStdout(), append([]*queues.Queue{}, list...)))
		}
		return cmp.Or(err, writeQueues(cmd.OutOrStdout(), list))
	})
}

// writeQueues prints a table. The table has a database column if any queue is outside database 0.
func writeQueues(w io.Writer, list []*queues.Queue) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "no queues")
		return err
	}
	head := []string{"QUEUE", "GROUP", "UNREAD", "HELD", "RETRY", "DELAYED", "DEAD", "OLDEST", "FINISHED", "TROUBLE"}
	many := slices.ContainsFunc(list, func(q *queues.Queue) bool { return q.DB > 0 })
	if many {
		head = append([]string{"DB"}, head...)
	}
	skips := slices.ContainsFunc(list, func(q *queues.Queue) bool { return q.Number("skipped") > 0 })
	if skips {
		head = append(head, "SKIPPED")
	}
	t := &cli.Table{}
	t.Row(head...)
	for _, q := range list {
		group, given := q.Values["group"].(string)
		if !given {
			group = "-"
		}
		cells := []string{q.Name(), group}
		if n := q.Number("partitions"); n > 0 {
			cells[0] += fmt.Sprintf(" (%d partitions)", n)
		}
		for _, name := range []string{"unread", "held", "retry", "delayed", "dead-letters"} {
			text := "-"
			if q.Values[name] != nil {
				text = strconv.FormatInt(q.Number(name), 10)
			}
			cells = append(cells, text)
		}
		oldest := "-"
		if ms := q.Number("oldest-ms"); ms > 0 {
			oldest = (time.Duration(ms) * time.Millisecond).Truncate(time.Second).String()
		}
		cells = append(cells, oldest, sizeCell(q.Number("finished-bytes")), cmp.Or(strings.Join(q.Troubles(), ","), "-"))
		if skips {
			cells = append(cells, skippedCell(q))
		}
		if many {
			cells = append([]string{strconv.Itoa(q.DB)}, cells...)
		}
		t.Row(cells...)
	}
	return t.Print(w)
}

func sizeCell(bytes int64) string {
	switch {
	case bytes > 1<<20/10:
		return cli.Mebibytes(bytes)
	case bytes > 0:
		return "<0.1 MiB"
	}
	return "-"
}

func skippedCell(q *queues.Queue) string {
	size := sizeCell(q.Number("skipped-bytes"))
	if id, ok := q.Values["skipped-below"].(string); ok {
		return size + " below " + id
	}
	if q.Number("skipped") > 0 {
		return size + ", see --partitions"
	}
	return size
}
