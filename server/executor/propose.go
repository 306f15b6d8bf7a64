package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
)

const errTooLarge resp.Error = "ERR command is too large for the log: it takes 1 GiB at once, in a cluster 32 MiB"

// TooLarge reports whether a write command with size bytes of arguments is too large for the log.
// Any goroutine may call it.
func (ex *Executor) TooLarge(name []byte, size int) bool {
	spec := ex.table.Lookup(name)
	return spec != nil && spec.Flags&command.Write != 0 && size > shard.MaxCommand(ex.replicated)
}

// roomInLog returns an error if the log has no room for an op. The gate checks only the arguments
// of a command, so ops that are larger than these arguments need this check.
func (ex *Executor) roomInLog(sh *shard.Shard, cost int) error {
	room := sh.MaxCommand()
	if ex.inExec {
		room = ex.tx.left(sh)
	}
	switch {
	case cost > room:
		return errTooLarge
	case sh.ShortOfRoom():
		return sh.Fits(cost)
	}
	return nil
}

// propose carries out an op of a client, or of the server itself, on a shard.
func (ex *Executor) propose(sh *shard.Shard, op *machine.Op, w *resp.Writer) machine.Result {
	res := sh.Propose(op, w, ex.nowMS)
	if res&machine.Changed != 0 {
		ex.noteWrite(sh)
	}
	return res
}

// noteWrite records the position of a client's last write, for WAIT and WAITAOF.
func (ex *Executor) noteWrite(sh *shard.Shard) {
	if s := ex.author; s != nil {
		s.LastWrite, s.LastShard = sh.Index(), sh.At
	}
}
