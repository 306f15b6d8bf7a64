package main

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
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
func (r *salvageRun) writeTarget(to objects.Store, contents *cluster.Backup) error {
	c := r.bundles
	target, err := backup.Create(c.ctx, to, time.Now())
	if err != nil {
		return err
	}
	defer target.Close()
	target.Source, target.Cluster, target.Origin = "salvage", contents.Cluster, r.origin
	for _, sh := range contents.Shards {
		m := r.states[sh.Group]
		err := target.AddShard(sh, m.BundleNames(), func(w io.Writer) error { return encodeState(m, w) })
		if err == nil {
			err = c.toTarget(target, m.BundleNames())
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
	if err := commitBackup(c.remarks, target); err != nil {
		return err
	}
	return tellComplete(c.out, target, to.String())
}

func (c bundleCopy) toTarget(target *backup.Writer, names []bundles.Name) error {
	return c.each(names, func(name bundles.Name) error {
		if needed, err := target.Needs(name); err != nil || !needed {
			return err
		}
		return target.CopyBundle(name, c.from...)
	}, func(name bundles.Name) error {
		at := slices.IndexFunc(c.from, func(s *bundles.Store) bool { return s.Has(name) })
		return target.AddDamaged(name, c.from[max(at, 0)])
	})
}
