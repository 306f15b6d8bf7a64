package executor

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/errcode"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/script"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// A script runs like a transaction whose commands are not known in advance. EXEC and scripts use
// the same code on the same session, and their ops go into one frame. The log and the replicas get
// the changes, never the script.

// Errors of EVAL and of the commands in scripts.
const (
	errNoScript    resp.Error = "NOSCRIPT No matching script. Please use EVAL."
	errKeysMany    resp.Error = "ERR Number of keys can't be greater than number of args"
	errKeysFew     resp.Error = "ERR Number of keys can't be negative"
	errNoCluster   resp.Error = "ERR Can not run script on cluster, 'no-cluster' flag is set."
	errScriptRO    resp.Error = "ERR Can not execute a script with write flag using *_ro command."
	errScriptOOM   resp.Error = "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'"
	errCallUnknown resp.Error = "ERR Unknown Redis command called from script"
	errCallArity   resp.Error = "ERR Wrong number of args calling Redis command from script"
	errCallNever   resp.Error = "ERR This Redis command is not allowed from script"
	errCallRO      resp.Error = "ERR Write commands are not allowed from read-only scripts."
	errCallAway    resp.Error = "ERR Script attempted to access a non local key in a cluster node"
	errCallShards  resp.Error = "ERR Script attempted to access keys that do not hash to the same slot"
)

// runningScript is a script that is running. The next script reuses its memory.
type runningScript struct {
	ex       *Executor
	c        *call // call of the EVAL; spec and args are replaced while the script calls a command
	readOnly bool
	tried    bool // the script may write, but runs at a follower: see triesScript
	allowOOM bool
	// wrote is true once the script may have written. From then on its commands are not refused for
	// lack of memory.
	wrote   bool
	changed bool // a command of the script has written or published without an error
	run     script.Run
	output  resp.Writer // the session's writer, while the session has one for replies to the script

	// grantedLog is the size up to which roomToWrite has got the memory for the open frame.
	grantedLog int

	// Values of the session before the script's first change.
	lastWrite uint64
	lastShard int

	slots scriptSlots
}

// nextScript returns the memory for the next script.
func (ex *Executor) nextScript() *runningScript {
	if ex.script == nil {
		r := &runningScript{ex: ex}
		r.run = script.Run{
			Call: r.call, MayCall: r.mayCall, Log: ex.logScript,
			Failed: func(err resp.Error) { ex.node.Stats.Error(err.Code()) },
			Fits:   ex.pressure.scripts.fits,
		}
		ex.script = r
	}
	return ex.script
}

// begin sets a savepoint, so that the script can be undone if the server has to end it. Nothing may
// have changed yet.
func (r *runningScript) begin() {
	r.lastWrite, r.lastShard = r.c.s.LastWrite, r.c.s.LastShard
	r.ex.pressure.scripts.growth.before = r.c.shard.Machine.SizeBytes()
	r.c.shard.Savepoint()
	r.ex.node.Savepoint()
}

// end keeps the changes of the script, or undoes them.
func (r *runningScript) end(undo bool) {
	if !undo {
		r.c.shard.Release()
		r.ex.node.Release()
		return
	}
	r.c.s.LastWrite, r.c.s.LastShard = r.lastWrite, r.lastShard
	r.c.shard.Rollback()
	r.ex.node.Rollback()
}

