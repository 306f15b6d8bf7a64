package cluster

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/clusterclock"
)

const (
	// suspectAfter is how long a node may be silent before it is taken for one that cannot be reached; failedAfter, for a dead one.
	suspectAfter = time.Second
	failedAfter  = 5 * time.Second
)

// nodeStatus is what a node tells of itself.
type nodeStatus struct {
	Node    string       `json:"node"`
	Peer    string       `json:"peer"` // its address
	Groups  []groupState `json:"groups"`
	Full    bool         `json:"full,omitempty"`    // its disk is nearly full, or stalls
	Removed bool         `json:"removed,omitempty"` // in an answer: it is the one that asked who was removed
	Life    uint64       `json:"life,omitempty"`    // of the process, random
	Twin    bool         `json:"twin,omitempty"`    // in an answer: there is another process with the id of the one that asked
	Others  []otherNode  `json:"others,omitempty"`  // what it has heard of them lately
	Level   int          `json:"level,omitempty"`   // the feature level that its program knows; 0.1.0 does not tell it

	SentinelPort int    `json:"sentinelPort,omitempty"` // see NodeOptions
	LeaderZone   string `json:"leaderZone,omitempty"`   // see NodeOptions

	Users facts.NodeUsers `json:"users,omitzero"`

	NoRoom  bool `json:"noRoom,omitempty"`  // its disk has reached the reserve
	Crowded bool `json:"crowded,omitempty"` // its disk takes additions only if as much data goes
	Damaged bool `json:"damaged,omitempty"` // it looks for a good copy of a bundle

	SplitWaits string `json:"splitWaits,omitempty"` // what its next step in a split waits for

	Vitals vitals               `json:"vitals,omitzero"`
	Room   facts.Room           `json:"room,omitzero"`
	Clock  clusterclock.Reading `json:"clock,omitzero"`   // in an answer, whose delay the asker knows
	Report *facts.Report        `json:"report,omitempty"` // in an answer
}

// groupState is what a node tells of its replica of a group.
type groupState struct {
	Group    uint16   `json:"group"`
	Leads    bool     `json:"leads,omitempty"`
	Term     uint64   `json:"term"`
	Commit   uint64   `json:"commit"`
	Applied  uint64   `json:"applied"`
	Last     uint64   `json:"last"`
	LogBytes int64    `json:"logBytes"`
	Servers  []server `json:"servers,omitempty"`  // of the leader
	Policies uint64   `json:"policies,omitempty"` // revision of those that are in force, 0 if they are the shard's own

	Libraries uint64 `json:"libraries,omitempty"` // revision of the libraries of functions, like Policies
	Needs     uint64 `json:"needs,omitempty"`     // it applies nothing, and asks for a snapshot of at least this index
	Unsaved   bool   `json:"unsaved,omitempty"`   // it is a split's child, and has no snapshot
	Handed    bool   `json:"handed,omitempty"`    // its term began with a handover to it
}

func (s *nodeStatus) of(group uint16) *groupState {
	for i := range s.Groups {
		if s.Groups[i].Group == group {
			return &s.Groups[i]
		}
	}
	return nil
}

// watch is what this node hears of the others.
type watch struct {
	// quorumTimeout is how long a silent node still counts as a leader, or towards a quorum. It is no
	// shorter than Raft's timeout, so that a shard is not reported down while it keeps its leader.
	quorumTimeout time.Duration

	mu       sync.Mutex // guards what follows: handlers of calls write, everybody reads
	began    time.Time  // since when this node has listened without a pause
	listened time.Time  // last
	peers    map[string]*peerWatch
	changed  chan struct{}     // closed and replaced when the picture may be another
	drained  map[string]uint64 // of nodes that this one, as leader, was asked to drain: the process that ran then

	timelines [1 + store.MaxShards]timeline // by group
}

