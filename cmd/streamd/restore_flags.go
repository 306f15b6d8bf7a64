package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/moment"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
)

const usualDatabases = 16

const allowDamageUsage = "continue if a bundle is damaged or missing; XDAMAGED then lists its entries"

// backupReading holds the flags of the commands that read backups.
type backupReading struct {
	restore.Options
	storage storageFlags
	request restore.Request
}

func (f *backupReading) define(cmd *cobra.Command) {
	cmd.Flags().IntVar(&f.Databases, "databases", usualDatabases, "number of databases of the server that wrote the backup")
	cmd.Flags().StringVar(&f.Scratch, "scratch", "", "keep temporary bundles in this `DIR` (default $TMPDIR)")
	f.storage.defineIdentities(cmd)
	f.storage.define(cmd)
}

// restoreRun is one run of streamd restore.
type restoreRun struct {
	backupReading
	until string

	dir    restore.Directory
	choice restore.Choice
	to     connection
	sender restore.Sender
}

func (r *restoreRun) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&r.until, "until", "",
		"point-in-time recovery: the state just before this `MOMENT`: 10m, 14:02, 2027-03-01T14:02:00Z, a day or an id")
	flags.StringVar(&r.request.History, "history", "", "use the history with this `ID`, not the current one")
	flags.BoolVar(&r.request.EachShard, "each-shard", false, "the newest state of each shard, even if their moments differ")
	flags.BoolVar(&r.Strict, "strict", false, "fail if MAXLEN, MAXAGE, MAXBYTES or a TTL would remove restored data at once")
	flags.BoolVar(&r.KeepAll, "keep-all", false, "turn such limits off, and print how to set them again")
	flags.BoolVar(&r.dir.Cluster, "cluster", false, "for the first node of a new cluster, not for a single server")
	flags.IntVar(&r.dir.Shards, "shards", 0, "divide the keys among `N` shards (default: as many as the backup has)")
	flags.BoolVar(&r.dir.Users, "with-users", false, "also restore the users and their passwords")
	flags.BoolVar(&r.dir.Settings, "with-settings", false, "also restore the settings, except for addresses, paths and TLS")
	flags.BoolVar(&r.dir.AllowDamage, "allow-damage", false, allowDamageUsage)
	flags.StringVar(&r.to.addr, "to", "", "the running server, or any node: `HOST:PORT`, a socket or a redis:// URL")
	flags.StringArrayVar(&r.choice.Patterns, "match", nil, "the keys that match this `PATTERN`, as for KEYS; may be repeated")
	flags.IntVar(&r.choice.DB, "db", 0, "only keys of the database with this `NUMBER` (default: of all)")
	flags.BoolVar(&r.choice.Deleted, "deleted", false, "only deleted streams, each as it was just before its last deletion")
	flags.BoolVar(&r.sender.Merge, "merge", false, "add the old messages to a stream that exists, and keep its new ones")
	flags.BoolVar(&r.sender.Replace, "replace", false, "overwrite keys that exist")
	flags.BoolVar(&r.sender.SkipExisting, "skip-existing", false, "leave keys that exist as they are")
	flags.Var(newDurationFlag(&r.to.retryTimeout, time.Minute), "timeout", "give up if the server is unreachable for this long; 0: never")
	r.to.login.define(cmd)
	r.backupReading.define(cmd)
}

// check refuses arguments and flags that do not go together.
func (r *restoreRun) check(cmd *cobra.Command, args []string) (err error) {
	given := cmd.Flags().Changed
	untilMS := time.Now().UnixMilli()
	if given("until") {
		if untilMS, err = moment.Start(r.until, time.Now()); err != nil {
			return fmt.Errorf("--until cannot be %q: %w", r.until, err)
		}
	}
	r.request.AllowDamage = r.dir.AllowDamage
	if given("until") || r.choice.Deleted {
		r.request.UntilMS = max(untilMS, 1)
	}
	if r.choice.Deleted && r.request.EachShard {
		return errors.New("give either --deleted or --each-shard, not both")
	}
	if given("to") {
		return r.checkTo(cmd, args)
	}
	for _, name := range []string{"match", "db", "deleted", "merge", "replace", "skip-existing"} {
		if given(name) {
			return fmt.Errorf("--%s needs --to HOST:PORT; a directory gets all keys", name)
		}
	}
	switch {
	case given("shards") && !r.dir.Cluster:
		return errors.New("--shards needs --cluster")
	case given("shards") && (r.dir.Shards < 1 || r.dir.Shards > store.MaxShards):
		return fmt.Errorf("--shards must be 1 to %d", store.MaxShards)
	}
	return cobra.ExactArgs(2)(cmd, args)
}

func (r *restoreRun) checkTo(cmd *cobra.Command, args []string) error {
	given := cmd.Flags().Changed
	for _, name := range []string{"cluster", "shards", "with-users", "with-settings", "allow-damage"} {
		if given(name) {
			return fmt.Errorf("--%s is for a directory, and cannot be used with --to", name)
		}
	}
	switch at, err := connect.ParseAddress(r.to.addr); {
	case err != nil:
		return fmt.Errorf("--to: %w", err)
	case at.DB != 0:
		return errors.New("each key goes back to its own database: leave the number out of the URL, and choose with --db")
	case r.choice.DB < 0:
		return errors.New("--db must not be negative")
	case !given("match"):
		return errors.New("--to needs --match PATTERN; '*' takes all keys")
	case r.sender.Replace && r.sender.SkipExisting:
		return errors.New("give either --replace or --skip-existing, not both")
	case len(args) > 1:
		return fmt.Errorf("--to takes the place of a directory: leave out %q", args[1])
	case !given("db"):
		r.choice.DB = -1
	}
	return cobra.ExactArgs(1)(cmd, args)
}
