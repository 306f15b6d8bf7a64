package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/backup"
)

func checkCommand() *cobra.Command {
	var flags checkFlags
	check := &cobra.Command{
		Use:   "check DIR",
		Short: "Examine a data directory, and repair it if asked to",
		Long: `check reads the snapshot and the log of a data directory that no server has open, and looks for all
its bundles; --deep reads these too. It says what is in the directory, what is damaged, and how many
entries and keys a repair keeps and loses. It changes nothing.

With --repair it makes a server start again. Everything before the damage stays, and so does everything
behind it if what is wrong can be told from the rest, as a single wrong byte can. Each file that it changes
is kept as it was, under a name that ends in ".dropped", and check says how to undo the repair.
With --from it first replaces bad bundles, from a TARGET of streamd backup or another data directory.
If the log needs a lost block of a bundle, a repair drops the entries of that block.

The directory of a node of a cluster is examined as a whole: identity, log, vote and snapshot of each group.
A repair of it never drops anything: the other nodes have the data.`,
		Args: usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := args[0]
			flags.remarks = cmd.ErrOrStderr()
			if info, err := os.Stat(dir); err == nil && !info.IsDir() {
				return usageError{cmp.Or(wantKind(dir), fmt.Errorf("%s is a file, and check takes a data directory", dir))}
			}
			if flags.from != "" {
				if flags.deep = true; !flags.repair {
					return usageError{errors.New("--from needs --repair")}
				}
				if err := wantBundles(flags.from, &flags.storage); err != nil {
					return err
				}
			}
			if store.IsNodeDir(aof.OS(), dir) {
				return checkNode(cmd.OutOrStdout(), dir, flags)
			}
			return checkServer(cmd.OutOrStdout(), dir, flags)
		},
	}
	check.Flags().BoolVar(&flags.deep, "deep", false, "read all bundles too")
	check.Flags().StringVar(&flags.from, "from", "", "with --repair: read all bundles, and replace the bad ones from this `BACKUP`")
	check.Flags().BoolVar(&flags.repair, "repair", false, "mend or drop what keeps a server from starting; the files as they were stay beside")
	flags.storage.define(check)
	flags.storage.defineIdentities(check)
	return check
}

// checkServer is check for the directory of a single server.
func checkServer(w io.Writer, dir string, flags checkFlags) error {
	var c census
	v, files := c.visitor(), &bundleCheck{}
	if hasBundles(dir) {
		var err error
		if files, err = checkServerBundles(dir, flags); err != nil {
			return usageError{err}
		}
		if c.files, err = backup.OpenBundles(aof.OS(), dir); err != nil {
			return usageError{err}
		}
		defer c.files.Close()
		c.atKept = files.locate
	}
	examine := aof.Check
	if flags.repair {
		examine = aof.Repair
	}
	report, err := examine(dir, aof.OS(), v)
	if err != nil && len(report.Damage) == 0 {
		return usageError{err}
	}
	if files.needed != nil && len(report.Damage) == 0 {
		files.tell(w)
		return files.giveUpBlocks(w)
	}
	switch lost := tell(w, dir, &report, &c, files, flags.repair && err == nil); {
	case err == nil && flags.repair && files.needed != nil:
		return checkServer(w, dir, flags) // the log is intact now
	case err == nil && len(report.Damage) > 0 && !flags.repair:
		return errors.New("the directory is damaged")
	case err == nil && lost:
		return errBundleDamage
	}
	return err
}

