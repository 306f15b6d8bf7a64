package session

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"sync/atomic"

	"github.com/streamd/streamd/server/settings"
)

// Sentinel is the state of the port that answers as a Redis Sentinel. The master that it names is
// the leader of the first shard.
type Sentinel struct {
	// Events has the subscribers of the port. Clients of the data cannot publish to them.
	Events *PubSub
	// Last is the latest master that this node knew; its ID is "" before the first.
	Last ClusterNode
	// SwitchedMS is the Unix time of the latest +switch-master.
	SwitchedMS int64
	// Confirm asks a majority whether this node still leads the first shard. It is called without
	// the lock, and is nil until the node is in a cluster.
	Confirm func(ctx context.Context) error
	// Unconfirmed is set if the latest call of Confirm has failed.
	Unconfirmed bool
	// HandingOver is set while a SENTINEL FAILOVER of this node is under way.
	HandingOver atomic.Bool
}

// Master returns the place in Nodes of the leader of the first shard, -1 if this node knows no
// leader with a majority.
func (t *Topology) Master() int {
	if !t.Healthy || len(t.Shards) == 0 || !t.Shards[0].Served() {
		return -1
	}
	return t.Shards[0].Leader
}

// SeeksMaster reports whether the client may have found this node through a Sentinel port. Such a
// client does not understand MOVED. It looks for the master again when its connection ends.
func (s *Session) SeeksMaster() bool { return s.seeksMaster && !s.Forwarded() }

// KnowsCluster notes that the client understands MOVED.
func (s *Session) KnowsCluster() { s.seeksMaster = false }

// PubSubOf returns the channels that s can subscribe to.
func (n *Node) PubSubOf(s *Session) *PubSub {
	if s.Sentinel {
		return n.Sentinel.Events
	}
	return n.PubSub
}

// SentinelHost returns the host of a node as the Sentinel port names it, "" if it is not known.
func (n *Node) SentinelHost(node *ClusterNode) string {
	if node.Hostname != "" && n.Settings.EndpointType() == settings.EndpointHostname {
		return node.Hostname
	}
	return node.IP
}

// AnnounceMaster publishes +switch-master if the master in t has another address than the last one.
func (n *Node) AnnounceMaster(t *Topology) {
	if t.Master() < 0 {
		return
	}
	address := func(node *ClusterNode) string {
		return fmt.Sprintf("%s %d", n.SentinelHost(node), node.ClientPort(n.Settings.SentinelTLS()))
	}
	last, next := n.Sentinel.Last, t.Nodes[t.Master()]
	n.Sentinel.Last = next
	if from, to := address(&last), address(&next); last.ID != "" && from != to {
		n.Sentinel.SwitchedMS = n.Host.NowMS()
		n.Sentinel.Events.Publish([]byte("+switch-master"), []byte(n.Settings.SentinelMasterName()+" "+from+" "+to))
	}
}

// loginSentinel is Login at the Sentinel port, whose only user is the default one. A success does
// not clear the failures of the address, because they may be guesses at a password of the data.
func (n *Node) loginSentinel(s *Session, command, name, password []byte) bool {
	wanted := n.Settings.SentinelPassword()
	a, b := sha256.Sum256([]byte(wanted)), sha256.Sum256(password)
	if string(name) != DefaultUser || wanted != "" && subtle.ConstantTimeCompare(a[:], b[:]) == 0 {
		n.loginFailed(s, command, name)
		return false
	}
	s.Authenticated = true
	return true
}