// eval carries out a script.
func (ex *Executor) eval(c *call) {
	s, spec, args := c.s, c.spec, c.args
	ex.timing.feedMonitors(s, spec, args) // monitors see the EVAL before the commands of the script
	keys, sc, err := ex.prepareScript(c)
	if err != nil {
		s.W.Error(err)
		ex.node.Stats.Error(s.W.LastError.Code())
		return
	}
	r := ex.nextScript()
	r.c, r.allowOOM, r.wrote = c, sc.Flags&script.AllowOOM != 0, false
	r.changed = false
	r.run.LogBytes = 0
	r.readOnly = spec.Flags&command.ReadOnly != 0 || sc.Flags&script.NoWrites != 0
	r.tried = admittedAsRead(spec) && sc.Flags&script.NoWrites == 0
	alone, deny, db, fieldsets := !ex.inExec, s.Deny, s.DB, s.Fieldsets
	s.Fieldsets = session.Fieldsets{} // each script has its own
	if alone {
		ex.begin(c, transaction{c.shard.FrameBytes(), c.shard.MaxCommand() - shard.CostBytes(args)})
	}
	s.Deny, s.Scripted = true, true
	ex.pressure.scripts.begin(r)
	r.begin()
	r.run.Keys, r.run.Args, r.run.Limit = args[3:3+keys], args[3+keys:], ex.node.Settings.ScriptLimit()
	if ex.replicated {
		r.slots.begin(sc.Name(), r.run.Keys)
	}
	replyAt := s.W.Len()
	r.output, r.run.Replies = s.W, &s.W // commands write their replies to the session
	ended := ex.node.Scripts.Run(sc, &r.run, &r.output)
	s.W, r.output = r.output, resp.Writer{}
	r.run.Keys, r.run.Args, r.run.Replies = nil, nil, nil
	ended = ended || r.changed && r.overfills(replyAt)
	r.end(ended)
	if r.changed && !ended {
		unquoteOOM(&s.W, replyAt)
	}
	if alone && !ended && s.Forwarded() && s.LibVer != "" {
		markOwnError(&s.W, replyAt)
	}
	if r.slots.crossed && ex.disk.scriptErr == nil {
		ex.node.Stats.CrossSlotScripts++
	}
	s.Deny, s.Scripted, s.DB, s.Fieldsets = deny, false, db, fieldsets
	if alone {
		ex.end(c)
	}
	c.spec, c.args = spec, args
}

// overfills reports whether the finished script has to be undone for its memory. If so, it replaces
// the reply, which begins at replyAt.
func (r *runningScript) overfills(replyAt int) bool {
	w := &r.c.s.W
	err := r.ex.pressure.scripts.undoes(r.c, w.Len()-replyAt)
	if err != nil {
		w.Rewind(replyAt)
		w.Error(err)
		r.ex.node.Stats.Error(w.LastError.Code())
	}
	return err != nil
}

// unquoteOOM removes the invitation to retry from the last reply, which begins at replyAt, if that
// reply is an error.
func unquoteOOM(w *resp.Writer, replyAt int) {
	if reply := w.Buf[replyAt:]; len(reply) > 0 && reply[0] == '-' {
		w.Buf = append(w.Buf[:replyAt], oom.Unquoted(string(reply))...)
	}
}

// markOwnError marks the last reply, which begins at replyAt, if it is an error.
func markOwnError(w *resp.Writer, replyAt int) {
	if replyAt < len(w.Buf) && w.Buf[replyAt] == '-' {
		w.Buf = slices.Insert(w.Buf, replyAt+1, []byte(errcode.ScriptMark)...)
	}
}

// prepareScript returns the script of a command and how many keys it names, or an error if it
// cannot run.
func (ex *Executor) prepareScript(c *call) (keys int, sc *script.Script, err error) {
	if c.s.Input >= stagedCommand && !c.s.Multi && ex.memory.Ask(room.Copies, 2*int64(c.s.Input)) != room.Granted {
		return 0, nil, memwatch.ErrProcessFull
	}
	if c.spec.CallsFunction {
		return ex.prepareFunction(c)
	}
	if keys, err = countKeys(c.args, resp.ErrNotInteger); err != nil {
		return 0, nil, err
	}
	if sc, err = ex.findScript(c.spec, c.args[1]); err == nil {
		err = ex.mayRun(sc, c.spec)
	}
	return keys, sc, err
}