// tell prints all findings, and reports whether entries in bundles are lost.
func tell(w io.Writer, dir string, r *aof.CheckReport, c *census, files *bundleCheck, repaired bool) (lost bool) {
	if r.Snapshot.Name != "" {
		_, _ = fmt.Fprintf(w, "snapshot %s: index %d, %d bytes, written %s\n", r.Snapshot.Name, r.Snapshot.Index, r.Snapshot.Size,
			r.Snapshot.Created().UTC().Format("2006-01-02 15:04:05 UTC"))
	}
	what := "frames after the snapshot"
	if r.Shared {
		what = "records of a cluster node's groups"
	}
	tellLog(w, r, what)
	tellHolds(w, dir)
	lost = files.tell(w)
	for i := range r.Damage {
		_, _ = fmt.Fprintf(w, "damage: %v\n", &r.Damage[i])
	}
	verb, mends := "a repair drops", "a repair mends"
	if repaired {
		verb, mends = "dropped", "mended"
	}
	for _, name := range backups(r.Damage) {
		_, _ = fmt.Fprintf(w, "if %s is a backup: `streamd restore %s NEW-DIR` makes a data directory of it\n", name, quoted(filepath.Join(dir, name)))
	}
	for _, m := range r.Mends {
		_, _ = fmt.Fprintf(w, "%s: %v\n", mends, m)
	}
	for _, d := range r.Drops {
		_, _ = fmt.Fprintf(w, "%s: %v\n", verb, d)
	}
	if lost {
		files.advise(w, "Without a good copy, XDAMAGED DROP gives up their entries once the server runs")
	}
	text := c.text()
	switch {
	case r.Unrepairable != "":
		_, _ = fmt.Fprintf(w, "beyond repair: %s\n", r.Unrepairable)
		_, _ = fmt.Fprintf(w, "next: `streamd restore BACKUP NEW-DIR` makes a new directory of a backup; "+
			"`streamd inspect FILE` shows what can be read of a file here\n")
	case len(r.Damage) == 0 && lost:
	case len(r.Damage) == 0:
		_, _ = fmt.Fprintln(w, "no damage")
	case repaired:
		_, _ = fmt.Fprintln(w, strings.NewReplacer("a repair keeps", "kept", "loses", "lost").Replace(text))
		tellAside(w, dir, r)
		_, _ = fmt.Fprintf(w, "next: `streamd --dir %s`\n", quoted(dir))
	default:
		_, _ = fmt.Fprintln(w, text)
		_, _ = fmt.Fprintf(w, "next: if you have a better copy of the damaged file, put it there. Else `streamd check --repair %s`; "+
			"it keeps the files as they are beside the new ones, and says how to undo it and how to have back what is intact in them\n", quoted(dir))
	}
	return lost
}

// backups lists the snapshots that are whole, and not of this log.
func backups(damage []aof.DamageError) (names []string) {
	for i := range damage {
		if name := damage[i].Backup; name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// asideOf returns the name under which a repair has kept a file.
func asideOf(r *aof.CheckReport, name string) string {
	for _, a := range r.Aside {
		if a.To == name {
			return a.From
		}
	}
	return name
}

// tellAside says where the files are as they were before a repair, and how to have them back.
func tellAside(w io.Writer, dir string, r *aof.CheckReport) {
	undo := "cd " + quoted(dir)
	for _, a := range r.Aside {
		if strings.HasSuffix(a.From, ".dropped") {
			_, _ = fmt.Fprintf(w, "as it was: %s; `streamd inspect` shows what is in it\n", filepath.Join(dir, a.From))
		}
		undo += " && mv -f " + a.From + " " + a.To
	}
	if slices.ContainsFunc(r.Drops, func(d aof.Drop) bool { return d.Frames > 0 }) {
		_, _ = fmt.Fprintln(w, "to have a running server carry out again what was intact behind the damage, as far as that makes sense without what is missing\n"+
			"(before clients write, or entries get new ids):")
	}
	for _, d := range r.Drops {
		if d.Frames > 0 {
			_, _ = fmt.Fprintf(w, "    streamd inspect --commands --after %d %s | redis-cli --pipe\n", r.LastIndex, quoted(filepath.Join(dir, asideOf(r, d.File))))
		}
	}
	_, _ = fmt.Fprintf(w, "to undo the repair, before a server runs there: %s\n", undo)
}
