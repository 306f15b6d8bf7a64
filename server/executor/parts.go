package executor

import (
	"slices"
	"time"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/follow"
	"github.com/streamd/streamd/server/internal/diskwatch"
	"github.com/streamd/streamd/server/internal/handback"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/rdbsync"
	"github.com/streamd/streamd/server/internal/saving"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/machine"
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
	node.Scripts.Admits = ex.pressure.registers
	ex.saver = saving.New(h, saving.Options{
		Settings: node.Settings, Logger: o.Logger, Log: o.Log, Replicated: o.Replicated,
		Clock: ex.now, Background: ex.pressure.startSnapshot,
		CannotFit: func() bool { return ex.spill.SnapshotCannotFit() },
	}, ex.now())
	ex.makeDiskParts()
	ex.sources = follow.NewSources(h, follow.Options{
		Node: node, Table: o.Table, Logger: o.Logger, Workers: ex.workers, Memory: ex.memory,
		Clock: ex.now, Replicated: o.Replicated, DiskRefuses: ex.pressure.diskRefuses,
	})
	ex.handback = handback.New(h, node)
	ex.syncs = rdbsync.New(h, node, ex.workers, command.Version)
	node.Syncs = ex.syncs
	ex.tasks = tasks{host: h, workers: ex.workers, clock: clock, sooner: o.Sooner, bySession: map[*session.Session]*task{}}
	ex.leaderWait = leaderWait{settings: node.Settings, clock: clock, tasks: &ex.tasks}
	ex.parked = parking{
		node: node, clock: clock, sooner: o.Sooner, replicated: o.Replicated,
		byKey: map[session.WatchKey]*queue{}, bySession: map[*session.Session]*waiter{}, syncs: map[*waiter]struct{}{},
	}
	ex.ticks = ticks{node: node, clock: clock, sooner: o.Sooner}
	ex.timing = timing{node: node, clock: clock, ticks: &ex.ticks, parked: &ex.parked}
	ex.permissions = permissions{node: node, table: o.Table}
	ex.audit = audit{node: node, table: o.Table, clock: clock}
	ex.warnings = warnings{node: node, clock: clock}
	ex.holds = keyHolds{file: o.Holds, node: node, warnings: &ex.warnings, sooner: o.Sooner}
	ex.forward = forwarding{node: node}
	ex.sentinel = sentinelPort{
		host:           h,
		node:           node,
		workers:        ex.workers,
		tasks:          &ex.tasks,
		leaderWait:     &ex.leaderWait,
		ticks:          &ex.ticks,
		mayHaveWriters: true,
	}
	ex.standalone = standalonePort{host: h, node: node, tasks: &ex.tasks, ticks: &ex.ticks, splits: &ex.splits}
	ex.wholeReads = wholeReads{node: node, tasks: &ex.tasks, port: &ex.standalone}
	ex.reads = followerReads{node: node, tasks: &ex.tasks, awaited: map[int]bool{}, overdue: map[int]uint64{}}
	ex.turns = pieceScheduler{sooner: o.Sooner}
	ex.expiry = expiry{host: h, node: node, clock: clock, meter: &ex.meter, timed: &ex.timed}
	ex.timed = timedWork{
		host: h, clock: clock, meter: &ex.meter, memory: ex.memory, payment: &ex.space.Payment,
		tasks: &ex.tasks, parked: &ex.parked, disk: &ex.disk, expiry: &ex.expiry,
	}
	ex.shedding = shedding{
		timed: &ex.timed, memory: ex.memory, spill: ex.spill, surveys: map[shortage]*spareSurvey{},
		disk:  diskShedding{node: node, payment: &ex.space.Payment, timed: &ex.timed},
		early: earlyDeletions{node: node, logger: o.Logger},
	}
	ex.trimLog = trimLog{node: node, logger: o.Logger}
	ex.sieves = sieves{host: h, meter: &ex.meter, tasks: &ex.tasks, parked: &ex.parked, disk: &ex.disk, sooner: o.Sooner}
	ex.slots = slotRules{
		host:       h,
		node:       node,
		clock:      clock,
		logger:     o.Logger,
		meter:      &ex.meter,
		parked:     &ex.parked,
		replicated: o.Replicated,
	}
	ex.splits = splits{
		host: h, node: node, clock: clock, tasks: &ex.tasks, turns: &ex.turns, ticks: &ex.ticks,
		parked: &ex.parked, slots: &ex.slots, spill: ex.spill, space: ex.space, freeSpace: o.FreeSpace,
	}
}

