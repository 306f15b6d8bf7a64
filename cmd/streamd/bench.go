package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
)

// benchFlags is what a load is asked for.
type benchFlags struct {
	spec     bench.Spec
	addr     string
	versus   []string
	pid      int
	password string
	rounds   int
	json     string
}

func benchCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bench LOAD",
		Short: "Put a load on a server, check every reply and tell what it took",
		Long: `bench drives streamd, or any other server that speaks the Redis protocol, and compares servers. Every reply is checked: a lost,
repeated or wrong entry ends the run with an error. It works on keys that begin with "bench:" and deletes them before and after; other
keys are left alone, but the load is real: do not point it at a server that others need.`,
		Example: `  streamd bench xadd
  streamd bench xadd --conns 200 --pipeline 128 --vs 127.0.0.1:6380
  streamd bench e2e --rate 5000 --addr 10.0.0.7:6379 --json result.json`,
		Args: usage(func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return noSuch(cmd, "load", args[0])
			}
			return nil
		}),
	}
	versus := cmd.Flags().String("vs", "", "") // of a load; here it only tells what is missing
	_ = cmd.Flags().MarkHidden("vs")           // it was defined in the line above
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *versus != "" {
			return cli.Usagef("name a load, as in: streamd bench xadd --vs %s", *versus)
		}
		return cmd.Help()
	}
	for _, l := range bench.Loads() {
		cmd.AddCommand(loadCommand(l))
	}
	cmd.AddCommand(summaryCommand(), suiteCommand(), benchClusterCommand(), scaleCommand(), backlogCommand(), writesCommand(), floorCommand())
	return cmd
}

func loadCommand(l bench.Load) *cobra.Command {
	f := &benchFlags{spec: l.Default}
	cmd := &cobra.Command{
		Use:   l.Name,
		Short: l.Summary,
		Long:  l.Summary + ".\n\n" + l.Details,
		Args:  usage(cobra.NoArgs),
		RunE:  func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.spec.Load = l.Name
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&f.addr, "addr", "u", "", "server to load: `HOST:PORT`, a socket or a redis:// URL (default: as STREAMD_PORT or STREAMD_URL say, else 127.0.0.1:6379)")
	flags.StringSliceVar(&f.versus, "vs", nil, "other servers to compare it with, in rounds: HOST:PORT[,HOST:PORT]")
	flags.IntVar(&f.rounds, "rounds", 0, "rounds; in each, all servers have their turn (default 5 with --vs, else 1)")
	flags.IntVar(&f.pid, "pid", 0, "process of the server at --addr, for figures of CPU and memory (found by itself on this machine)")
	flags.StringVar(&f.password, "password", "", "password of the servers (default $REDISCLI_AUTH)")
	flags.StringVar(&f.json, "json", "", "write all results to this `FILE` as JSON; - is standard output, instead of the table")
	f.parameters(cmd, l)
	flags.DurationVar(&f.spec.Warm, "warm", l.Default.Warm, "load before the measurement begins")
	flags.DurationVar(&f.spec.Measure, "time", l.Default.Measure, "how long to measure")
	flags.DurationVar(&f.spec.Stall, "stall", l.Default.Stall, "silence of a server that ends the run as failed")
	return cmd
}

// parameters adds a flag for each parameter that the load has.
func (f *benchFlags) parameters(cmd *cobra.Command, l bench.Load) {
	flags, s := cmd.Flags(), &f.spec
	for _, name := range l.Uses {
		switch name {
		case "conns":
			flags.IntVarP(&s.Conns, "conns", "c", s.Conns, "connections")
		case "pipeline":
			flags.IntVarP(&s.Pipeline, "pipeline", "P", s.Pipeline, "requests sent before their replies are awaited")
		case "shape":
			flags.IntVar(&s.Shape.Fields, "fields", s.Shape.Fields, "fields of an entry")
			flags.IntVar(&s.Shape.Bytes, "bytes", s.Shape.Bytes, "bytes of each value")
			flags.BoolVar(&s.Shape.Numbers, "numbers", s.Shape.Numbers, "values are decimal numbers")
		case "streams":
			flags.IntVar(&s.Streams, "streams", s.Streams, "streams that entries are spread over")
		case "count":
			flags.IntVar(&s.Count, "count", s.Count, "COUNT of each read")
		case "groups":
			flags.IntVar(&s.Groups, "groups", s.Groups, "consumer groups")
		case "consumers":
			flags.IntVar(&s.Consumers, "consumers", s.Consumers, "consumers of each group, one connection each")
		case "turn":
			flags.IntVar(&s.Turn, "turn", s.Turn, "entries that a connection takes through the cycle together")
		case "keys":
			flags.Int64Var(&s.Keys, "keys", s.Keys, `different values of the field "key"`)
		case "maxlen":
			flags.Int64Var(&s.MaxLen, "maxlen", s.MaxLen, "append with MAXLEN ~ this (default: no MAXLEN)")
		case "rate":
			flags.Float64Var(&s.Rate, "rate", s.Rate, "entries a second")
		case "entries":
			flags.Int64Var(&s.Entries, "entries", s.Entries, l.Entries)
		case "options":
			flags.StringVar(&s.Options, "options", s.Options, `set these options on the streams of the run, as in "VISIBILITY 30s MAXDELIVER 5"`)
		case "delay":
			flags.DurationVar(&s.Delay, "delay", s.Delay, "append with DELAY")
		case "delayed":
			flags.Int64Var(&s.Delayed, "delayed", s.Delayed, "entries that wait in the first stream before the measurement, due at random times of tomorrow")
		case "ttl":
			flags.DurationVar(&s.TTL, "ttl", s.TTL, "append with TTL")
		case "expiring":
			flags.Int64Var(&s.Expiring, "expiring", s.Expiring, "entries that are in the first stream before the measurement, and expire at random times of tomorrow")
		case "total":
			flags.StringVar(&s.Total, "total", s.Total, "keep a total with these options on each stream, such as 'WINDOW 1s BY f0 SUM f1'")
		case "names":
			flags.Int64Var(&s.Names, "names", s.Names, "append with UNIQUE and REPLACE, using so many names of 16 bytes in turn")
		case "kind":
			flags.StringVar(&s.Kind, "kind", s.Kind, strings.Join(l.Kinds, ", "))
		}
	}
}

