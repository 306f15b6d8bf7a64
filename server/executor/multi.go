package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// runStep carries out commands that control other commands or wait for them: transactions, scripts
// and WAIT.
func (ex *Executor) runStep(c *call) Outcome {
	s := c.s
	switch c.spec.Step {
	case command.StepMulti:
		if s.Multi {
			s.W.Error(resp.Error("ERR MULTI calls can not be nested"))
			return Done
		}
		s.Multi = true
		s.W.OK()
	case command.StepExec:
		if err := ex.execRoom.admit(c); err != nil {
			return turnAwayLarge(ex, c, err)
		}
		if ex.disk.anyBundles() {
			return ex.disk.runExec(c, ex.exec, ex.discard)
		}
		ex.exec(c)
	case command.StepDiscard:
		if !s.Multi {
			s.W.Error(resp.Error("ERR DISCARD without MULTI"))
			return Done
		}
		ex.discard(s)
		s.W.OK()
	case command.StepWatch:
		if s.Multi {
			s.W.Error(resp.Error("ERR WATCH inside MULTI is not allowed"))
			return Done
		}
		if !ex.pressure.mayRegister(c.args[1:], len(s.Watching)) {
			s.WatchDirty = true // a pipeline must not run its transaction unguarded
			s.W.Error(memwatch.ErrProcessFull)
			return Done
		}
		for _, key := range c.args[1:] {
			ex.node.Watches.Add(s, s.DB, key)
		}
		s.W.OK()
	case command.StepUnwatch:
		ex.node.Watches.Clear(s)
		s.WatchDirty, s.Upstream.Watches = false, false
		s.W.OK()
	case command.StepEval:
		if ex.disk.anyBundles() {
			return ex.disk.runScript(c, ex.eval)
		}
		ex.eval(c)
	case command.StepMigrate:
		return ex.migrate(c)
	case command.StepWait:
		return ex.wait(c)
	case command.StepWaitAOF:
		return ex.waitAOF(c)
	}
	return Done
}

// queuedBytes is about how much memory a queued command takes besides its arguments.
const queuedBytes = 64

// queue keeps a copy of a command for EXEC. The queue counts against client-query-buffer-limit.
// cost is the CostBytes of its arguments.
func (ex *Executor) queue(c *call, cost int) {
	s := c.s
	if s.QueueBytes += queuedBytes + cost; int64(s.QueueBytes) > min(ex.node.Settings.QueryBufferLimit(), int64(c.shard.MaxCommand())) {
		s.Conn.Close("transaction larger than client-query-buffer-limit", true)
		return
	}
	if !ex.pressure.mayQueue(c, cost) {
		ex.reject(s, c.spec, memwatch.ErrProcessFull)
		return
	}
	if s.QueueRoom == nil {
		s.QueueRoom = ex.queueRooms.take()
		s.Queue = s.QueueRoom.Commands()
	}
	s.Queue = append(s.Queue, session.Queued{Args: s.QueueRoom.Copy(c.args), Spec: c.spec})
	s.QueueFlags |= uint32(c.spec.Flags)
	s.W.Simple("QUEUED")
}

// discard ends a transaction without running it.
func (ex *Executor) discard(s *session.Session) {
	s.Multi, s.MultiDirty = false, false
	ex.memory.Released(s.QueueBytes)
	s.Queue, s.QueueRoom, s.QueueBytes, s.QueueFlags = nil, nil, 0, 0
	ex.node.Watches.Clear(s)
	s.WatchDirty, s.Upstream.Watches = false, false
}

// exec runs the queued commands. Their ops go into one frame, which is written whole or not at all.
// Waiting readers are served only after the last of them.
func (ex *Executor) exec(c *call) {
	s := c.s
	if !s.Multi {
		s.W.Error(resp.Error("ERR EXEC without MULTI"))
		return
	}
	for key := range s.Watching { // all watched keys are in c.shard, see choose
		ex.expiry.expireKey(c.shard, key.DB, []byte(key.Key))
	}
	dirty, watched := s.MultiDirty, s.WatchDirty
	queue, room := s.Queue, s.QueueRoom
	tx := transaction{c.shard.FrameBytes(), c.shard.MaxCommand() - s.QueueBytes}
	reply := newExecReply(s, ex.memory)
	lends := ex.execRoom.lends
	if command.Flags(s.QueueFlags)&command.NoScript != 0 && !dirty && !watched { // scripts have that flag
		ex.pressure.scripts.sample(c)
	}
	ex.discard(s)
	switch {
	case dirty:
		if s.RefusedWriteMS != 0 && !c.shard.Leads() {
			ex.sentinel.refusedWrite(s)
		}
		s.W.Error(resp.ErrExecAbort)
		return
	case watched:
		s.W.NullArray()
		return
	}
	ex.begin(c, tx)
	s.Deny = true
	failures := s.W.Failed
	reply.begin()
	spec, args := c.spec, c.args
	for _, q := range queue {
		c.spec, c.args = q.Spec.(*command.Spec), q.Args
		if s.Rights != nil {
			if err := ex.permissions.permitQueued(c); err != nil {
				s.W.Error(err)
				ex.node.Stats.Error(s.W.LastError.Code())
				reply.keep(c.spec)
				continue
			}
		}
		s.W.Lends = lends && mayLend(c.spec)
		ex.runTimed(c, shard.CostBytes(q.Args))
		if !reply.isShort() && !reply.keep(c.spec) {
			ex.node.Stats.Error(s.W.LastError.Code())
		}
	}
	c.spec, c.args = spec, args
	s.W.Failed = failures // the errors are counted already, and do not make EXEC fail
	s.Deny = false
	s.W.Lends = false
	ex.pressure.scripts.sampled = false
	ex.end(c)
	if room != nil && len(s.W.Gaps) == 0 { // a reply that goes on may still need its arguments
		room.Reset()
		ex.queueRooms.give(room, 0)
	}
	if lends {
		reply.end()
	}
	ex.saver.StartScheduled()
}

// transaction limits how much the commands of a transaction or script may add to the open frame of
// their shard.
type transaction struct {
	from int // length of the frame when the transaction began
	room int // bytes that the transaction may add to the frame
}

func (tx transaction) left(sh *shard.Shard) int { return tx.room - (sh.FrameBytes() - tx.from) }

// begin freezes the time and keeps the ops of c in one frame, until end is called.
func (ex *Executor) begin(c *call, tx transaction) {
	ex.readClock()
	ex.inExec, ex.tx = true, tx
	c.shard.KeepTogether(true)
}

func (ex *Executor) end(c *call) {
	ex.inExec = false
	c.shard.KeepTogether(false)
}
