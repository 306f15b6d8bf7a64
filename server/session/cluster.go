package session

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
)

// Topology is what a node knows of its cluster. It never changes: who learns something new publishes another one.
type Topology struct {
	Nodes   []ClusterNode
	Self    int // this node's place in Nodes
	Shards  []ClusterShard
	Healthy bool   // this node belongs to a cluster that has begun
	Waiting string // for what, while it does not; "" once it does
	Loading bool   // for its own data to be read
	Epoch   uint64 // grows with every change of leaders or members
	Level   int    // feature level of the cluster, see MayLog
	// Libraries are the libraries of functions of a cluster with several shards.
	Libraries library.Set
	// Policies are those of the cluster; none where a single shard has them itself.
	Policies policy.List
	// Users are those of the cluster, once it has some of its own: until then each node has those of its configuration.
	Users facts.Users
	// Secret is that of the cluster's nodes, see PeerLogin; nil while there is none.
	Secret Secret
	// Brief tells that slots without a leader have had none for a moment only: others are elected, and need not hold up other shards.
	Brief bool
	// Meta is the group that decides about members and placement. It has no slots.
	Meta ClusterShard
	// Split is the split under way; zero: none.
	Split facts.Split
	// Replicas is how many replicas each shard should have; 0: not known yet.
	Replicas int
	// ForClients has the last known leader for each shard that has none; nil: all have one.
	ForClients *Topology
	// Starting says that this member has known no leader, or not all shards, since its start.
	Starting bool

	MessagesSent, MessagesReceived int64
	Messages                       []peer.MessageCount // by type, those that were

	owned   bool                   // every slot is in a shard
	covered bool                   // and has a leader that can commit, as far as is known here
	whole   bool                   // the only shard has all slots; then bySlot is nil
	sole    bool                   // and this node leads it, and is healthy
	behind  bool                   // see Behind
	bySlot  *[machine.Slots]uint16 // the shard's place in Shards plus one, 0 none
	views   []view                 // by node
	holds   []bool                 // by shard: this node has a replica
}

// view is how clients see a node, which may lead one shard and follow in others: as in Redis, a node that leads any is a master
// of these, another one is the replica of one master.
type view struct {
	leads  bool
	shard  int // the first that it leads, else holds; -1 none
	master int // of a replica: its leader's place in Nodes, -1 unknown
}

// ClusterNode is a member of the cluster.
type ClusterNode struct {
	ID       string // 40 hexadecimal digits, see ClusterID
	IP       string // where clients find it; "" unknown
	Hostname string // "" none
	Name     string // a label for people, "" none
	Zone     string // its cluster-zone, "" none
	State    string // member, draining or leaving; "" member
	Port     int    // for clients
	TLSPort  int    // for clients with TLS, 0 none
	BusPort  int    // for other nodes
	Epoch    uint64

	facts.Contact
}

// ClusterShard is a part of the slots with those who have copies of it.
type ClusterShard struct {
	ID       string // 40 hexadecimal digits
	Slots    []facts.SlotRange
	Leader   int       // place in Nodes, -1 none known
	Replicas []Replica // the leader's included
	Term     uint64
	Lost     bool // too few of those who vote are heard of here: nothing that a leader here does can be committed
	Crowd    int  // number of shards on its fullest node
	NoRoom   bool // no majority of its voters is above the disk reserve
}

// Served tells whether a shard has a leader that can commit, as far as is known here.
func (s *ClusterShard) Served() bool { return s.Leader >= 0 && !s.Lost }

// Replica is a copy of a shard.
type Replica struct {
	Node    int   // place in Nodes
	Offset  int64 // index of the last log entry it is known to have
	Loading bool  // it does not vote yet
	Fitness facts.Fitness
}

// ClusterID makes the name that clients know of an identity of another form: 40 hexadecimal digits, always the same.
func ClusterID(identity string) string {
	sum := sha256.Sum256([]byte(identity))
	return hex.EncodeToString(sum[:20])
}