// countKeys returns how many keys EVAL or FCALL names. noNumber is the error if that is no number.
func countKeys(args [][]byte, noNumber error) (int, error) {
	n, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		return 0, noNumber
	case n > int64(len(args)-3):
		return 0, errKeysMany
	case n < 0:
		return 0, errKeysFew
	}
	return int(n), nil
}

// findScript returns the script that EVAL contains, or that EVALSHA names by its hash.
func (ex *Executor) findScript(spec *command.Spec, text []byte) (*script.Script, error) {
	if spec.WithText == "" {
		return ex.node.Scripts.Load(text, false)
	}
	if sc := ex.node.Scripts.Find(text); sc != nil {
		return sc, nil
	}
	return nil, errNoScript
}

// writesNothing reports whether the script of a command declares that it does not write. It does
// not compile the script.
func (ex *Executor) writesNothing(spec *command.Spec, text []byte) bool {
	if spec.CallsFunction {
		return ex.functionWritesNothing(text)
	}
	if spec.WithText != "" {
		return ex.node.Scripts.Declares(text, script.NoWrites)
	}
	return script.FlagsOf(text)&script.NoWrites != 0
}

// mayRun checks the flags that a script declares in its first line, if it has such a line.
func (ex *Executor) mayRun(sc *script.Script, spec *command.Spec) error {
	switch f := sc.Flags; {
	case f&script.Declared == 0:
		return nil
	case f&script.NoCluster != 0 && ex.node.Topology.Load() != nil && (ex.several() || !ex.node.Settings.SentinelStandalone()):
		return errNoCluster
	case f&script.NoWrites == 0 && spec.Flags&command.ReadOnly != 0:
		return errScriptRO
	case f&(script.NoWrites|script.AllowOOM) == 0:
		ex.space.Payment.Arrives(room.Additions)
		if err := ex.pressure.refuses(ex.shards[0].Machine, 0); err == resp.ErrOOM {
			return errScriptOOM
		} else if err != nil {
			return err
		}
	}
	return nil
}

// call carries out a command of the script.
func (r *runningScript) call(args [][]byte) {
	ex, c, s := r.ex, r.c, r.c.s
	spec, err := r.admit(args)
	if err != nil {
		if spec != nil {
			ex.node.Stats.Rejected(spec.ID)
		}
		s.W.Error(err)
		ex.node.Stats.Error(s.W.LastError.Code())
		r.mayGoOn()
		return
	}
	failures := s.W.Failed
	c.spec, c.args = spec, args
	r.deferLongReply(spec)
	var took time.Duration
	if ex.disk.shared == nil {
		took = r.runJoined()
	} else if !ex.disk.runScriptCall(c, func() { took = r.runJoined() }) {
		r.run.Stop(errScriptWaits)
		return
	}
	if size := c.shard.FrameBytes(); size > r.grantedLog {
		r.run.LogBytes = size
	}
	failed := s.W.Failed != failures
	if failed {
		ex.node.Stats.Error(s.W.LastError.Code())
		r.mayGoOn()
	} else if spec.Flags&command.Write != 0 || spec.Traits.Has(command.Publishes) {
		r.changed = true
		ex.pressure.scripts.growth.note(c)
	}
	ex.node.Stats.Calls(spec.ID, 1, took, failed)
	if spec.Flags&(command.Admin|command.SkipMonitor) == 0 {
		ex.timing.feedMonitors(s, spec, args)
	}
}

// mayGoOn ends the script if one of its commands was refused because the log has no room. A script
// cannot know how much room there is, so it must not be left half done.
func (r *runningScript) mayGoOn() {
	if err := r.c.s.W.LastError; err == errTooLarge || err.Code() == "MISCONF" {
		r.run.Stop(err)
	}
}

