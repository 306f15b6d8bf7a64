package server

import (
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

// measureCapacity estimates the capacity of a node, and the size of its shards. The disk counts only
// with stream-memory, because otherwise the memory bounds the data. The caller holds the executor's
// lock.
func measureCapacity(n *session.Node, maxMemory int64) facts.Room {
	room := facts.Room{Max: facts.Size{Memory: maxMemory}}
	spills := n.Settings.StreamMemory() != 0
	var disk session.DiskStatus
	if spills {
		disk = n.DiskStatus()
	}
	if disk.FreeBytes > 0 {
		room.Max.Disk = max(disk.FileBytes+disk.FreeBytes-disk.ReserveBytes, 1)
	}
	var bundled []int
	for at, m := range n.Machines {
		size := facts.Size{Memory: m.SizeBytes()}
		_, movable := m.EntryBytes()
		if spills {
			size.Memory -= movable + m.MovableDelayedBytes()
		}
		room.Shards = append(room.Shards, size)
		if m.HasBundles() {
			bundled = append(bundled, at)
		}
	}
	for _, at := range bundled { // the files are not counted by shard
		room.Shards[at].Disk = (disk.FileBytes - disk.ReclaimableBytes) / int64(len(bundled))
	}
	return room
}
