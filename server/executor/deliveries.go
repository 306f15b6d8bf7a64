package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/shard"
)

// wireFactor is how many times larger than its packed entries a reply is taken to be at most.
const wireFactor = 8

// proposeWithinRoom proposes an op. A read that must copy its entries gets a MAXSIZE if they might
// not fit. The log has that option, so a replay delivers the same entries.
func proposeWithinRoom(ex *Executor, sh *shard.Shard, op *machine.Op, w *resp.Writer) machine.Result {
	sourceBytes := streams.CopiedFromBytes(sh.Machine, op)
	if sourceBytes == 0 {
		return ex.propose(sh, op, w)
	}
	held := w.Len()
	for _, p := range ex.turns.list {
		held += p.SizeBytes()
	}
	limit, asked := ex.memory.ReplyBytes(int64(held)), op.N[machine.ReadMaxBytes]
	if limit < wireFactor*sourceBytes && (asked <= 0 || limit < asked) {
		op.N[machine.ReadMaxBytes] = limit
		defer func() { op.N[machine.ReadMaxBytes] = asked }() // the op may wait, and run again
	}
	return ex.propose(sh, op, w)
}
