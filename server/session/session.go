package session

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
)

// Conn is what a session may ask of its connection. Its methods are called under the node's lock and never block.
type Conn interface {
	// Flush asks for what was written to Session.W to be sent once durable. Calling it again before that costs nothing.
	Flush()
	// Room returns a free buffer for Session.W, or nil. Most connections wait without one.
	Room() []byte
	// Close ends the connection after what was written so far was sent (or at once, if now). reason goes to the log.
	Close(reason string, now bool)
	// Resume asks for the input that waits behind a parked command to be carried out.
	Resume()
	RemoteAddr() string // "ip:port", or the socket's path
	LocalAddr() string
	FD() int
	Buffers() Buffers
}

// Buffers are those of a connection.
type Buffers struct {
	Query, QueryFree int // bytes of input that wait, and room left behind them
	Output, Chunks   int // bytes of output that wait, in so many chunks
}

// Session is the state of one client connection. It is guarded by the node's lock.
//
// The fields are grouped by their owner, which is the code that changes them. Others only read
// them, unless a comment says otherwise. Node.Reset and Node.Drop clear fields of all owners.
type Session struct {
	// Owner: the connection (package loop, or an executor.Client).

	Conn          Conn
	Local         bool // connected over loopback or a unix socket
	TLS           bool
	Unix          bool
	InProcess     bool // of an executor.Client: it is told where to go, and never idle for too long
	Unseen        bool // it acts for a command that monitors and the slow log see, and is not shown there itself
	Sentinel      bool // connected to sentinel-port: it has no user, and no access to the data
	Standalone    bool // connected to standalone-port, here or at another node: it sees no cluster
	Shares        bool // the connection takes Shared output
	NetIn, NetOut int64
	// Input is the size of the buffer that the arguments of the command under way are in, if it may
	// be given away; 0: it may not.
	Input int
	// RefuseWrites makes writes fail with Refused, because the client will send them again.
	RefuseWrites bool
	// RelayedBy is the ClusterNode.ID of the node that relays this client; "": none does.
	RelayedBy string

	// Output: commands and pushes add to it, and the connection takes it.

	W resp.Writer // replies and pushes not yet taken by the connection
	// Answers counts the replies in W: should the log fail, each of them becomes INDOUBT.
	Answers int
	// AnswersWrite is true if a reply in W is that of a command that may have changed data.
	AnswersWrite bool
	// Shared is output before W that other sessions have as well, of SharedBytes together.
	Shared      []SharedText
	SharedBytes int
	// ReplySpans divides W by the shards that the replies depend on, and by the rounds that wrote
	// them.
	ReplySpans []ReplySpan
	CloseAfter bool // close once the output is sent
	Dismissed  bool // a failover has set CloseAfter for this client of standalone-port

	// Owner: Node and its registries.

	ID            int64
	CreatedMS     int64     // Unix time of the connection's start
	Closed        bool      // Node.Drop forgot this session: nobody may write to it or serve it any more
	User          string    // see Node.Login and Node.ActAs
	Rights        *acl.User // what the user may do; nil: everything. A trusted executor.Client clears it
	Authenticated bool      // it logged in, the default user needs no password, or it is trusted
	loggedIn      bool      // or no password was needed when it came
	expelled      string    // why it is closed as soon as ChangesUsers ends, see Node.EndExpelled
	Subs          Subscriptions
	Track         TrackState
	Monitor       bool
	Watching      map[WatchKey]struct{}
	WatchDirty    bool // a watched key changed: EXEC answers null and clears it. Forwarding sets it too
	seeksMaster   bool // see SeeksMaster
	owedSwitch    bool // the latest +switch-master was not published to this connection yet

	// Owner: the client's own commands (packages admin and command).

	Name, LibName, LibVer string
	DB                    int       // the executor restores it after a script
	Fieldsets             Fieldsets // of HIMPORT; each script gets its own
	Sync                  SyncOptions
	OpenStream            *OpenStream // nil: none
	NoEvict               bool
	NoTouch               bool
	ReadOnly              bool
	ChangesUsers          bool // it has asked the cluster to change users, and waits for the answer
	AskedMaster           bool // the client has sent SENTINEL GET-MASTER-ADDR-BY-NAME
	SawReplica            bool // INFO or ROLE has told the client that this node is a replica
	// CLIENT REPLY drops all replies (ReplyOff), the next command's (SkipNext), or that of the
	// command under way (Skipping). Each command moves SkipNext to Skipping when it starts.
	ReplyOff, SkipNext, Skipping bool

	// Owner: the executor, for each command.

	LastCommand  string // full name, "xgroup|create"; "" none yet
	PriorCommand string // the one before, while LastCommand runs
	KeepsCaching bool   // the last command leaves CLIENT CACHING in force for the next
	Commands     int64
	LastWrite    uint64 // log index that holds this connection's last write (WAITAOF)
	LastShard    int    // index in the Topology of the shard whose log that is
	// RefusedWriteMS is the Unix time at which a follower first refused a write of this client of
	// Sentinel; 0: never.
	RefusedWriteMS int64

	// Owner: the executor's transactions and scripts.

	Multi      bool
	MultiDirty bool   // a command was refused while queueing: EXEC answers EXECABORT
	Deny       bool   // inside EXEC or a script: blocking commands answer at once
	Scripted   bool   // a script carries out commands in its name
	QueueFlags uint32 // union of the queued commands' flags (command.Flags)
	Queue      []Queued
	QueueRoom  *QueueRoom // memory of Queue, as far as it fits
	QueueBytes int

	// Owner: the executor's parts that park commands.

	Blocked     bool      // parked in a blocking command
	Paused      bool      // parked by CLIENT PAUSE
	Task        TaskState // how the command under way depends on slow work; 0: it does not
	ParkedBytes int       // memory of the parked command and its index entries
	// Behind has the number, as in Commands, of the last command that waited for timed work, and the
	// server's uptime when that wait began.
	Behind struct{ Command, SinceMS int64 }
	// Confirmation is the number of the call of Sentinel.Confirm or Node.CatchUp that the command
	// waits for; 0: none.
	Confirmation uint64

	// Owners: both the executor and the connection.

	LastMS        int64    // Unix time of the last command
	Upstream      Upstream // what it has under way at another node
	FollowerReads FollowerReads
	// InputKept means that a value was kept in the buffer of Input, so the connection must leave it.
	InputKept bool
	// Refused is the last error after which clients send the rest of their pipeline again.
	Refused resp.Error
}

// Types of clients, as CLIENT LIST TYPE and CLIENT KILL TYPE name them. There are no replication links yet, so no session is
// of the last two types.
const (
	TypeNormal  = "normal"
	TypePubSub  = "pubsub"
	TypeMaster  = "master"
	TypeReplica = "replica"
)

// Type returns TypeNormal or TypePubSub. A monitor is an ordinary client.
func (s *Session) Type() string {
	if s.Subs.Count() > 0 {
		return TypePubSub
	}
	return TypeNormal
}

// Waits tells whether the command under way is parked, here or at another node.
func (s *Session) Waits() bool { return s.Blocks() || s.Paused || s.Task&(TaskWaits|TaskLoads) != 0 }

// Blocks reports whether the command under way has begun and is parked, here or at another node.
func (s *Session) Blocks() bool { return s.Blocked || s.Task&TaskRuns != 0 || s.Upstream.Blocked }

// WatchKey is a key in a database.
type WatchKey struct {
	DB  int
	Key string
}
