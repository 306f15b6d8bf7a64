package check

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// errBundleDamage ends a check that has already said what to do.
var errBundleDamage = errors.New("bundles are damaged or missing")

// bundleCheck is the result of examining the bundles of a data directory.
type bundleCheck struct {
	Options
	dir      string
	stats    bundles.Stats
	named    map[bundles.Name]bool // bundles that the snapshots need; a replay rebuilds all others
	bad      []*bundles.DamageError
	entries  map[bundles.Part]string // result of locate; nil: all bundles of the snapshots count as needed
	replaced []string
	lacking  []error // why the backup could not replace a file
	needed   error   // the lost block at which a start fails; nil: there is none
}

// used reports whether the directory has or needs bundles.
func (c *bundleCheck) used() bool { return c.stats.Bundles > 0 || len(c.named)+len(c.bad) > 0 }

// snapshotBundles returns the bundles that a snapshot file names. It ignores an unreadable file,
// which the check of the snapshot reports.
func snapshotBundles(path string) []bundles.Name {
	r, err := aof.OpenSnapshot(aof.OS(), path)
	if err != nil {
		return nil
	}
	defer func() { _ = r.Close() }() // it was only read
	if r.Info().Term > 0 {
		if _, err := cluster.ReadShardSnapshot(r); err != nil {
			return nil
		}
	}
	names, _ := machine.SnapshotBundles(r)
	return names
}

// nodeBundles returns the bundles that the snapshots of a node's shards need.
func nodeBundles(dir string, r *store.NodeReport) (names []bundles.Name) {
	for _, g := range r.Groups {
		if gone, _ := store.Released(aof.OS(), dir, g.Group); g.Group != 0 && g.Snapshot != "" && !gone {
			names = append(names, snapshotBundles(filepath.Join(store.GroupDir(dir, g.Group), g.Snapshot))...)
		}
	}
	return names
}

// hasBundles reports whether the directory of a single server has or needs bundles.
func hasBundles(dir string) bool {
	entries, _ := aof.OS().ReadDir(dir)
	return slices.ContainsFunc(entries, func(e aof.Entry) bool {
		_, _, snapshot := aof.ParseSnapshotName(e.Name)
		return e.Name == bundles.Folder || snapshot && snapshotBundles(filepath.Join(dir, e.Name)) != nil
	})
}

// dryRunStart builds the state as a server would at startup, up to the first damage.
func dryRunStart(dir string) (c *census, err error) {
	c = &census{}
	if c.files, err = backup.OpenBundles(aof.OS(), dir); err != nil {
		return nil, err
	}
	v := c.visitor()
	v.Always, v.Kept, v.Lost = true, nil, nil
	if _, err = aof.Check(dir, aof.OS(), v); err == nil && restore.LostBundle(c.failed) == nil {
		err = c.failed
	}
	if err != nil {
		c.files.Close()
	}
	return c, err
}

// checkServerBundles is checkBundles for a single server. It also finds out whether the log needs
// a lost block.
func checkServerBundles(dir string, flags Options) (*bundleCheck, error) {
	start, err := dryRunStart(dir)
	if err != nil {
		return nil, err
	}
	defer start.files.Close()
	var suspects []bundles.Name
	for _, bad := range start.files.Damaged() {
		suspects = append(suspects, bad.Name)
	}
	if start.failed == nil {
		suspects = append(suspects, slices.DeleteFunc(start.state.BundleNames(), func(n bundles.Name) bool {
			return start.files.FileBytes(n) > 0
		})...)
	}
	c, err := checkBundles(dir, start.named, flags, suspects...)
	if err != nil {
		return nil, err
	}
	if start.failed != nil && c.replaced != nil {
		if start, err = dryRunStart(dir); err != nil {
			return nil, err
		}
		defer start.files.Close()
	}
	c.needed = start.failed
	if c.needed == nil {
		c.locate(start.state)
	}
	return c, nil
}

// giveUpBlocks handles a log that is intact but needs a lost block. It prints which entries a
// repair drops, and with --repair drops them.
func (c *bundleCheck) giveUpBlocks(w *cli.Printer) error {
	w.Linef("damage: the log needs a bundle: %v", c.needed)
	r, err := dropLostBlocks(c.dir, c.Repair)
	if err != nil {
		return err
	}
	verb := "a repair drops"
	if c.Repair {
		verb = "dropped"
	}
	for _, l := range r.Losses {
		w.Linef("%s: %s of %s in db %d", verb, cli.Count(l.Entries, "entry", "entries"), resp.Quote([]byte(l.Key)), l.DB)
	}
	if r.Refused > 0 {
		w.Linef("%s: %s that cannot be made without them", verb, cli.Count(r.Refused, "change", "changes"))
	}
	w.Linef("all other changes stay. Groups of these streams may deliver entries again, or have pending " +
		"entries that no consumer got: XAUTOCLAIM delivers those")
	if !c.Repair {
		c.advise(w, "Without a good copy, --repair alone drops these entries")
		return errBundleDamage
	}
	printAside(w, c.dir, &aof.CheckReport{Aside: r.Aside})
	return checkServer(w, c.dir, c.Options)
}

