package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/exports"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/store"
)

const (
	// maxBackups bounds the snapshots of each shard that are being read by others at a time: each keeps its file on the disk. A backup has one
	// of every shard, and all of them may be this node's.
	maxBackups = 4
	// exportAgain is the pause before another attempt to make a snapshot, which one under way prevents.
	exportAgain = 100 * time.Millisecond
	// lookAgain is the pause before another look at how far the log is applied.
	lookAgain = 20 * time.Millisecond
	// freshWithin bounds the wait for what was answered before an export began.
	freshWithin = 10 * time.Second
)

// Export is a snapshot of a shard that stays readable while the node replaces it.
type Export struct {
	ID      string      `json:"id"`
	Cluster string      `json:"cluster"`
	Name    string      `json:"name"`  // of the file
	Bytes   int64       `json:"bytes"` // of the file
	Shard   BackupShard `json:"shard"`
	// BundleBytes has the sizes of the bundles' files, in the order of the state; 0: not known.
	BundleBytes []int64 `json:"bundle_bytes,omitempty"`

	// XBACKUP BEGIN tells where the data comes from: the id of the server or cluster that first had
	// it, and the moment that it was last restored from.
	Lineage    string `json:"lineage,omitempty"`
	RestoredMS int64  `json:"restored_ms,omitempty"`
}

// Export has this node write a snapshot of a shard, with all that was answered to anybody before the call, and keeps it open for
// ReadExport. It belongs to whoever knows its id, until EndExport or a minute without a read.
//
// It refuses a snapshot that needs bundles.
func (n *Node) Export(ctx context.Context, group uint16) (Export, error) {
	var e Export
	id, err := n.exports.Begin(maxBackups, max(1, int(n.shards.Load())), func() (s exports.Snapshot, err error) {
		if e, s.File, err = n.OpenExport(ctx, group); err == nil {
			s.Bytes, err = e.Bytes, n.refuseBundles(e.Name, s.File)
		}
		return s, err
	})
	if err != nil {
		return Export{}, err
	}
	e.ID = id
	return e, nil
}

// refuseBundles closes the file of a snapshot and returns an error, unless the file is a backup.
func (n *Node) refuseBundles(name string, file aof.File) error {
	r, err := aof.ReadSnapshot(file, name)
	if err != nil || n.options.Bundles == nil {
		return err
	}
	var names []bundles.Name
	if _, err = ReadShardSnapshot(r); err == nil {
		names, err = n.options.Bundles.Named(r)
	}
	if len(names) > 0 {
		err = bundles.NeededError(len(names))
	}
	if err != nil {
		_ = file.Close() // it was only read
	}
	return err
}

// OpenExport is Export for a caller that reads and closes the file, and looks after the bundles.
// The result has no ID.
func (n *Node) OpenExport(ctx context.Context, group uint16) (Export, aof.File, error) {
	placement := n.host.committed.Load().shard(group)
	g := n.group(group)
	if placement == nil || g == nil || g.Applied() == 0 {
		return Export{}, nil, fmt.Errorf("node %s has no copy of shard %d", n.identity.NodeID, group)
	}
	upTo, err := n.catchUp(ctx, group)
	if err != nil {
		return Export{}, nil, err
	}
	for {
		own := n.ownSlots(group)
		if own != nil {
			upTo = max(upTo, g.Applied(), g.Applying()) // a snapshot from before a split has other slots
		}
		failed := g.Snapshot()
		e, file, err := n.exported(g, upTo)
		if err == nil && (g.Applied() < e.Shard.Index || !slices.Equal(own, n.ownSlots(group))) {
			err = errors.Join(errors.New("the shard was split or replaced meanwhile"), file.Close())
		}
		if err == nil {
			if e.Shard.Group, e.Shard.Slots = group, placement.Slots; own != nil {
				e.Shard.Slots = slotRanges(own)
			}
			return e, file, nil
		}
		if failed != nil {
			err = failed
		}
		select {
		case <-time.After(exportAgain):
		case <-ctx.Done():
			return Export{}, nil, fmt.Errorf("no snapshot yet: %w", err)
		case <-n.ctx.Done():
			return Export{}, nil, errors.New("this node is closing")
		}
	}
}

// exported opens the newest snapshot if it has everything up to an entry.
func (n *Node) exported(g *group.Group, upTo uint64) (Export, aof.File, error) {
	files, ok := g.Snapshots().(*store.Snapshots)
	if !ok {
		return Export{}, nil, errors.New("the snapshots of this group are not in files")
	}
	name, file, err := files.OpenNewest()
	if err != nil {
		return Export{}, nil, err
	}
	r, err := aof.ReadSnapshot(file, name)
	if err != nil {
		return Export{}, nil, err
	}
	shard, err := ReadShardSnapshot(r)
	if err == nil && shard.Index < upTo {
		err = fmt.Errorf("the newest snapshot reaches to entry %d, not to %d", shard.Index, upTo)
	}
	if err != nil {
		_ = file.Close() // it was only read
		return Export{}, nil, err
	}
	return Export{Cluster: n.identity.ClusterID, Name: name, Bytes: r.Info().Size, Shard: shard}, file, nil
}

// catchUp waits until this node's copy of a group has all that was answered to anybody before the call.
func (n *Node) catchUp(ctx context.Context, group uint16) (upTo uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, freshWithin)
	defer cancel()
	g := n.group(group)
	if g == nil {
		return 0, noLeaderError(group)
	}
	for {
		answer, err := n.askFresh(ctx, group)
		for err == nil && g.Applied() < answer.Applied {
			select {
			case <-time.After(lookAgain):
			case <-ctx.Done():
				err = fmt.Errorf("this node is at entry %d of shard %d, its leader at %d", g.Applied(), group, answer.Applied)
			}
		}
		if err == nil {
			return answer.Applied, nil
		}
		select {
		case <-time.After(exportAgain):
		case <-ctx.Done():
			return 0, err
		case <-n.ctx.Done():
			return 0, errors.New("this node is closing")
		}
	}
}

// askFresh asks a group's leader, which may be this node, for what was answered so far.
func (n *Node) askFresh(ctx context.Context, group uint16) (freshness, error) {
	leader, _ := n.leaderOf(group)
	switch leader {
	case "":
		return freshness{}, noLeaderError(group)
	case n.identity.NodeID:
		return n.tellFresh(ctx, group)
	}
	answers, err := ask[[]freshness](ctx, n, leader, callFresh, []uint16{group})
	if err == nil && len(answers) != 1 {
		err = fmt.Errorf("node %s does not lead shard %d", leader, group)
	}
	if err != nil {
		return freshness{}, err
	}
	return answers[0], nil
}

// ReadExport reads a part of an exported file: less than count bytes at its end, none behind it.
func (n *Node) ReadExport(id string, offset, count int64) ([]byte, error) {
	return n.exports.Read(id, offset, count)
}

// EndExport lets go of an exported snapshot. It may be called twice.
func (n *Node) EndExport(id string) { n.exports.End(id) }
