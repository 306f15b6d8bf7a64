package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/importer"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/server/origin"
)

// importFlags are the flags of `streamd import`.
type importFlags struct {
	importer.Run
	from, to                      login
	target, databases, check, old string
	yes                           bool
}

func importCommand() *cobra.Command {
	f := &importFlags{to: login{connect.Login{FlagPrefix: "to-"}}}
	cmd := &cobra.Command{
		Use:   "import SOURCE",
		Short: "Migrate from a Redis or Valkey",
		Long: `import copies the keys of a running Redis or Valkey into a streamd, or into any node of a cluster,
while clients keep working. SOURCE is its address: HOST[:PORT], a socket or a redis:// URL. The
address of a Sentinel stands for its master. The source sends a snapshot, as to a replica, so its
user needs +ping +info +replconf +psync. Existing keys are replaced. Items that cannot be copied are
listed, with the reason. After an interruption the same command starts over.

SOURCE can also be the path of a dump.rdb, of an appendonly.aof or its manifest, or of a directory
with them. If a directory has both a log and a dump, import reads the log: name the dump if that is
newer. A log that contains commands is refused. To load such a log, start an empty streamd with the
directory as its dir, and with appendonly yes.

--check asks a server what its clients use: the commands sent since it started, types of keys,
settings, functions, modules and users. It lists the ones that streamd lacks or handles differently,
with what to do. It changes nothing. Above 100,000 keys it checks a sample.

--follow makes the server or cluster at --to replicate SOURCE, with REPLICAOF, and shows its lag.
The target must be empty, and must reach SOURCE at the same address. It is read-only until --switch.
Ctrl-C ends only the display, and the same command shows it again. The login for SOURCE becomes
import-user and import-pass of each node, and --tls sets tls-replication. The nodes also get the
contents of --cacert, --cert and --key, which they use only for SOURCE. After a restart a node needs
them in its configuration, or the command must be repeated.

--scan is for services that forbid replication, and with --follow also for a Redis Cluster. It reads
all keys with SCAN and DUMP, and then the changed keys again. Stop the writers, and run it once more.

--switch completes a migration with REPLICAOF. The server at --to, which has followed OLD, gets the
users that it lacks and takes over. OLD pauses writes for less than a second, until the last one is
replicated. From then on OLD and its replicas refuse writes (min-replicas-to-write, saved by CONFIG
REWRITE), so that no forgotten client writes there. Blocked readers and subscribers are disconnected.
Before the pause, it counts the entries that the target's policies will delete, and asks at a
terminal. Without a terminal it needs --yes if unread or pending entries may be among them.

--users copies only the users that the target lacks, for a migration without --switch. It never
changes a user or password of the target.

--back migrates back: SOURCE is a streamd, and the Redis at --to takes over. It first lists the
items that Redis cannot store. Then it copies while clients keep working, and pauses writes for the
last changes. Keys that SOURCE lacks are deleted. Then the Redis accepts writes, and SOURCE refuses
them.

--verify copies nothing. It compares every key with its copy, and lists the differences.

A repeated copy from a server deletes the keys that an earlier run copied and the source no longer
has, unless they were changed on the target.

If a step leaves an item out, it names the item and fails, unless --accept-skipped is given. Values
of modules and damaged keys are named in the last line, and make a copy or a switch fail only with
--strict.

Exit codes: 0 done, no differences, or no obstacles; 1 failed; 2 the command line is wrong;
4 --verify has found a difference, or --check has found an obstacle to the migration.`,
		Example: `  streamd import --check 10.0.0.2
  streamd import 10.0.0.2:6379 --password secret --to 10.0.0.3:6379
  streamd import 10.0.0.2:6379 --to 10.0.0.3:6379 --follow
  streamd import 10.0.0.2:6379 --to 10.0.0.3:6379 --verify
  streamd import --switch 10.0.0.2:6379 --to 10.0.0.3:6379
  streamd import 10.0.0.3:6379 --to 10.0.0.2:6379 --back
  streamd import /var/lib/redis/dump.rdb`,
		Args: usage(cobra.MaximumNArgs(1)),
		RunE: f.run,
	}
	flags := cmd.Flags()
	flags.StringVar(&f.check, "check", "", "list the features that the server at `HOST[:PORT]` uses and streamd lacks")
	flags.StringVar(&f.old, "switch", "", "make the server at --to take over from the one at `OLD`, which it follows")
	flags.StringVar(&f.target, "to", "", strings.Replace(addrUsage, "/DB", "", 1))
	flags.StringVar(&f.Choice.Match, "match", "", "only keys that match this `PATTERN`")
	flags.StringVar(&f.databases, "db", "", "only database N, into database M: `N[:M]` (default: all, each into its own)")
	flags.BoolVar(&f.Follow, "follow", false, "make the server at --to replicate the source; with --scan: keep copying the changed keys")
	flags.BoolVar(&f.Verify, "verify", false, "compare every key with its copy")
	flags.BoolVar(&f.Scan, "scan", false, "read with SCAN and DUMP")
	flags.StringVar(&f.PSYNC, "psync-command", "", "`NAME` of the PSYNC command, if the source has renamed it")
	flags.BoolVar(&f.Tolerance.Accept, "accept-skipped", false, "succeed even if items were left out")
	flags.BoolVar(&f.Tolerance.Strict, "strict", false, "fail also if values of modules or damaged keys were left out")
	flags.BoolVar(&f.Users, "users", false, "copy the users that the target lacks, and no keys")
	flags.StringVar(&f.SentinelPassword, "sentinel-password", "",
		"password of the Sentinel that is given as the source (default: the login of its master, or none)")
	flags.BoolVar(&f.Back, "back", false, "make the Redis at --to take over from the streamd SOURCE")
	flags.BoolVarP(&f.yes, "yes", "y", false, "with --switch: do not ask before the target's policies delete entries")
	f.from.define(cmd)
	f.to.define(cmd)
	return cmd
}

