package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/settings"
)

// maxInterval is the largest backup-interval.
const maxInterval = time.Hour

// openDirectory opens the data directory of a single server that does not run.
func openDirectory(path string) (*Source, error) {
	if store.IsNodeDir(aof.OS(), path) {
		return nil, fmt.Errorf("%s is the directory of a cluster node: "+
			"use `streamd cluster backup` on a running cluster, "+
			"or `streamd cluster salvage` on the directories of stopped nodes", path)
	}
	ancestry, err := backup.LoadOrigin(aof.OS(), path)
	if err != nil {
		return nil, err
	}
	files, err := backup.OpenBundles(aof.OS(), path)
	if err != nil {
		return nil, err
	}
	s := &Source{origin: origin{files: files}, about: path, ancestry: ancestry}
	s.config = func(context.Context) (backup.Config, error) { return restoredConfig(path) }
	s.build = func(b *builder) error {
		m := b.newState()
		step := b.Progress.Start("replayed", progress.Bytes, 0)
		defer step.Stop()
		report, err := aof.Read(path, aof.OS(),
			func(r io.Reader, _ uint64) error { return m.Restore(io.TeeReader(r, step)) },
			func(ops []byte, _ uint64) error {
				step.Add(int64(len(ops)))
				return b.frame(m, ops)
			})
		if err == nil && report.Fresh && report.Snapshot.Name == "" {
			err = fmt.Errorf("%s holds no data of a server", path)
		}
		if err == nil {
			b.done(m, slots.All())
		}
		if m.AtMS() >= ancestry.RestoredMS { // otherwise nothing has changed since the last restore
			s.ancestry.RestoredMS = lastUploadMS(path)
		}
		return err
	}
	return s, nil
}

// lastUploadMS returns an upper bound for the time at which the last change of a data directory was
// uploaded. If a target has later changes, the directory is an old copy.
func lastUploadMS(dir string) (ms int64) {
	entries, _ := os.ReadDir(dir) // the restore reports the error
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			ms = max(ms, info.ModTime().Add(maxInterval).UnixMilli())
		}
	}
	return min(ms, time.Now().UnixMilli())
}

// restoredConfig returns the users and settings that an earlier restore has left in a data
// directory.
func restoredConfig(dir string) (c backup.Config, err error) {
	text, err := os.ReadFile(filepath.Join(dir, settings.RestoredUsers))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 1 && strings.EqualFold(words[0], "user") {
			c.Users = append(c.Users, strings.Join(words[1:], " "))
		}
	}
	if _, err := os.Stat(filepath.Join(dir, settings.RestoredSettings)); errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	c.Settings, err = settings.ReadRestored(dir)
	return c, err
}
