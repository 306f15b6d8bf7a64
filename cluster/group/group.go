package group

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

const (
	// entryBytes is how many bytes of frames are put into one log entry. A frame that is larger has an entry of its own.
	entryBytes = 512 << 10
	// entriesUnderWay is how many entries may be on their way at a time: while one is synced, frames are collected for the next.
	entriesUnderWay = 2
	// overlapBytes is the least size of an entry that is proposed while another is in flight. Raft
	// sends a follower one request at a time, so a small entry would wait anyway, and then take a
	// round trip and a sync for a few clients.
	overlapBytes = 32 << 10
	// maxQueued bounds what waits to be proposed; then writes are refused.
	maxQueued = 64 << 20
	// doubtAfter is how long a client waits for the fate of what it wrote when leadership is lost.
	doubtAfter = 5 * time.Second
	// TrailEntries is how many entries are kept for nodes that are behind.
	TrailEntries = 4096
	// startRetryDelay is the pause before an entry that begins a leader's term is proposed again.
	startRetryDelay = 20 * time.Millisecond
	// clockTimeout bounds the wait for Options.ClockChecked, because the other nodes may be dead.
	clockTimeout = 3 * time.Second
)

// Timing is how fast a group notices that its leader is gone.
type Timing struct {
	Election time.Duration // without a sign of the leader, before an election; also that of an election itself
	Commit   time.Duration // after which followers hear what is committed once more: see commitnotice.go in package peer
}

// DefaultTiming is what the setting cluster-timing begins with.
func DefaultTiming() Timing { return Timing{500 * time.Millisecond, 250 * time.Millisecond} }

// FastTiming is for nodes in one place with quick disks.
func FastTiming() Timing { return Timing{300 * time.Millisecond, 250 * time.Millisecond} }

// SlowTiming is for machines on which a leader may get no processor for a second and more. One whose process has died is replaced as soon
// as ever: see fastfailover.go in package cluster.
func SlowTiming() Timing { return Timing{2 * time.Second, 250 * time.Millisecond} }

// Peers is how a group reaches the other nodes.
type Peers interface {
	raft.Transport
	// Bind tells it which Raft it serves, before that has started anything.
	Bind(r *raft.Raft)
	// Handover tells the peers that the leadership is about to be handed over, or that Raft still waits for a handover to end. Requests that wait
	// for a node which cannot be reached must fail then.
	Handover()
	// Confirm returns nil once a quorum has answered something that was sent after the call began, in the same term.
	Confirm(ctx context.Context, r *raft.Raft) error
	// Copied tells up to which entry another node has synced this one's log, as far as is known since this node leads in a term, and
	// when it answered last.
	Copied(id raft.ServerID, term uint64) (synced uint64, heard time.Time)
	// Watch has moved called, which does not wait, when Copied has more to tell. It is called before Raft starts.
	Watch(moved func())
}

// Logs is the log of a group.
type Logs interface {
	raft.LogStore
	// Entries calls fn for the entries of an interval, both ends included. What fn is given is valid during the call only.
	Entries(from, to uint64, fn func(*raft.Log) error) error
	// Bytes is the size of the log, with what it holds of other groups.
	Bytes() int64
	// SnapshotBytes is the size of the newest snapshot.
	SnapshotBytes() int64
}

// Options are what a Group is made of. All are required but for Logger.
type Options struct {
	Node      raft.ServerID
	Logs      Logs
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	Peers     Peers
	Timing    Timing
	Host      journal.Host
	// Settled is called when the fate of more frames became known. It is also called once after each call of Copies, when Copies may have grown. It
	// must not wait.
	Settled func()
	// Fatal ends the process, because the stores or the state cannot be trusted any more. If it returns, the group does nothing more.
	Fatal  func(error)
	Logger *slog.Logger
	// Small says that the state is tiny: once there is a snapshot, nothing of the log is kept for nodes that are behind.
	Small bool
	// Unloaded leaves the state on the disk until it is needed: see unload.go.
	Unloaded bool
	// Released reports whether the snapshot of an index has given up its bundles, so that no state
	// can be built from it. It may be nil.
	Released func(index uint64) bool
	// ClockChecked reports whether the host's clock was compared with those of other nodes. A new
	// leader waits for that, at most for clockTimeout. It may be nil.
	ClockChecked func() bool
	// LeanLogs is what Raft reads in place of Logs: see store.GroupLog.Lean. Peers must then fill in
	// the data of the entries that it sends. It may be nil.
	LeanLogs raft.LogStore

	// Splitter is the Host, if it can be split. Family is required then.
	Splitter journal.Splitter
	Family   Family
	// Child is the shard's place if a split has made it, else 0.
	Child int
}

