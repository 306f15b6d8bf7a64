package cluster

import (
	"errors"
	"slices"
)

var (
	errWrongClock = errors.New("its clock differs from the majority's by more than a minute")
	errAtReserve  = errors.New("its disk has reached stream-disk-reserve")
)

// yields returns why a node should hand the leadership of a group to another node, or nil. A node
// yields only to a better one, so some voter always remains that may lead.
func (v *View) yields(group uint16, id string) error {
	shard, node := v.Shard(group), v.Find(id)
	if shard == nil || node == nil || !node.NoRoom && !node.WrongClock {
		return nil
	}
	// A leader without room refuses writes, while one with a wrong clock uses the majority's time.
	// So room comes first, unless the shard refuses writes with any leader.
	// Among crowded disks, each reaches its reserve now and then, and still takes paid writes.
	roomCounts := !v.LacksRoom(shard)
	handicap := func(n *NodeView) (rank int, why error) {
		switch {
		case roomCounts && (n.NoRoom || n.Crowded && node.NoRoom && node.Crowded):
			return 2, errAtReserve
		case n.WrongClock:
			return 1, errWrongClock
		}
		return 0, nil
	}
	own, why := handicap(node)
	better := func(r ReplicaView) bool {
		n := v.Find(r.Node)
		if n == nil || !r.Votes || !r.Placed || !n.Connected || n.State != StateMember {
			return false
		}
		rank, _ := handicap(n)
		return rank < own
	}
	if slices.ContainsFunc(shard.Replicas, better) {
		return why
	}
	return nil
}
