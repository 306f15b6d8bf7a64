package executor

import (
	"slices"
	"time"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/follow"
	"github.com/streamd/streamd/server/internal/handback"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/rdbsync"
	"github.com/streamd/streamd/server/internal/saving"
	"github.com/streamd/streamd/server/origin"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// makeParts builds the parts of the executor, and gives each what it may use.
func (ex *Executor) makeParts() {
	o, h, node, clock := &ex.options, partHost{ex}, ex.node, &ex.batchClock
	ex.workers = workers.New()
	ex.memory = memwatch.New(h, node.Settings, memwatch.Options{
		Logger: o.Logger, Limit: o.MemoryLimit, SharedHeap: o.SharedHeap,
	})
	ex.saver = saving.New(h, saving.Options{
		Settings: node.Settings, Logger: o.Logger, Log: o.Log, Replicated: o.Replicated,
		Clock: ex.now, Background: ex.saveAside,
	}, ex.now())
	ex.makeSpiller()
	ex.sources = follow.NewSources(h, follow.Options{
		Node: node, Table: o.Table, Logger: o.Logger, Workers: ex.workers, Memory: ex.memory,
		Clock: ex.now, Replicated: o.Replicated,
	})
	ex.handback = handback.New(h, node)
	ex.syncs = rdbsync.New(h, node, ex.workers, command.Version)
	node.Syncs = ex.syncs
	ex.tasks = tasks{host: h, workers: ex.workers, clock: clock, sooner: o.Sooner, bySession: map[*session.Session]*task{}}
	ex.held = holding{settings: node.Settings, clock: clock, tasks: &ex.tasks}
	ex.parked = parking{
		node: node, clock: clock, sooner: o.Sooner, replicated: o.Replicated,
		byKey: map[session.WatchKey]*queue{}, bySession: map[*session.Session]*waiter{}, syncs: map[*waiter]struct{}{},
	}
	ex.ticks = ticks{node: node, clock: clock, sooner: o.Sooner}
	ex.timing = timing{node: node, clock: clock, ticks: &ex.ticks, parked: &ex.parked}
	ex.rights = rights{node: node, table: o.Table}
	ex.audit = audit{node: node, table: o.Table, clock: clock}
	ex.warnings = warnings{node: node, clock: clock}
	ex.holds = keyHolds{file: o.Holds, node: node, warnings: &ex.warnings, sooner: o.Sooner}
	ex.forward = forwarding{node: node}
	ex.sentinel = sentinelPort{host: h, node: node, workers: ex.workers, tasks: &ex.tasks, held: &ex.held, ticks: &ex.ticks, mayHaveWriters: true}
	ex.reads = followerReads{node: node, tasks: &ex.tasks, awaited: map[int]bool{}, overdue: map[int]uint64{}}
}

// ResumeSource makes a single server resume following its source, see follow.Sources.Resume.
func (ex *Executor) ResumeSource() {
	ex.Lock()
	defer ex.Unlock()
	ex.BeginBatch()
	defer ex.EndBatch()
	ex.sources.Resume()
}

// LoadFiles imports the files of a Redis, see follow.Sources.LoadFiles.
func (ex *Executor) LoadFiles(files *origin.Files) (outcome <-chan error) {
	ex.Lock()
	defer ex.Unlock()
	ex.BeginBatch()
	defer ex.EndBatch()
	return ex.sources.LoadFiles(files)
}

// partHost is all that parts can ask of the executor. Each part declares and describes the methods
// that it needs in an interface of its own.
type partHost struct{ ex *Executor }

func (h partHost) Lock()                      { h.ex.Lock() }
func (h partHost) Unlock()                    { h.ex.Unlock() }
func (h partHost) Shards() []*shard.Shard     { return h.ex.shards }
func (h partHost) NowMS() int64               { return h.ex.nowMS }
func (h partHost) RoundTime() time.Duration   { return h.ex.readClock() }
func (h partHost) InTransaction() bool        { return h.ex.inExec }
func (h partHost) Stopping() bool             { return h.ex.stopping }
func (h partHost) Shutdown(save bool) error   { return h.ex.Shutdown(save) }
func (h partHost) Stir()                      { h.ex.ticks.stir() }
func (h partHost) EndPause()                  { h.ex.resumePaused() }
func (h partHost) EndWait(s *session.Session) { h.ex.endWait(s) }

func (h partHost) Round(seen *int, f func()) shard.Fate {
	waits := h.ex.ownRound(seen, func() {
		f()
		h.ex.spillCopied()
	})
	return func(stop <-chan struct{}) error { return h.ex.awaitFate(waits, stop) }
}

func (h partHost) StateBytes() (n int64) {
	for _, sh := range h.ex.shards {
		n += sh.Machine.SizeBytes()
	}
	return n
}

func (h partHost) ImportsKeys() bool {
	return slices.ContainsFunc(h.ex.shards, func(sh *shard.Shard) bool { return sh.Machine.Source().Partial })
}

func (h partHost) NameSource(sh *shard.Shard, addr string) { h.ex.sources.NameSource(sh, addr, true) }

func (h partHost) UnblockWriters(sh *shard.Shard) {
	h.ex.unblockForRole(func(w *waiter) bool { return w.shard == sh && w.spec.Flags&command.Write != 0 })
}

func (h partHost) UnblockAll(shards []*shard.Shard) {
	h.ex.unblockForRole(func(w *waiter) bool { return slices.Contains(shards, w.shard) })
}