// Group is a shard's journal, replicated through Raft. The leader's shard carries a command out first and appends the changes then, as it does on one
// machine. No reply leaves before its frame is committed.
type Group struct {
	options   Options
	host      journal.Host
	logs      Logs
	snapshots raft.SnapshotStore
	logger    *slog.Logger
	raft      *raft.Raft
	proposer  uint64
	proposals *proposals
	applied   applied
	unloaded  atomic.Bool   // the host has no state: see unload.go. Changed with applied.mu held
	leading   atomic.Bool   // the host carries commands out
	raftLeads atomic.Bool   // Raft says that this node leads
	term      atomic.Uint64 // in which this node leads, 0: it does not
	failure   store.Failure

	lack  atomic.Pointer[Lack] // see lack.go. Changed with applied.mu held
	batch atomic.Uint64        // first entry of the batch that Raft has passed to fsm; 0: fsm is idle

	splits   [store.MaxShards]atomic.Uint64 // by child: index of the split entry, once it was applied
	pauses   atomic.Bool                    // Split runs
	dividing atomic.Bool                    // applySplit runs
	saving   atomic.Int32                   // calls of Snapshot that wait for Raft

	proposing     longLock      // held while the next entry is taken and handed to Raft
	reached       atomic.Uint64 // newest entry whose effects are in the state
	applying      atomic.Uint64 // newest entry that is being applied, or was
	frameIndex    frameIndex
	fsmProgress   progress
	copiesWanted  atomic.Bool // somebody wants to hear of more copies
	lateness      followerLags
	succession    leaderHistory
	snapshotIndex atomic.Uint64 // of the newest snapshot, for those who ask
	configured    atomic.Uint64 // newest entry seen that says who the members are: Raft does not tell (v1.8.0)
	progress      chan struct{} // kicked when the fate of more is known, for Transfer
	handover      chan struct{} // holds a token while a Transfer runs
	notify        chan bool
	inbox         inbox
	started       chan struct{} // closed by Start
	closing       chan struct{}
	down          chan struct{} // closed when Raft has shut down
	closeOnce     sync.Once
	running       sync.WaitGroup
	counters      counters
	handedIn      atomic.Uint64 // the last term that a leader has offered to this node
}

type counters struct {
	rebuilds, restores, elections, lost atomic.Int64
	entries, bytes, inFlight            atomic.Int64 // proposed; inFlight is bytes that Raft has not told the fate of
	barriers                            aof.Timings  // that showed that this node leads
	failovers                           atomic.Int64 // elections won without a handover
	barriersFailed                      atomic.Int64
}

// Open opens a group from what its stores hold. A group that has nothing has no members, and waits for a leader.
//
// Until Start the host gets the state of the newest snapshot and nothing else. So whoever opens the group can give it to the host before anything
// happens.
func Open(o Options) (*Group, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	g := &Group{
		options: o, host: o.Host, logs: o.Logs, snapshots: o.Snapshots, logger: o.Logger, proposer: newProposer(),
		notify: make(chan bool, 16), inbox: inbox{kick: make(chan struct{}, 1)}, started: make(chan struct{}), closing: make(chan struct{}), down: make(chan struct{}),
		progress: make(chan struct{}, 1), handover: make(chan struct{}, 1), failure: store.NewFailure(o.Fatal),
	}
	g.proposals = newProposals(func() {
		o.Settled()
		kick(g.progress)
	})
	o.Peers.Watch(g.copied)
	g.host.Lead(false)
	g.configured.Store(g.noteSnapshot())
	if g.Unsaved() {
		g.lack.Store(unborn)
	}
	if o.Unloaded || g.Unborn() {
		g.unloaded.Store(true)
		if err := g.host.Restore(nil); err != nil {
			return nil, err
		}
	}
	logs := o.LeanLogs
	if logs == nil {
		logs = o.Logs
	}
	r, err := raft.NewRaft(g.config(), fsm{g}, logs, o.Stable, o.Snapshots, o.Peers)
	if cause := g.Err(); err != nil && cause != nil {
		err = cause // Raft only says that it failed
	}
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	g.raft = r
	r.RegisterObserver(raft.NewObserver(nil, false, g.watchLeader))
	o.Peers.Bind(r)
	return g, nil
}

// Start has the host carry out what is committed, and commands when this node leads. It is called once.
func (g *Group) Start() {
	close(g.started)
	g.running.Go(g.watchRaft)
	g.running.Go(g.manageLeadership)
	g.running.Go(g.proveLeadership)
	for range entriesUnderWay {
		g.running.Go(g.propose)
	}
}

// newProposer returns a random number: no two processes may have the same, not even one after the other on the same machine.
func newProposer() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails: the runtime ends the process instead
	return binary.LittleEndian.Uint64(b[:])
}

