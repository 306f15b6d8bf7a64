package session

import (
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/settings"
)

// All clients of standalone-port meet at the master, which is the leader of the first shard.

// StandaloneLevel is the feature level from which nodes take relayed connections.
const StandaloneLevel = 7

// StandaloneMaster is Master for the clients of standalone-port. It is -1 until all nodes can serve
// them.
func (t *Topology) StandaloneMaster() int {
	if t.Level < StandaloneLevel || len(t.Secret) == 0 {
		return -1
	}
	return t.Master()
}

const errUnequalTLS resp.Error = "ERR this connection cannot be relayed, " +
	"because only one of this node and the leader has a tls-port: set it on all nodes"

// RelayPort is PortForNodes for a relayed client, whose connection may be encrypted.
func (n *ClusterNode) RelayPort(st *settings.Settings, encrypted bool) (port int, secure bool, err error) {
	port, secure = n.PortForNodes(st)
	if encrypted {
		port, secure = n.TLSPort, true
	}
	if port == 0 {
		return 0, false, errUnequalTLS
	}
	return port, secure, nil
}

// RelayFailure says why a node could not connect to its leader.
type RelayFailure struct {
	Reason string
	AtMS   int64
}

// maxRelaySilence is how long two nodes may be out of contact before the connections end that one
// relays to the other.
const maxRelaySilence = 5 * time.Second

// InContact reports whether relayed connections to or from the node with this id can stay.
func (t *Topology) InContact(id string) bool {
	at := t.Find(id)
	return at >= 0 && (t.Nodes[at].Connected || time.Since(t.Nodes[at].Heard) < maxRelaySilence)
}

// TopologyFor returns the cluster as INFO and the like show it to s, nil if they show none.
func (n *Node) TopologyFor(s *Session) *Topology {
	if s.Standalone {
		return nil
	}
	return n.Topology.Load()
}

// ClusterModeFor is ClusterMode for one client.
func (n *Node) ClusterModeFor(s *Session) bool { return n.ClusterMode() && !s.Standalone }

// Forwards reports whether the commands of s go to the leaders of their shards.
func (n *Node) Forwards(s *Session) bool {
	if s.Standalone {
		return len(n.Machines) > 1
	}
	return n.Settings.Forward()
}

const errShardsElsewhere resp.Error = "ERR standalone-port cannot run this on all shards of the cluster: " +
	"send it to the client port of each leader"

// CheckAllShards returns an error if a command on all keys would miss a shard, and s sees one server.
// Such a client would take the part for the whole.
func (n *Node) CheckAllShards(s *Session, writes bool) error {
	t := n.Topology.Load()
	if !s.Standalone || t == nil {
		return nil
	}
	for at := range t.Shards {
		if !t.Holds(at) || writes && t.Shards[at].Leader != t.Self {
			return errShardsElsewhere
		}
	}
	return nil
}
