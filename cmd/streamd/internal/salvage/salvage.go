// Package salvage makes a backup of the shards that stopped nodes still have.
package salvage

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
)

// Options are the flags of streamd cluster salvage.
type Options struct {
	restore.Options
	Storage                  storage.Access
	To, From, History, Users string
	Accept                   map[string]string // by shard
	AllowDamage              bool
	Out                      io.Writer
}

type run struct {
	Options
	found   *cluster.Salvage
	origin  backup.Origin
	states  map[uint16]*machine.Machine // by group
	bundles anyCopy
}

// Run lists the replicas in the directories. With o.To, it writes a backup of the accepted ones.
func Run(ctx context.Context, dirs []string, o Options) (err error) {
	r := &run{Options: o, states: map[uint16]*machine.Machine{}}
	if r.Users != "auto" && r.Users != "yes" && r.Users != "no" {
		return cli.Usagef("--backup-users must be auto, yes or no")
	}
	if r.found, err = cluster.OpenSalvage(aof.OS(), dirs...); err != nil {
		return err
	}
	defer func() { _ = r.found.Close() }() // it was only read
	if err := list(r.Out, r.found); err != nil || r.To == "" {
		return err
	}
	if err := checkAccepted(r.found, r.Accept, r.From); err != nil {
		return err
	}
	for _, dir := range dirs {
		files, err := backup.OpenBundles(aof.OS(), dir)
		if err != nil {
			return err
		}
		defer files.Close()
		origin, err := backup.LoadOrigin(aof.OS(), dir)
		if err != nil {
			return err
		}
		r.bundles, r.origin = append(r.bundles, files), cmp.Or(r.origin, origin)
	}
	r.origin.Lineage = cmp.Or(r.origin.Lineage, r.found.Cluster)
	to, err := r.Storage.Create(r.To)
	if err != nil {
		return err
	}
	defer to.Close()
	plainBucket := objects.IsURL(r.To) && !backup.Encrypts(to)
	if r.found.Users != nil && (r.Users == "no" || r.Users == "auto" && plainBucket) {
		r.found.Users = nil
		r.Note("the cluster's users are left out; --backup-users yes keeps them")
	}
	return r.withBackup(ctx, func() error { return r.write(ctx, to) })
}

// list prints the replicas that were found, and the flags that accept all of them.
func list(w io.Writer, s *cluster.Salvage) error {
	_, _ = fmt.Fprintf(w, "cluster %s\n", s.Cluster)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	var all []string
	lost := ""
	for _, sh := range s.Shards {
		if len(sh.Copies) == 0 {
			_, _ = fmt.Fprintf(t, "shard %d\tno copy\n", sh.Group)
			all = append(all, fmt.Sprintf("%d=%s", sh.Group, acceptBackup))
			lost = fmt.Sprintf(" --from BACKUP\nwithout a backup, %d=%s gives up the keys of that shard", sh.Group, acceptEmpty)
			continue
		}
		for _, c := range sh.Copies {
			if index := storage.AwaitedSnapshot(c.Dir, sh.Group); index > 0 {
				c.Dir += fmt.Sprintf(" (awaits a snapshot of entry %d, and lacks its old bundles: prefer another node or a backup)", index)
			} else if c.Stale {
				c.Dir += " (stale: a backup may be newer)"
			}
			_, _ = fmt.Fprintf(t, "shard %d\tterm %d\tentry %d\tnode %s\t%s\n", sh.Group, c.Term, c.Index, c.Node, c.Dir)
		}
		all = append(all, fmt.Sprintf("%d=%d", sh.Group, sh.Copies[0].Index))
	}
	_, _ = fmt.Fprintf(t, "the newest of each: --accept %s%s\n", strings.Join(all, ","), lost)
	return t.Flush()
}

