package executor

import (
	"bytes"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// A transaction cannot be undone, because it may have commands such as CONFIG SET. So its ops on
// streams are rehearsed until they lack nothing. A script is undone at the first command that lacks
// a block, and that command is rehearsed before the script runs again.

// scriptAttempts is how often a script is undone. Its next attempt stalls.
const scriptAttempts = 3

// errScriptWaits ends an attempt of a script. No client sees it.
const errScriptWaits resp.Error = "ERR the script waits for the disk"

// rehearsal is commands whose blocks are loaded ahead.
type rehearsal struct {
	shard    *shard.Shard
	db       int
	commands []session.Queued
	piece    int // resp.Writer.Piece of their replies
}

// anyBundles reports whether some shard has bundles, or had when the transaction began.
func (ex *Executor) anyBundles() bool {
	if ex.inExec {
		return ex.disk.shared != nil
	}
	return slices.ContainsFunc(ex.shards, ex.hasBundles)
}

// eachOp visits the ops of a rehearsal that matter for its needs, until visit returns false.
func (ex *Executor) eachOp(r *rehearsal, op *machine.Op, visit func() bool) {
	db := r.db
	for _, q := range r.commands {
		spec := q.Spec.(*command.Spec)
		if spec.Name == "select" {
			if n, ok := resp.ParseInt(q.Args[1]); ok && n >= 0 && n < int64(r.shard.Machine.Databases()) {
				db = int(n)
			}
		}
		if spec.Parse == nil || spec.Session != nil || ex.several() && len(spec.Keys) == 0 {
			continue
		}
		op.Reset()
		_, err := spec.Parse(q.Args, op)
		op.DB, op.MaxDelayMS = db, ex.node.Settings.MaxDelay()
		matters := op.Kind.ReadsEntries() || op.Kind.MovesEntries() || op.Kind.Has(machine.DeletesKeys)
		if err == nil && matters && op.Flags&machine.Relative == 0 && (r.shard.Leads() || !op.Kind.Writes()) && !visit() {
			return
		}
	}
}

// rehearse tries the commands and undoes them. op is room for their ops.
func (ex *Executor) rehearse(j *coldread.Job, r *rehearsal, op *machine.Op) error {
	sh, needless := r.shard, true
	ex.eachOp(r, op, func() bool {
		needless = !op.Kind.MovesEntries() && sh.Machine.NeedsOf(op, ex.nowMS) == machine.NeedsNothing
		return needless
	})
	if needless || j.Full() {
		return nil
	}
	w := resp.Writer{Piece: r.piece}
	u := ex.beginAttempt(sh, nil)
	sh.Machine.Observer, sh.Machine.NoTouch = nil, true
	err := ex.disk.reader.Try(j, sh.Machine, func() {
		ex.eachOp(r, op, func() bool {
			if j.Down = readsDown(op); op.Kind.Writes() {
				sh.Propose(op, nil, ex.nowMS)
			} else {
				sh.Query(op, &w, ex.nowMS)
			}
			return true
		})
	})
	if ex.endAttempt(&u, true); err == coldread.ErrNotLoaded {
		ex.askForIDs(j, sh, op)
	}
	return err
}

// execOnDisk is exec for a transaction that may read bundles.
func (ex *Executor) execOnDisk(c *call) Outcome {
	s, j := c.s, ex.jobOf(c.s)
	if s.Multi && !s.MultiDirty && !s.WatchDirty && ex.hasBundles(c.shard) {
		switch err := ex.rehearse(j, &rehearsal{c.shard, s.DB, s.Queue, s.W.Piece}, &c.op); {
		case err == coldread.ErrNotLoaded:
			ex.loadFor(s, c.spec, j)
			return Again
		case err != nil:
			s.W.Error(coldread.Reply(err, c.shard.Machine, c.op.DB, c.op.Key))
			ex.discard(s)
			return Done
		}
	}
	gaps := len(s.W.Gaps)
	j.Stalls, ex.disk.shared = true, j
	ex.exec(c)
	ex.disk.shared = nil
	ex.disk.endJob(j, s, gaps)
	return Done
}

// evalOnDisk is eval for a script that may read bundles.
func (ex *Executor) evalOnDisk(c *call) Outcome {
	s, j, alone := c.s, ex.disk.shared, !ex.inExec
	if alone {
		j = ex.jobOf(s)
		if t := ex.tasks.bySession[s]; t != nil && t.lacking.shard != nil {
			if ex.rehearse(j, &t.lacking, &c.op) == coldread.ErrNotLoaded {
				ex.loadFor(s, c.spec, j)
				return Again
			}
			j.Stalls = t.undone >= scriptAttempts
		}
		ex.disk.shared = j
		defer func() { ex.disk.shared = nil }()
	}
	r, length, failed := ex.scripted(), s.W.Len(), s.W.Failed
	ex.eval(c)
	ex.disk.reader.ReadAhead()
	err, lacking := r.lack, r.lacking
	r.lack, r.lacking = nil, rehearsal{}
	if err != nil {
		s.W.Rewind(length)
		s.W.Failed = failed
	}
	switch {
	case err == coldread.ErrNotLoaded:
		t := ex.loadFor(s, c.spec, j)
		t.lacking, t.undone = lacking, t.undone+1
		return Again
	case err != nil:
		s.W.Error(coldread.Reply(err, lacking.shard.Machine, lacking.db, nil))
		ex.node.Stats.Error(s.W.LastError.Code())
	case alone:
		ex.disk.endJob(j, s, len(s.W.Gaps))
	}
	return Done
}

// callOnDisk is runSampled for a command of a script. It stops the script if a block is missing.
func (r *scripted) callOnDisk() (took time.Duration) {
	ex, c, sh := r.ex, r.c, r.c.shard
	r.lack = ex.disk.reader.Try(ex.disk.shared, sh.Machine, func() { took = ex.runSampled(c) })
	if r.lack == nil {
		return took
	}
	c.shard = sh
	for _, sh := range ex.shards {
		sh.Machine.Aborted()
	}
	args := make([][]byte, len(c.args))
	for i, arg := range c.args {
		args[i] = bytes.Clone(arg)
	}
	r.lacking = rehearsal{shard: sh, db: c.s.DB, commands: []session.Queued{{Args: args, Spec: c.spec}}}
	r.run.Stop(errScriptWaits)
	return 0
}
