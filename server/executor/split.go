package executor

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/internal/diskwatch"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// splitHost is the executor as splits see it. All methods but Batch need the lock.
type splitHost interface {
	// Batch takes the lock and runs f as one batch.
	Batch(f func())
	Shards() []*shard.Shard
	// AddShards adds empty shards until there are n.
	AddShards(n int)
	// ShouldLead reports whether t names this node as the leader of sh.
	ShouldLead(t *session.Topology, sh *shard.Shard) bool
	// Orphan starts the timeout for the blocked clients of a shard that this node does not lead.
	Orphan(sh *shard.Shard)
	// CutPieces answers the commands in pieces on a shard with err.
	CutPieces(sh *shard.Shard, err error)
	// ResumeCommands retries the commands that wait for a leader.
	ResumeCommands()
	// RedirectClients ends the waits and subscriptions that belong to other nodes.
	RedirectClients()
}

// splits is the part of the executor that splits shards. This file has the steps that the Raft
// group calls, and splitclients.go their effects on clients.
type splits struct {
	host      splitHost
	node      *session.Node
	clock     *batchClock
	tasks     *tasks
	turns     *pieceScheduler
	ticks     *ticks
	parked    *parking
	slots     *slotRules
	spill     *spill.Spiller
	space     *diskwatch.Watch
	freeSpace func() (free int64, ok bool) // see Options.FreeSpace

	dividing int           // number of shards whose keys are being handed to a child
	promised time.Duration // uptime until which a split may follow MaySplit; 0: none
}

// splitter gives the replica of a shard the steps of journal.Splitter.
type splitter struct {
	*splits
	sh *shard.Shard
}

var _ journal.Splitter = replica{}

const (
	// promiseFor is how long after MaySplit the cluster's intent to split may take to arrive.
	promiseFor = 10 * time.Second
	// scriptsCountFor is how long splits are refused after a script has used keys of several slots.
	scriptsCountFor = 24 * time.Hour
	// readersGrace is how long the long reads on a follower may delay its split.
	readersGrace = 250 * time.Millisecond
	// stepsAtOnce is how many steps of a split run without releasing the lock. They take about 2
	// ms. On a busy node, each wait for the lock lengthens the pause.
	stepsAtOnce = 4
	// drainPoll is the time between two checks of the long commands that a split waits for.
	drainPoll = 2 * time.Millisecond
)

var (
	errRulesOff   = errors.New("slot rules are off")
	errFollows    = errors.New("the cluster follows a Redis")
	errCrossLua   = errors.New("scripts have used keys of several slots in the last 24 hours")
	errRollout    = errors.New("the rollout of a stream is on hold: delete the stream or lift its hold, see XHOLD LIST")
	errPauseTwice = errors.New("the shard is paused already")
)

// MaySplit implements journal.Splitter.
func (sp splitter) MaySplit(force bool) (err error) {
	free, known := int64(0), false
	if sp.freeSpace != nil {
		free, known = sp.freeSpace()
	}
	sp.host.Batch(func() {
		scriptMS := sp.node.CrossSlot.LastScriptMS
		switch err = sp.checkState(sp.sh); {
		case err != nil:
		case !sp.sh.Dividing() && sp.sh.Machine.Lagging(): // the child could make no snapshot
			err = errRollout
		case sp.space.Full() || known && free < sp.sh.Machine.SizeBytes():
			err = journal.ErrNoSpace
		case !force && scriptMS != 0 && sp.clock.nowMS-scriptMS < scriptsCountFor.Milliseconds():
			err = errCrossLua
		default:
			sp.promised = sp.clock.uptime + promiseFor
		}
	})
	return err
}

// checkState returns why the state of a shard that this node leads must not be split.
func (sp *splits) checkState(sh *shard.Shard) error {
	switch t := sp.node.Topology.Load(); {
	case !sh.Leads():
		return nil
	case sh.Machine.Follows():
		return errFollows
	case t == nil || !t.Whole():
		return nil
	case !sh.Machine.SlotRules():
		return errRulesOff
	}
	if found := sp.slots.sharedObstacles(sh); found.Count > 0 { // a followed Redis obeys no slot rules
		return errors.New(found.First[0].Reason)
	}
	return nil
}

