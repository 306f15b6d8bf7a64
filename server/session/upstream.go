package session

import (
	"sync/atomic"
	"time"
)

// ForwardingLib is the library that connections of forwarding nodes say they use (CLIENT SETINFO LIB-NAME): what comes on them is never
// forwarded again, and `timeout` does not end them. Anybody may say so; nothing is gained by it.
const ForwardingLib = "streamd-forward"

// ForwardingVersion is its LIB-VER. Nodes before 0.8.0 send none, and do not know the mark of a
// script's own error.
const ForwardingVersion = "2"

// Upstream is what a session has at another node (cluster-forward). The connection's loop keeps it, the gate reads it.
type Upstream struct {
	Node    string // ClusterNode.ID of that node; "" none
	Pending int    // commands there without their replies yet
	Watches bool   // WATCH was sent there and not ended since: if the connection ends, WatchDirty is set
	Blocked bool   // the first of those commands waits there for data or replicas
	ID      int64  // of the session's connection, as that node knows it: what CLIENT UNBLOCK needs
	Fence   bool   // nothing may follow before all pending ones are answered
	Hint    string // the node that a refusal named as the leader, which this one does not know of yet

	Shard  int            // place in the Topology of the shard of the pending commands
	Parked *ParkedRequest // the last command that was parked here; nil if it cannot be sent again
}

// ParkedRequest is kept so that a blocked command can follow its shard to another leader.
type ParkedRequest struct {
	Text  []byte
	Since time.Time
	Moved bool // its wait here has ended without a reply: the connection offers it again
}

// Forwarding counts what this node has at others, for all sessions. It needs no lock.
type Forwarding struct {
	Connections atomic.Int64 // to other nodes
	Bytes       atomic.Int64 // of commands not yet answered
	Waiting     atomic.Int64 // clients for which there is no connection
}

// Forwarded tells whether s is a forwarding node's.
func (s *Session) Forwarded() bool { return s.LibName == ForwardingLib && !s.Standalone }
