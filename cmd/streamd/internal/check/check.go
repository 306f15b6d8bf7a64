// Package check examines and repairs the data directory of a stopped server or node.
package check

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/holdfile"
)

// Options are the flags of streamd check.
type Options struct {
	Repair, Deep bool
	From         string // a backup with good bundles
	Storage      storage.Access
	Progress     *progress.Line
}

// Run prints the findings about a directory. It returns an error if damage remains.
func Run(out io.Writer, dir string, flags Options) error {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return cli.Usage(cmp.Or(storage.WantKind(dir), fmt.Errorf("%s is a file, and check takes a data directory", dir)))
	}
	if flags.From != "" {
		flags.Deep = true
		if !flags.Repair {
			return cli.Usagef("--from needs --repair")
		}
		if err := wantBundles(flags.From, &flags.Storage); err != nil {
			return err
		}
	}
	if store.IsNodeDir(aof.OS(), dir) {
		return checkNode(&cli.Printer{Out: out}, dir, flags)
	}
	return checkServer(&cli.Printer{Out: out}, dir, flags)
}

// checkServer checks the directory of a single server.
func checkServer(w *cli.Printer, dir string, flags Options) error {
	var c census
	v, files := c.visitor(), &bundleCheck{}
	if hasBundles(dir) {
		var err error
		if files, err = checkServerBundles(dir, flags); err != nil {
			return cli.Usage(err)
		}
		if c.files, err = backup.OpenBundles(aof.OS(), dir); err != nil {
			return cli.Usage(err)
		}
		defer c.files.Close()
		c.atKept = files.locate
	}
	examine := aof.Check
	if flags.Repair {
		examine = aof.Repair
	}
	report, err := examine(dir, aof.OS(), v)
	if err != nil && len(report.Damage) == 0 {
		return cli.Usage(err)
	}
	if files.needed != nil && len(report.Damage) == 0 {
		files.print(w)
		return files.giveUpBlocks(w)
	}
	switch lost := printFindings(w, dir, &report, &c, files, flags.Repair && err == nil); {
	case err == nil && flags.Repair && files.needed != nil:
		return checkServer(w, dir, flags) // the log is intact now
	case err == nil && len(report.Damage) > 0 && !flags.Repair:
		return errors.New("the directory is damaged")
	case err == nil && lost:
		return errBundleDamage
	}
	return err
}

// printFindings prints all findings, and reports whether entries in bundles are lost.
func printFindings(w *cli.Printer, dir string, r *aof.CheckReport, c *census, files *bundleCheck, repaired bool) (lost bool) {
	if r.Snapshot.Name != "" {
		w.Linef("snapshot %s: index %d, %d bytes, written %s", r.Snapshot.Name, r.Snapshot.Index, r.Snapshot.Size,
			cli.UTC(r.Snapshot.Created()))
	}
	what := "frames after the snapshot"
	if r.Shared {
		what = "records of a cluster node's groups"
	}
	printLog(w, dir, r, what)
	lost = files.print(w)
	for i := range r.Damage {
		w.Linef("damage: %v", &r.Damage[i])
	}
	verb, mends := "a repair drops", "a repair mends"
	if repaired {
		verb, mends = "dropped", "mended"
	}
	for _, name := range backups(r.Damage) {
		w.Linef("if %s is a backup: `streamd restore %s NEW-DIR` makes a data directory of it", name, cli.Quote(filepath.Join(dir, name)))
	}
	printEach(w, mends, r.Mends)
	printEach(w, verb, r.Drops)
	if lost {
		files.advise(w, "Without a good copy, XDAMAGED DROP gives up their entries once the server runs")
	}
	switch {
	case r.Unrepairable != "":
		w.Linef("beyond repair: %s", r.Unrepairable)
		w.Linef("next: `streamd restore BACKUP NEW-DIR` makes a new directory of a backup; " +
			"`streamd inspect FILE` shows what can be read of a file here")
	case len(r.Damage) == 0 && lost:
	case len(r.Damage) == 0:
		w.Linef("no damage")
	case repaired:
		w.Linef("%s", c.text("kept", "lost"))
		printAside(w, dir, r)
		w.Linef("next: `streamd --dir %s`", cli.Quote(dir))
	default:
		w.Linef("%s", c.text("a repair keeps", "loses"))
		w.Linef("next: if you have an intact copy of the damaged file, put it in its place. "+
			"Otherwise run `streamd check --repair %s`. It keeps the original files, "+
			"and prints how to undo the repair and how to recover their intact data", cli.Quote(dir))
	}
	return lost
}

// backups lists the snapshots that are intact, but do not belong to this log.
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

// printAside prints where a repair has kept the original files, and how to undo the repair.
func printAside(w *cli.Printer, dir string, r *aof.CheckReport) {
	undo := "cd " + cli.Quote(dir)
	for _, a := range r.Aside {
		if strings.HasSuffix(a.From, ".dropped") {
			w.Linef("original file: %s; `streamd inspect` shows what is in it", filepath.Join(dir, a.From))
		}
		undo += " && mv -f " + a.From + " " + a.To
	}
	if slices.ContainsFunc(r.Drops, func(d aof.Drop) bool { return d.Frames > 0 }) {
		w.Linef("to replay the intact commands after the damage on a running server, " +
			"though some may depend on lost ones\n(do this before clients write, or entries get new ids):")
	}
	for _, d := range r.Drops {
		if d.Frames > 0 {
			w.Linef("    streamd inspect --commands --after %d %s | redis-cli --pipe",
				r.LastIndex, cli.Quote(filepath.Join(dir, asideOf(r, d.File))))
		}
	}
	w.Linef("to undo the repair, before a server runs there: %s", undo)
}

// printLog prints what a log contains, apart from damage, and which keys are on hold.
func printLog(w *cli.Printer, dir string, r *aof.CheckReport, what string) {
	w.Linef("log: %d segments, %d %s, %d bytes, last index %d", r.Segments, r.Frames, what, r.Bytes, r.LastIndex)
	if r.Cut != nil {
		w.Linef("unfinished end: %s from offset %d on, %d bytes; it was never synced, and the next start removes it",
			r.Cut.File, r.Cut.Offset, r.Cut.Bytes)
	}
	for _, s := range r.Short {
		w.Linef("short: %v; the missing part held no data, and the next start extends the file", s)
	}
	printEach(w, "not ours", r.Ignored)
	holds, err := holdfile.Open(aof.OS(), dir)
	if err != nil {
		w.Linef("on hold: not known: %v; deleting that file lifts all holds", err)
	}
	for _, h := range holds.Keys() {
		w.Linef("on hold: key %s in db %d since %s, after a panic in its timed work (%s): %s",
			resp.Quote([]byte(h.Key)), h.DB, cli.UTC(time.UnixMilli(h.SinceMS)), h.Work, h.Cause)
	}
}

// printEach prints a line for each item.
func printEach[T any](w *cli.Printer, label string, items []T) {
	for _, item := range items {
		w.Linef("%s: %v", label, item)
	}
}
