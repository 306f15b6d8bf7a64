package executor

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// stagedCommand is the size at or above which the arguments of a write are put into the log's next
// file before the command is carried out. Writing this many bytes takes about the longest
// acceptable delay for other commands.
const stagedCommand = 4 << 20

// staging is a command whose arguments are being written ahead.
type staging struct {
	done bool
	// staged has the arguments, which are in the log's next file. It is nil if there is no log, or
	// if writing them failed.
	staged *shard.Staged
	draft  *machine.Draft // precomputed result; nil if precomputing would not save time
}

// mustStage reports whether a large write has to wait until its arguments are in the log's file and
// packed in their final form. It starts a goroutine for that. The client's connection then offers
// the command again, and must not touch its input meanwhile.
func (ex *Executor) mustStage(c *call) bool {
	s := c.s
	if s.Staging {
		return !ex.staging[s].done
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
	run := c.shard.Stage(&op, ex.nowMS)
	draft, work := c.shard.Machine.Ahead(&op)
	if run == nil && (work == nil || op.Kind.MayBeLong()) {
		return false // runPieces makes the drafts of commands that may be long
	}
	at := &staging{}
	ex.staging[s], s.Staging = at, true
	ex.workers.Occupy(func() {
		var staged *shard.Staged
		if run != nil {
			staged = run()
		}
		if work != nil {
			work(&atomic.Bool{})
		}
		ex.Lock()
		defer ex.Unlock()
		ex.workers.Vacate()
		if ex.staging[s] != at || ex.stopping {
			staged.Drop() // the client has gone
			return
		}
		at.done, at.staged, at.draft = true, staged, draft
		s.Conn.Resume()
	})
	return true
}

// endStaging drops the result of mustStage, when the command was carried out or its client has
// gone.
func (ex *Executor) endStaging(s *session.Session) {
	ex.staging[s].staged.Drop()
	delete(ex.staging, s)
	s.Staging = false
}
