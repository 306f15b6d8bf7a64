package executor

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// stagedCommand is the size at or above which the arguments of a write are put into the log's next
// file before the command is carried out. Writing this many bytes takes about the longest
// acceptable delay for other commands.
const stagedCommand = 4 << 20

// mustStage reports whether a large write has to wait until its arguments are in the log's file and
// packed in their final form. It starts a goroutine for that. The client's connection then offers
// the command again, and must not touch its input meanwhile.
func (ex *Executor) mustStage(c *call) bool {
	s := c.s
	if s.Task.Prepares() {
		return ex.tasks.bySession[s].busy
	}
	if s.Input == 0 || s.Multi || c.spec.Parse == nil || c.spec.Session != nil || !ex.workers.Accepts() {
		return false
	}
	var op machine.Op
	if _, err := c.spec.Parse(c.args, &op); err != nil || op.Err != nil || !op.Kind.Writes() || !op.Encodable() {
		return false
	}
	op.DB, op.AtMS = s.DB, ex.nowMS
	if command.ResolveRelative(&op, c.spec.Name) != nil {
		return false
	}
	if roomForResult(ex, c, &op, c.shard) != nil {
		return false // runOp asks again, and waits or refuses
	}
	run := c.shard.Stage(&op, ex.nowMS)
	draft, work := c.shard.Machine.Ahead(&op)
	if run == nil && (work == nil || op.Kind.MayBeLong()) {
		return false // runPieces makes the drafts of commands that may be long
	}
	ex.tasks.prepare(c, func() prepared {
		p := prepared{draft: draft}
		if run != nil {
			p.staged = run()
		}
		if work != nil {
			work(&atomic.Bool{})
		}
		return p
	})
	if work != nil && !ownsInput(s.Input, &op) {
		c.resultBytes = max(c.resultBytes, int64(textBytes(c.args)))
	}
	ex.pressure.reserve(c, c.resultBytes)
	return true
}