// NewTopology completes t, which must not be changed any more. It fails if t contradicts itself.
func NewTopology(t Topology) (*Topology, error) {
	if t.Self < 0 || t.Self >= len(t.Nodes) {
		return nil, errors.New("topology: this node is not in it")
	}
	if len(t.Shards) >= machine.Slots {
		return nil, errors.New("topology: more shards than slots")
	}
	t.views = make([]view, len(t.Nodes))
	for i := range t.views {
		t.views[i] = view{shard: -1, master: -1}
	}
	t.holds, t.behind = make([]bool, len(t.Shards)), t.isBehind()
	for i := range t.Shards {
		if err := t.see(i); err != nil {
			return nil, err
		}
	}
	only := []facts.SlotRange{{To: machine.Slots - 1}}
	if t.whole = len(t.Shards) == 1 && len(t.Shards[0].Slots) == 1 && t.Shards[0].Slots[0] == only[0]; t.whole {
		t.owned, t.covered = true, t.Shards[0].Served()
		t.sole = t.Healthy && t.covered && t.Shards[0].Leader == t.Self
		return &t, nil
	}
	return &t, t.index()
}

// see notes what shard i makes of the nodes.
func (t *Topology) see(i int) error {
	sh := &t.Shards[i]
	if sh.Leader < -1 || sh.Leader >= len(t.Nodes) {
		return fmt.Errorf("topology: shard %d is led by a node that is not in it", i+1)
	}
	for _, r := range sh.Replicas {
		if r.Node < 0 || r.Node >= len(t.Nodes) {
			return fmt.Errorf("topology: shard %d is held by a node that is not in it", i+1)
		}
		if v := &t.views[r.Node]; v.shard < 0 {
			v.shard, v.master = i, sh.Leader
		}
		t.holds[i] = t.holds[i] || r.Node == t.Self
	}
	if sh.Leader >= 0 && !t.views[sh.Leader].leads {
		t.views[sh.Leader] = view{leads: true, shard: i, master: -1}
	}
	return nil
}

// index notes which shard has which slot.
func (t *Topology) index() error {
	t.bySlot = new([machine.Slots]uint16)
	owned, led := 0, 0
	for i := range t.Shards {
		for _, r := range t.Shards[i].Slots {
			if r.From < 0 || r.From > r.To || r.To >= machine.Slots {
				return fmt.Errorf("topology: shard %d has no such slots as %d to %d", i+1, r.From, r.To)
			}
			for slot := r.From; slot <= r.To; slot++ {
				if t.bySlot[slot] != 0 {
					return fmt.Errorf("topology: slot %d is in two shards", slot)
				}
				t.bySlot[slot] = uint16(i + 1)
			}
			owned += r.To - r.From + 1
			if t.Shards[i].Served() {
				led += r.To - r.From + 1
			}
		}
	}
	t.owned, t.covered = owned == machine.Slots, led == machine.Slots
	return nil
}

// Lone is the topology of a cluster of one node.
func Lone(node ClusterNode) *Topology {
	node.Connected = true
	t, err := NewTopology(Topology{
		Nodes: []ClusterNode{node}, Healthy: true, Epoch: node.Epoch,
		Shards: []ClusterShard{{ID: node.ID, Slots: []facts.SlotRange{{To: machine.Slots - 1}}, Replicas: []Replica{{}}}},
	})
	if err != nil {
		panic(err) // it is consistent whatever the node is
	}
	return t
}

// ShardOf returns the place of the shard that has a slot, -1 if none has.
func (t *Topology) ShardOf(slot int) int {
	if t.whole {
		return 0
	}
	return int(t.bySlot[slot]) - 1
}

// Whole tells that one shard has all slots: commands may use any keys together, and every database, as on one machine.
func (t *Topology) Whole() bool { return t.whole }

// Covered tells that every slot has a leader.
func (t *Topology) Covered() bool { return t.covered }

// Sole tells that this node serves every slot: wherever the keys of a command are, there is nothing to find out.
func (t *Topology) Sole() bool { return t.sole }

