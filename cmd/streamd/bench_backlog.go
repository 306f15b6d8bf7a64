package main

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/bench"
)

func backlogCommand() *cobra.Command {
	f, nats := &scaleFlags{}, ""
	cmd := &cobra.Command{
		Use:   "backlog",
		Short: "Measure streams that are larger than memory, beside NATS JetStream",
		Long: `backlog starts this binary with stream-memory 256mb, and sends JSON orders of about 500 bytes.
Before a cold read it restarts the server, and drops its files from the page cache. The loads:

  speed     fill, and drain through a group, beside all in memory and beside NATS
  large     20 GiB in one stream: memory, starts after kill -9, a slow disk, a large trim
  space     the files of 10 GiB, beside NATS
  many      the memory of 10,000 streams of 1 MiB
  replica   the bytes that a replica fetches after it was away for 1 GiB of writes

These loads have settings of their own, and also count the reads of bundles:

  queues-N  4 GiB over 1,000 or 10,000 streams in turn, with maxmemory 256mb
  keys      KEYORDER over 3 million keys, with maxmemory 100mb
  turns     KEYTURNS over 2,000 tenants, beside all in memory
  claim     an XAUTOCLAIM that claims nothing
  trim      XTRIM ACKED around scattered pending entries
  reserve   the default disk reserve (try --dir on a small volume), and workers at the reserve
  damage    a start without bundles after a clean stop
  dump      a DUMP that is too large
  purge     XPURGE after the deletion of one old entry

All of it needs 20 GiB of disk and 6 GiB of memory.`,
		Example: `  go install github.com/nats-io/nats-server/v2@v2.15.3
  streamd bench backlog --nats nats-server
  streamd bench backlog --only large --size 0.1`,
		Args: usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runBacklog(cmd, f, nats) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.only, "only", "", "run only the loads that match this `REGEXP`")
	flags.StringVar(&nats, "nats", "", "the nats-server `PROGRAM` to compare with")
	flags.StringSliceVar(&f.versus, "vs", nil, "other streamd `PROGRAMS` to compare the CPU with, all in memory")
	flags.IntVar(&f.options.Rounds, "rounds", 0, "rounds of each load (default 5 of speed, 1 of the others)")
	flags.Float64Var(&f.options.Size, "size", 1, "multiply the size of each load by this `FACTOR`")
	flags.BoolVar(&f.options.Quick, "quick", false, "small sizes: shows that everything works")
	flags.StringVar(&f.options.Dir, "dir", "", "where the servers keep their data (default: the directory for temporary files)")
	flags.StringVar(&f.json, "json", "", "write all results to this `FILE` as JSON")
	return cmd
}

func runBacklog(cmd *cobra.Command, f *scaleFlags, nats string) error {
	if _, err := exec.LookPath(nats); nats != "" && err != nil {
		return usageError{fmt.Errorf("--nats needs the path of nats-server: %w", err)}
	}
	var report bench.BacklogReport
	err := f.measure(cmd, func(ctx context.Context) (err error) {
		report, err = bench.Backlog(ctx, bench.BacklogOptions{ScaleOptions: f.options, NATS: nats})
		return err
	})
	if err == nil && len(report.Loads) == 0 {
		return usageError{fmt.Errorf("no load matches %q", f.only)}
	}
	_, _ = fmt.Fprint(cmd.OutOrStdout(), report.Markdown()) // also the loads before one that failed
	if err != nil || f.json == "" {
		return err
	}
	return writeJSON(cmd.OutOrStdout(), f.json, report)
}
