package cluster

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/store"
)

// readMetaLog reads from this node's disk where the other nodes are, which nodes should have which shard, and the users. It reads the whole log of the meta group,
// with entries that may not be committed: which are, Raft can only know when it has reached other nodes, and for that it needs their addresses.
func (n *Node) readMetaLog() (placed, error) {
	who := placed{}
	snapshots, err := store.OpenSnapshots(n.options.FS, store.GroupDir(n.options.Dir, metaGroup), n.fatal)
	if err != nil {
		return nil, err
	}
	list, err := snapshots.List()
	if err != nil {
		return nil, err
	}
	if len(list) > 0 {
		_, r, err := snapshots.Open(list[0].ID)
		if err != nil {
			return nil, err
		}
		defer func() { _ = r.Close() }()
		if _, err := store.ReadPosition(r); err != nil {
			return nil, err
		}
		state, err := readMetaState(r, n.options.Level)
		if err != nil {
			return nil, err
		}
		n.book.learn(state.Nodes)
		n.formerNodes = state.members()
		who.note(state.Shards)
		n.former = state.Users.Users
	}
	log := n.logs.Group(metaGroup)
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last == 0 {
		return who, err
	}
	return who, log.Entries(first, last, func(l *raft.Log) error {
		if l.Type != raft.LogCommand {
			return nil
		}
		e, err := store.DecodeEntry(l.Data)
		if err != nil {
			return err
		}
		return eachMetaOp(e.Ops, func(o *metaOp) error {
			if o.Kind == metaInit || o.Kind == metaJoin || o.Kind == metaUpdate {
				n.book.learn([]Member{o.Node})
				n.rememberNode(o.Node)
			} else if o.Node.State == StateRemoved {
				n.rememberNode(o.Node)
			}
			who.note(o.Shards)
			if o.Kind == metaSetUsers {
				n.former = facts.Users{Revision: o.Users.Revision + 1, Lines: o.Users.Lines}
			}
			return nil
		})
	})
}

// rememberNode puts a newer record of a node into formerNodes.
func (n *Node) rememberNode(m Member) {
	n.formerNodes = slices.DeleteFunc(n.formerNodes, func(old Member) bool { return old.ID == m.ID })
	if m.State != StateRemoved {
		n.formerNodes = append(n.formerNodes, m)
	}
}

// placed says which nodes should have which shard.
type placed map[uint16][]string

func (p placed) note(shards []Placement) {
	for i := range shards {
		p[shards[i].Group] = shards[i].Replicas
	}
}

// elsewhere tells whether others should have a shard, and not this node.
func (p placed) elsewhere(group uint16, self string) bool {
	replicas, known := p[group]
	return known && !slices.Contains(replicas, self)
}
