package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
)

// salvageRun is one run of streamd cluster salvage.
type salvageRun struct {
	backupReading
	to, from, history, users string
	accept                   map[string]string

	found   *cluster.Salvage
	origin  backup.Origin
	states  map[uint16]*machine.Machine // by group
	bundles bundleCopy
}

func salvageCommand() *cobra.Command {
	r := &salvageRun{states: map[uint16]*machine.Machine{}}
	salvage := &cobra.Command{
		Use:   "salvage DIR...",
		Short: "Make a backup of what stopped nodes still have, when a majority is lost for good",
		Long: `salvage reads the data directories of nodes that do not run and changes nothing in them. Of each shard it says which of the nodes have a
copy and how far that reaches, the newest first. With --to it writes a backup of the newest copy of every shard, which streamd restore
makes a new cluster of.

This is the last resort. Writes that were answered may be missing, if only nodes that are lost had them, and the newest ones may be there
although nobody was told that they were done. So give the directories of all nodes that are left, and say with --accept how far
the copy of each shard must reach.

A shard without a copy needs --accept SHARD=backup and --from, or --accept SHARD=empty.`,
		Example: `  streamd cluster salvage A B
  streamd cluster salvage A B --to last.backup --accept 1=81734,2=backup --from /backup/orders`,
		Args: usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, dirs []string) error {
			return r.reading(cmd, func(ctx context.Context) error {
				r.bundles.ctx, r.bundles.out, r.bundles.remarks = ctx, cmd.OutOrStdout(), cmd.ErrOrStderr()
				return r.run(ctx, dirs)
			})
		},
	}
	flags := salvage.Flags()
	flags.StringVar(&r.to, "to", "", "write a backup to `TARGET`: s3://bucket/prefix, a directory if it is one or there are bundles or users, else a file")
	flags.BoolVar(&r.bundles.allowDamage, "allow-damage", false, allowDamageUsage)
	flags.StringToStringVar(&r.accept, "accept", nil, "the lowest entry that the copy of each `SHARD=ENTRY` must reach to, or backup, or empty")
	flags.StringVar(&r.from, "from", "", "the `BACKUP` for --accept SHARD=backup")
	flags.StringVar(&r.history, "history", "", "take the history with this `ID` from the backup (default: this cluster's)")
	flags.StringVar(&r.users, "backup-users", "auto", "`yes|no`: with the cluster's users; auto keeps them out of an unencrypted bucket")
	r.define(salvage)
	r.storage.defineRecipients(salvage)
	return salvage
}

func (r *salvageRun) run(ctx context.Context, dirs []string) (err error) {
	if r.users != "auto" && r.users != "yes" && r.users != "no" {
		return usageError{errors.New("--backup-users must be auto, yes or no")}
	}
	if r.found, err = cluster.OpenSalvage(aof.OS(), dirs...); err != nil {
		return err
	}
	defer func() { _ = r.found.Close() }() // it was only read
	if err := listSalvage(r.bundles.out, r.found); err != nil || r.to == "" {
		return err
	}
	if err := acceptSalvage(r.found, r.accept, r.from); err != nil {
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
		r.bundles.from, r.origin = append(r.bundles.from, files), cmp.Or(r.origin, origin)
	}
	r.origin.Lineage = cmp.Or(r.origin.Lineage, r.found.Cluster)
	to, err := r.storage.create(r.to)
	if err != nil {
		return err
	}
	defer to.Close()
	plainBucket := objects.IsURL(r.to) && !backup.Encrypts(to)
	if r.found.Users != nil && (r.users == "no" || r.users == "auto" && plainBucket) {
		r.found.Users = nil
		r.Note("the cluster's users are left out; --backup-users yes keeps them")
	}
	return r.withBackup(ctx, func() error { return r.write(ctx, to) })
}

