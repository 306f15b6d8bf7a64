package main

import (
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
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/internal/backup"
	"github.com/streamd/streamd/internal/bundles"
	"github.com/streamd/streamd/internal/objects"
	"github.com/streamd/streamd/server/machine"
)

func salvageCommand() *cobra.Command {
	var accept map[string]string
	var to string
	var storage storageFlags
	var allowDamage bool
	var databases int
	salvage := &cobra.Command{
		Use:   "salvage DIR...",
		Short: "Make a backup of what stopped nodes still have, when a majority is lost for good",
		Long: `salvage reads the data directories of nodes that do not run and changes nothing in them. Of each shard it says which of the nodes have a
copy and how far that reaches, the newest first. With --to it writes a backup of the newest copy of every shard, which streamd restore
makes a new cluster of.

This is the last resort. Writes that were answered may be missing, if only nodes that are lost had them, and the newest ones may be there
although nobody was told that they were done. So give the directories of all nodes that are left, and say with --accept how far
the copy of each shard must reach.`,
		Args: usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if databases < 1 {
				return usageError{errors.New("--databases must be at least 1")}
			}
			s, err := cluster.OpenSalvage(aof.OS(), args...)
			if err != nil {
				return backupError{err}
			}
			defer func() { _ = s.Close() }() // it was only read
			w := cmd.OutOrStdout()
			if err := listSalvage(w, s); err != nil || to == "" {
				return err
			}
			if err := acceptSalvage(s, accept); err != nil {
				return err
			}
			store, err := storage.create(to)
			if err != nil {
				return err
			}
			defer store.Close()
			c := bundleCopy{ctx: cmd.Context(), allowDamage: allowDamage, out: w, remarks: cmd.ErrOrStderr()}
			return writeSalvage(c, s, args, store, databases)
		},
	}
	salvage.Flags().StringVar(&to, "to", "", "write a backup to `TARGET`: s3://bucket/prefix, a directory if it is one or there are bundles, else a file")
	salvage.Flags().BoolVar(&allowDamage, "allow-damage", false, allowDamageUsage)
	salvage.Flags().StringToStringVar(&accept, "accept", nil, "the lowest entry that the copy of each `SHARD=ENTRY` must reach to")
	salvage.Flags().IntVar(&databases, "databases", 16, "number of databases")
	storage.define(salvage)
	storage.defineRecipients(salvage)
	return salvage
}

// listSalvage says what there is, and how to accept all of it.
func listSalvage(w io.Writer, s *cluster.Salvage) error {
	fmt.Fprintf(w, "cluster %s\n", s.Cluster)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	var all []string
	for _, sh := range s.Shards {
		if len(sh.Copies) == 0 {
			fmt.Fprintf(t, "shard %d\tno copy\n", sh.Group)
			continue
		}
		for _, c := range sh.Copies {
			fmt.Fprintf(t, "shard %d\tterm %d\tentry %d\tnode %s\t%s\n", sh.Group, c.Term, c.Index, c.Node, c.Dir)
		}
		all = append(all, fmt.Sprintf("%d=%d", sh.Group, sh.Copies[0].Index))
	}
	if len(all) == len(s.Shards) {
		fmt.Fprintf(t, "the newest of each: --accept %s\n", strings.Join(all, ","))
	}
	return t.Flush()
}

// acceptSalvage tells whether the newest copies reach as far as is wanted.
func acceptSalvage(s *cluster.Salvage, accept map[string]string) error {
	known := map[string]bool{}
	for _, sh := range s.Shards {
		name := strconv.Itoa(int(sh.Group))
		known[name] = true
		if accept[name] == "" {
			return usageError{fmt.Errorf("--accept says which entry the copy of shard %s must reach to: run without --to on the directories of all "+
				"nodes that are left, to see which are the newest", name)}
		}
		least, err := strconv.ParseUint(accept[name], 10, 64)
		if err != nil {
			return usageError{fmt.Errorf("--accept %s=%s is not SHARD=ENTRY", name, accept[name])}
		}
		if len(sh.Copies) == 0 {
			return fmt.Errorf("none of these directories has a copy of shard %s: it can only come back from a backup", name)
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
	return nil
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

// writeSalvage writes the newest copy of every shard. All are in memory for that: their sizes come first.
func writeSalvage(c bundleCopy, s *cluster.Salvage, dirs []string, to objects.Store, databases int) error {
	for _, dir := range dirs {
		files, err := backup.OpenBundles(aof.OS(), dir)
		if err != nil {
			return err
		}
		defer files.Close()
		c.from = append(c.from, files)
	}
	path := to.String()
	info, err := os.Stat(path)
	asTarget := err == nil && info.IsDir() || objects.IsURL(path) || backup.Encrypts(to)
	contents, states := cluster.Backup{Cluster: s.Cluster}, []*machine.Machine(nil)
	for _, sh := range s.Shards {
		m, newest := machine.New(databases), sh.Copies[0]
		m.UseBundles(anyCopy(c.from))
		if err := s.Read(sh.Group, newest, salvaged{m}); err != nil {
			return backupError{err}
		}
		asTarget = asTarget || len(m.BundleNames()) > 0
		var size tally
		if err := encodeState(m, &size); err != nil {
			return err
		}
		states = append(states, m)
		contents.Shards = append(contents.Shards,
			cluster.BackupShard{Group: sh.Group, Slots: sh.Slots, Index: newest.Index, Term: newest.Term, Bytes: size.bytes})
	}
	if asTarget {
		if err := salvageToTarget(c, to, &contents, states); err != nil {
			return backupError{err}
		}
		return nil
	}
	file, err := aof.CreateSealed(aof.OS(), path, time.Now().UnixMilli())
	if err != nil {
		return err
	}
	defer file.Abort()
	if _, err = contents.WriteTo(file); err != nil {
		return err
	}
	for _, m := range states {
		if err := encodeState(m, file); err != nil {
			return err
		}
	}
	return sealBackup(c.out, file, path)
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