// Holds tells whether this node has a replica of a shard.
func (t *Topology) Holds(shard int) bool { return t.holds[shard] }

// Leads tells whether a node leads any shard.
func (t *Topology) Leads(node int) bool { return t.views[node].leads }

// IsReplica tells whether a node holds shards and leads none. master is the node that clients see it follow, -1 if that has no
// leader at the moment. A node that is in no cluster yet passes for one: who looks for a master to write to must not find it.
func (t *Topology) IsReplica(node int) (master int, yes bool) {
	v := t.views[node]
	return v.master, !v.leads && (v.shard >= 0 || t.Waiting != "")
}

// MainShard returns the place of the shard that clients see a node belong to, -1 none.
func (t *Topology) MainShard(node int) int { return t.views[node].shard }

// ServesLike tells that every command and subscription belongs where it belonged with o.
func (t *Topology) ServesLike(o *Topology) bool {
	return t.Self == o.Self && t.Healthy == o.Healthy && t.Brief == o.Brief && slices.Equal(t.holds, o.holds) &&
		slices.EqualFunc(t.Nodes, o.Nodes, func(a, b ClusterNode) bool { return a.ID == b.ID }) &&
		slices.EqualFunc(t.Shards, o.Shards, func(a, b ClusterShard) bool {
			return a.Leader == b.Leader && a.Lost == b.Lost && slices.Equal(a.Slots, b.Slots)
		})
}

// Find returns the place of the node with an id, -1 if there is none.
func (t *Topology) Find(id string) int {
	for i := range t.Nodes {
		if t.Nodes[i].ID == id {
			return i
		}
	}
	return -1
}

// ClusterActions is what commands may ask of the cluster. Its methods wait for the outcome: they are called without the node's
// lock, each on a goroutine of its own, and return soon after ctx ended. Nodes and shards are named by their ids. An error that
// is a resp.Error is answered as it is, others with ERR before them.
type ClusterActions interface {
	// Transfer makes node the leader of shard.
	Transfer(ctx context.Context, shard, node string) error
	// Add asks the node at an address to join.
	Add(ctx context.Context, host string, port, busPort int) error
	// Remove takes a node out of the cluster; its replicas move to others first.
	Remove(ctx context.Context, node string) error
	// Drain moves leaderships and replicas away from a node, which stays a member.
	Drain(ctx context.Context, node string) error
	// Rebalance spreads leaders and replicas evenly.
	Rebalance(ctx context.Context) error
	// Snapshot makes this node write one of a shard.
	Snapshot(ctx context.Context, shard string) error
	// BackupBegin makes this node write a snapshot of a shard, with all that was answered before, and keep it open. It returns how it
	// is called and what it is, as JSON. BackupRead reads a part of its file, BackupEnd lets go of it.
	BackupBegin(ctx context.Context, shard string) ([]byte, error)
	BackupRead(id string, offset, count int64) ([]byte, error)
	BackupEnd(id string)
	// SetPolicy sets a policy for all shards, where there are several, and DeletePolicy deletes one, if it is there. Policies returns all.
	SetPolicy(ctx context.Context, p policy.Policy) error
	DeletePolicy(ctx context.Context, name string) (found bool, err error)
	Policies(ctx context.Context) (policy.List, error)
	// ReplacePolicy sets p, or deletes old if p is nil. It fails if their name belongs to a third
	// policy by then. old is nil if the name was free.
	ReplacePolicy(ctx context.Context, old, p *policy.Policy) (deleted bool, err error)
	// ChangeLibraries changes the libraries of functions for all shards, where there are several.
	// A change that is already in force succeeds.
	ChangeLibraries(ctx context.Context, c library.Change) error
	// ChangeUsers replaces the users of the cluster. change gets what they are and returns what they shall be; it is called again if somebody
	// else changes them at the same time, so it must do nothing else. ChangeUsers returns when this node has the outcome; the others have it
	// within a second.
	ChangeUsers(ctx context.Context, change func(facts.Users) (lines []string, err error)) error
}