// listSalvage says what there is, and how to accept all of it.
func listSalvage(w io.Writer, s *cluster.Salvage) error {
	fmt.Fprintf(w, "cluster %s\n", s.Cluster)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	var all []string
	lost := ""
	for _, sh := range s.Shards {
		if len(sh.Copies) == 0 {
			fmt.Fprintf(t, "shard %d\tno copy\n", sh.Group)
			all = append(all, fmt.Sprintf("%d=%s", sh.Group, acceptBackup))
			lost = fmt.Sprintf(" --from BACKUP\nwithout a backup, %d=%s gives up the keys of that shard", sh.Group, acceptEmpty)
			continue
		}
		for _, c := range sh.Copies {
			if c.Stale {
				c.Dir += " (stale: a backup may be newer)"
			}
			fmt.Fprintf(t, "shard %d\tterm %d\tentry %d\tnode %s\t%s\n", sh.Group, c.Term, c.Index, c.Node, c.Dir)
		}
		all = append(all, fmt.Sprintf("%d=%d", sh.Group, sh.Copies[0].Index))
	}
	_, _ = fmt.Fprintf(t, "the newest of each: --accept %s%s\n", strings.Join(all, ","), lost)
	return t.Flush()
}

// acceptSalvage tells whether the newest copies reach as far as is wanted.
func acceptSalvage(s *cluster.Salvage, accept map[string]string, from string) error {
	known, needsBackup := map[string]bool{}, false
	for _, sh := range s.Shards {
		name := strconv.Itoa(int(sh.Group))
		known[name] = true
		switch {
		case accept[name] == acceptBackup || accept[name] == acceptEmpty:
			needsBackup = needsBackup || accept[name] == acceptBackup
			continue
		case accept[name] == "" && len(sh.Copies) == 0:
			return usageError{noCopyError(name)}
		case accept[name] == "":
			return usageError{fmt.Errorf("--accept says which entry the copy of shard %s must reach to: run without --to on the directories of all "+
				"nodes that are left, to see which are the newest", name)}
		}
		least, err := strconv.ParseUint(accept[name], 10, 64)
		if err != nil {
			return usageError{fmt.Errorf("--accept %s=%s is not SHARD=ENTRY", name, accept[name])}
		}
		if len(sh.Copies) == 0 {
			return noCopyError(name)
		}
		if at := sh.Copies[0].Index; at < least {
			return fmt.Errorf("the newest copy of shard %s reaches to entry %d, and --accept wants %d", name, at, least)
		}
	}
	for name := range accept {
		if !known[name] {
			return usageError{fmt.Errorf("--accept %s=%s: the cluster has no shard %s", name, accept[name], name)}
		}
	}
	if needsBackup != (from != "") {
		return usageError{errors.New("--accept SHARD=backup and --from BACKUP go together")}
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
func (s salvaged) Commit(ops []byte) error   { return replay(s.machine, ops) }

// replay applies a frame to a machine that reads from a bundles.Store.Source.
func replay(m *machine.Machine, ops []byte) error {
	return bundles.Catch(func() error { return m.Replay(ops) })
}

// tally counts what is written to it.
type tally struct{ bytes int64 }

func (t *tally) Write(p []byte) (int, error) {
	t.bytes += int64(len(p))
	return len(p), nil
}

// readShards completes r.states, and lists them. All are in memory, because their sizes come first.
func (r *salvageRun) readShards(ctx context.Context) (*cluster.Backup, error) {
	contents := &cluster.Backup{Cluster: r.found.Cluster}
	for _, sh := range r.found.Shards {
		var newest cluster.SalvagedCopy
		if how := r.accepted(sh); how != acceptBackup && how != acceptEmpty {
			m := machine.New(r.Databases)
			m.UseBundles(anyCopy(r.bundles.from))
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
		var size tally
		if err := cmp.Or(encodeState(r.states[sh.Group], &size), ctx.Err()); err != nil {
			return nil, err
		}
		contents.Shards[at].Bytes = size.bytes
	}
	return contents, nil
}

// write writes the backup, as one file if that can hold it.
func (r *salvageRun) write(ctx context.Context, to objects.Store) error {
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
		return r.writeTarget(to, contents)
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
		if err := encodeState(r.states[sh.Group], file); err != nil {
			return err
		}
	}
	return sealBackup(r.bundles.out, file, path)
}

// walkKeys is how many keys are walked at a time; nobody waits for them here.
const walkKeys = 1 << 16

// encodeState writes a state as a snapshot.
func encodeState(m *machine.Machine, w io.Writer) error {
	img := m.Freeze()
	return bundles.Catch(func() error {
		for !img.Step(walkKeys) {
		}
		return img.Encode(w)
	})
}
