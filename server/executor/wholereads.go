package executor

import (
	"context"
	"slices"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// catchUpWithin is how long a read of all shards waits for their leaders.
const catchUpWithin = 5 * time.Second

// wholeReads keeps SCAN, DBSIZE and the like from being stale at standalone-port, where they also
// read the shards that this node follows. Such a read waits for a catch-up that began after it came.
// All waiting reads share one.
type wholeReads struct {
	node  *session.Node
	tasks *tasks
	port  *standalonePort

	begun, ended, succeeded uint64 // numbers of catch-ups; one runs at a time
}

// needsCatchUp reports whether a command begins a read of all shards. A scan owes only the keys that
// existed at its first call. op is overwritten.
func needsCatchUp(spec *command.Spec, args [][]byte, op *machine.Op) bool {
	if spec.Flags&command.ReadOnly == 0 || len(spec.Keys) > 0 || spec.Parse == nil || spec.Cluster != nil {
		return false
	}
	op.Reset()
	_, err := spec.Parse(args, op)
	return err == nil && (op.Kind != machine.Scan || op.N[machine.ScanCursor] == 0)
}

// mustWait reports whether a command has to wait for a catch-up. If that has failed, a shard lacks
// its leader, and the client is dismissed.
func (w *wholeReads) mustWait(c *call) bool {
	s := c.s
	queued := func(q session.Queued) bool { return needsCatchUp(q.Spec.(*command.Spec), q.Args, &c.op) }
	reads := !s.Multi && needsCatchUp(c.spec, c.args, &c.op) ||
		c.spec.Step == command.StepExec && slices.ContainsFunc(s.Queue, queued)
	if !reads || w.node.CheckAllShards(s, false) != nil {
		s.Confirmation = 0
		return false
	}
	if s.Confirmation == 0 {
		s.Confirmation = w.begun + 1
	}
	switch {
	case w.succeeded >= s.Confirmation:
		s.Confirmation = 0
		return false
	case w.ended >= s.Confirmation:
		w.port.dismiss(s)
		return true
	case w.begun == w.ended:
		w.begun++
		w.tasks.workers.Go(w.catchUp)
	}
	s.FollowerReads.Waiting = true
	w.tasks.waitForTick(c)
	return true
}

// catchUp runs without the lock.
func (w *wholeReads) catchUp() {
	ctx, cancel := context.WithTimeout(w.tasks.workers.Context(), catchUpWithin)
	defer cancel()
	err := w.node.CatchUp(ctx)
	w.tasks.host.Lock()
	defer w.tasks.host.Unlock()
	w.ended++
	if err == nil {
		w.succeeded = w.ended
	}
	if !w.tasks.host.Stopping() {
		w.tasks.resumeAll()
	}
}
