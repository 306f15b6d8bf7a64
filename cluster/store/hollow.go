package store

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Hollow frees the disk of a shard that has moved away. A snapshot without a state replaces the
// newest one and the entries before index, which is committed. Raft still knows the members and the
// end of the log, so the node votes as before. The note Moved must cover index already.
func (g *GroupLog) Hollow(index uint64) error {
	list, err := g.snapshots.List()
	if err != nil {
		return err
	}
	var meta raft.SnapshotMeta
	if len(list) > 0 {
		meta = *list[0]
	}
	if meta.Index > index {
		return nil // the shard is coming back
	}
	err = g.Entries(meta.Index+1, index, func(l *raft.Log) error {
		meta.Term = l.Term
		if l.Type == raft.LogConfiguration {
			meta.Configuration, meta.ConfigurationIndex = raft.DecodeConfiguration(l.Data), l.Index
		}
		return nil
	})
	if err != nil {
		return err
	}
	sink, err := g.snapshots.Create(raft.SnapshotVersionMax, index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	if _, err := sink.Write(Position{Index: index}.Encode()); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	g.storing.Lock()
	defer g.storing.Unlock()
	return g.trim(index)
}
