package cluster

import "errors"

var errNoRoom = errors.New("less than half of stream-disk-reserve is free: free space on this node, or replace it")

// noRoom reports whether this node's disk has reached its reserve.
func (n *Node) noRoom() bool { return n.options.Bundles != nil && n.options.Bundles.Full() }

func (n *Node) crowded() bool {
	b := n.options.Bundles
	return b != nil && b.Crowded != nil && b.Crowded()
}

// diskReady returns an error if the log is short of space, or if bundles cannot be written. Another
// node should lead then.
func (n *Node) diskReady() error {
	if err := n.logs.Ready(); err != nil || n.options.Bundles == nil {
		return err
	}
	return n.options.Bundles.Store.WriteError()
}

// Crowd returns the highest number of shards on any node that has a replica of the given shard. The
// result is at least 1.
func (v *View) Crowd(shard *ShardView) int {
	maxShards := 1
	for _, own := range shard.Replicas {
		count := 0
		for i := range v.Shards {
			for _, r := range v.Shards[i].Replicas {
				if r.Node == own.Node {
					count++
				}
			}
		}
		maxShards = max(maxShards, count)
	}
	return maxShards
}

// LacksRoom reports whether a commit of a shard needs a voter whose disk has reached its reserve.
// Voters that are merely down do not count: clients get another error for that.
func (v *View) LacksRoom(shard *ShardView) bool {
	voters, with, without := 0, 0, 0
	for _, r := range shard.Replicas {
		if !r.Votes {
			continue
		}
		voters++
		switch node := v.Find(r.Node); {
		case node == nil || !node.Connected:
		case node.NoRoom:
			without++
		default:
			with++
		}
	}
	return without > 0 && with <= voters/2
}
