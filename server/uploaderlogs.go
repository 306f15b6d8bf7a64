package server

import (
	"context"
	"io"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup/uploader"
	"github.com/streamd/streamd/server/machine"
)

// localLog is the uploader.Log of a single server. Only synced frames count as committed.
type localLog struct {
	server *Server
	*aof.Tail
}

func (localLog) Group() uint16                      { return 0 }
func (localLog) Leads() bool                        { return true }
func (l localLog) Last() uint64                     { return l.End().Index }
func (l localLog) Start() (journal.Position, error) { return l.Tail.Start(), nil }

func (l localLog) Committed() (uint64, error) {
	end, err := l.end()
	return end.Index, err
}

func (l localLog) Answered(context.Context) (journal.Position, error) { return l.end() }

// end returns the end of the log once it is synced. It syncs through the journal, which has to
// learn of a failure.
func (l localLog) end() (journal.Position, error) {
	end, j := l.End(), l.server.journal
	if j.Synced() >= end.Index {
		return end, nil
	}
	defer j.Request() // replies may wait for this sync
	return end, j.Flush()
}

func (l localLog) Snapshot(ctx context.Context) (uploader.Snapshot, error) {
	open, _, err := l.server.backups.source(ctx, "")
	if err != nil {
		return uploader.Snapshot{}, err
	}
	return l.server.pinSnapshot(ctx, open)
}

// groupLog is the uploader.Log of a shard in a cluster.
type groupLog struct {
	server *Server
	node   *cluster.Node
	group  *group.Group
	id     uint16
}

func (l groupLog) Group() uint16                    { return l.id }
func (l groupLog) Leads() bool                      { return l.group.Leads() }
func (l groupLog) Last() uint64                     { return l.group.Raft().LastIndex() }
func (l groupLog) Committed() (uint64, error)       { return l.group.Applied(), nil }
func (l groupLog) Start() (journal.Position, error) { return l.group.SnapshotPosition() }

func (l groupLog) Answered(ctx context.Context) (journal.Position, error) {
	return l.node.Answered(ctx, l.id)
}

func (l groupLog) Read(after journal.Position, upTo uint64, visit func(journal.Change) bool) error {
	return l.group.ReadCommitted(after, upTo, visit)
}

// exportWithin bounds how long a failed snapshot is retried. It does not abort a snapshot that is
// under way.
const exportWithin = 10 * time.Second

func (l groupLog) Snapshot(ctx context.Context) (uploader.Snapshot, error) {
	return l.server.pinSnapshot(ctx, func() (cluster.Export, aof.File, error) {
		ctx, cancel := context.WithTimeout(ctx, exportWithin)
		defer cancel()
		for { // a new shard has a leader before the cluster has recorded its slots
			e, file, err := l.node.OpenExport(ctx, l.id)
			if err == nil {
				return e, file, nil
			}
			select {
			case <-time.After(exportWithin / 100):
			case <-ctx.Done():
				return e, nil, err
			}
		}
	})
}

// pinSnapshot writes a snapshot, and keeps it and its bundles readable.
func (s *Server) pinSnapshot(ctx context.Context, open snapshotOpener) (out uploader.Snapshot, err error) {
	s.executor.RewriteDamaged(ctx)
	defer s.bundles.HoldAll()() // a newer snapshot may replace this one before its names are read
	e, file, err := open()
	if err != nil {
		return out, err
	}
	state := func() (*aof.SnapshotReader, error) {
		r, err := aof.ReadSnapshot(file, e.Name)
		if err == nil && s.member != nil {
			_, err = cluster.ReadShardSnapshot(r)
		}
		return r, err
	}
	r, err := state()
	if err == nil {
		out.Bundles, err = machine.SnapshotBundles(r)
	}
	if err != nil {
		_ = file.Close() // it was only read
		return out, err
	}
	out.Index = e.Shard.Index
	for _, part := range e.Shard.Slots {
		out.Slots = append(out.Slots, slots.Range{First: part.From, Last: part.To})
	}
	if s.member == nil {
		out.Index, out.Slots = r.Info().Index, slots.All()
	}
	release := s.bundles.Hold(out.Bundles)
	out.State = func() (io.Reader, error) { return state() }
	out.Close = func() {
		_ = file.Close() // it was only read
		release()
	}
	return out, nil
}
