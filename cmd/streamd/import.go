package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/importer"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
)

// importFlags are the flags of `streamd import`.
type importFlags struct {
	from, to             login
	target               string
	databases            string
	choice               importer.Selection
	tolerance            importer.Tolerance
	check, old           string
	follow, verify, scan bool
	users, back          bool
	sentinelPassword     string
	psync                string
	path                 string // SOURCE, if that is a file
}

func importCommand() *cobra.Command {
	f := &importFlags{to: login{prefix: "to-"}}
	cmd := &cobra.Command{
		Use:   "import SOURCE",
		Short: "Come over from a Redis or Valkey",
		Long: `import copies the keys of a running Redis or Valkey into a streamd, or into any node of a cluster, while clients go on. SOURCE is its address,
HOST[:PORT]. The source sends a snapshot, as to a replica: its user needs +ping +info +replconf +psync. Keys that are there already are replaced.
What cannot be taken is listed, with the reason. After an interruption the same command begins anew.

SOURCE can also be the path of a dump.rdb, of an appendonly.aof or its manifest, or of a directory with them. If a directory has a log and a
dump, the log is read: name the dump if that is newer. A log that has commands is refused: an empty streamd that starts with the directory as its
dir, and with appendonly yes, loads it.

--check asks a server what its clients use, and lists what streamd lacks or does in another way, with what to do about it: commands that were
sent since the server started, types of keys, settings, functions, modules, users. It changes nothing. Of more than 100,000 keys it looks at a
sample.

--follow has the server or cluster at --to follow SOURCE, with REPLICAOF, and shows how far it is. The target must be empty, and reach SOURCE at
the same address. Clients can only read there until --switch. Ctrl-C ends only the display, and the same command shows it again. The login for
SOURCE becomes import-user and import-pass of each node, and --tls its tls-replication. The nodes also get the contents of --cacert, --cert
and --key, which they use only for SOURCE. A node that starts again has them only from its
configuration, or when the command is repeated.

--scan is for services that forbid replication, and with --follow for a Redis Cluster too. It reads with SCAN and DUMP, then again what has changed. Stop
the writers, and run it once more.

--switch ends a move with REPLICAOF: the server at --to has followed OLD, gets the users that it lacks, and takes over. OLD holds back writes for
less than a second, until the last one has arrived. From then on OLD and its replicas refuse them (min-replicas-to-write, kept by CONFIG
REWRITE), so that nobody who was forgotten writes there. Blocked readers and subscribers are disconnected.

--users copies only the users that the target lacks, for a move without --switch. It never changes a user or password of the target.

--back goes back: SOURCE is a streamd, and the Redis at --to takes over. It first names what Redis cannot hold, then copies while clients go on,
and holds writes for the last changes. Keys that SOURCE lacks are deleted. Then the Redis accepts writes, and SOURCE refuses them.

The address of a Sentinel stands for its master.

--verify copies nothing. It compares every key with its copy and lists those that differ, with the reason.

A repeated copy from a server deletes the keys that an earlier run copied and the source no longer has, unless they were changed on the target.

A step that leaves something out names it and fails, unless --accept-skipped is given. Values of modules and damaged keys are named in the last
line, and make a copy or a switch fail only with --strict.

Exit codes: 0 done, nothing differs, or nothing stands in the way; 1 failed; 2 the command line is wrong; 4 of --verify and --check: something
differs, or has to be answered before a move.`,
		Example: `  streamd import --check 10.0.0.2
  streamd import 10.0.0.2:6379 --password secret --to 10.0.0.3:6379
  streamd import 10.0.0.2:6379 --to 10.0.0.3:6379 --follow
  streamd import 10.0.0.2:6379 --to 10.0.0.3:6379 --verify
  streamd import --switch 10.0.0.2:6379 --to 10.0.0.3:6379
  streamd import 10.0.0.3:6379 --to 10.0.0.2:6379 --back
  streamd import /var/lib/redis/dump.rdb`,
		Args: usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.check, "check", "", "say what the server at `HOST[:PORT]` uses that streamd lacks")
	flags.StringVar(&f.old, "switch", "", "have the server at --to take over from the one at `OLD`, which it follows")
	flags.StringVar(&f.target, "to", "", "import into the server at `HOST:PORT` (default: the one that STREAMD_… describes)")
	flags.StringVar(&f.choice.Match, "match", "", "only keys that match this `PATTERN`")
	flags.StringVar(&f.databases, "db", "", "only database N, into database M: `N[:M]` (default: all, each into its own)")
	flags.BoolVar(&f.follow, "follow", false, "have the server at --to follow the source; with --scan: copy again and again what has changed")
	flags.BoolVar(&f.verify, "verify", false, "compare every key with its copy")
	flags.BoolVar(&f.scan, "scan", false, "read with SCAN and DUMP")
	flags.StringVar(&f.psync, "psync-command", "", "`NAME` that the source has for PSYNC")
	flags.BoolVar(&f.tolerance.Accept, "accept-skipped", false, "succeed although something was left out")
	flags.BoolVar(&f.tolerance.Strict, "strict", false, "fail also if values of modules or damaged keys were left out")
	flags.BoolVar(&f.users, "users", false, "copy the users that the target lacks, and no keys")
	flags.StringVar(&f.sentinelPassword, "sentinel-password", "", "password of the Sentinel that is given as the source (default: the login of its master, or none)")
	flags.BoolVar(&f.back, "back", false, "have the Redis at --to take over from the streamd SOURCE")
	f.from.define(cmd)
	f.to.define(cmd)
	return cmd
}

