package settings

import (
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Endpoint types, as EndpointType returns them.
const (
	EndpointIP = iota
	EndpointHostname
	EndpointUnknown
)

// busOffset is how far the port for other nodes is from that for clients by convention.
const busOffset = 10000

func clusterRows() []Row {
	return []Row{
		{Name: "cluster-enabled", Kind: Bool, Default: "no", When: AtStart, Doc: "Be a node of a cluster.", word: func(s *Settings) *atomic.Int64 { return &s.clusterEnabled }},
		{Name: "cluster-port", Kind: Int, Default: "0", Max: 65535, When: AtStart, Doc: "Port for the other nodes; 0: `port` + 10000.", word: func(s *Settings) *atomic.Int64 { return &s.clusterPort }},
		{Name: "cluster-bind", Kind: Host, When: AtStart, Doc: "Address to listen on for the other nodes; empty: the first of `bind`. With `bind * ::*` that includes IPv6, if the node has certificates or announces an IPv6 address."},
		{Name: "cluster-name", Kind: Label, When: AtStart, Doc: "Name of this node, which its certificate must agree with. With `cluster-peers` it says which of them this is. Empty: the one in the certificate; without certificates the name in `cluster-peers` that matches the host name."},
		{Name: "cluster-bootstrap", Kind: Bool, Default: "no", When: Once, Doc: "With an empty data directory: begin a new cluster, of this node alone at first. Give it to one node, once: if the data were lost, the next start would begin a second cluster."},
		{Name: "cluster-adopt", Kind: Bool, Default: "no", When: AtStart, Doc: "With the data directory of a single server: make it the first node of a new cluster with one shard, in place. With any other directory it has no effect."},
		{Name: "cluster-join", Kind: Hosts, When: AtStart, Doc: "With an empty data directory: join the cluster of any of these nodes, given by their cluster ports. A member also asks there for nodes whose addresses have changed, so keep the list up to date."},
		{Name: "cluster-peers", Kind: Peers, When: AtStart, Doc: "With an empty data directory: begin or join a cluster of these nodes, given by their names and cluster ports, the same on all of them; instead of `cluster-bootstrap` and `cluster-join`. A further pod of a StatefulSet, such as `x-3` beside `x-0`, joins them. A member also asks there for nodes whose addresses have changed, so keep the list up to date."},
		{Name: "cluster-replicas", Kind: Int, Default: "3", Min: 1, Max: 15, When: AtStart, Doc: "Replicas of each shard in a new cluster; a majority of them must be up. An existing cluster ignores it."},
		{Name: "cluster-shards", Kind: Int, Default: "1", Min: 1, Max: 64, When: AtStart, Doc: "Shards of a new cluster, each with a leader of its own and an equal share of the slots. Only the node that begins the cluster looks at it, the one with `cluster-bootstrap` or the first of `cluster-peers` by name. `streamd cluster split` adds shards later."},
		{Name: "cluster-zone", Kind: Zone, When: AtStart, Doc: "Zone of this node, such as its availability zone or rack. The replicas of each shard are spread over the zones. Give one to all nodes, or to none."},
		{Name: "cluster-leader-zone", Kind: Zone,
			Doc: "Zone whose nodes lead the shards while they are fit, such as the one nearest to the clients. " +
				"The same on all nodes; the value of the majority counts."},
		{Name: "cluster-machine", Kind: Host, When: AtStart,
			Doc: "Machine that this node runs on, if nodes may share one, as containers do. " +
				"`streamd status` reports a machine whose loss would cost a majority. It moves no replicas."},
		{Name: "cluster-repair-after", Kind: Duration, Default: "0", Max: maxLong, Doc: "How long a node may be down before other nodes get its replicas; 0: until `streamd cluster rebalance`. The same on all nodes.", word: func(s *Settings) *atomic.Int64 { return &s.repairAfter }},
		{Name: "cluster-timing", Kind: Choice, Default: "default", Values: []string{"default", "fast", "slow"}, When: AtStart, Doc: "How soon the others replace a leader that is silent: `fast` is for nodes in one place with quick disks, `slow` for machines so busy that a leader is often late. The same on all nodes."},
		{Name: "cluster-hold-timeout", Kind: Int, Default: "1500", Max: 60000, Doc: "Milliseconds that commands wait for an election or a handover, counted from when their shard lost its leader. After that they get CLUSTERDOWN. 0: they do not wait.", word: func(s *Settings) *atomic.Int64 { return &s.holdTimeout }},
		{Name: "cluster-tls-cert-file", Kind: String, When: AtStart, Doc: "Certificate that this node shows to other nodes, PEM; read again when it changes. `streamd cluster certs` makes one."},
		{Name: "cluster-tls-key-file", Kind: String, When: AtStart, Doc: "Key of that certificate, PEM."},
		{Name: "cluster-tls-ca-file", Kind: String, When: AtStart, Doc: "Certificate of the authority that signed those of all nodes, PEM."},
		{Name: "cluster-insecure-peers", Kind: Bool, Default: "no", When: AtStart, Doc: "Do without certificates between nodes: whoever reaches the port for other nodes can read and change everything."},
		{Name: "cluster-announce-ip", Kind: Host, When: NextStart, Doc: "Address that clients and other nodes are told; empty: a node tells an address that it listens on, and a single server the one that the client connected to."},
		{Name: "cluster-announce-hostname", Kind: Host, When: NextStart, Doc: "Host name to announce to clients. `cluster-preferred-endpoint-type` decides whether they connect to it or to the address."},
		{Name: "cluster-announce-port", Kind: Int, Default: "0", Max: 65535, When: NextStart, Doc: "Port that clients are told; 0: `port`.", word: func(s *Settings) *atomic.Int64 { return &s.announcePort }},
		{Name: "cluster-announce-tls-port", Kind: Int, Default: "0", Max: 65535, Doc: "Port that clients with TLS are told; 0: `tls-port`.", word: func(s *Settings) *atomic.Int64 { return &s.announceTLSPort }},
		{Name: "cluster-announce-bus-port", Kind: Int, Default: "0", Max: 65535, When: NextStart, Doc: "Port that other nodes are told; 0: `cluster-port`.", word: func(s *Settings) *atomic.Int64 { return &s.announceBusPort }},
		{Name: "cluster-preferred-endpoint-type", Kind: Choice, Default: "ip", Values: []string{"ip", "hostname", "unknown-endpoint"}, Doc: "What MOVED, CLUSTER SLOTS and CLUSTER SHARDS tell clients to connect to: a node's address, its name, or nothing, so that they keep the host they know and take the port.", word: func(s *Settings) *atomic.Int64 { return &s.endpointType }},
		{Name: "cluster-require-full-coverage", Kind: Bool, Default: "yes", Doc: "Report `cluster_state:fail` while any slot has no leader, and refuse READONLY connections reads of such a slot. Slots that have a leader are served in any case.", word: func(s *Settings) *atomic.Int64 { return &s.fullCoverage }},
		{Name: "cluster-allow-reads-when-down", Kind: Bool, Default: "no", Doc: "Serve commands that only read while the cluster is down.", word: func(s *Settings) *atomic.Int64 { return &s.readsWhenDown }},
		{Name: "cluster-allow-pubsubshard-when-down", Kind: Bool, Default: "yes", Doc: "Serve shard channels while the cluster is down.", word: func(s *Settings) *atomic.Int64 { return &s.shardChannelsWhenDown }},
		{Name: "replica-max-staleness", Kind: Int, Default: "0", Max: maxLong, Doc: "Milliseconds that a replica may be behind its leader and still answer the reads of READONLY connections; further behind it sends them to the leader. 0 no limit.", word: func(s *Settings) *atomic.Int64 { return &s.maxStaleness }},
		{Name: "cluster-forward", Kind: Bool, Default: "no", Doc: "Send commands for keys that another node leads there and pass its replies on, instead of answering MOVED: clients without cluster support then see one server at every node. Slower than asking the leader.", word: func(s *Settings) *atomic.Int64 { return &s.forward }},
		{Name: "cluster-forward-connections", Kind: Int, Default: "1000", Min: 1, Max: 65535, Doc: "Most connections to other nodes for `cluster-forward`: a client has one while its commands are under way there, blocked or watching. If none is free, a command waits briefly, and then gets TRYAGAIN.", word: func(s *Settings) *atomic.Int64 { return &s.forwardConnections }},
		{Name: "cluster-forward-buffer", Kind: Memory, Default: "268435456", Min: 1 << 20, Max: maxLong, Doc: "Bytes of commands of all clients that may be under way to other nodes; further ones are answered TRYAGAIN.", word: func(s *Settings) *atomic.Int64 { return &s.forwardBuffer }},
		{Name: "masteruser", Kind: String, Doc: "User of this node at the client ports of others, for `cluster-forward`; empty: `default`. With `replicaof`: the user at the source."},
		{Name: "masterauth", Kind: String, Doc: "Password of `masteruser`. If it is empty, nodes log in with the cluster's shared secret, or with `requirepass` while a node runs 0.1.0. With `replicaof`: the password at the source."},
		{Name: "cluster-compat", Kind: Bool, Default: "no", When: AtStart, Doc: "Announce this server as a cluster of one node that owns all slots, for clients that are set to cluster mode.", word: func(s *Settings) *atomic.Int64 { return &s.clusterCompat }},
	}
}

// AnnounceIP returns the address that clients are told, "" when unknown.
func (s *Settings) AnnounceIP() string { return s.text("cluster-announce-ip") }

// AnnounceHostname returns the name that clients are told, "" for none.
func (s *Settings) AnnounceHostname() string { return s.text("cluster-announce-hostname") }

// ClusterBind returns the address to listen on for other nodes, as written.
func (s *Settings) ClusterBind() string {
	if host := s.text("cluster-bind"); host != "" {
		return host
	}
	if hosts := s.Bind(); len(hosts) > 0 {
		return hosts[0]
	}
	return ""
}

// ClusterName returns the name of this node, "" for none or the one in its certificate.
func (s *Settings) ClusterName() string { return s.text("cluster-name") }

// ClusterZone returns the zone of this node, "" for none.
func (s *Settings) ClusterZone() string { return s.text("cluster-zone") }

// ClusterLeaderZone returns the zone for leaders, "" for none. Callers need no lock.
func (s *Settings) ClusterLeaderZone() string {
	s.storing.Lock()
	defer s.storing.Unlock()
	return s.text("cluster-leader-zone")
}

// ClusterMachine returns the machine of this node, "" if it is unknown.
func (s *Settings) ClusterMachine() string { return s.text("cluster-machine") }

// ClusterBootstrap tells whether this node begins a new cluster.
func (s *Settings) ClusterBootstrap() bool { return s.text("cluster-bootstrap") == "yes" }

// ClusterAdopt reports whether this node may begin a cluster with the directory of a single server.
func (s *Settings) ClusterAdopt() bool { return s.text("cluster-adopt") == "yes" }

// ClusterJoin returns the addresses of nodes whose cluster to join.
func (s *Settings) ClusterJoin() []string { return strings.Fields(s.text("cluster-join")) }

// ClusterPeers returns the addresses of the first nodes of a cluster by name, nil when they are not given.
func (s *Settings) ClusterPeers() map[string]string {
	var peers map[string]string
	for _, word := range strings.Fields(s.text("cluster-peers")) {
		if peers == nil {
			peers = make(map[string]string)
		}
		name, address, _ := strings.Cut(word, "=")
		peers[name] = address
	}
	return peers
}

// ClusterReplicas returns the number of copies of each shard in a new cluster.
func (s *Settings) ClusterReplicas() int {
	n, _ := strconv.Atoi(s.text("cluster-replicas"))
	return n
}

// ClusterShards returns the number of shards of a new cluster.
func (s *Settings) ClusterShards() int {
	n, _ := strconv.Atoi(s.text("cluster-shards"))
	return n
}

// ClusterShardsGiven reports whether the configuration has cluster-shards.
func (s *Settings) ClusterShardsGiven() bool { return s.given("cluster-shards") }

// ClusterFast tells whether the loss of a leader is to be noticed faster than usual.
func (s *Settings) ClusterFast() bool { return s.text("cluster-timing") == "fast" }

// ClusterSlow tells whether a leader is to be waited for longer than usual.
func (s *Settings) ClusterSlow() bool { return s.text("cluster-timing") == "slow" }

// ClusterTLS returns the files of this node's certificate for other nodes; all are "" when there is none.
func (s *Settings) ClusterTLS() (cert, key, authority string) {
	return s.text("cluster-tls-cert-file"), s.text("cluster-tls-key-file"), s.text("cluster-tls-ca-file")
}

// ClusterInsecurePeers tells whether nodes do without certificates.
func (s *Settings) ClusterInsecurePeers() bool { return s.text("cluster-insecure-peers") == "yes" }

// The accessors below may be called without the node's lock.

// ClusterEnabled tells whether this is a node of a cluster.
func (s *Settings) ClusterEnabled() bool { return s.clusterEnabled.Load() != 0 }

// ClusterCompat tells whether the server announces itself as a cluster of one node.
func (s *Settings) ClusterCompat() bool { return s.clusterCompat.Load() != 0 }

// ClusterPort returns the port to listen on for other nodes. It may be too large for a port: then it has to be set.
func (s *Settings) ClusterPort() int {
	if n := s.clusterPort.Load(); n != 0 {
		return int(n)
	}
	if s.Port() == 0 && s.TLSPort() != 0 {
		return s.TLSPort() + busOffset
	}
	return s.Port() + busOffset
}

// AnnouncePort returns the port that clients are told, 0 where there is only one for TLS.
func (s *Settings) AnnouncePort() int {
	if s.Port() == 0 && s.TLSPort() != 0 {
		return 0
	}
	if n := s.announcePort.Load(); n != 0 {
		return int(n)
	}
	return s.Port()
}

// AnnounceBusPort returns the port that other nodes are told. Without a cluster nobody serves it, and it follows AnnouncePort.
func (s *Settings) AnnounceBusPort() int {
	if n := s.announceBusPort.Load(); n != 0 {
		return int(n)
	}
	if s.ClusterEnabled() {
		return s.ClusterPort()
	}
	return s.AnnouncePort() + busOffset
}

// HoldTimeout returns how long commands wait for their shard to have a leader.
func (s *Settings) HoldTimeout() time.Duration {
	return time.Duration(s.holdTimeout.Load()) * time.Millisecond
}

// ClusterRepairAfter returns how long a node may be down before it loses its replicas; 0: for ever.
func (s *Settings) ClusterRepairAfter() time.Duration {
	return time.Duration(min(s.repairAfter.Load(), maxKeep.Milliseconds())) * time.Millisecond
}

// Forward tells whether commands for other nodes are sent there.
func (s *Settings) Forward() bool { return s.forward.Load() != 0 }

// ForwardConnections returns how many connections to other nodes there may be for that.
func (s *Settings) ForwardConnections() int64 { return s.forwardConnections.Load() }

// ForwardBuffer returns how many bytes of commands may be under way to other nodes.
func (s *Settings) ForwardBuffer() int64 { return s.forwardBuffer.Load() }

// MasterLogin returns masteruser and masterauth, which this node logs in with at the client port of others. pass is "" when they are not set.
func (s *Settings) MasterLogin() (user, pass string) {
	if user = s.text("masteruser"); user == "" {
		user = "default"
	}
	return user, s.text("masterauth")
}

// PeerLogin is MasterLogin for programs written for release 0.1.0: without masterauth, pass is the password that this node's own clients need.
func (s *Settings) PeerLogin() (user, pass string) {
	if user, pass = s.MasterLogin(); pass == "" {
		pass = s.RequirePass()
	}
	return user, pass
}

// EndpointType returns what clients are told to connect to.
func (s *Settings) EndpointType() int { return int(s.endpointType.Load()) }

// FullCoverage tells whether the cluster is down while any slot has no leader.
func (s *Settings) FullCoverage() bool { return s.fullCoverage.Load() != 0 }

// ReadsWhenDown tells whether reads are served while the cluster is down.
func (s *Settings) ReadsWhenDown() bool { return s.readsWhenDown.Load() != 0 }

// ShardChannelsWhenDown tells whether shard channels are served while the cluster is down.
func (s *Settings) ShardChannelsWhenDown() bool { return s.shardChannelsWhenDown.Load() != 0 }

// MaxStaleness returns the milliseconds a replica may be behind for READONLY connections, 0 for any.
func (s *Settings) MaxStaleness() int64 { return s.maxStaleness.Load() }
