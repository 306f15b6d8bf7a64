package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
)

func suiteCommand() *cobra.Command {
	f := &benchSet{plan: timedPlan(300*time.Millisecond, 2*time.Second), redis: []string{"redis-server"}}
	return f.command(&cobra.Command{
		Use:   "suite",
		Short: "Run all loads on this binary and on other servers, and compare the results",
		Long: `suite starts this binary and each server given with --redis, with the same durability and separate
data directories. It runs every load on all of them, in rounds. Each ratio compares this binary with
the best other server of the same round. The median ratio must reach the row's target. At the
end all servers are stopped and their data is removed. The rows with slowed syncs need strace.

The exit code is 1 if a reply was wrong or a server failed, and with --strict also if a
target was missed.`,
		Example: `  streamd bench suite
  streamd bench suite --only 'XADD.*P=16' --rounds 3
  streamd bench suite --redis redis-server,valkey-server --out suite.md`,
	}, "redis rounds warm time only quick strict dir out readme json", f.suite)
}

func (f *benchSet) suite(ctx context.Context) error {
	return f.finishReport(bench.Suite(ctx, f.options()))
}

func writesCommand() *cobra.Command {
	f := &benchSet{plan: timedPlan(200*time.Millisecond, time.Second)}
	return f.command(&cobra.Command{
		Use:   "writes --vs PROGRAM",
		Short: "Compare the instructions, CPU and context switches of a write with another release",
		Long: `writes starts this binary and another streamd, and compares the cost of an XADD as the median of
paired rounds: the instructions in a pipeline (with valgrind, without garbage collection), and the
CPU and context switches of one server and of three nodes. The row "service" runs 45 times as long,
on a cluster that makes snapshots, and compares latency, bytes written and a start after kill -9.
A ratio below 1 means that this binary takes less. Build both programs in the same way.

The exit code is 1 if a reply was wrong or a server failed, and with --strict also if a
target was missed.`,
		Example: `  streamd bench writes --vs old/streamd --only 'three nodes'`,
	}, "vs rounds warm time only quick strict dir json", func(ctx context.Context) error {
		if len(f.versus) == 0 {
			return cli.Usagef("name the streamd program to compare with, as in: --vs old/streamd")
		}
		return f.finishReport(bench.Writes(ctx, f.options()))
	})
}

// finishReport writes a report to the files that the flags name, and prints its verdict.
func (f *benchSet) finishReport(r bench.Report, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(f.rewrite(f.out, bench.SuitePart, r.Markdown()), f.rewrite(f.readme, bench.SuitePart, r.Short()),
		f.writeJSON(r), f.verdict(len(r.Rows), r.Missed(), r.Failed(), r.Took))
}

func benchClusterCommand() *cobra.Command {
	f := &benchSet{plan: timedPlan(300*time.Millisecond, 2*time.Second), redis: []string{"redis-server"}}
	return f.command(&cobra.Command{
		Use:   "cluster",
		Short: "Compare three nodes of this binary with a Redis master, two replicas and WAIT, and with one server alone",
		Long: `cluster starts three nodes of this binary, a Redis master with two replicas, and this binary alone.
All of them sync their writes. It runs loads on them in turn, in rounds. A streamd cluster replies
when a majority has synced. To match that, WAIT 1 0 follows each batch of writes on Redis.

It also measures the CPU of idle clusters, and how long writes fail after a leader is killed. At the
end all servers are stopped and their data is removed.

The exit code is 1 if a reply was wrong or a server failed, and with --strict also if a
target was missed.`,
		Example: `  streamd bench cluster
  streamd bench cluster --only 'XADD.*P=16' --rounds 3
  streamd bench cluster --only killed --kills 100`,
	}, "redis rounds warm time idle kills only quick strict dir out json", f.cluster)
}

func (f *benchSet) cluster(ctx context.Context) error {
	if f.plan.Quick {
		f.kills, f.plan.Measure, f.idle = 1, time.Second, 200*time.Millisecond
	}
	if f.idle <= 0 || f.kills < 1 || len(f.others) != 1 {
		return cli.Usagef("--idle and --kills must be more than 0, and --redis must name one program")
	}
	r, err := bench.Cluster(ctx, bench.ClusterOptions{Plan: f.plan, Other: f.others[0], Idle: f.idle, Kills: f.kills})
	if err != nil {
		return err
	}
	return errors.Join(f.rewrite(f.out, bench.ClusterPart, r.Markdown()), f.writeJSON(r),
		f.verdict(r.Rows(), r.Missed(), r.Failed(), r.Took))
}