// imminent reports whether a split is under way or about to begin. Such a split cannot be
// cancelled, so its preconditions must stay true.
func (sp *splits) imminent() bool {
	t := sp.node.Topology.Load()
	return t != nil && (t.Splitting() || sp.promised != 0 && sp.clock.uptime < sp.promised)
}

// Pause implements journal.Splitter. It first waits for the long commands that are already running,
// and delays no client meanwhile. Then it keeps new long commands from starting until the remaining
// ones have ended, so that the pause cannot starve.
func (sp splitter) Pause(ctx context.Context, how journal.Split) (resume func(), err error) {
	sh := sp.sh
	var begun []*task
	var child *shard.Shard
	sp.host.Batch(func() {
		sp.host.AddShards(how.Child + 1)
		child = sp.host.Shards()[how.Child]
		begun, err = sp.longTasks(sh), sp.checkState(sh)
		if sh.Split == shard.Paused {
			err = errPauseTwice
		}
	})
	if err != nil {
		return nil, err
	}
	resume = func() { sp.host.Batch(func() { sp.endPause(sh, child) }) }
	paused := sp.poll(ctx, func() bool {
		if slices.ContainsFunc(begun, func(t *task) bool { return !t.ended }) {
			return false
		}
		sh.Split = shard.Draining
		if len(sp.longTasks(sh)) > 0 {
			return false
		}
		sh.Pause(sp.clock.nowMS)
		if !child.Leads() {
			child.Pause(sp.clock.nowMS)
		}
		return true
	})
	if !paused {
		resume()
		return nil, errors.New("long commands are still running")
	}
	return resume, nil
}

// poll calls done under the lock until it returns true or ctx ends. It returns the last result.
func (sp *splits) poll(ctx context.Context, done func() bool) (ok bool) {
	for {
		sp.host.Batch(func() { ok = done() })
		if ok {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(drainPoll):
		}
	}
}

// longTasks returns the commands that have begun and will use the state of a shard again.
func (sp *splits) longTasks(sh *shard.Shard) (list []*task) {
	for _, p := range sp.turns.list {
		if !p.task.ended && p.task.seen&sh.Bit() != 0 {
			list = append(list, p.task)
		}
	}
	for _, t := range sp.tasks.bySession {
		if t.migrates == sh {
			list = append(list, t)
		}
	}
	return list
}

// endPause lets the clients of some shards go on. If this node does not lead a shard after all,
// they are treated as at any change of leader.
func (sp *splits) endPause(shards ...*shard.Shard) {
	for _, sh := range shards {
		switch sh.Split {
		case shard.Draining:
			sh.Split = shard.NoSplit
		case shard.Paused:
			sh.Unpause(sp.clock.nowMS)
			if !sh.Leads() {
				sp.host.Orphan(sh)
			}
			sp.parked.reopen(sh)
		}
	}
	sp.ticks.stir()
	sp.host.ResumeCommands()
	sp.host.RedirectClients()
}

// Split implements journal.Splitter. Other shards serve between its steps.
func (sp splitter) Split(how journal.Split) (journal.Part, error) {
	sh := sp.sh
	grace, cancel := context.WithTimeout(context.Background(), readersGrace)
	defer cancel()
	sp.poll(grace, func() bool { return len(sp.longTasks(sh)) == 0 })
	var part *shard.Part
	sp.host.Batch(func() {
		sp.host.AddShards(how.Child + 1)
		sp.host.CutPieces(sh, errSplitting)
		sp.node.InheritFresh(how.Child, sh.At)
		part = sh.Divide(how)
		sp.dividing++
	})
	for done := false; !done; runtime.Gosched() {
		sp.host.Batch(func() {
			for n := 0; n < stepsAtOnce && !done; n++ {
				done = part.Step()
			}
			if done {
				sp.divided(sh, how.Give)
			}
		})
	}
	return part, nil
}

// divided drops all references to the keys that a shard has just given away.
func (sp *splits) divided(sh *shard.Shard, given slots.Set) {
	sp.dividing--
	sp.spill.ForgetStreams()
	sp.node.Watches.Moved(given)
	sp.node.Tracking.Flushed()
	sp.node.Tracking.Flush()
	sp.parked.reopen(sh)
	sp.host.ResumeCommands()
}