// admit checks a command of the script. It makes only the checks of the gate that depend on the
// command; the other checks were made for the script as a whole.
func (r *runningScript) admit(args [][]byte) (*command.Spec, error) {
	ex := r.ex
	spec, err := ex.table.Find(args)
	writes := spec != nil && spec.Flags&command.Write != 0
	switch {
	case spec == nil:
		return nil, errCallUnknown
	case err != nil:
		return spec, errCallArity
	case spec.Flags&command.NoScript != 0:
		return spec, errCallNever
	}
	if err := r.permit(spec, args); err != nil {
		return spec, err
	}
	if r.tried && writes {
		ex.sentinel.refusedWrite(r.c.s)
		return spec, resp.ErrReadOnly
	}
	if r.readOnly && !r.tried && (writes || spec.Traits.Has(command.Publishes)) {
		return spec, errCallRO
	}
	ex.space.Payment.Arrives(spec.Work)
	if spec.Flags&command.DenyOOM != 0 && !r.allowOOM && !r.wrote {
		if err := ex.pressure.roomToAdd(r.c, spec); err != nil {
			ex.pressure.noteRefusal(spec, err)
			return spec, err
		}
	}
	if err := r.locate(spec, args, writes); err != nil {
		return spec, err
	}
	if writes && r.c.shard.Machine.Follows() {
		return spec, resp.ErrReadOnly
	}
	if writes {
		cost := shard.CostBytes(args)
		if err := ex.roomInLog(r.c.shard, cost); err != nil {
			return spec, err
		}
		if cost >= largeWrite {
			if err := r.roomToWrite(spec, args); err != nil {
				r.run.Stop(err) // undoes the script
				return spec, err
			}
		}
	}
	r.wrote = r.wrote || writes
	return spec, nil
}

// locate finds the shard of a command in a cluster with several shards. All commands of a script
// must use the same shard, so that the script is carried out whole or not at all. It is the shard
// of the keys that EVAL names, or else of the first command with keys. One shard with the slot
// rules keeps a script to one slot.
func (r *runningScript) locate(spec *command.Spec, args [][]byte, writes bool) error {
	ex, c := r.ex, r.c
	if !ex.replicated && !ex.several() {
		return nil
	}
	t := ex.node.Topology.Load()
	slot, cross := spec.Slot(args)
	switch {
	case slot < 0 && writes && (ex.several() || ex.slots.simulated(t)):
		return errFlushQueued
	case slot < 0:
		return nil
	case ex.slots.leavesSlot(&r.slots, c.s, spec, args, slot, cross) && ex.slots.simulated(t):
		return errCallShards
	case !c.shard.Leads() && ex.slots.simulated(t) && ex.place(t, c.s, slot, false, spec.Flags) != nil:
		return errCallAway
	case !ex.several():
		return nil
	case cross && !ex.allInShard(t.ShardOf(slot), spec, args), c.placed && (t.ShardOf(slot) != c.shard.At || c.shard.GaveAway(slot)):
		return errCallShards
	case c.placed && writes && !c.shard.Leads(): // a READONLY connection has read a replica
		return errCallAway
	case c.placed:
		return nil
	}
	r.end(false) // so far the script has read no keys; at most some have expired
	c.shard.KeepTogether(false)
	ex.choose(t, c, slot)
	c.shard.KeepTogether(true)
	r.begin()
	err := duringSplit(c.shard, slot, ex.place(t, c.s, slot, false, spec.Flags))
	if err == nil {
		err = ex.presentable(c.shard, c.s)
	}
	if err == nil && writes {
		err = c.shard.Writable()
	}
	if err != nil {
		c.placed = false
		return errCallAway
	}
	ex.tx.from = c.shard.FrameBytes()
	return nil
}

// allInShard reports whether all keys of a command belong to a shard.
func (ex *Executor) allInShard(at int, spec *command.Spec, args [][]byte) bool {
	keys, err := spec.KeysOf(args, nil)
	return err == nil && at >= 0 && !slices.ContainsFunc(keys, func(key []byte) bool { return !ex.slots.owns(ex.shards[at], key) })
}

// logScript carries out redis.log.
func (ex *Executor) logScript(level int, text string) {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	ex.logger.Log(context.Background(), levels[level], text, "by", "script")
}