// ActionError is how a client is told of an error of ClusterActions.
func ActionError(err error) resp.Error {
	if e, ok := err.(resp.Error); ok {
		return e
	}
	return resp.Error("ERR " + err.Error()).Safe()
}

// ClusterMode tells whether clients see a cluster: a real one, or with cluster-compat one of this node alone.
func (n *Node) ClusterMode() bool { return n.Topology.Load() != nil || n.Settings.ClusterCompat() }

// OneDatabase tells that clients may only use database 0, because the cluster they see has several shards, or may have.
func (n *Node) OneDatabase() bool {
	if t := n.Topology.Load(); t != nil {
		return n.SlotRules(t) && len(t.Shards) > 0
	}
	return n.Settings.ClusterCompat()
}

// ClusterDown tells whether cluster_state is fail: this node is in no cluster yet, or, unless full coverage is not asked for, some slot
// has no leader that can commit.
func (n *Node) ClusterDown(t *Topology) bool {
	return !t.Healthy || !t.covered && !t.Brief && n.Settings.FullCoverage()
}

// ShardDown tells whether nobody can serve a shard, as far as is known here. Who leads other shards does not matter to it: a node that cannot
// tell must not refuse what it leads itself.
func (n *Node) ShardDown(t *Topology, shard int) bool {
	sh := &t.Shards[shard]
	return !t.Healthy || sh.Lost || (!t.owned || sh.Leader < 0 && !t.Brief) && n.Settings.FullCoverage()
}

// Endpoint is the host that clients are told to connect to: "" for the one they know already, "?" when there is none to tell.
func (n *Node) Endpoint(node *ClusterNode) string {
	switch n.Settings.EndpointType() {
	case settings.EndpointHostname:
		if node.Hostname == "" {
			return "?"
		}
		return node.Hostname
	case settings.EndpointUnknown:
		return ""
	}
	return node.IP
}

// ClientPort is the port for clients that connect with TLS, or without. If the node has none of that kind it is the other: the error at that
// port says what is wrong.
func (n *ClusterNode) ClientPort(tls bool) int {
	if tls && n.TLSPort != 0 || n.Port == 0 {
		return n.TLSPort
	}
	return n.Port
}

// PortForNodes returns the client port to which a node with these settings connects.
func (n *ClusterNode) PortForNodes(st *settings.Settings) (port int, secure bool) {
	if n.TLSPort != 0 && st.TLSPort() != 0 && (n.Port == 0 || st.TLSCluster()) {
		return n.TLSPort, true
	}
	return n.Port, false
}

// Moved sends a client to the leader of a slot.
func (n *Node) Moved(s *Session, slot int, leader *ClusterNode) resp.Error {
	return resp.Error("MOVED " + strconv.Itoa(slot) + " " + n.Endpoint(leader) + ":" + strconv.Itoa(leader.ClientPort(s.TLS)))
}

// SetFresh notes that this node's replica of a shard had, at a time of its own clock, all that was committed then. Safe without the
// lock.
func (n *Node) SetFresh(shard int, ms int64) { n.freshMS[shard].Store(ms) }

// InheritFresh gives the child of a split the freshness of its parent, unless it has its own. The
// parent must not have applied the split yet.
func (n *Node) InheritFresh(child, parent int) {
	n.freshMS[child].CompareAndSwap(0, n.freshMS[parent].Load())
}

// StaleMS is how far this node's replica of a shard may be behind.
func (n *Node) StaleMS(shard int, nowMS int64) int64 { return max(nowMS-n.freshMS[shard].Load(), 0) }

// StalestMS is how far those replicas may be behind that this node has and does not lead.
func (n *Node) StalestMS(t *Topology, nowMS int64) (ms int64) {
	for i := range min(len(t.Shards), MaxShards) {
		if t.holds[i] && t.Shards[i].Leader != t.Self {
			ms = max(ms, n.StaleMS(i, nowMS))
		}
	}
	return ms
}