// checkAccepted returns an error unless the newest replicas reach as far as --accept demands.
func checkAccepted(s *cluster.Salvage, accept map[string]string, from string) error {
	known, needsBackup := map[string]bool{}, false
	for _, sh := range s.Shards {
		name := strconv.Itoa(int(sh.Group))
		known[name] = true
		switch {
		case accept[name] == acceptBackup || accept[name] == acceptEmpty:
			needsBackup = needsBackup || accept[name] == acceptBackup
			continue
		case accept[name] == "" && len(sh.Copies) == 0:
			return cli.Usage(noCopyError(name))
		case accept[name] == "":
			return cli.Usagef("--accept lacks the log entry that the copy of shard %s must reach: "+
				"to see the newest entries, run without --to on the directories of all remaining nodes", name)
		}
		least, err := strconv.ParseUint(accept[name], 10, 64)
		if err != nil {
			return cli.Usagef("--accept %s=%s is not SHARD=ENTRY", name, accept[name])
		}
		if len(sh.Copies) == 0 {
			return noCopyError(name)
		}
		if at := sh.Copies[0].Index; at < least {
			return fmt.Errorf("the newest copy of shard %s ends at entry %d, but --accept requires %d", name, at, least)
		}
	}
	for name := range accept {
		if !known[name] {
			return cli.Usagef("--accept %s=%s: the cluster has no shard %s", name, accept[name], name)
		}
	}
	if needsBackup != (from != "") {
		return cli.Usagef("--accept SHARD=backup and --from BACKUP must be given together")
	}
	return nil
}

func noCopyError(shard string) error {
	return fmt.Errorf("none of these directories has a copy of shard %[1]s: add a directory, "+
		"give --accept %[1]s=backup --from BACKUP, or give up its keys with --accept %[1]s=empty", shard)
}

// salvaged is a state being built (journal.State).
type salvaged struct{ machine *machine.Machine }

func (s salvaged) Restore(r io.Reader) error { return s.machine.Restore(r) }
func (s salvaged) Commit(ops []byte) error {
	return bundles.Catch(func() error { return s.machine.Replay(ops) })
}

// Slots tells cluster.Salvage which splits the state has passed.
func (s salvaged) Slots() slots.Set { return s.machine.Slots() }

// Split implements journal.Divisible.
func (s salvaged) Split(how journal.Split, asChild bool) error {
	split := s.machine.BeginSplit(how.Keep, how.Give)
	for !split.Step() {
	}
	if asChild {
		s.machine.Become(split.Child())
	}
	return nil
}

// readShards completes r.states, and lists them. All states are in memory, because a backup begins
// with their sizes.
func (r *run) readShards(ctx context.Context) (*cluster.Backup, error) {
	contents := &cluster.Backup{Cluster: r.found.Cluster}
	for _, sh := range r.found.Shards {
		var newest cluster.SalvagedCopy
		if how := r.accepted(sh); how != acceptBackup && how != acceptEmpty {
			m := machine.New(r.Databases)
			m.UseBundles(r.bundles)
			newest, r.states[sh.Group] = sh.Copies[0], m
			if err := cmp.Or(r.found.Read(sh.Group, newest, salvaged{m}), ctx.Err()); err != nil {
				return nil, err
			}
		}
		contents.Shards = append(contents.Shards,
			cluster.BackupShard{Group: sh.Group, Slots: sh.Slots, Index: newest.Index, Term: newest.Term})
	}
	r.addEmptyShards()
	for at, sh := range contents.Shards {
		var size progress.Step // counts the bytes
		if err := restore.Encode(ctx, r.states[sh.Group].Freeze(), &size); err != nil {
			return nil, err
		}
		contents.Shards[at].Bytes = size.Done.Load()
	}
	return contents, nil
}

// write writes the backup, as one file if possible.
func (r *run) write(ctx context.Context, to objects.Store) error {
	contents, err := r.readShards(ctx)
	if err != nil {
		return err
	}
	path := to.String()
	info, err := os.Stat(path)
	asTarget := err == nil && info.IsDir() || objects.IsURL(path) || backup.Encrypts(to) || r.found.Users != nil
	for _, m := range r.states {
		asTarget = asTarget || len(m.BundleNames()) > 0
	}
	if asTarget {
		return r.writeTarget(ctx, to, contents)
	}
	file, err := aof.CreateSealed(aof.OS(), path, time.Now().UnixMilli())
	if err != nil {
		return err
	}
	defer file.Abort()
	if _, err = contents.WriteTo(file); err != nil {
		return err
	}
	for _, sh := range contents.Shards {
		if err := restore.Encode(ctx, r.states[sh.Group].Freeze(), file); err != nil {
			return err
		}
	}
	return storage.Seal(r.Out, file, path)
}
