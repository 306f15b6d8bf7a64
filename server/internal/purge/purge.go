// Package purge removes the bytes of deleted data from one data directory, for XPURGE.
//
// A purge has two phases. First the leader of each shard logs rewrites, after which no state has
// deleted bytes (Scrub). Then each node replaces its files by a snapshot of that state (Erase).
// Package cluster asks the nodes for both.
package purge

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/internal/spill"
)

// A step that fails is tried again after retryEvery, until retryTimeout has passed.
const retryEvery, retryTimeout = 50 * time.Millisecond, 30 * time.Second

var errBusy = errors.New("another purge is under way")

// Directory is a data directory in use. Its methods are called without the executor's lock.
type Directory struct {
	FS      aof.FS
	Path    string
	Clock   func() time.Time
	Spiller *spill.Spiller
	// UploadEvery is backup-interval. Spooled changes stay about that long.
	UploadEvery time.Duration

	running sync.Mutex // held during a phase
}

// Scrub runs the first phase for the shard with the given index.
func (d *Directory) Scrub(ctx context.Context, at int) error {
	if !d.running.TryLock() {
		return errBusy
	}
	defer d.running.Unlock()
	return d.Spiller.Scrub(ctx, at)
}

// Erase runs the second phase. The steps of replaceLog write snapshots, and delete the log before
// them. Each step is repeated if it fails.
func (d *Directory) Erase(ctx context.Context, replaceLog ...func() error) error {
	if !d.running.TryLock() {
		return errBusy
	}
	defer d.running.Unlock()
	unused, err := d.Spiller.Sweep(ctx)
	if err != nil {
		return err
	}
	if err := d.retryEach(ctx, replaceLog...); err != nil {
		return err
	}
	spool := filepath.Join(d.Path, aof.UploadsName)
	spooled, err := d.find(spool, ".changes")
	if err != nil {
		return err
	}
	err = d.retryEach(ctx,
		func() error {
			left, err := d.Spiller.Sweep(ctx)
			return errors.Join(err, checkNoneLeft(unused, left, "a backup, transfer or reply still needs the bundle %v"))
		},
		func() error {
			left, err := d.find(spool, ".changes")
			return errors.Join(err, checkNoneLeft(spooled, left, "%v still waits for backup-target"))
		})
	if err != nil {
		return err
	}
	kept, err := d.find(d.Path, ".dropped")
	return errors.Join(err, checkNoneLeft(kept, kept, "a repair has kept %v: delete such files by hand"))
}

// retryEach runs steps in order, and repeats each one until it succeeds.
func (d *Directory) retryEach(ctx context.Context, steps ...func() error) error {
	for _, step := range steps {
		end := d.Clock().Add(retryTimeout + 2*d.UploadEvery)
		for err := step(); err != nil; err = step() {
			if ctx.Err() != nil || d.Clock().After(end) {
				return err
			}
			time.Sleep(retryEvery)
		}
	}
	return nil
}

// checkNoneLeft returns an error that names one of the files that are in both lists, if there is
// one.
func checkNoneLeft[Name comparable](before, now map[Name]int64, format string) error {
	for name := range before {
		if _, left := now[name]; left {
			return fmt.Errorf(format, name)
		}
	}
	return nil
}

// find returns the sizes of the files with a suffix in a folder and in those of a node's groups and
// log, by path.
func (d *Directory) find(folder, suffix string) (map[string]int64, error) {
	found := map[string]int64{}
	for folders := []string{folder}; len(folders) > 0; folders = folders[1:] {
		entries, err := d.FS.ReadDir(folders[0])
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			path := filepath.Join(folders[0], e.Name)
			if strings.HasSuffix(e.Name, suffix) {
				found[path] = e.Size
			} else if e.Dir && (e.Name == "log" || strings.HasPrefix(e.Name, "group-")) {
				folders = append(folders, path)
			}
		}
	}
	return found, nil
}