func (g *Group) config() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = g.options.Node
	c.HeartbeatTimeout = g.options.Timing.Election
	c.ElectionTimeout = g.options.Timing.Election
	c.LeaderLeaseTimeout = g.options.Timing.Election // it only ends a leadership: no read relies on it
	c.CommitTimeout = g.options.Timing.Commit
	c.MaxAppendEntries = 16 // the transport adds more: see batch.go in package peer
	c.BatchApplyCh = false  // with a buffer, what is handed to Raft while it shuts down would never be answered
	c.NotifyCh = g.notify
	c.Logger = newLogger(g.logger)
	c.NoLegacyTelemetry = true
	// Snapshots are made when the host asks for one.
	c.SnapshotThreshold = 1 << 62
	c.SnapshotInterval = time.Hour
	c.TrailingLogs = TrailEntries
	if t, ok := g.options.Logs.(interface{ KeepsTrail() bool }); g.options.Small || ok && t.KeepsTrail() {
		c.TrailingLogs = 0 // the log knows better
	}
	c.ShutdownOnRemove = false // a node that lost a replica may get it again
	c.NoSnapshotRestoreOnStart = g.options.Unloaded
	return c
}

// Raft is what runs underneath, for changes of members and for what it tells of itself.
func (g *Group) Raft() *raft.Raft { return g.raft }

// Append implements journal.Journal. It never waits, and copies the frame.
func (g *Group) Append(frame []byte) (uint64, error) {
	if len(frame) <= aof.HeaderSize {
		return 0, journal.ErrTooLarge
	}
	return g.proposals.append(frame[aof.HeaderSize-store.EntryHeader:]), nil
}

// Confirm implements journal.Journal: its index is settled once a quorum has shown that this node still leads.
func (g *Group) Confirm() uint64 { return g.proposals.confirm() }

// Written implements journal.Journal.
func (g *Group) Written() uint64 { return g.proposals.last() }

// Settled implements journal.Journal.
func (g *Group) Settled(index uint64) (bool, error) { return g.proposals.fate(index) }

// Synced implements journal.Journal: what is settled was synced by a majority, this node most likely among them.
func (g *Group) Synced() uint64 { return g.proposals.settled.Load() }

// Request implements journal.Journal: everything is synced anyway.
func (g *Group) Request() {}

// DelayedFsyncs implements journal.Journal.
func (g *Group) DelayedFsyncs() int64 { return 0 }

// Ready implements journal.Journal.
func (g *Group) Ready() error {
	if err := g.Err(); err != nil {
		return err
	}
	if !g.leading.Load() {
		return journal.ErrNotLeader
	}
	if g.proposals.queued.Load() > maxQueued {
		return journal.ErrOverloaded
	}
	return nil
}

// Clean implements journal.Group: a follower shows nothing else.
func (g *Group) Clean() bool { return !g.proposals.unclean() }

// Err implements journal.Journal.
func (g *Group) Err() error { return g.failure.Seen() }

// Flush implements journal.Journal: it waits until everything appended is settled.
func (g *Group) Flush() error {
	m, _ := g.proposals.await()
	select {
	case done := <-m.done:
		if !done {
			return journal.ErrRefused
		}
		return nil
	case <-g.closing:
		return aof.ErrClosed
	}
}

// fatal is called with an error that nothing can go on after.
func (g *Group) fatal(err error) { _ = g.failure.Set(err) }

// SnapshotBytes implements journal.Group.
func (g *Group) SnapshotBytes() int64 { return g.logs.SnapshotBytes() }

// LogBytes implements journal.Group.
func (g *Group) LogBytes() int64 { return g.logs.Bytes() }

// Saving reports whether a snapshot is being written.
func (g *Group) Saving() bool { return g.saving.Load() > 0 }

// Snapshot implements journal.Group.
func (g *Group) Snapshot() error {
	g.awaitChildren()
	g.saving.Add(1)
	defer g.saving.Add(-1)
	err := g.raft.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	if err == nil {
		g.noteSnapshot()
	}
	return err
}

// newestSnapshot returns the name of the newest snapshot's file, for error messages and comparisons.
func (g *Group) newestSnapshot() string {
	list, err := g.snapshots.List()
	if err != nil || len(list) == 0 {
		return "without a name"
	}
	return list[0].ID
}

// noteSnapshot remembers which snapshot is the newest, and returns the entry that said who the members were.
func (g *Group) noteSnapshot() (configured uint64) {
	list, err := g.snapshots.List()
	if err != nil || len(list) == 0 {
		return 0
	}
	g.snapshotIndex.Store(list[0].Index)
	return list[0].ConfigurationIndex
}

// Close implements journal.Journal. It does not close the stores and the transport.
func (g *Group) Close() error {
	var err error
	g.closeOnce.Do(func() {
		close(g.closing)
		err = g.raft.Shutdown().Error()
		close(g.down)
		g.running.Wait()
		g.host.Lead(false)
		g.proposals.cut()
		g.proposals.doubt(g.proposals.last())
	})
	return err
}