// peerWatch is what is heard of one node.
type peerWatch struct {
	status     nodeStatus
	report     facts.Report // of its last answer
	heardAt    time.Time
	upSince    time.Time     // when it was first heard, or heard again after it was down
	askedAt    time.Time     // of the question under way, zero: none
	rtt        time.Duration // of the last question that was answered
	answeredAt time.Time     // it was
	again      bool          // ask once more when that is answered

	life, former uint64 // of the process that was heard last, and of the one before
	returns      int    // how often they have taken turns

	probation probation // of the process that was heard last
}

// twinReturns is how often two processes take turns before both are taken to run. What the one before has said, a question and an answer, may come
// late: that is two turns each.
const twinReturns = 10

// twins tells whether two processes have the id of a node: its directory was copied, and its vote with it.
func (w *watch) twins(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.peer(id).returns >= twinReturns
}

// drains notes which process of a node is to be drained.
func (n *Node) drains(id string) {
	w := &n.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	if id == n.identity.NodeID {
		w.drained[id] = n.broadcasts.life
	} else if p := w.peers[id]; p != nil {
		w.drained[id] = p.life
	}
}

// drainedIn tells whether a node was asked to drain when this process of it ran already. That it has started, of which the cluster may hear
// later, does not end its draining then.
func (w *watch) drainedIn(id string, life uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return life != 0 && w.drained[id] == life
}

func (w *watch) init(election time.Duration) {
	w.quorumTimeout = max(suspectAfter, election)
	now := time.Now()
	w.began, w.listened, w.peers, w.changed, w.drained = now, now, map[string]*peerWatch{}, make(chan struct{}), map[string]uint64{}
}

// peer returns what is known of a node. Called with mu held.
func (w *watch) peer(id string) *peerWatch {
	p := w.peers[id]
	if p == nil {
		p = &peerWatch{}
		w.peers[id] = p
	}
	return p
}

// hear notes what a node says. answer is false when it asked itself. It reports whether who leads what may have changed.
func (w *watch) hear(s nodeStatus, answer bool) (news bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.peer(s.Node)
	news = time.Since(p.heardAt) >= suspectAfter || len(s.Groups) != len(p.status.Groups)
	for i := range s.Groups {
		at := &s.Groups[i]
		was := p.status.of(at.Group)
		news = news || was == nil || was.Leads != at.Leads || at.Leads && (was.Term != at.Term || !slices.Equal(was.Servers, at.Servers))
	}
	if time.Since(p.heardAt) >= failedAfter {
		p.upSince = time.Now()
	}
	p.status, p.heardAt = s, time.Now()
	if s.Life != 0 && s.Life != p.life {
		if p.returns++; s.Life != p.former {
			p.returns = 0
		}
		p.life, p.former = s.Life, p.life
		p.probation = probation{} // a restart is usually planned, or the repair
	}
	if answer {
		p.report = *cmp.Or(s.Report, &facts.Report{})
	}
	return news
}

// took notes how long a node's answer took.
func (w *watch) took(id string, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.peer(id)
	p.rtt, p.answeredAt = d, time.Now()
}

// drop forgets the nodes that were removed.
func (w *watch) drop(s *metaState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range s.Nodes {
		if s.Nodes[i].State == StateRemoved {
			delete(w.peers, s.Nodes[i].ID)
			delete(w.drained, s.Nodes[i].ID)
		}
	}
}

func (w *watch) alive(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.peers[id]
	return p != nil && time.Since(p.heardAt) < suspectAfter
}

// full tells whether a node said that its disk is nearly full, or stalls.
func (w *watch) full(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.peers[id]
	return p != nil && p.status.Full
}

// said returns what a node has last told of itself.
func (w *watch) said(id string) nodeStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.peers[id]; p != nil {
		return p.status
	}
	return nodeStatus{}
}

// reported implements peer.Options.Reported.
func (w *watch) reported(id string, group uint16) (term, commit uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.peers[id]; p != nil && time.Since(p.heardAt) < suspectAfter {
		if g := p.status.of(group); g != nil {
			return g.Term, g.Commit
		}
	}
	return 0, 0
}