// checkBundles finds the bad files of a directory, and replaces them if the flags name a backup.
// It reads the suspects even without --deep.
func checkBundles(dir string, named []bundles.Name, flags Options, suspects ...bundles.Name) (*bundleCheck, error) {
	lock, err := aof.LockDir(aof.OS(), dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = lock.Close() }() // nothing was written to it
	files, err := bundles.Open(aof.OS(), dir, bundles.Options{Offline: true, ReadOnly: flags.From == ""})
	if err != nil {
		return nil, err
	}
	defer files.Close()
	c := &bundleCheck{Options: flags, dir: dir, named: map[bundles.Name]bool{}}
	for _, name := range named {
		c.named[name] = true
	}
	files.Expect(slices.Values(named))
	read := files.Noted()
	if flags.Deep {
		read = files.Names()
	}
	shown := flags.Progress.Start("read", "bundles", int64(len(read)+len(suspects)))
	err = backup.Each(append(read, suspects...), func(_ int, name bundles.Name) error {
		defer shown.Add(1)
		if err := files.Check(name); restore.LostBundle(err) == nil {
			return err
		}
		return nil
	})
	shown.Stop()
	if err == nil && flags.From != "" {
		err = c.replace(files)
	}
	c.stats, c.bad = files.Stats(), files.Damaged()
	return c, err
}

func (c *bundleCheck) replace(files *bundles.Store) error {
	from, _, err := c.Storage.Open(c.From) // a data directory has its bundles in the same folder
	if err != nil {
		return err
	}
	defer from.Close()
	if err := backup.UnlockBundles(context.Background(), from); err != nil {
		return err
	}
	sameFile := func(a, b *bundles.DamageError) bool { return a.Name == b.Name }
	all := slices.CompactFunc(files.Damaged(), sameFile)
	shown := c.Progress.Start("fetched", "bundles", int64(len(all)))
	defer shown.Stop()
	for _, bad := range all {
		switch err := backup.FetchBundle(context.Background(), from, bad.Name, files); {
		case err == nil:
			c.replaced = append(c.replaced, bad.File)
		case restore.LostBundle(err) == nil:
			return err
		case c.named[bad.Name]:
			c.lacking = append(c.lacking, err)
		}
		shown.Add(1)
	}
	return nil
}

// wantBundles returns an error if --from has no bundles. Otherwise a repair would drop entries that
// the right backup could have restored.
func wantBundles(from string, access *storage.Access) error {
	if objects.IsURL(from) {
		stored, _, err := access.Open(from)
		if err != nil {
			return err
		}
		defer stored.Close()
		if marked, err := backup.Marked(context.Background(), stored); marked || err != nil {
			return err
		}
	}
	if info, err := os.Stat(filepath.Join(from, bundles.Folder)); err == nil && info.IsDir() || backup.Is(aof.OS(), from) {
		return nil
	}
	return cli.Usagef("--from %s is neither a directory of `streamd backup` nor a data "+
		"directory with bundles", from)
}

// print prints the findings, and reports whether entries are lost.
func (c *bundleCheck) print(w *cli.Printer) (lost bool) {
	if !c.used() {
		return false
	}
	how := "--deep reads them"
	if c.Deep {
		how = "all were read"
	}
	w.Linef("bundles: %s, %d bytes; %s", cli.Count(c.stats.Bundles, "file", "files"), c.stats.FileBytes, how)
	printEach(w, "replaced", c.replaced)
	printEach(w, "no good copy", c.lacking)
	for _, bad := range c.bad {
		switch {
		case !c.named[bad.Name]:
			w.Linef("no loss: %v; the next start rebuilds it from the log if needed", bad)
		case c.entries != nil && c.entries[bad.Part] == "":
			w.Linef("no loss: %v; its entries were deleted", bad)
		default:
			w.Linef("damage: %v%s", bad, c.entries[bad.Part])
			lost = true
		}
	}
	return lost
}

// locate describes the entries that a state has in each part of the bad files.
func (c *bundleCheck) locate(state *machine.Machine) {
	text, headBad := map[bundles.Part]string{}, map[bundles.Name]bool{}
	for _, bad := range c.bad {
		headBad[bad.Name] = bad.Block == bundles.Head
	}
	for db, o := range state.BundledStreams() {
		for b := range o.Stream.AllBundles() {
			note := func(block int, entries int64, first, last stream.ID) {
				text[bundles.Part{Name: b.Name, Block: block}] += fmt.Sprintf("; %s of %s in db %d, %v to %v",
					cli.Entries(entries, b.Delayed), resp.Quote([]byte(o.Key())), db, first, last)
			}
			if whole, bad := headBad[b.Name]; whole {
				note(bundles.Head, b.Entries, b.First, b.Last)
			} else if bad {
				for block := range b.Blocks(o.Stream.Source().Directory(b.Name), stream.MinID) {
					note(block.N, block.Entries, block.First, block.Last)
				}
			}
		}
	}
	c.entries = text
}

// advise says how to get bad bundles back, and what else can be done.
func (c *bundleCheck) advise(w *cli.Printer, otherwise string) {
	w.Linef("next: `streamd check %s --repair --from BACKUP` replaces bad bundles. %s",
		cli.Quote(c.dir), otherwise)
}
