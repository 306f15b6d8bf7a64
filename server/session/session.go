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
type Session struct {
	ID   int64
	Conn Conn
	W    resp.Writer // replies and pushes not yet taken by the connection
	// Answers counts the replies in W: should the log fail, each of them becomes INDOUBT.
	Answers int
	// Shared is output before W that other sessions have as well, of SharedBytes together. Shares
	// tells that the connection takes such.
	Shared      []SharedText
	SharedBytes int
	Shares      bool
	// ReplySpans parts W by the shards that it tells of, in a cluster of several, and by the rounds that wrote it, where it could not be taken at
	// the end of each.
	ReplySpans []ReplySpan

	Name, LibName, LibVer string
	DB                    int
	User                  string    // see Node.Login and Node.ActAs
	Rights                *acl.User // what the user may do; nil: everything
	Authenticated         bool      // it may send commands: it logged in, or the default user needs no password
	loggedIn              bool      // or no password was needed when it came
	ChangesUsers          bool      // it has asked the cluster to change users, and waits for the answer
	expelled              string    // why it is closed as soon as it has that answer, see Node.EndExpelled
	Local                 bool      // connected over loopback or a unix socket
	TLS                   bool
	Unix                  bool
	InProcess             bool // of an executor.Client: it is told where to go, and never idle for too long
	Sentinel              bool // connected to sentinel-port: it has no user, and no access to the data
	seeksMaster           bool // see SeeksMaster

	CreatedMS, LastMS int64  // Unix ms: connected, last command
	LastCommand       string // full name, "xgroup|create"; "" none yet
	KeepsCaching      bool   // the last command leaves CLIENT CACHING in force for the next
	Commands          int64
	NetIn, NetOut     int64

	// Transaction.
	Multi      bool
	MultiDirty bool // a command was refused while queueing: EXEC answers EXECABORT
	Queue      []Queued
	QueueRoom  *QueueRoom // memory of Queue, as far as it fits
	QueueBytes int
	QueueFlags uint32 // union of the queued commands' flags (command.Flags)
	Watching   map[WatchKey]struct{}
	WatchDirty bool // a watched key changed: EXEC answers null

	Fieldsets Fieldsets // of HIMPORT
	Sync      SyncOptions

	// CLIENT REPLY. SkipNext: the next command's reply is dropped. Skipping: that of the command under way. ReplyOff: all are.
	ReplyOff, SkipNext, Skipping bool

	Subs     Subscriptions
	Track    TrackState
	Monitor  bool
	Unseen   bool // it acts for a command that monitors and the slow log see, and is not shown there itself
	NoEvict  bool
	NoTouch  bool
	ReadOnly bool

	Blocked     bool // parked in a blocking command,
	ParkedBytes int  // which takes so much, with what finds it when it can go on
	Paused      bool // parked by CLIENT PAUSE
	CloseAfter  bool // close once the output is sent
	Deny        bool // inside EXEC or a script: blocking commands answer at once
	Scripted    bool // a script carries out commands in its name

	// Task says how the command under way depends on slow work; 0: it does not.
	Task TaskState
	// Behind has the number, as in Commands, of the last command that waited for timed work, and the
	// age of the server when that wait began.
	Behind struct{ Command, SinceMS int64 }
	// Input is the size of the buffer that the arguments of the command under way are in, if it may
	// be given away; 0: it may not. InputKept tells that a value was kept in it: nobody may write
	// to it any more.
	Input     int
	InputKept bool

	Upstream Upstream // what it has under way at another node

	// Refused is the last error to a command that was not done and that clients send again with all that they sent behind it. While
	// RefuseWrites is set these would be done twice, so writes get the same error. The connection knows for how long.
	Refused      resp.Error
	RefuseWrites bool

	LastWrite uint64 // log index that holds this connection's last write (WAITAOF)
	LastShard int    // place in the Topology of the shard whose log that is

	// Confirmation is the number of the call of Sentinel.Confirm that the command waits for; 0: none.
	Confirmation uint64
	// AskedMaster is set once the client has sent SENTINEL GET-MASTER-ADDR-BY-NAME.
	AskedMaster bool
	owedSwitch  bool // the latest +switch-master was not published to this connection yet
	// SawReplica is set once INFO or ROLE has told the client that this node is a replica.
	SawReplica bool
	// RefusedWriteMS is the Unix time at which a follower first refused a write of this client of
	// Sentinel; 0: never.
	RefusedWriteMS int64

	FollowerReads FollowerReads

	// Closed: Node.Drop forgot this session. Nobody may write to it or serve it any more.
	Closed bool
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
