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
	// SwitchedMS is the Unix time of the latest change of master.
	SwitchedMS int64
	// Switches counts the masters that this node has known.
	Switches int
	// Owed counts the connections to which PublishSwitch still has to send the latest
	// +switch-master.
	Owed     int
	switched []byte // the message of the latest +switch-master
	// Confirm asks a majority whether this node still leads the first shard. It is called without
	// the lock, and is nil until the node is in a cluster.
	Confirm func(ctx context.Context) error
	// Unconfirmed is set if the latest call of Confirm has failed.
	Unconfirmed bool
	// HandingOver is set while a SENTINEL FAILOVER of this node is under way.
	HandingOver atomic.Bool
}

// Master returns the index in Nodes of the leader of the first shard, -1 if this node knows no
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

// HidesCluster reports whether this node presents itself to s as a standalone Redis.
func (n *Node) HidesCluster(s *Session) bool {
	return s.Standalone || s.SeeksMaster() && n.Settings.SentinelStandalone()
}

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

// AnnounceMaster begins a +switch-master if the master in t has another address than the last one.
// Connections that may be in a lookup get it with PublishSwitch, the others at once. The first
// master after a start is announced as its own successor, for the clients that were answered null.
func (n *Node) AnnounceMaster(t *Topology) {
	if t.Master() < 0 {
		return
	}
	address := func(node *ClusterNode) string {
		return fmt.Sprintf("%s %d", n.SentinelHost(node), node.ClientPort(n.Settings.SentinelTLS()))
	}
	last, next := n.Sentinel.Last, t.Nodes[t.Master()]
	n.Sentinel.Last = next
	from, to := address(&last), address(&next)
	switch {
	case last.ID == "":
		from = to
	case from == to:
		return
	default:
		n.Sentinel.SwitchedMS = n.Host.NowMS()
	}
	n.Sentinel.Switches++
	n.Sentinel.switched = []byte(n.Settings.SentinelMasterName() + " " + from + " " + to)
	n.Sentinel.Owed = 0
	for _, s := range n.Clients.All() {
		s.owedSwitch = s.Sentinel && s.mayBeInLookup()
		if s.owedSwitch {
			n.Sentinel.Owed++
		}
	}
	n.Sentinel.publish(func(s *Session) bool { return !s.owedSwitch })
}

// mayBeInLookup reports whether the client may be looking up the master right now. That is the case
// if the connection has not subscribed yet. It is also the case for a mere failover detector, which
// has one channel and asks for the master on other connections.
func (s *Session) mayBeInLookup() bool {
	return s.Subs.Count() == 0 || s.Subs.Channels() == 1 && s.Subs.Patterns() == 0 && !s.AskedMaster
}

// PublishSwitch sends the latest +switch-master to the connections that AnnounceMaster left out.
// Newer connections do not get it: their clients have found the new master already.
func (n *Node) PublishSwitch() { n.Sentinel.publish(func(s *Session) bool { return s.owedSwitch }) }

func (p *Sentinel) publish(to func(*Session) bool) {
	p.Events.publishTo([]byte("+switch-master"), p.switched, to)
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