func (f *importFlags) run(cmd *cobra.Command, args []string) (err error) {
	if err := f.complete(args); err != nil {
		return cli.Usage(err)
	}
	if len(args) > 0 {
		if err := cmp.Or(storage.RefuseImport(args[0]), refuseEntries(args[0])); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	source := cmp.Or(f.check, f.old, strings.Join(args, ""), "127.0.0.1")
	if f.Path == "" {
		if f.Source, err = f.from.Endpoint(source, ""); err != nil {
			return err
		}
	}
	if f.check != "" {
		return checkImport(ctx, cmd.OutOrStdout(), f.Source, f.SentinelPassword)
	}
	if f.Target, err = f.to.Endpoint(f.target, ""); err != nil {
		return err
	}
	if f.Source.DB != 0 || f.Target.DB != 0 {
		return cli.Usagef("import copies all databases: leave the number out of the URL, and choose with --db N:M")
	}
	f.Switch, f.Out, f.Line = f.old != "", cmd.OutOrStdout(), progress.New(cmd.ErrOrStderr(), cmd.OutOrStdout())
	f.ConfirmSwitch = func() error { return f.confirmLosses(ctx, cmd) }
	return f.Do(ctx)
}

// refuseEntries returns an error that suggests `streamd add`, if the source has the extension of a
// CSV or JSON file and is no data file of Redis.
func refuseEntries(path string) error {
	if _, err := os.Stat(path); err != nil && strings.ContainsAny(path, "=@") {
		return nil // it is an address, and may contain a password
	}
	ending := filepath.Ext(path)
	if !slices.Contains([]string{".csv", ".tsv", ".json", ".jsonl", ".ndjson"}, strings.ToLower(ending)) {
		return nil
	}
	if files, err := origin.Open(path, origin.FileOptions{AppendOnly: true}); err == nil && importer.CheckFiles(files) == nil {
		return nil
	}
	return fmt.Errorf("import reads the data of Redis: did you mean `streamd add %s %s`?",
		cli.Quote(strings.TrimSuffix(filepath.Base(path), ending)), cli.Quote(path))
}

// complete checks that the flags are compatible, and fills in the fields derived from them.
func (f *importFlags) complete(args []string) error {
	switch {
	case f.check != "" && f.old != "":
		return errors.New("--check and --switch are two steps: give one of them")
	case (f.check != "" || f.old != "") && len(args) > 0:
		return errors.New("--check and --switch name the server themselves: leave out SOURCE")
	case f.check == "" && f.old == "" && len(args) == 0:
		return errors.New("SOURCE is missing: `streamd import SOURCE`, or `streamd import --check HOST`")
	case f.Tolerance.Accept && f.Tolerance.Strict:
		return errors.New("--accept-skipped allows gaps, and --strict allows none: give one of them")
	case f.Back && (f.target == "" || len(args) == 0 || f.Follow || f.Scan || f.Verify || f.Users):
		return errors.New("--back needs SOURCE and --to, and no other step: " +
			"run `streamd import STREAMD --to REDIS --back`")
	case f.Users && (f.check != "" || f.old != "" || f.Follow || f.Scan || f.Verify):
		return errors.New("--users cannot be combined with other steps: run `streamd import SOURCE --to NEW --users`")
	case f.Verify && (f.Follow || f.Scan):
		return errors.New("--verify copies nothing: leave out --follow and --scan")
	case f.Follow && !f.Scan && (f.Choice.Match != "" || f.databases != ""):
		return errors.New("--follow copies all keys: leave out --match and --db, or add --scan")
	case f.Follow && !f.Scan && f.PSYNC != "":
		return errors.New("with --follow the target always sends PSYNC: leave out --psync-command, or add --scan")
	}
	if len(args) > 0 {
		if info, err := os.Stat(args[0]); err == nil && info.Mode()&os.ModeSocket == 0 {
			f.Path = args[0]
		}
	}
	if f.Path != "" && (f.Follow || f.Scan || f.Verify || f.Users) {
		return fmt.Errorf("%s is a file: --follow, --scan, --users and --verify need a running server", f.Path)
	}
	if f.Path != "" && f.Back {
		return fmt.Errorf("%s is a file: --back needs a running streamd", f.Path)
	}
	if f.databases == "" {
		return nil
	}
	from, to, both := strings.Cut(f.databases, ":")
	if !both {
		to = from
	}
	var err error
	if f.Choice.From, err = strconv.Atoi(from); err == nil {
		f.Choice.To, err = strconv.Atoi(to)
	}
	if err != nil || f.Choice.From < 0 || f.Choice.To < 0 {
		return fmt.Errorf("--db %s: give a database N, or N:M", f.databases)
	}
	f.Choice.One = true
	return nil
}
