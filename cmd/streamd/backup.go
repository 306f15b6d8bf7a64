package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

func backupCommand() *cobra.Command {
	var quick bool
	var users string
	var access storageFlags
	var cmd *cobra.Command
	cmd, _ = asking("backup TARGET", "Add a backup of a running server or cluster to a directory or bucket",
		cobra.ExactArgs(1), func(a *asker, args []string) error {
			store, err := access.Create(args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			if !cmd.Flags().Changed("quick") {
				quick = objects.IsURL(args[0])
			}
			run := backupRun{asker: a, quick: quick, remarks: cmd.ErrOrStderr()}
			switch users = cmp.Or(users, os.Getenv("STREAMD_BACKUP_USERS"), "auto"); users {
			case "auto", "yes", "no":
				run.users = users == "yes" || users == "auto" && backup.Encrypts(store)
			default:
				return usageError{errors.New("--backup-users must be auto, yes or no")}
			}
			if err := run.to(store); err != nil {
				return backupError{err}
			}
			return nil
		})
	access.define(cmd)
	access.defineRecipients(cmd)
	cmd.Long = `backup has the server, or a node of each shard, write a snapshot with all that was answered before.
It fetches the snapshots, and the bundles that TARGET lacks. Clients are served meanwhile.

TARGET is a directory on this machine or s3://bucket/prefix: new, empty, or with earlier backups.
The exit code is 0 only if the backup is complete. After a break, run the same command again.`
	cmd.Example = `  streamd backup /backup/orders --addr 10.0.0.1:6379
  streamd backup s3://backups/orders --backup-endpoint https://storage.example.com
  streamd restore /backup/orders /var/lib/streamd-restored`
	cmd.Annotations = map[string]string{ifInterrupted: "the next backup goes on with the bundles that have arrived"}
	cmd.Flags().Lookup("addr").Usage = "the server, or any node of the cluster, `HOST:PORT`"
	cmd.Flags().BoolVar(&quick, "quick", false, "check only the length of the bundles that TARGET has already (for s3:// the default)")
	cmd.Flags().StringVar(&users, "backup-users", "", "`yes|no`: with users and settings (default: if the backup is encrypted)")
	cmd.AddCommand(backupListCommand(), backupVerifyCommand(), backupForgetCommand())
	return cmd
}

// backupPart is a snapshot on a server, read up to its state.
type backupPart struct {
	*aof.SnapshotReader
	from    *remote
	shard   cluster.BackupShard
	bundles []bundles.Name
}

// rewind reads from the beginning of the snapshot up to its state.
func (p *backupPart) rewind() (cluster.BackupShard, error) {
	r, err := aof.ReadSnapshot(p.from, p.from.export.Name)
	if err != nil {
		return cluster.BackupShard{}, err
	}
	if p.SnapshotReader = r; p.from.export.Cluster == "" {
		return cluster.BackupShard{Group: 1, Slots: everySlot(), Index: r.Info().Index}, nil
	}
	shard, err := cluster.ReadShardSnapshot(r)
	shard.Group, shard.Slots = p.from.export.Shard.Group, p.from.export.Shard.Slots
	return shard, err
}

// backupRun is one run of streamd backup.
type backupRun struct {
	*asker
	quick   bool
	users   bool      // and settings
	remarks io.Writer // for progress
	target  *backup.Writer
	parts   []*backupPart

	fetched, fetchedBytes, replaced atomic.Int64 // of bundles
}

func (r *backupRun) to(store objects.Store) (err error) {
	if _, err := r.do("XBACKUP", "END", "none"); err != nil { // before anything is made in the store
		if strings.Contains(err.Error(), "unknown command") {
			err = cmp.Or(r.notStreamd(), fmt.Errorf("%s runs a streamd before 0.4.0: back it up with "+
				"BGSAVE, or with `streamd cluster backup`", r.addr))
		}
		return err
	}
	var config backup.Config
	if r.users {
		if config, err = r.fetchConfig(); err != nil {
			return err
		}
	}
	if r.target, err = backup.Create(r.ctx, store, time.Now()); err != nil {
		return err
	}
	defer r.close()
	if err := r.begin(); err != nil {
		return err
	}
	r.target.Source, r.target.Cluster = r.addr, r.parts[0].from.export.Cluster
	for _, p := range r.parts {
		if e := p.from.export; r.target.Origin.RestoredMS == 0 && e.Lineage != "" {
			r.target.Origin = backup.Origin{Lineage: e.Lineage, RestoredMS: e.RestoredMS}
		}
		if err := objects.Resend(func() error { return r.fetchState(p) }); err != nil {
			return err
		}
		if err := r.fetchBundles(p); err != nil {
			return err
		}
		_ = p.Close() // the node may delete these files now
	}
	if r.users {
		if err := r.target.AddConfig(config); err != nil {
			return err
		}
	}
	if err := storage.Commit(progress.New(r.remarks, r.remarks), r.target); err != nil {
		return err
	}
	return r.report(store.String())
}

func (r *backupRun) close() {
	closeParts(r.parts)
	r.target.Close()
}

func closeParts(parts []*backupPart) {
	for _, p := range parts {
		_ = p.Close() // or else the server gives it up after a minute
	}
}

// begin has all snapshots written before the first is fetched, so that their moments are close.
func (r *backupRun) begin() error {
	shown := progress.New(r.remarks, r.remarks).Start("the server has written", "snapshots", 0)
	defer shown.Stop()
	p, err := r.beginPart(nil, []string{"XBACKUP"})
	if err == nil {
		r.parts = append(r.parts, p)
	}
	if err == nil || !strings.HasSuffix(err.Error(), "name a shard") {
		return err
	}
	r.parts, err = r.beginShards(shown, "XBACKUP")
	return err
}

const (
	// A backup begins again, after splitPause, if a shard was split between two snapshots.
	mostBeginnings = 10
	splitPause     = time.Second
)

// beginShards returns snapshots that have each slot exactly once.
func (a *asker) beginShards(shown *progress.Step, command ...string) ([]*backupPart, error) {
	for range mostBeginnings {
		s, err := a.status()
		if err != nil {
			return nil, err
		}
		if len(s.Shards) == 0 {
			return nil, fmt.Errorf("%s is not in a cluster yet", a.addr)
		}
		var parts []*backupPart
		for i := range s.Shards {
			p, err := a.part(s, &s.Shards[i], command...)
			if err != nil {
				closeParts(parts)
				return nil, fmt.Errorf("shard %d: %w", i+1, err)
			}
			parts = append(parts, p)
			shown.Add(1)
		}
		if haveEachSlotOnce(parts) {
			return parts, nil
		}
		closeParts(parts)
		time.Sleep(splitPause)
	}
	return nil, errors.New("shards are being split: run the backup again when that has ended")
}

func haveEachSlotOnce(parts []*backupPart) bool {
	left := slots.All()
	for _, p := range parts {
		for _, r := range p.shard.Slots {
			own := slots.Range{First: int(r.From), Last: int(r.To)}
			if !left.Covers(own) {
				return false
			}
			left = left.Without(own)
		}
	}
	return left.Len() == 0
}

// verb names the shard in a line of progress, if there are several.
func (r *backupRun) verb(p *backupPart, verb string) string {
	if len(r.parts) == 1 {
		return verb
	}
	return fmt.Sprintf("shard %d of %d: %s", slices.Index(r.parts, p)+1, len(r.parts), verb)
}

func (r *backupRun) fetchState(p *backupPart) error {
	shown := progress.New(r.remarks, r.remarks).Start(r.verb(p, "copied"), progress.Bytes, p.from.export.Bytes)
	defer shown.Stop()
	if _, err := p.rewind(); err != nil {
		return err
	}
	names, state, err := backup.PeekBundles(p)
	if p.bundles = names; err != nil {
		return err
	}
	return r.target.AddShard(p.shard, names, func(w io.Writer) error {
		_, err := io.Copy(io.MultiWriter(w, shown), state)
		return err
	})
}

// needs returns the test whether a bundle has to be fetched.
func (r *backupRun) needs(p *backupPart) func(bundles.Name) (bool, error) {
	if !r.quick {
		return r.target.Needs
	}
	sizes := map[bundles.Name]int64{}
	if told := p.from.export.BundleBytes; len(told) == len(p.bundles) { // 0.4.0 tells none
		for at, name := range p.bundles {
			sizes[name] = told[at]
		}
	}
	return func(name bundles.Name) (bool, error) { return r.target.NeedsByLength(name, sizes[name]) }
}

func (r *backupRun) fetchBundles(p *backupPart) error {
	var nodes [backup.Workers]asker
	var windows [backup.Workers]*bufio.Reader
	for i := range nodes {
		windows[i] = bufio.NewReaderSize(nil, backupWindow)
		nodes[i] = r.another(p.from.node.addr)
		defer nodes[i].close()
	}
	shown := progress.New(r.remarks, r.remarks).Start(r.verb(p, "saved"), "bundles", int64(len(p.bundles)))
	defer shown.Stop()
	needs := r.needs(p)
	return backup.Each(p.bundles, func(worker int, name bundles.Name) error {
		defer shown.Add(1)
		if needed, err := needs(name); err != nil || !needed {
			return err
		}
		if r.target.Had(name) {
			r.replaced.Add(1)
		}
		from := &remoteBundle{node: &nodes[worker], id: p.from.export.ID, name: name}
		if err := objects.Resend(func() error {
			from.offset = 0
			windows[worker].Reset(from)
			return r.target.AddBundle(name, windows[worker])
		}); err != nil {
			return cmp.Or(from.err, err)
		}
		r.fetched.Add(1)
		r.fetchedBytes.Add(from.offset)
		return nil
	})
}

func (r *backupRun) report(dir string) error {
	size, needed := r.fetchedBytes.Load(), int64(0)
	for _, p := range r.parts {
		size, needed = size+p.from.export.Bytes, needed+int64(len(p.bundles))
	}
	what := count(int64(len(r.parts)), "snapshot", "snapshots")
	if needed > 0 {
		what += fmt.Sprintf(" and %d of %s", r.fetched.Load(), count(needed, "bundle", "bundles"))
	}
	if n := r.replaced.Load(); n > 0 {
		_, _ = fmt.Fprintf(r.out, "replaced %s in %s: check its disk\n",
			count(n, "damaged bundle", "damaged bundles"), dir)
	}
	_, _ = fmt.Fprintf(r.out, "fetched %s, %d bytes\n", what, size)
	return storage.Complete(r.out, r.target, dir)
}

// remoteBundle reads the file of a bundle from a server.
type remoteBundle struct {
	node   *asker
	id     string
	name   bundles.Name
	offset int64
	err    error // of the server or the connection
}

func (b *remoteBundle) Read(p []byte) (int, error) {
	want := min(len(p), backupWindow)
	piece, err := b.node.fetch("XBACKUP", "READ", b.id, strconv.FormatInt(b.offset, 10),
		strconv.Itoa(want), b.name.String())
	if b.err = err; err != nil {
		return 0, err
	}
	n := copy(p, piece)
	if b.offset += int64(n); n < want {
		return n, io.EOF
	}
	return n, nil
}

// fetchWithin bounds the wait for one piece, so that a silent server does not keep a target locked.
const fetchWithin = 2 * time.Minute

// fetch is do for a piece of a file. It waits for a server whose places for slow work are taken.
func (a *asker) fetch(words ...string) ([]byte, error) {
	if a.conn == nil {
		if err := a.connect(); err != nil {
			return nil, err
		}
	}
	_ = a.conn.SetDeadline(time.Now().Add(fetchWithin)) // do reports a broken connection
	for {
		v, err := a.do(words...)
		switch {
		case errors.Is(err, workers.ErrBusy):
			time.Sleep(busyPause)
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil, fmt.Errorf("%s hung up in the middle of the backup", a.addr)
		default:
			return v.Text, err
		}
	}
}

const busyPause = 20 * time.Millisecond