func (f *importFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.complete(args); err != nil {
		return usageError{err}
	}
	if len(args) > 0 {
		if err := storage.RefuseImport(args[0]); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	source, err := f.asker(ctx, cmd, &f.from)
	if err != nil {
		return err
	}
	defer source.close()
	if f.check != "" {
		source.at(f.check)
		return probed(source.checkImport(f.sentinelPassword))
	}
	if f.old != "" {
		source.at(f.old)
	} else {
		source.at(args[0])
	}
	target, err := f.asker(ctx, cmd, &f.to)
	if err != nil {
		return err
	}
	if f.target != "" {
		target.at(f.target)
	} else if err := target.own(nil); err != nil {
		return err
	}
	x := &importRun{importFlags: f, source: source, target: target, out: cmd.OutOrStdout(), line: newLiveLine(os.Stderr)}
	err = x.run(ctx)
	x.line.clear()
	return probed(err)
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
	case f.tolerance.Accept && f.tolerance.Strict:
		return errors.New("--accept-skipped allows gaps, and --strict allows none: give one of them")
	case f.back && (f.target == "" || len(args) == 0 || f.follow || f.scan || f.verify || f.users):
		return errors.New("--back is a step of its own: `streamd import STREAMD --to REDIS --back`")
	case f.users && (f.check != "" || f.old != "" || f.follow || f.scan || f.verify):
		return errors.New("--users is a step of its own: `streamd import SOURCE --to NEW --users`")
	case f.verify && (f.follow || f.scan):
		return errors.New("--verify copies nothing: leave out --follow and --scan")
	case f.follow && !f.scan && (f.choice.Match != "" || f.databases != ""):
		return errors.New("--follow copies all keys: leave out --match and --db, or add --scan")
	case f.follow && !f.scan && f.psync != "":
		return errors.New("--follow is the work of the target, which knows only PSYNC: leave out --psync-command, or add --scan")
	}
	if len(args) > 0 {
		if info, err := os.Stat(args[0]); err == nil && info.Mode()&os.ModeSocket == 0 {
			f.path = args[0]
		}
	}
	if f.path != "" && (f.follow || f.scan || f.verify || f.users) {
		return fmt.Errorf("%s is a file: --follow, --scan, --users and --verify need a running server", f.path)
	}
	if f.path != "" && f.back {
		return fmt.Errorf("%s is a file: --back needs a running streamd", f.path)
	}
	if f.databases == "" {
		return nil
	}
	from, to, both := strings.Cut(f.databases, ":")
	if !both {
		to = from
	}
	var err error
	if f.choice.From, err = strconv.Atoi(from); err == nil {
		f.choice.To, err = strconv.Atoi(to)
	}
	if err != nil || f.choice.From < 0 || f.choice.To < 0 {
		return fmt.Errorf("--db %s: give a database N, or N:M", f.databases)
	}
	f.choice.One = true
	return nil
}

func (f *importFlags) asker(ctx context.Context, cmd *cobra.Command, l *login) (*asker, error) {
	secure, err := l.config()
	if err != nil {
		return nil, err
	}
	return &asker{ctx: ctx, user: l.user, password: l.password, secure: secure, flags: *l, out: cmd.OutOrStdout()}, nil
}

// defaultPort is the port of an address without one.
const defaultPort = "6379"

// at sets the address: HOST, HOST:PORT or the path of a unix socket.
func (a *asker) at(word string) {
	if strings.HasPrefix(word, "/") {
		a.network, a.addr = "unix", word
		return
	}
	a.addr = word
	if _, _, err := net.SplitHostPort(word); err != nil {
		a.addr = net.JoinHostPort(strings.Trim(word, "[]"), defaultPort)
	}
}
