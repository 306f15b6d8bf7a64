package follow

import (
	"errors"
	"slices"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// In a cluster with several shards, each shard gets all that the source sends, and takes its part.

var (
	errDatabase = errors.New("a cluster with several shards has only database 0")
	errAcross   = errors.New("its keys are in different shards")
)

// has reports whether a key belongs to this shard.
func (a *Applier) has(key []byte) bool { return a.ShardOf == nil || a.ShardOf(key) == a.Shard.At }

// answersFor reports whether this shard is responsible for a command with these keys. Only the
// responsible shard publishes the command's message, or counts the command as left out.
func (a *Applier) answersFor(keys [][]byte) bool {
	if len(keys) == 0 {
		return a.Shard.At == 0
	}
	return a.has(keys[0])
}

// narrow reduces the op of a command to the part that concerns this shard. It returns an error if
// the op cannot be divided.
func (a *Applier) narrow(op *machine.Op) error {
	switch {
	case op.Kind == machine.FlushAll, op.Kind == machine.FlushDB:
		return nil
	case op.DB != 0:
		return errDatabase
	case op.Kind == machine.Del: // the keys of other shards are not here
		return nil
	case op.Kind == machine.MSet:
		var pairs [][]byte
		for pair := range slices.Chunk(op.Args, 2) {
			if a.has(pair[0]) {
				pairs = append(pairs, pair...)
			}
		}
		op.Args = pairs
		return nil
	case slices.ContainsFunc(a.keys, func(key []byte) bool { return !a.has(key) }):
		return errAcross
	}
	return command.ClusterRefuses(op, nil)
}
