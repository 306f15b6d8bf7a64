package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// Salvage is what the directories of some nodes of a cluster have in all. It keeps them locked.
type Salvage struct {
	Cluster string // its id
	Shards  []SalvagedShard
	Users   []string // as in facts.Users; nil if each node had its own
	fs      aof.FS
	nodes   []*store.OfflineNode
	meta    *metaState
}

// SalvagedShard is a shard and the copies of it. Their last entries may never have been committed, and ones that were may be missing:
// only other nodes knew.
type SalvagedShard struct {
	Group  uint16
	Slots  []facts.SlotRange
	Copies []SalvagedCopy // the newest first, but those that await a snapshot last
}

// SalvagedCopy is what a node has of a shard.
type SalvagedCopy struct {
	Dir   string
	Node  string // its id
	Term  uint64 // of the newest entry
	Index uint64 // likewise
	Stale bool   // the shard has moved away, or the copy ends at the split that made the shard
	from  *store.OfflineNode

	base      *SalvagedCopy // of the parent, for a split's child without a snapshot
	undivided bool          // the child has nothing but its keys in base
}

// OpenSalvage examines directories of nodes that do not run. One with damage is refused, and so are those of several clusters.
func OpenSalvage(fsys aof.FS, dirs ...string) (*Salvage, error) {
	s := &Salvage{fs: fsys}
	for _, dir := range dirs {
		n, err := store.OpenOffline(fsys, dir)
		if err != nil {
			_ = s.Close() // nothing was written
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		s.nodes = append(s.nodes, n)
	}
	if err := s.combine(); err != nil {
		_ = s.Close() // nothing was written
		return nil, err
	}
	return s, nil
}

// combine finds which shards there are, as the newest record of the members has it, and who has copies of them.
func (s *Salvage) combine() error {
	nodes := s.nodes
	s.Cluster = nodes[0].ClusterID
	for i, n := range nodes {
		if n.ClusterID != s.Cluster {
			return fmt.Errorf("%s is of cluster %s, %s of cluster %s", nodes[0].Dir, s.Cluster, n.Dir, n.ClusterID)
		}
		if slices.ContainsFunc(nodes[:i], func(o *store.OfflineNode) bool { return o.NodeID == n.NodeID }) {
			return fmt.Errorf("%s is a second directory of node %s", n.Dir, n.NodeID)
		}
	}
	members := copiesOf(metaGroup, nodes)
	if len(members) == 0 {
		return errors.New("no node knows the cluster's shards")
	}
	meta := metaReplica{FeatureLevel, &metaState{}}
	s.meta = meta.state
	if err := s.Read(metaGroup, members[0], &meta); err != nil {
		return err
	}
	s.meta = meta.state
	s.Users = s.meta.Users.Lines
	if sp := s.meta.splitting(); sp != nil {
		s.meta.divide(&metaOp{Child: sp.To})
	}
	for _, p := range s.meta.Shards {
		copies, err := s.copiesOfShard(p.Group)
		if err != nil {
			return err
		}
		for i := range copies {
			copies[i].Stale = copies[i].undivided && s.meta.origin(p.Group).Phase == "" ||
				!slices.Contains(p.Replicas, copies[i].Node)
		}
		s.Shards = append(s.Shards, SalvagedShard{Group: p.Group, Slots: p.Slots, Copies: awaitingLast(s.fs, p.Group, copies)})
	}
	if len(s.Shards) == 0 {
		return errors.New("the cluster has no shards")
	}
	return nil
}

// copiesOf returns what the nodes have of a group, the newest copy first.
func copiesOf(id uint16, nodes []*store.OfflineNode) (list []SalvagedCopy) {
	for _, n := range nodes {
		if index, term := n.Newest(id); index > 0 {
			list = append(list, SalvagedCopy{Dir: n.Dir, Node: n.NodeID, Term: term, Index: index, from: n})
		}
	}
	slices.SortStableFunc(list, func(a, b SalvagedCopy) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index))
	})
	return list
}

// awaitingLast moves the copies that have given up their bundles behind the whole ones.
func awaitingLast(fsys aof.FS, group uint16, copies []SalvagedCopy) []SalvagedCopy {
	var whole, partial []SalvagedCopy
	for _, c := range copies {
		if released, _ := store.Released(fsys, c.Dir, group); released {
			partial = append(partial, c)
		} else {
			whole = append(whole, c)
		}
	}
	return append(whole, partial...)
}

// Read builds the state of a copy.
func (s *Salvage) Read(group uint16, c SalvagedCopy, into journal.State) error {
	if err := s.build(group, &c, 0, into); err != nil {
		return fmt.Errorf("%s: %w", c.Dir, err)
	}
	return nil
}

// Close unlocks the directories.
func (s *Salvage) Close() error {
	var err error
	for _, n := range s.nodes {
		err = errors.Join(err, n.Close())
	}
	s.nodes = nil
	return err
}
