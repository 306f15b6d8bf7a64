package session

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/script"
	"github.com/streamd/streamd/server/settings"
)

// Node is what commands share besides the keyspace: who is connected, who listens to what, settings and statistics. One
// lock, the executor's, guards all of it.
type Node struct {
	Machine  *machine.Machine   // the first of Machines
	Machines []*machine.Machine // one for each shard of the cluster, by its place in the Topology; one outside of clusters
	Settings *settings.Settings
	Clients  *Clients
	PubSub   *PubSub
	Tracking *Tracking
	Watches  *Watches
	Slowlog  *Slowlog
	Refusals *Refusals
	Latency  *Latency
	Stats    *Stats
	Monitors *Monitors
	Scripts  *script.Engine
	Pause    Pause
	Host     Host
	Disk     Disk         // nil: the server keeps no bundles, or is loading its data
	Logger   *slog.Logger // for what an operator should know of clients and users; never with a secret
	RunID    string       // 40 hex digits, new at every start
	StartMS  int64

	// LockTimes returns how long the executor's lock was held and waited for; nil without an executor.
	LockTimes func() (held, waited time.Duration)

	// Environment is nil for an executor without a server.
	Environment func() Environment
	// NextStart is zero unless the server watches its files.
	NextStart NextStart

	// UsersUnread tells that this node may have a cluster whose users it has not read yet: nobody can log in, nor administer it.
	UsersUnread bool

	// Topology holds nil while cluster mode is off. executor.SetTopology changes it; it may be read without the lock.
	Topology atomic.Pointer[Topology]
	// Actions is what commands may ask of the cluster; nil while cluster mode is off.
	Actions ClusterActions
	// Backups is nil for an executor without a server.
	Backups Backups
	// Purge is nil for an executor without a server.
	Purge Purge
	// Syncs is nil while the server is loading its data.
	Syncs Syncs
	// Uploader is nil without backup-target, and until the log is open.
	Uploader Uploader
	// Figures is what INFO tells of this node's part in the cluster; nil while cluster mode is off.
	Figures ClusterFigures

	// Surveyor is set by the executor.
	Surveyor Surveyor
	// CrossSlot stays empty while cluster mode is off.
	CrossSlot CrossSlot

	// Messenger tells other nodes of messages; nil while cluster mode is off. See Spread.
	Messenger Messenger
	// Forwarding counts what cluster-forward has at other nodes.
	Forwarding Forwarding
	// Logs is nil until the node is in a cluster.
	Logs ReplicaLogs
	// Sentinel is the state of sentinel-port.
	Sentinel Sentinel
	// Relayed counts the clients of standalone-port that this node relays, or that wait for a leader.
	// It needs no lock.
	Relayed atomic.Int64
	// TLSFailures has the nodes to which the last forwarding with TLS has failed, by id.
	TLSFailures map[string]TLSFailure
	// RelayFailure is nil unless the last client could not be relayed.
	RelayFailure atomic.Pointer[RelayFailure]
	// CatchUp waits until the replicas here have all writes that were answered before. It is called
	// without the lock, and is nil until the node is in a cluster.
	CatchUp func(context.Context) error

	users    users
	guessers guessers
	failures failureLog
	freshMS  [MaxShards]atomic.Int64 // by shard, see SetFresh
	outbox   []byte                  // messages of the round under way, for other nodes
	pushes   pushes
	saved    savepoint
}

// NewNode makes a node without clients. Host and StartMS are set by whoever starts it.
func NewNode(m *machine.Machine, st *settings.Settings) *Node {
	n := &Node{
		Machine:  m,
		Machines: []*machine.Machine{m},
		Settings: st,
		Clients:  newClients(),
		Slowlog:  &Slowlog{},
		Refusals: &Refusals{},
		Latency:  newLatency(),
		Stats:    newStats(st),
		Monitors: &Monitors{},
		Scripts:  script.New(),
		RunID:    newRunID(),
		Logger:   slog.New(slog.DiscardHandler),
	}
	n.Watches = newWatches(n.presence, &n.saved)
	n.PubSub = newPubSub(&n.pushes)
	n.Sentinel.Events = newPubSub(&n.pushes)
	n.Tracking = newTracking(n.Clients, &n.pushes, &n.saved, st.TrackedKeys)
	return n
}

// presence tells whether a key is there at the moment.
func (n *Node) presence(db int, key []byte) presence {
	m := n.MachineOf(key)
	if !m.Has(db, key) {
		return missing
	}
	if deadline, ok := m.Deadline(db, key); ok && deadline <= n.Host.NowMS() {
		return expired
	}
	return present
}

// MaxShards is how many shards a cluster can have.
const MaxShards = 64

// AddMachine gives the node one for another shard.
func (n *Node) AddMachine(m *machine.Machine) {
	n.Machines = append(n.Machines, m)
	n.pushes.several = true
}

