package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/shard"
)

// restBytes is the memory that a server uses besides keys and values.
const restBytes = 1 << 20

// memorySum caches the memory use of all databases except the one that commands are writing to.
// While they keep writing to that database and the process is far from its limit, outOfMemory
// recomputes the sum only once in sumEvery commands.
type memorySum struct {
	shard  *shard.Shard
	db     int
	others int64
	left   int // commands until the next sum
}

const sumEvery = 32

// usedMemory returns the bytes in use, for maxmemory and INFO. It adds the estimates of the
// machines, so that deleted data counts as free at once, as in Redis. Buffers of connections do not
// count; they have limits of their own.
func (ex *Executor) usedMemory() int64 {
	n := int64(restBytes)
	for _, sh := range ex.shards {
		n += sh.Machine.SizeBytes()
	}
	return n
}

// outOfMemory returns the error for commands that add to keys and values (command.DenyOOM), nil if
// there is memory. Such commands are refused if keys and values use more than maxmemory, or if the
// process is close to its memory limit. sh and db say where the command is likely to write.
func (ex *Executor) outOfMemory(sh *shard.Shard, db int) error {
	limit, process := ex.node.Settings.MaxMemory(), ex.process.most
	if limit == 0 && process == 0 {
		return nil
	}
	own, last := sh.Machine.BytesOf(db), &ex.heap.last
	if last.left--; limit == 0 && last.left > 0 && last.shard == sh && last.db == db && last.others+own < process/2 {
		return nil
	}
	used := ex.usedMemory()
	*last = memorySum{sh, db, used - own, sumEvery}
	switch {
	case limit > 0 && used > limit:
		return resp.ErrOOM
	case process > 0 && used > process:
		return errProcessFull
	}
	return nil
}

// LetGo drops the memory of the last command, because that memory refers to the client's input.
// Normally it is kept to save the next command an allocation.
func (ex *Executor) LetGo() { ex.call = call{shard: ex.call.shard} }
