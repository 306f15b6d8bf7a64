package salvage

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/stream"
)

// anyCopy is a stream.Source that takes each part from the first directory that can read it.
type anyCopy []*bundles.Store

// Directory implements stream.Source.
func (all anyCopy) Directory(name bundles.Name) *stream.Directory {
	for _, s := range all {
		if d, err := s.Directory(context.Background(), name); err == nil {
			return d
		}
	}
	return all[0].Source().Directory(name)
}

// Block implements stream.Source.
func (all anyCopy) Block(d *stream.Directory, n int) *stream.Block {
	for _, s := range all {
		if b, err := s.Block(context.Background(), d.Name(), n); err == nil {
			return b
		}
	}
	return all[0].Source().Block(d, n)
}

// Keep implements stream.Source.
func (all anyCopy) Keep(b *stream.Bundle) { all[0].Keep(b) }

// ForImage implements stream.Source.
func (all anyCopy) ForImage(*stream.Stream) stream.Source { return all }

// writeTarget adds the states, their bundles and the users to a target.
func (r *run) writeTarget(ctx context.Context, to objects.Store, contents *cluster.Backup) error {
	target, err := backup.Create(ctx, to, time.Now())
	if err != nil {
		return err
	}
	defer target.Close()
	target.Source, target.Cluster, target.Origin = "salvage", contents.Cluster, r.origin
	for _, sh := range contents.Shards {
		m := r.states[sh.Group]
		err := target.AddShard(sh, m.BundleNames(), func(w io.Writer) error { return restore.Encode(ctx, m.Freeze(), w) })
		if err == nil {
			err = r.addBundles(target, m.BundleNames())
		}
		if err != nil {
			return err
		}
	}
	if r.found.Users != nil {
		if err := target.AddConfig(backup.Config{Users: r.found.Users}); err != nil {
			return err
		}
	}
	if err := storage.Commit(r.Progress, target); err != nil {
		return err
	}
	return storage.Complete(r.Out, target, to.String())
}

func (r *run) addBundles(target *backup.Writer, names []bundles.Name) error {
	return r.CopyBundles(names, r.AllowDamage, func(name bundles.Name) error {
		if needed, err := target.Needs(name); err != nil || !needed {
			return err
		}
		return target.CopyBundle(name, r.bundles...)
	}, func(name bundles.Name) error {
		at := slices.IndexFunc(r.bundles, func(s *bundles.Store) bool { return s.Has(name) })
		return target.AddDamaged(name, r.bundles[max(at, 0)])
	})
}