// NumOnHold returns how many keys are on hold on this node.
func (n *Node) NumOnHold() (keys int64) {
	for _, m := range n.Machines {
		keys += m.NumOnHold()
	}
	return keys
}

// MachineOf returns the machine of the shard that has a key's slot.
func (n *Node) MachineOf(key []byte) *machine.Machine {
	if len(n.Machines) == 1 {
		return n.Machines[0]
	}
	return n.MachineAt(machine.Slot(key))
}

// MachineAt returns the machine of the shard that has a slot, whether this node has a replica of it or not.
func (n *Node) MachineAt(slot int) *machine.Machine {
	if t := n.Topology.Load(); len(n.Machines) > 1 && t != nil {
		if at := t.ShardOf(slot); at >= 0 && at < len(n.Machines) {
			return n.Machines[at]
		}
	}
	return n.Machines[0]
}

// Cause says which shards' changes what is pushed to sessions from now on tells of, as in Run.
func (n *Node) Cause(shards uint64) { n.pushes.cause = shards }

// Pause is the state of CLIENT PAUSE.
type Pause struct {
	UntilMS int64 // 0: none
	All     bool  // false: writes only
}

// LogStatus describes the log for INFO persistence and WAITAOF.
type LogStatus struct {
	Enabled        bool
	Loading        bool  // the state is being read, since LoadingSince: LoadedBytes of LoadingBytes
	LoadingSince   int64 // Unix
	LoadingBytes   int64
	LoadedBytes    int64
	Size, BaseSize int64 // bytes: all log segments now, after the last rewrite
	BufferLength   int64
	LastWriteErr   error
	Refuses        error // why no client may write, also while there is no log; nil if that is not up to the disk
	DelayedFsyncs  int64
	SnapshotBusy   bool // BGSAVE under way
	RewriteBusy    bool // BGREWRITEAOF under way
	RewriteWaits   bool // BGREWRITEAOF starts when the BGSAVE under way ends
	LastSaveUnix   int64
	LastSaveErr    error
	LastSaveSecs   int64 // -1 never
	SaveSecs       int64 // of the one under way, -1 none
	Saves          int64
	Rewrites       int64
	ChangesSince   int64 // ops since the last snapshot
	KeysLoaded     int64
	FsyncedIndex   uint64
	WrittenIndex   uint64
}

// Host is what the server does for commands: everything that touches the log, the process or other connections. Called under
// the node's lock.
type Host interface {
	// LiftHold ends the hold of a key, and reports whether it had one.
	LiftHold(db int, key []byte) (bool, error)
	// NowMS is the Unix time of the command under way, NowMicros the same but finer: it goes on from one command to the next, and stands
	// still within a transaction or script.
	NowMS() int64
	NowMicros() int64
	// Save writes a snapshot before it returns; Background starts one ("bgsave", "rewrite"), as soon as the one under way ends.
	Save() error
	Background(kind string) error
	LogStatus() LogStatus
	// Reload drops the state and loads it from disk again (DEBUG RELOAD, DEBUG LOADAOF).
	Reload(save bool) error
	// Shutdown begins a clean stop; the process exits 0 after replies and log are on their way. save: write a snapshot first.
	Shutdown(save bool) error
	// Unblock ends a blocking command: with the timeout reply, or with err. False if s was not in one.
	Unblock(s *Session, err error) bool
	// Drop forgets a session, what it waits for included, before its connection ends (CLIENT KILL).
	Drop(s *Session)
	// BlockedKeys counts keys that parked reads wait for; onNoKey those for which XREADGROUP wants to hear of deletion.
	BlockedKeys() (keys, onNoKey int)
	// Resume runs the commands that CLIENT PAUSE parked, when the pause ended.
	Resume()
	// Apply makes a changed setting take effect (maxclients, appendfsync, timeouts, log level); called after CONFIG SET.
	SettingChanged(name string) error
	// SetActiveExpire is DEBUG SET-ACTIVE-EXPIRE.
	SetActiveExpire(on bool)
	UsedMemory() int64
	// MostMemory is what keys and values may take: maxmemory, or what the memory of the container
	// or machine leaves for them if that is less; 0: there is no limit.
	MostMemory() int64
	// ShardChecks counts the checks that the replica of a shard, by its place in the topology, is the same as the others: those that it
	// asked for or passed. index is the log entry of the last, 0: there was none, or it is not committed yet.
	ShardChecks(shard int) (count int64, index uint64)
	// Shown are the machines whose keys s is shown by commands that name none: of the shards led here, or, if there are none or s asked to
	// read from replicas, of those held here. A reply that uses it is a hint: it waits for nothing.
	Shown(s *Session) []*machine.Machine
	// Follow carries out REPLICAOF: source is a host and port with a blank between them, or "" to
	// follow nobody. outcome gets the result when that is in the log; nil: it was so before.
	Follow(source string) (outcome <-chan error, err error)
	// Following returns how the source is being copied, nil without one.
	Following() *Following
	// Handback carries out HANDBACK.
	Handback() Handback
}
