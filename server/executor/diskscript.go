package executor

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// A transaction cannot be undone, because it may have commands such as CONFIG SET. So its ops on
// streams get dry runs until all their blocks are loaded. A script is undone at the first command
// that misses a block, and that command gets dry runs before the script runs again.

// scriptAttempts is how often a script may be undone for a missing block. The attempt after that
// waits for the disk under the lock.
const scriptAttempts = 3

// errScriptWaits ends an attempt of a script. No client sees it.
const errScriptWaits resp.Error = "ERR the script waits for the disk"

// dryRun is a list of commands whose blocks are loaded ahead.
type dryRun struct {
	shard    *shard.Shard
	db       int
	commands []session.Queued
	piece    int // resp.Writer.Piece of their replies
}

// anyBundles reports whether some shard has bundles, or had when the transaction began.
func (d *diskReads) anyBundles() bool {
	if d.clock.inExec {
		return d.shared != nil
	}
	return slices.ContainsFunc(d.host.Shards(), d.hasBundles)
}

// eachOp visits the ops that decide which blocks r needs, until visit returns false.
func (d *diskReads) eachOp(r *dryRun, op *machine.Op, visit func() bool) {
	db := r.db
	for _, q := range r.commands {
		spec := q.Spec.(*command.Spec)
		db = selected(q, db, r.shard.Machine)
		if spec.Parse == nil || spec.Session != nil || len(d.host.Shards()) > 1 && len(spec.Keys) == 0 {
			continue
		}
		op.Reset()
		_, err := spec.Parse(q.Args, op)
		op.DB, op.MaxDelayMS = db, d.node.Settings.MaxDelay()
		matters := op.Kind.ReadsEntries() || op.Kind.MovesEntries() || op.Kind.Has(machine.DeletesKeys)
		if err == nil && matters && op.Flags&machine.Relative == 0 && (r.shard.Leads() || !op.Kind.Writes()) && !visit() {
			return
		}
	}
}

// tryAndUndo runs the commands to find out which blocks they need, and undoes them. It overwrites
// op.
func (d *diskReads) tryAndUndo(j *coldread.Job, r *dryRun, op *machine.Op) error {
	sh, needless := r.shard, true
	d.eachOp(r, op, func() bool {
		needless = !op.Kind.MovesEntries() && sh.Machine.NeedsOf(op, d.clock.nowMS) == machine.NeedsNothing
		return needless
	})
	if needless || j.Full() {
		return nil
	}
	w := resp.Writer{Piece: r.piece}
	u := d.beginAttempt(sh, nil)
	sh.Machine.Observer, sh.Machine.NoTouch = nil, true
	err := d.reader.Try(j, sh.Machine, func() {
		d.eachOp(r, op, func() bool {
			j.Down = readsInReverse(op)
			if op.Kind.Writes() {
				sh.Propose(op, nil, d.clock.nowMS)
			} else {
				sh.Query(op, &w, d.clock.nowMS)
			}
			return true
		})
	})
	d.endAttempt(&u, true)
	if err == coldread.ErrNotLoaded {
		d.requestIDs(j, sh, op)
	}
	return err
}

// runExec loads the blocks of a transaction, and then calls exec. If a block is damaged, it
// writes the error and calls discard instead.
func (d *diskReads) runExec(c *call, exec func(*call), discard func(*session.Session)) Outcome {
	s, j := c.s, d.jobOf(c.s)
	if s.Multi && !s.MultiDirty && !s.WatchDirty && d.hasBundles(c.shard) {
		switch err := d.tryAndUndo(j, &dryRun{c.shard, s.DB, s.Queue, s.W.Piece}, &c.op); {
		case err == coldread.ErrNotLoaded:
			d.loadFor(s, c.spec, j)
			return Again
		case err != nil:
			s.W.Error(coldread.Reply(err, c.shard.Machine, c.op.DB, c.op.Key))
			discard(s)
			return Done
		}
	}
	gaps := len(s.W.Gaps)
	j.Stalls, d.shared = true, j
	exec(c)
	d.shared = nil
	d.endJob(j, s, gaps)
	return Done
}

// runScript attempts eval, which runs a script that may read bundles.
func (d *diskReads) runScript(c *call, eval func(*call)) Outcome {
	s, j, alone := c.s, d.shared, !d.clock.inExec
	if alone {
		j = d.jobOf(s)
		if t := d.tasks.bySession[s]; t != nil && t.miss.shard != nil {
			if d.tryAndUndo(j, &t.miss, &c.op) == coldread.ErrNotLoaded {
				d.loadFor(s, c.spec, j)
				return Again
			}
			j.Stalls = t.undone >= scriptAttempts
		}
		d.shared = j
		defer func() { d.shared = nil }()
	}
	length, failed := s.W.Len(), s.W.Failed
	eval(c)
	d.reader.ReadAhead()
	err, miss := d.scriptErr, d.scriptMiss
	d.scriptErr, d.scriptMiss = nil, dryRun{}
	if err != nil {
		s.W.Rewind(length)
		s.W.Failed = failed
	}
	switch {
	case err == coldread.ErrNotLoaded:
		t := d.loadFor(s, c.spec, j)
		t.miss, t.undone = miss, t.undone+1
		return Again
	case err != nil:
		s.W.Error(coldread.Reply(err, miss.shard.Machine, miss.db, nil))
		d.node.Stats.Error(s.W.LastError.Code())
	case alone:
		d.endJob(j, s, len(s.W.Gaps))
	}
	return Done
}

// runScriptCall attempts run, which runs a command of a script. It reports whether all blocks were
// in memory. Otherwise the caller must stop the script.
func (d *diskReads) runScriptCall(c *call, run func()) bool {
	sh := c.shard
	d.scriptErr = d.reader.Try(d.shared, sh.Machine, run)
	if d.scriptErr == nil {
		return true
	}
	c.shard = sh
	for _, sh := range d.host.Shards() {
		sh.Machine.Aborted()
	}
	args := make([][]byte, len(c.args))
	for i, arg := range c.args {
		args[i] = bytes.Clone(arg)
	}
	d.scriptMiss = dryRun{shard: sh, db: c.s.DB, commands: []session.Queued{{Args: args, Spec: c.spec}}, piece: c.s.W.Piece}
	return false
}