// answers reports whether a node has answered one of the last two questions.
func (p *peerWatch) answers() bool { return time.Since(p.answeredAt) < askAnyhow+exchangeWithin }

// answering counts the given nodes that answer this one.
func (w *watch) answering(ids []string) (count int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range ids {
		if p := w.peers[id]; p != nil && p.answers() {
			count++
		}
	}
	return count
}

// roundTrips returns the round trips to the nodes that answer, the shortest first. It returns none
// unless most nodes answer, because the missing ones may be the near ones.
func (w *watch) roundTrips() (trips []time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.peers {
		if p.answers() {
			trips = append(trips, p.rtt)
		}
	}
	if 2*len(trips) <= len(w.peers) {
		return nil
	}
	slices.Sort(trips)
	return trips
}

// leader returns who of the nodes heard lately says that it leads a group, in the highest term, and what it says.
func (w *watch) leader(group uint16) (id string, state groupState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for node, p := range w.peers {
		g := p.status.of(group)
		if g != nil && g.Leads && g.Term > state.Term && time.Since(p.heardAt) < w.quorumTimeout {
			id, state = node, *g
		}
	}
	return id, state
}

// next returns what is closed when the picture changes.
func (w *watch) next() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

func (w *watch) announce() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.changed)
	w.changed = make(chan struct{})
}

// alive tells whether a node was heard of lately.
func (n *Node) alive(id string) bool { return id == n.identity.NodeID || n.watch.alive(id) }

// silent is for how long nothing was heard of a node, while this one listened.
func (n *Node) silent(id string) time.Duration {
	if id == n.identity.NodeID {
		return 0
	}
	n.watch.mu.Lock()
	defer n.watch.mu.Unlock()
	since := n.watch.began
	if p := n.watch.peers[id]; p != nil && p.heardAt.After(since) {
		since = p.heardAt
	}
	return time.Since(since)
}

// leaderOf returns who leads a group, as far as is known, and what it says of it.
func (n *Node) leaderOf(group uint16) (id string, state groupState) {
	id, state = n.watch.leader(group)
	if n.failover.leaderIsDown(group, id, state.Term) && n.net.PeerDown(id) {
		id, state = "", groupState{} // what it said last, it said before it died
	}
	if own := n.groupState(group); own.Leads && own.Term > state.Term {
		return n.identity.NodeID, own
	}
	return id, state
}

// serversOf returns the members of a group, as its leader says; nil if there is none.
func (n *Node) serversOf(group uint16) []server {
	_, state := n.leaderOf(group)
	return state.Servers
}

// groupState is what this node tells of a group.
func (n *Node) groupState(group uint16) groupState {
	g := n.group(group)
	if g == nil {
		return groupState{Group: group}
	}
	s := g.Status()
	s.Leads = s.Leads || g.Pauses() || g.Leads() // the pause may have just ended
	state := groupState{Group: group, Leads: s.Leads, Term: s.Term, Commit: s.Commit, Applied: s.Applied, Last: s.Last, LogBytes: s.LogBytes}
	state.Unsaved, state.Handed = g.Unsaved(), s.Leads && g.HandedIn(s.Term)
	if lack := g.Lack(); lack != nil && (!g.Unborn() || n.bundled[group] != nil && n.bundled[group].asks.Load()) {
		state.Needs = lack.Index
		if shard := n.bundled[group]; shard != nil && lacksMemory(lack) {
			state.Needs = shard.neededSnapshot(lack)
		}
	}
	if group != metaGroup {
		state.Policies = n.options.Policies(int(group) - shardGroup).Revision
		state.Libraries = n.options.Libraries(int(group) - shardGroup).Revision
	}
	if servers := n.reconcilers[group].servers.Load(); servers != nil && s.Leads {
		state.Servers = *servers
	}
	return state
}
