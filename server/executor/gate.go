package executor

import (
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// dispatch checks a command at the gate and runs it, queues it, or refuses it.
func (ex *Executor) dispatch(c *call) Outcome {
	s := c.s
	if s.Sentinel {
		return ex.dispatchSentinel(c)
	}
	spec, err := ex.table.Find(c.args)
	c.spec = spec
	if err != nil {
		ex.reject(s, spec, err)
		ex.audit.record(c, true)
		return Done
	}
	if spec.Reads != nil && (ex.writesNothing(spec, c.args[1]) || ex.sentinel.triesScript(c)) {
		spec = spec.Reads
		c.spec = spec
	}
	away := false
	if err := ex.admit(c); err != nil {
		if away = err == errElsewhere; !away {
			return ex.turnAway(c, err)
		}
	}
	if s.RefuseWrites && (!s.Multi || spec.Traits.Has(command.NeverQueued)) && alters(s, spec) {
		ex.reject(s, spec, s.Refused)
		return Done
	}
	cost, writes := shard.CostBytes(c.args), spec.Flags&command.Write != 0
	if writes && cost >= largeWrite {
		if err := admitLarge(ex, c, cost, away); err != nil {
			return turnAwayLarge(ex, c, err)
		}
	}
	if spec.Local != nil && !ex.pressure.mayKeep(c, cost) {
		ex.reject(s, spec, memwatch.ErrProcessFull)
		return Done
	}
	if c.shard.ShortOfRoom() {
		if err := roomFor(c); err != nil {
			ex.reject(s, spec, err)
			return Done
		}
	}
	if ex.stopping {
		return Again // never offered again: the connection ends with the server
	}
	if ex.mustPause(s, spec) {
		ex.pause(s)
		return Again
	}
	if ex.forward.mustWait(s, spec, away) {
		return Again // the loop offers it again
	}
	if active := ex.activeDelays(c, cost); active != 0 && !away && ex.delayed(c, cost, active) {
		return Again
	}
	s.PriorCommand = s.LastCommand
	s.LastCommand, s.KeepsCaching, s.LastMS = spec.Name, spec.Traits.Has(command.KeepsCaching), ex.nowMS
	s.Commands++
	if s.Multi && !spec.Traits.Has(command.NeverQueued) {
		ex.queue(c, cost)
		return Done
	}
	if away {
		if err := ex.forward.roomToForward(c); err != nil {
			if ex.standalone.awaitsRoom(c, err) {
				return Again
			}
			ex.reject(s, spec, err)
			return Done
		}
		return ex.send(c)
	}
	if c.cross && !s.Task.Loads() { // a command that has waited for the disk is counted already
		ex.slots.countCrossCommand(c)
	}
	return ex.runTimed(c, cost)
}

// turnAway ends a command that admit has refused with err, or lets it wait.
func (ex *Executor) turnAway(c *call, err error) Outcome {
	switch {
	case err == errSettled:
		ex.exec(c)
	case c.s.Upstream.Pending > 0 && redirects(err):
		// The command may get a different answer once all forwarded commands before it are
		// answered.
		return Again
	case err == errAwaitsLevel:
		ex.tasks.waitForTick(c)
		return Again
	case !ex.loading && ex.pressure.awaitsMemory(c, err):
		return Again
	case ex.pressure.awaitsDisk(c, err):
		return Again
	case ex.leaderWait.park(c, ex.several() && !c.placed, err), ex.standalone.awaitsRoom(c, err):
		return Again
	default:
		if c.cross && err == resp.ErrCrossSlot {
			ex.slots.countCrossCommand(c)
		}
		ex.pressure.noteRefusal(c.spec, err)
		ex.reject(c.s, c.spec, ex.sentinel.withoutMoved(c.s, c.spec, err))
		ex.audit.record(c, true)
	}
	return Done
}

// admit checks whether a command may be queued or run.
func (ex *Executor) admit(c *call) error {
	s, spec := c.s, c.spec
	flags := spec.Flags
	if spec.Step == command.StepExec && s.Multi {
		flags |= command.Flags(s.QueueFlags) & (command.DenyOOM | command.Write | command.ReadOnly)
	}
	n := ex.node
	if spec.Traits.Has(command.Debugs) && !n.Settings.DebugAllowed(s.Local) {
		return resp.Error(`ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.`)
	}
	if !s.Authenticated && flags&command.NoAuth == 0 {
		return resp.ErrNoAuth
	}
	if n.UsersUnread && flags&command.Admin != 0 && !s.InProcess {
		return resp.ErrLoading
	}
	if s.Multi && flags&command.NoMulti != 0 {
		return resp.Error("ERR Command not allowed inside a transaction")
	}
	if s.Rights != nil {
		if err := ex.permissions.permit(c); err != nil {
			return err
		}
	}
	cluster := n.Topology.Load()
	if cluster != nil {
		if err := ex.admitInCluster(cluster, c, flags); err != nil {
			return err
		}
	}
	across := ex.several() && !c.placed       // no key says yet which shard the command is for
	anywhere := across && spec.Cluster != nil // any node can pass the command on to the cluster
	if ex.replicated && flags&(command.Write|command.ReadOnly) != 0 {
		if s.Multi && (across || len(spec.Keys) == 0 && ex.slots.simulated(cluster)) && spec.Flags&command.Write != 0 && spec.Step != command.StepEval {
			if spec.Cats&command.CatScripting != 0 {
				return errFunctionQueued
			}
			return errFlushQueued
		}
		if err := ex.mayShow(c, flags, across); err != nil && !anywhere {
			return err
		}
	}
	if flags&command.DenyOOM != 0 {
		ex.space.Payment.Arrives(spec.Work)
		if err := ex.pressure.roomToAdd(c, spec); err != nil {
			return err
		}
	}
	if cluster != nil && flags&command.Write != 0 && !anywhere && !cluster.Leads(cluster.Self) {
		return ex.notLeading(cluster, c)
	}
	if across || c.shard.Machine.Follows() {
		if err := ex.refusesCopy(c, flags, across); err != nil {
			return err
		}
	}
	if flags&command.Write != 0 && !across || spec.Traits.Has(command.ChecksLog) && !ex.replicated {
		if err := c.shard.Writable(); err != nil && !passesFullLog(spec, c.shard) {
			return err
		}
	}
	if s.Monitor || s.Subs.Count() > 0 {
		if err := ex.fits(s, spec, flags); err != nil {
			return err
		}
	}
	if ex.loading && refusesLoading(spec, flags) {
		return resp.ErrLoading
	}
	return nil
}

// admitInCluster finds the shard of a command. It returns an error if the command is not carried
// out here, errElsewhere if it is to be forwarded.
func (ex *Executor) admitInCluster(cluster *session.Topology, c *call, flags command.Flags) error {
	err := ex.route(cluster, c)
	if c.s.Upstream.Watches || !cluster.Sole() && ex.node.Forwards(c.s) {
		err = ex.forward.elsewhere(cluster, c, err)
	}
	if err == nil && c.spec.AtLeaderOf != nil && c.spec.AtLeaderOf(c.args) >= 0 && !c.shard.Leads() {
		return resp.ErrClusterDown // this node is taking over
	}
	if err == errElsewhere {
		if err := ex.fits(c.s, c.spec, flags); err != nil {
			return err
		}
	}
	if err == nil && cluster.Behind() && ex.awaitsLevel(cluster, c) {
		return errAwaitsLevel
	}
	return err
}

// refusesCopy returns an error if a command would write to a shard that follows a source, or read
// such a shard while keys are still missing. across means that the command covers all shards.
func (ex *Executor) refusesCopy(c *call, flags command.Flags, across bool) error {
	shards := ex.shards
	if !across {
		shards = shards[c.shard.At : c.shard.At+1]
	}
	for _, sh := range shards {
		switch {
		case !sh.Machine.Follows():
		case flags&command.Write != 0 && c.spec.Step != command.StepEval:
			return resp.ErrReadOnly
		case !sh.Machine.Source().Partial:
		case ex.replicated && touchesData(c.s, c.spec), !ex.replicated && refusesLoading(c.spec, flags):
			return resp.ErrLoading
		}
	}
	return nil
}

// notLeading returns the error for a write at a node that leads no shard.
func (ex *Executor) notLeading(cluster *session.Topology, c *call) error {
	if c.spec.Cluster != nil && len(cluster.Shards) > 0 && cluster.Shards[0].Leader >= 0 {
		return ex.node.Moved(c.s, 0, &cluster.Nodes[cluster.Shards[0].Leader]) // any leader can carry it out
	}
	return resp.ErrReadOnly // a command with keys would have been sent to a leader
}

// fits returns an error if a connection with subscriptions or MONITOR may not send this command.
func (ex *Executor) fits(s *session.Session, spec *command.Spec, flags command.Flags) error {
	if !s.W.RESP3 && s.Subs.Count() > 0 && !spec.Traits.Has(command.Subscriber) {
		return resp.Error("ERR Can't execute '" + spec.Name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
	}
	if s.Monitor && flags&(command.Write|command.ReadOnly) != 0 {
		return resp.Error("ERR Replica can't interact with the keyspace") // Redis treats a monitor as a replica
	}
	return nil
}

// roomFor returns an error if the disk is full and the log has no room for a command or
// transaction.
func roomFor(c *call) error {
	bytes := 0
	switch {
	case c.spec.Step == command.StepExec:
		bytes = c.s.QueueBytes
	case c.spec.Flags&command.Write != 0:
		bytes = shard.CostBytes(c.args)
	}
	if bytes == 0 {
		return nil
	}
	return c.shard.Fits(bytes)
}

// reject answers a command that was refused before it ran. Inside MULTI the refusal makes the
// transaction fail. A refused EXEC ends the transaction and answers EXECABORT, also without MULTI.
func (ex *Executor) reject(s *session.Session, spec *command.Spec, err error) {
	s.Behind.Command = 0
	s.Confirmation = 0
	if ex.standalone.hides(s, err) {
		return
	}
	if spec != nil {
		ex.node.Stats.Rejected(spec.ID)
	}
	switch {
	case spec != nil && spec.Step == command.StepExec:
		ex.discard(s)
		if redirects(err) {
			break
		}
		text := strings.TrimPrefix(err.Error(), "ERR ")
		err = resp.Error("EXECABORT Transaction discarded because of: " + text)
	case s.Multi:
		s.MultiDirty = true
	}
	s.W.Error(err)
	ex.node.Stats.Error(s.W.LastError.Code())
	if SentAgain(s.W.LastError) {
		s.Refused = s.W.LastError
	}
}

// mustPause reports whether CLIENT PAUSE holds this command.
func (ex *Executor) mustPause(s *session.Session, spec *command.Spec) bool {
	return ex.node.Pause.UntilMS != 0 && ex.pauseApplies(s, spec)
}

// pauseApplies is mustPause during a pause. It ends a pause whose time is over.
func (ex *Executor) pauseApplies(s *session.Session, spec *command.Spec) bool {
	p := &ex.node.Pause
	if p.UntilMS <= ex.nowMS {
		ex.resumePaused()
		return false
	}
	if p.All {
		return true
	}
	return alters(s, spec)
}

// alters reports whether a command may change something or send messages.
func alters(s *session.Session, spec *command.Spec) bool {
	flags := spec.Flags
	if spec.Step == command.StepExec {
		flags |= command.Flags(s.QueueFlags)
	}
	return flags&command.Write != 0 || spec.Traits.Has(command.Publishes)
}

func (ex *Executor) pause(s *session.Session) {
	if !s.Paused {
		s.Paused = true
		ex.paused = append(ex.paused, s)
	}
}

func (ex *Executor) resumePaused() {
	ex.node.Pause = session.Pause{}
	ex.handback.ResumeTime()
	list := ex.paused
	ex.paused = nil
	for _, s := range list {
		s.Paused = false
		s.Conn.Resume()
	}
}
