package shard

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
)

// Options are what a Shard is made from.
type Options struct {
	At       int // place in the session.Topology; 0 outside of clusters
	Machine  *machine.Machine
	Settings *settings.Settings
	Logger   *slog.Logger
	// Lock is the one that guards the shard. Whoever writes a snapshot takes it for a few keys at a time.
	Lock sync.Locker
	// Log has the snapshots of a shard that stands alone.
	Log *aof.Log
	// Journal takes the frames of a shard that stands alone; nil with appendonly no.
	Journal journal.Journal
	// Replicated tells that Join will bring a group, and that nothing is changed here before.
	Replicated bool
	// Bundles has the files of streams; nil: there are none. Saved holds those that the snapshot
	// of Log names.
	Bundles *bundles.Store
	Saved   BundleHold
	// BeforeDrop is called with At when a snapshot is written, before it replaces the log. locked
	// tells whether Lock is held. It may be nil.
	BeforeDrop func(at int, locked bool)
}

// Shard is one shard. Its owner's lock guards it.
type Shard struct {
	At      int // place in the session.Topology
	Machine *machine.Machine
	// Level is the feature level that all know who read the log: nothing that needs a higher one is logged. Of a replicated shard it is the lowest until
	// its owner has heard of the cluster.
	Level int
	// Changed records the changes while it is not nil. A change of leadership sets it to nil.
	Changed *ChangeSet
	// Held reports whether timed work waits. It may be set only while writes are paused.
	Held bool
	// Split is how far a split that this node leads has come.
	Split SplitStage
	// Room returns Op.RoomBytes for an op in a database. If it is nil, ops have no bound.
	Room func(m *machine.Machine, db int) int64
	// RoomToReplay returns an error if a replica lacks the memory for a committed op. It needs no
	// lock, and may be nil.
	RoomToReplay func(*machine.Machine, *machine.Op) error
	// LackedRoomMS is the time of the last op whose room was too small; 0: there was none. It is
	// renewed each second while dead letters wait for memory.
	LackedRoomMS int64
	// Shed is the spare data that the next timed work of its stream deletes; nil: none.
	Shed *Shedding

	settings *settings.Settings
	logger   *slog.Logger
	lock     sync.Locker
	log      *aof.Log        // nil in a cluster
	journal  journal.Journal // nil with appendonly no
	group    journal.Group   // the journal of a cluster; nil: the shard stands alone
	joining  *pendingGroup   // the same again: what Join completes

	lastMS   int64            // the newest time that an op was given; never goes back
	frame    []byte           // the open frame: aof.HeaderSize bytes of room, then ops
	together bool             // see KeepTogether
	staged   *Staged          // of the op under way, see ProposeStaged
	saved    savepoint        // see Savepoint
	own      machine.Op       // of decisions that the shard makes itself
	narrowed machine.ReadKeys // scratch of proposeNarrowed
	changes  int64            // see Changes
	failures int              // frames that could not be written
	saveErr  error            // of the last snapshot
	progress progress         // of snapshots
	closing  bool             // a snapshot under way is given up

	bundles  *bundles.Store
	durable  BundleHold // of the snapshot in log; only Snapshot.Write uses it, without the lock
	building int        // states between Build and Become

	dividing bool             // see Dividing
	pausedMS int64            // when the stage Paused began; 0 in other stages
	adopted  *machine.Machine // the state being built, if it comes from a Part

	beforeDrop func(at int, locked bool)

	// Of a replicated shard.
	tenure    int    // see Tenure
	leads     bool   // this node carries its commands out
	absent    bool   // the group has let go of the state: the machine is empty
	saw       bool   // somebody was shown the state since the last EndRound
	appended  bool   // a frame was appended since then
	due       uint64 // what the replies of the round wait for that ended last
	checkIn   int    // frames until the next check that the replicas are the same
	checks    int64  // that this replica asked for or passed
	checkSeq  uint64 // frame of the last check it asked for; 0: its log entry is known,
	checkedAt uint64 // and is this
	policies  atomic.Pointer[loggedPolicies]
	libraries atomic.Pointer[loggedLibraries]
}

// New returns a shard over a machine that is loaded already.
func New(o Options) *Shard {
	s := &Shard{
		At: o.At, Machine: o.Machine, settings: o.Settings, logger: o.Logger, lock: o.Lock, log: o.Log, journal: o.Journal,
		lastMS: o.Machine.LastMS(), frame: make([]byte, aof.HeaderSize, 64<<10), Level: machine.NewestLevel,
		bundles: o.Bundles, durable: o.Saved, beforeDrop: o.BeforeDrop,
	}
	if o.Replicated {
		s.Level = 1
		s.joining = &pendingGroup{}
		s.group, s.journal = s.joining, s.joining
	}
	return s
}

// Join gives a replicated shard its group. Another node leads until that says otherwise. It is called once.
func (s *Shard) Join(g journal.Group) { s.joining.joined.Store(&g) }

// Bit stands for the shard in a set of shards (session.ReplySpan).
func (s *Shard) Bit() uint64 { return 1 << s.At }

// Changes counts the changes since the shard was made: ops of one that stands alone or leads, frames of one that follows.
func (s *Shard) Changes() int64 { return s.changes }

// Close commits what is open and gives a snapshot under way up.
func (s *Shard) Close() error {
	s.closing = true
	return s.Commit()
}