func (f *benchFlags) run(cmd *cobra.Command) error {
	if f.spec.Warm == 0 {
		f.spec.Warm = -1 // 0 stands for the default
	}
	if f.rounds == 0 {
		f.rounds = 1
		if len(f.versus) > 0 {
			f.rounds = 5
		}
	}
	if f.rounds < 0 || f.spec.Measure <= 0 || f.spec.Stall <= 0 || f.pid < 0 {
		return cli.Usagef("--rounds, --time, --stall and --pid must be more than 0")
	}
	if _, err := bench.Complete(f.spec); err != nil {
		return cli.Usage(err)
	}
	targets, err := f.targets(cmd)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	live := progress.New(cmd.ErrOrStderr(), nil)
	c, err := bench.Compare(ctx, targets, f.spec, f.rounds, func(p bench.Progress) { live.Show(benchProgress(p)) })
	live.Clear()
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted; the keys of the bench are deleted")
	}
	if err != nil {
		return err
	}
	return f.report(cmd.OutOrStdout(), c, targets)
}

func (f *benchFlags) targets(cmd *cobra.Command) ([]bench.Target, error) {
	var targets []bench.Target
	for i, addr := range slices.Insert(slices.Clone(f.versus), 0, f.addr) {
		if addr == "" && (i > 0 || cmd.Flags().Changed("addr")) {
			return nil, errEmptyAddress
		}
		at, err := connect.Login{Password: f.password}.Endpoint(addr, "")
		if err == nil && at.Network == "unix" {
			at.Addr, err = filepath.Abs(at.Addr)
		}
		if err != nil {
			return nil, err
		} else if at.TLSConfig != nil || at.DB != 0 || at.User != "" && at.User != "default" {
			return nil, cli.Usagef("bench works only without TLS, as the default user, in database 0")
		}
		t := bench.Target{Addr: at.Addr, Password: at.Password}
		if i == 0 {
			t.PID = f.pid
		}
		if t, err = bench.Locate(t); err != nil {
			if connect.Code(err) == "NOAUTH" {
				err = fmt.Errorf("%s asks for a password: give --password, or set REDISCLI_AUTH", at.Addr)
			}
			return nil, err
		}
		targets = append(targets, t)
	}
	return targets, nil
}

func (f *benchFlags) report(w io.Writer, c bench.Comparison, targets []bench.Target) error {
	if err := writeJSON(w, f.json, c); err != nil || f.json == "-" {
		return err
	}
	if err := benchTable(w, c); err != nil {
		return err
	}
	for _, t := range targets {
		if t.PID == 0 {
			fmt.Fprintf(w, "\nThe process of %s is not known, so its CPU is not: it runs elsewhere, or --pid has to name it.\n", t.Name)
		}
	}
	return nil
}

// writeJSON writes v to a file, or to w where path is -. Path "" does nothing.
func writeJSON(w io.Writer, path string, v any) error {
	if path == "" {
		return nil
	}
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	text = append(text, '\n')
	if path == "-" {
		_, err = w.Write(text)
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// benchProgress returns the text of the progress line.
func benchProgress(p bench.Progress) string {
	line := fmt.Sprintf("%s: %s", p.Target, p.Phase)
	if p.Rounds > 1 {
		line = fmt.Sprintf("round %d/%d  %s", p.Round, p.Rounds, line)
	}
	if p.Total > 0 {
		line += fmt.Sprintf(" %.1f/%.1f s", min(p.Elapsed, p.Total).Seconds(), p.Total.Seconds())
	}
	if p.Elapsed >= 100*time.Millisecond && p.Ops > 0 {
		line += fmt.Sprintf("  %s/s", thousands(float64(p.Ops)/p.Elapsed.Seconds()))
	}
	return line
}
