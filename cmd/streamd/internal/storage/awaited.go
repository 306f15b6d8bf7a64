package storage

import (
	"encoding/binary"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
)

// AwaitedSnapshot returns the index of the leader's snapshot for which a shard in a node's
// directory has given up its bundles. It returns 0 if the shard awaits none.
func AwaitedSnapshot(dir string, group uint16) uint64 {
	released, _ := store.Released(aof.OS(), dir, group)
	_, awaited, _ := store.Moved.Load(aof.OS(), dir, group)
	if !released || len(awaited) < 8 {
		return 0
	}
	return binary.LittleEndian.Uint64(awaited)
}