func summaryCommand() *cobra.Command {
	f := &benchSet{plan: timedPlan(200*time.Millisecond, time.Second), redis: []string{"redis-server"}}
	return f.command(&cobra.Command{
		Use:   "summary",
		Short: "Measure the published figures: the main loads of one server, of a cluster and of scale",
		Long: `summary starts this binary and each server given with --redis, runs the loads of docs/benchmarks.md
on them in rounds, and prints the tables of that page. It takes about 25 minutes. The loads nats-*
and backlog need --nats. All servers are stopped and their data is removed at the end.

The exit code is 1 if a reply was wrong or a server failed.`,
		Example: `  streamd bench summary --redis redis-server,valkey-server
  streamd bench summary --only 'add-16|cluster-kill' --rounds 9`,
		PreRunE: func(*cobra.Command, []string) error {
			if f.only != "" && !f.update && (f.out != "" || f.readme != "") {
				return cli.Usagef("--out and --readme replace all figures: leave out --only, or add --update")
			}
			return nil
		},
	}, "redis nats rounds warm time only quick dir out readme update json", f.summary)
}

func (f *benchSet) summary(ctx context.Context) error {
	r, err := bench.Summary(ctx, f.options())
	if err != nil {
		return err
	}
	for _, part := range r.Parts() {
		if part.Text != "" {
			f.print("\n" + part.Text)
		}
		err = cmp.Or(err, f.rewrite(f.out, part.Name, part.Text))
	}
	return errors.Join(err, f.rewrite(f.readme, bench.SuitePart, r.Headlines()), f.writeJSON(r), failedRows(r.Failed))
}

func scaleCommand() *cobra.Command {
	f := &benchSet{}
	return f.command(&cobra.Command{
		Use:   "scale",
		Short: "Measure the cost of operations as data grows, and the latency that large commands cause",
		Long: `scale starts this binary, fills it, and measures the server's CPU for each operation at 1, 10 and
100 times the size: up to 50 million entries, 100,000 streams, 10,000 groups, 10 million pending
entries and 10,000 connections.

Then one client runs a large command, such as a ZUNIONSTORE of 5 million elements, while another
sends an INCR each millisecond. scale shows the highest latency of these INCRs, also for each server
given with --redis.

Last come the loads whose names begin with cost-, such as cost-streams. Each shows the time, the CPU,
the resident memory and the longest wait of a second client, as medians of five rounds on new servers.
--vs, --rounds and --size apply to these loads only.

All of it needs about 8 GiB of memory.`,
		Example: `  streamd bench scale --only pending
  streamd bench scale --only 'ZUNIONSTORE|SORT' --redis redis-server
  streamd bench scale --only cost- --vs old/streamd`,
	}, "only redis vs rounds size quick dir out json", f.scale)
}

func (f *benchSet) scale(ctx context.Context) error {
	r, err := bench.Scale(ctx, f.scaleOptions())
	if err != nil {
		return err
	}
	if len(r.Dimensions)+len(r.Large)+len(r.Loads) == 0 {
		return cli.Usagef("nothing matches %q", f.only)
	}
	f.print(r.Markdown())
	return errors.Join(f.rewrite(f.out, bench.ScalePart, r.Markdown()), f.writeJSON(r))
}

func backlogCommand() *cobra.Command {
	f := &benchSet{}
	return f.command(&cobra.Command{
		Use:   "backlog",
		Short: "Measure streams that are larger than memory, beside NATS JetStream",
		Long: `backlog starts this binary with stream-memory 256mb, and sends JSON orders of about 500 bytes.
Before a cold read it restarts the server, and drops its files from the page cache. The loads:

  speed     fill, and drain through a group, beside all in memory, NATS and --vs; five rounds
  large     20 GiB in one stream: memory, starts after kill -9, a slow disk, a large trim
  space     the files of 10 GiB, beside NATS
  many      the memory of 10,000 streams of 1 MiB
  replica   the bytes that a replica fetches after it was down for 1 GiB of writes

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

These have delayed messages, with stream-memory 64mb:

  delayed         10 million that are due within 30 days; delayed-1000 has 1,000 streams
  delayed-start   a start after kill -9 with a million, beside the programs of --vs
  delayed-due     2,000 a second fall due, from a cold cache
  delayed-burst   a million fall due at once, with maxmemory 128mb
  delayed-cancel  90 % of a million are cancelled

All of it needs 20 GiB of disk and 6 GiB of memory.`,
		Example: `  go install github.com/nats-io/nats-server/v2@v2.15.3
  streamd bench backlog --nats nats-server
  streamd bench backlog --only large --size 0.1`,
	}, "only nats vs rounds size quick dir json", f.backlog)
}

func (f *benchSet) backlog(ctx context.Context) error {
	r, err := bench.Backlog(ctx, bench.BacklogOptions{ScaleOptions: f.scaleOptions(), NATS: f.nats})
	f.print(r.Markdown()) // includes the loads that ran before a failed one
	if err != nil {
		return err
	}
	if len(r.Loads) == 0 {
		return cli.Usagef("no load matches %q", f.only)
	}
	return f.writeJSON(r)
}