// makeDiskParts builds the parts that move old entries to disk and read them back.
func (ex *Executor) makeDiskParts() {
	o, h, node, clock := &ex.options, partHost{ex}, ex.node, &ex.batchClock
	ex.space = diskwatch.New(h, diskwatch.Options{
		Store: o.Bundles, Settings: node.Settings, Logger: o.Logger, Saving: ex.saver.Running, StartEarly: ex.saver.StartEarly,
		FreeSpace: o.FreeSpace, Tight: o.DiskTight, Replicated: o.Replicated,
	})
	ex.spill = spill.New(h, spill.Options{
		Store: o.Bundles, Settings: node.Settings, Logger: o.Logger, Workers: ex.workers, Memory: ex.memory, Saver: ex.saver,
		MemoryLimit: o.MemoryLimit, Sooner: o.Sooner, Disk: ex.space, Payment: &ex.space.Payment,
	})
	ex.memory.AlsoRefuse(ex.pressure.diskRefuses) // for the programs that ask the Watch
	ex.pressure = backPressure{
		host: h, clock: clock, tasks: &ex.tasks, spill: ex.spill, memory: ex.memory, space: ex.space, shedding: &ex.shedding,
		sooner: o.Sooner, background: o.Background, scripts: scriptBounds{memory: ex.memory, clock: clock},
	}
	ex.execRoom = execRoom{ex: ex, small: make([]bool, len(ex.table.Specs()))}
	ex.disk = diskReads{
		host: h, node: node, clock: clock, logger: o.Logger, workers: ex.workers,
		tasks: &ex.tasks, parked: &ex.parked, turns: &ex.turns, sooner: o.Sooner,
		arrivals: arrivals{pressure: &ex.pressure},
	}
	if o.Bundles != nil {
		node.Disk = ex.spill
		ex.disk.open(o.Bundles, ex.spill.Source(), o.Abort)
	}
}

// Spiller returns the part that makes and deletes bundles.
func (ex *Executor) Spiller() *spill.Spiller { return ex.spill }

// DiskFull reports whether this node has reached its disk reserve. It is safe without the lock.
func (ex *Executor) DiskFull() bool { return ex.space.Full() }

// DiskCrowded reports whether this node's disk takes additions only if as much data goes. It is safe
// without the lock.
func (ex *Executor) DiskCrowded() bool { return ex.shedding.disk.crowded.Load() }

// DiskScarce is like DiskFull, for half of the reserve.
func (ex *Executor) DiskScarce() bool { return ex.space.Scarce() }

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

// shardHost is the executor as a part sees it that works on shards from its own goroutines.
type shardHost interface {
	taskHost
	Shards() []*shard.Shard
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

func (h partHost) Author() *session.Session             { return h.ex.author }
func (h partHost) Retry(w *waiter) bool                 { return h.ex.retry(w) }
func (h partHost) AddShards(n int)                      { h.ex.addShards(n) }
func (h partHost) Orphan(sh *shard.Shard)               { h.ex.orphans[sh] = h.ex.uptime }
func (h partHost) CutPieces(sh *shard.Shard, err error) { h.ex.cutPieces(sh, err) }
func (h partHost) ResumeCommands()                      { h.ex.leaderFound(h.ex.node.Topology.Load()) }
func (h partHost) SplitImminent() bool                  { return h.ex.splits.imminent() }

func (h partHost) ShouldLead(t *session.Topology, sh *shard.Shard) bool {
	return h.ex.shouldLead(t, sh)
}

func (h partHost) RedirectClients() {
	if t := h.ex.node.Topology.Load(); t != nil {
		h.ex.releaseClients(t, t)
	}
}

func (h partHost) Refuse(w *waiter, err error) {
	h.ex.finish(w, func(to *resp.Writer) { to.Error(err) })
}

func (h partHost) SwapAuthor(s *session.Session) (former *session.Session) {
	former, h.ex.author = h.ex.author, s
	return former
}

func (h partHost) Batch(f func()) {
	h.ex.Lock()
	defer h.ex.Unlock()
	h.ex.BeginBatch()
	defer h.ex.EndBatch()
	defer h.ex.abortAtPanic()
	f()
}

func (h partHost) OwnRound(seen *int, f func()) shard.Fate {
	waits := h.ex.ownRound(seen, f)
	return func(stop <-chan struct{}) error { return h.ex.awaitFate(waits, stop) }
}

func (h partHost) Round(seen *int, f func()) shard.Fate {
	return h.OwnRound(seen, func() {
		f()
		h.ex.pressure.spillCopied()
	})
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

func (h partHost) Age() time.Duration { return h.ex.uptime }

func (h partHost) DiskBehind() bool { return h.ex.spill.Behind() }

func (h partHost) Crowd(sh *shard.Shard) int {
	if t := h.ex.node.Topology.Load(); t != nil && sh.At < len(t.Shards) {
		return max(t.Shards[sh.At].Crowd, 1)
	}
	return len(h.ex.shards)
}

func (h partHost) PeersLackRoom(sh *shard.Shard) bool {
	t := h.ex.node.Topology.Load()
	return t != nil && sh.At < len(t.Shards) && t.Shards[sh.At].NoRoom
}

func (h partHost) PeersCrowded(sh *shard.Shard) bool {
	t := h.ex.node.Topology.Load()
	return t != nil && sh.At < len(t.Shards) && sh.Leads() && needsCrowdedDisk(t, sh.At)
}

func (h partHost) Rewrite(sh *shard.Shard, op *machine.Op) (done bool) {
	return h.ex.disk.rewrite(sh, op)
}

func (h partHost) SnapshotProgress() (written int64, writing bool) {
	for _, sh := range h.ex.shards {
		n, busy := sh.SnapshotProgress()
		written, writing = written+n, writing || busy
	}
	return written, writing
}
