package executor

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/clusterclock"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/follow"
	"github.com/streamd/streamd/server/holdfile"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/internal/diskwatch"
	"github.com/streamd/streamd/server/internal/handback"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/rdbsync"
	"github.com/streamd/streamd/server/internal/saving"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/internal/timedlock"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/migrate"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Options are what an Executor is built from.
type Options struct {
	Node    *session.Node
	Table   *command.Table
	Log     *aof.Log        // the log on disk, for snapshots; nil in a cluster
	Journal journal.Journal // takes all changes; nil with appendonly no
	// Replicated means that Log and Journal are nil and that Join will supply the Raft groups.
	// Until then no command on keys is carried out.
	Replicated bool
	Logger     *slog.Logger
	// Clock returns the time; nil: time.Now. Tests replace it.
	Clock func() time.Time
	// ClusterClock, if it is not nil, gives commands their time instead of Clock.
	ClusterClock *clusterclock.Clock
	// Loaded is the number of keys that the state had at start.
	Loaded int64
	// Exit is called once, when a shutdown may close the connections. It sends the pending replies
	// and then closes the server.
	Exit func()
	// Sooner is called when a new deadline is the earliest one, because the loop that calls Tick
	// may have to wake up earlier.
	Sooner func()
	// Background runs long work, such as writing a snapshot, on a goroutine of low priority. The
	// work never takes the executor's lock. If Background is nil, an ordinary goroutine is used.
	Background func(func())
	// SharedHeap means that the process uses its heap for more than this executor, so the executor
	// does not run the garbage collector.
	SharedHeap bool
	// MemoryLimit returns how many bytes the process may use before the system kills it, 0 if
	// unknown. If MemoryLimit is nil, this executor does not watch the limit.
	MemoryLimit func() int64
	// Changed applies a setting that belongs to the server or its loops.
	Changed func(name string) error
	// Holds stores the keys on hold, and Abort ends the process after a panic. If both are nil,
	// panics take their course. The owner calls Guard for the first machine.
	Holds *holdfile.File
	Abort func(reason any, stack []byte)
	// Bundles has the files of streams; nil: all entries stay in memory. SavedBundles holds those
	// that the snapshot of Log names.
	Bundles      *bundles.Store
	SavedBundles shard.BundleHold
	// BeforeDrop is passed to the shards, see shard.Options.
	BeforeDrop func(at int, locked bool)
	// FreeSpace returns the free bytes on the disk of Bundles; nil: they are unknown.
	FreeSpace func() (free int64, ok bool)
	// DiskTight is told whether the disk lacks the room to keep the log for other nodes. It may be nil.
	DiskTight func(bool)
}

// Executor carries out the commands of all clients of a node, on the shards that the node has.
type Executor struct {
	mu timedlock.Mutex

	// shards are the shards of the cluster, by their place in the Topology. Outside of clusters
	// there is one.
	shards     []*shard.Shard
	settling   atomic.Pointer[[]*shard.Shard] // the list of shards, for readers without the lock
	replicated bool                           // the node is part of a cluster
	joined     bool                           // Join was called

	node    *session.Node
	table   *command.Table
	logger  *slog.Logger
	options Options

	batchClock
	meter budget.Meter // counts the work of all shards

	call   call             // the command under way, or the last one
	author *session.Session // client that makes the changes; nil: none, as when a key expires
	tx     transaction
	script *runningScript // the script under way, or the last one; nil before the first

	queueRooms freeList[session.QueueRoom] // of transactions that are over

	turns   pieceScheduler
	paused  []*session.Session // clients that wait for the end of CLIENT PAUSE
	level   levelWait
	orphans map[*shard.Shard]time.Duration // uptime at which a shard lost its leader; see orphaned

	outbox  outbox
	settled broadcaster // signalled by MoreSettled

	misses   int64 // keys that reads did not find
	loading  bool  // this executor serves while another one reads the state, see NewLoading
	stopping bool  // no command runs any more; in a cluster set after the loops have stopped

	// The parts have their own state, and see the Executor through interfaces at most (parts.go).
	workers     *workers.Pool
	memory      *memwatch.Watch
	saver       *saving.Saver
	space       *diskwatch.Watch
	spill       *spill.Spiller
	sources     *follow.Sources
	handback    *handback.Recorder
	syncs       *rdbsync.Sender
	departures  migrate.Departures
	disk        diskReads
	execRoom    execRoom
	pressure    backPressure
	trimLog     trimLog
	shedding    shedding
	timed       timedWork
	expiry      expiry
	sieves      sieves
	splits      splits
	slots       slotRules
	tasks       tasks
	leaderWait  leaderWait
	parked      parking
	ticks       ticks
	timing      timing
	permissions permissions
	audit       audit
	warnings    warnings
	holds       keyHolds
	forward     forwarding
	sentinel    sentinelPort
	standalone  standalonePort
	wholeReads  wholeReads
	reads       followerReads
}

