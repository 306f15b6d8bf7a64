package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/exports"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// maxBackups bounds the backups that are read at a time: each keeps its files on the disk.
const maxBackups = 16

// backups is the session.Backups of a server.
type backups struct {
	exports.Table
	server *Server
}

func (s *Server) serveBackups() {
	s.backups.Store, s.backups.server = s.bundles, s
	s.executor.ServeBackups(&s.backups)
}

// Begin implements session.Backups.
func (b *backups) Begin(ctx context.Context, shard string) ([]byte, error) {
	open, shards, err := b.source(ctx, shard)
	if err != nil {
		return nil, err
	}
	b.server.executor.RewriteDamaged(ctx)
	var e cluster.Export
	id, err := b.Table.Begin(maxBackups, shards, func() (s exports.Snapshot, err error) {
		if e, s.File, err = open(); err != nil {
			return s, err
		}
		r, err := aof.ReadSnapshot(s.File, e.Name)
		if err != nil {
			return s, err
		}
		e.Bytes, s.Bytes = r.Info().Size, r.Info().Size
		if shard != "" {
			_, err = cluster.ReadShardSnapshot(r)
		}
		if err == nil {
			s.Bundles, err = machine.SnapshotBundles(r)
		}
		for _, name := range s.Bundles {
			e.BundleBytes = append(e.BundleBytes, b.Store.FileBytes(name))
		}
		if err != nil {
			_ = s.File.Close() // it was only read
		}
		return s, err
	})
	if err != nil {
		return nil, err
	}
	origin, err := b.server.continuous.options.Origin.Get(e.Cluster)
	if err != nil {
		b.End(id)
		return nil, err
	}
	e.ID, e.Lineage, e.RestoredMS = id, origin.Lineage, origin.RestoredMS
	return json.Marshal(backup.Export{Export: e, Encrypts: b.server.continuous.options.Recipients != nil})
}

// snapshotOpener writes a snapshot and opens its file.
type snapshotOpener func() (cluster.Export, aof.File, error)

func (b *backups) source(ctx context.Context, shard string) (snapshotOpener, int, error) {
	s := b.server
	switch {
	case s.member == nil && shard != "":
		return nil, 0, errors.New("this server is in no cluster: name no shard")
	case s.member == nil:
		return func() (e cluster.Export, f aof.File, err error) {
			if err = s.executor.FreshSnapshot(ctx); err == nil {
				e.Name, f, err = s.log.OpenNewest()
			}
			return e, f, err
		}, 1, nil
	case shard == "":
		return nil, 0, errors.New("this server is a node of a cluster: name a shard")
	}
	s.executor.Lock()
	a, joined := s.member.session.Actions.(actions)
	s.executor.Unlock()
	if !joined {
		return nil, 0, errors.New("this node is not in a cluster yet")
	}
	group, err := a.findShard(shard)
	open := func() (cluster.Export, aof.File, error) { return a.node.OpenExport(ctx, group) }
	return open, len(a.node.View().Shards), err
}

// Read implements session.Backups.
func (b *backups) Read(ctx context.Context, id, bundle string, offset, count int64) ([]byte, error) {
	if bundle == "" {
		return b.Table.Read(id, offset, count)
	}
	name, ok := stream.ParseBundleName(bundle)
	if !ok {
		return nil, fmt.Errorf("%q is not the name of a bundle", bundle)
	}
	return b.ReadBundle(ctx, id, name, offset, count)
}