// call is a command that is being carried out. The next command reuses its memory.
type call struct {
	s    *session.Session
	spec *command.Spec
	args [][]byte // valid until the open frame is committed

	// shard is the shard that holds the command's keys, once placed is true. Before that, and for
	// commands without keys, it is the first shard.
	shard  *shard.Shard
	placed bool
	cross  bool // in a cluster: the keys are in several slots

	// With several shards: seen has a bit for each shard that the reply depends on, and changes is
	// true if the command may have changed those shards.
	seen    uint64
	changes bool

	op   machine.Op
	ctx  command.Ctx
	keys [][]byte

	resultBytes int64 // granted by the last roomForResult
	firstToSee  bool  // no earlier command of the round has seen the shard
}

// New returns an Executor for a machine whose state is loaded already.
func New(o Options) *Executor {
	if o.Background == nil {
		o.Background = func(f func()) { go f() }
	}
	if o.Sooner == nil {
		o.Sooner = func() {}
	}
	if o.MemoryLimit == nil {
		o.MemoryLimit = func() int64 { return 0 }
	}
	if err := o.Node.LoadUsers(o.Table); err != nil {
		panic(err) // the settings were checked before: their users are valid
	}
	ex := &Executor{
		node: o.Node, table: o.Table, logger: o.Logger, batchClock: newClock(o.Clock, o.ClusterClock), options: o, replicated: o.Replicated,
		orphans: map[*shard.Shard]time.Duration{},
	}
	if o.Logger != nil {
		o.Node.Logger = o.Logger
	}
	first := ex.newShard(0, o.Node.Machines[0])
	ex.setShards([]*shard.Shard{first})
	ex.call.shard = first
	ex.makeParts()
	first.Machine.Observer = &observer{ex, first}
	ex.node.Host, ex.node.LockTimes = host{ex}, ex.mu.Times
	ex.node.Surveyor = &ex.slots
	ex.BeginBatch()
	defer ex.EndBatch()
	ex.watchMemory()
	ex.spill.Review()
	if o.Replicated {
		first.Machine.Trace()
	} else {
		first.BeginServing(ex.nowMS)
		ex.warnings.logStoredWarnings(first.Machine)
	}
	return ex
}

func (ex *Executor) newShard(at int, m *machine.Machine) *shard.Shard {
	o := &ex.options
	m.Meter = &ex.meter
	sh := shard.New(shard.Options{
		At: at, Machine: m, Settings: ex.node.Settings, Logger: ex.logger, Lock: &ex.mu, Log: o.Log, Journal: o.Journal, Replicated: o.Replicated,
		Bundles: o.Bundles, Saved: o.SavedBundles, BeforeDrop: o.BeforeDrop,
	})
	sh.Room = func(m *machine.Machine, db int) int64 { return ex.memory.Room(m, db) }
	sh.RoomToReplay = func(m *machine.Machine, op *machine.Op) error { return roomToReplay(ex, m, op) }
	return sh
}

func (ex *Executor) setShards(list []*shard.Shard) {
	ex.shards = list
	ex.settling.Store(&list)
}

// several reports whether the cluster has more than one shard, so that each command has to be
// routed.
func (ex *Executor) several() bool { return len(ex.shards) > 1 }

// Lock and Unlock guard the executor, its shards and everything in session.Node.
func (ex *Executor) Lock()   { ex.mu.Lock() }
func (ex *Executor) Unlock() { ex.mu.Unlock() }

// Memory returns the memory watch, to which the loops report their buffers.
func (ex *Executor) Memory() *memwatch.Watch { return ex.memory }

// Shutdown begins a clean stop, as the SHUTDOWN command does. The caller holds the lock.
func (ex *Executor) Shutdown(save bool) error { return host{ex}.Shutdown(save) }

// Close ends a snapshot under way and writes the rest of the open frame. No loop may run any more.
func (ex *Executor) Close() {
	ex.sources.Close()
	ex.workers.Stop()
	ex.Lock()
	ex.stopping = true
	if !ex.loading {
		ex.holds.review(ex.shards)
	}
	saved := ex.saver.Running()
	var err error
	for _, sh := range ex.shards {
		err = errors.Join(err, sh.Close())
	}
	for _, s := range ex.node.Clients.All() {
		if c, ok := s.Conn.(*clientConn); ok && c.ex == ex {
			c.end()
		}
	}
	ex.Unlock()
	if err == nil && saved != nil {
		<-saved
	}
}
