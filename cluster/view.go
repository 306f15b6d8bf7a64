package cluster

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
)

// View is what a node knows of its cluster at a time. It never changes.
type View struct {
	Cluster string
	Self    string // this node's id
	Nodes   []NodeView
	Shards  []ShardView
	Meta    ShardView // the group of the members; without slots
	Healthy bool      // every shard has a leader and a quorum, as far as is heard here
	Epoch   uint64    // grows with changes of leaders and members
	Level   int       // the cluster's feature level, 0 before it has begun
	// Policies are those of all shards, where there are several. They change with Epoch.
	Policies policy.List
	// Libraries are like Policies, for the libraries of functions.
	Libraries library.Set
	// Users are those of the cluster, if it has any of its own. They change with Epoch. Current tells that this node has learned since its start
	// what was decided while it did not run; until then, Users are those that it knew.
	Users   facts.Users
	Current bool
	// Split is the one that is under way.
	Split facts.Split
	// Replicas is how many replicas each shard should have.
	Replicas int

	MessagesSent, MessagesReceived int64 // frames, all types together
	Messages                       []peer.MessageCount
}

// NodeView is a member.
type NodeView struct {
	Member
	facts.Contact
}

// ShardView is a shard with those who have replicas of it.
type ShardView struct {
	Group    uint16
	Slots    []facts.SlotRange
	Leader   string // "" none known
	Term     uint64
	Commit   uint64 // as the leader said last
	Quorum   bool   // a majority of those who vote is heard of; without it nothing is committed. True while nobody is known to vote
	Replicas []ReplicaView
	Handed   bool // Term began with a handover, not with the failure of a leader
}

// ReplicaView is a copy of a shard.
type ReplicaView struct {
	Node    string
	Votes   bool
	Applied uint64 // newest entry that is in its state, as it said last
	Last    uint64 // newest entry that it has
	Synced  uint64 // to the leader alone: newest entry of those applied here that it has said is on its disk
	Placed  bool   // it should have the shard; else it is being moved away
	Fitness facts.Fitness
}

// View returns what this node knows of its cluster now.
func (n *Node) View() *View { return n.view.Load() }

// publish makes a new view, and says so if it differs in more than how far everybody is.
func (n *Node) publish() {
	n.publishing.Lock()
	next := n.look()
	old := n.view.Swap(next)
	n.publishing.Unlock()
	if old != nil && old.same(next) {
		return
	}
	n.watch.announce()
	n.options.Changed()
}

func (n *Node) look() *View {
	current := n.current.Load() // first, or an older state could pass for current
	state := n.host.committed.Load()
	v := &View{
		Cluster: n.identity.ClusterID, Self: n.identity.NodeID, Epoch: state.Revision, Level: state.Level,
		Policies: state.Policies.List, Libraries: state.Libraries, Users: state.Users.Users, Current: current,
		Split: n.describeSplit(state), Replicas: state.Replicas,
	}
	if !v.Current && v.Users.Revision < n.former.Revision {
		v.Users = n.former
	}
	members := state.members()
	if state.find(n.identity.NodeID) == nil {
		members = append(members, n.record())
	}
	for _, m := range n.formerNodes { // without a majority, the log is not applied after a start
		if !current && m.ID != n.identity.NodeID && state.find(m.ID) == nil {
			members = append(members, m)
		}
	}
	var links map[string][]peer.LinkView
	var again map[string]int64
	if n.net != nil {
		links, again = n.net.Links()
		v.Messages, v.MessagesSent, v.MessagesReceived = n.net.Messages()
	}
	own := n.monitor.vitals()
	leaderZone := n.options.LeaderZone()
	n.watch.mu.Lock()
	for _, m := range members {
		nv := NodeView{m, facts.Contact{
			Health: facts.Failed, Level: n.levelOf(m.ID), Links: links[m.ID], Reconnects: again[m.ID],
		}}
		if p := n.watch.peers[m.ID]; p != nil {
			nv.Asked, nv.Heard, nv.RTT = p.askedAt, p.heardAt, p.rtt
			nv.SentinelPort, nv.NoRoom = p.status.SentinelPort, p.status.NoRoom
			nv.Crowded = p.status.Crowded
			nv.Outrun = gaveUpOn(n, m.ID)
			nv.Users, nv.Report = p.status.Users, p.report
			nv.SyncTime = p.status.Vitals.Sync.Median
			nv.Room = p.status.Room
			nv.Probation = p.status.Vitals.Probation || p.probation.lasts(time.Now())
			nv.DiskLost = p.status.Vitals.DiskLost
			nv.LeaderZone = p.status.LeaderZone
			if len(p.status.Groups) > 0 {
				nv.LogBytes = p.status.Groups[0].LogBytes
			}
		}
		switch {
		case m.ID == n.identity.NodeID, time.Since(nv.Heard) < suspectAfter:
			nv.Health, nv.Connected = facts.Online, true
		case n.watch.silence(m.ID) < failedAfter:
			nv.Health = facts.Suspect
		}
		if m.ID == n.identity.NodeID && n.groups[metaGroup].Load() != nil { // the log is open
			nv.LogBytes, nv.NoRoom = n.logs.Size(), n.noRoom()
			nv.Crowded = n.crowded()
			nv.Users = n.ownUsers()
			nv.SyncTime = own.Sync.Median
			nv.Room = *n.capacity.Load()
			nv.Probation = own.Probation
			nv.DiskLost = own.DiskLost
			nv.LeaderZone = leaderZone
		}
		n.addClockToView(&nv)
		v.Nodes = append(v.Nodes, nv)
	}
	n.watch.mu.Unlock()
	v.Healthy = state.Revision > 0
	v.Meta = n.lookAt(Placement{Group: metaGroup}, members)
	v.Epoch += max(v.Meta.Term, n.groupState(metaGroup).Term)
	for _, p := range state.Shards {
		sh := n.lookAt(p, nil)
		v.Epoch += max(sh.Term, n.groupState(p.Group).Term)
		v.Healthy = v.Healthy && sh.Leader != "" && sh.Quorum
		v.Shards = append(v.Shards, sh)
	}
	return v
}

// lookAt makes the view of one group. Those who should have it are p's replicas, or all members.
func (n *Node) lookAt(p Placement, members []Member) ShardView {
	leader, state := n.leaderOf(p.Group)
	sh := ShardView{Group: p.Group, Slots: p.Slots, Leader: leader, Term: state.Term, Commit: state.Commit, Handed: state.Handed}
	placed := slices.Clone(p.Replicas)
	for _, m := range members {
		placed = append(placed, m.ID)
	}
	for _, sv := range state.Servers {
		sh.Replicas = append(sh.Replicas, ReplicaView{Node: sv.ID, Votes: sv.Votes, Placed: slices.Contains(placed, sv.ID)})
	}
	if leader == "" { // who it is from says best who votes
		if old := n.view.Load(); old != nil {
			for _, o := range append([]ShardView{old.Meta}, old.Shards...) {
				if o.Group == p.Group {
					sh.Replicas, sh.Term = slices.Clone(o.Replicas), o.Term
				}
			}
		}
	}
	if len(sh.Replicas) == 0 {
		for _, id := range placed {
			sh.Replicas = append(sh.Replicas, ReplicaView{Node: id, Placed: true})
		}
	}
	if leader == "" {
		if told, term := n.reportedLeader(p.Group); told != "" {
			sh.Leader, sh.Term = told, term
		}
	}
	own := n.groupState(p.Group)
	n.lookAtCopies(&sh, own.Applied)
	fit := n.assess(p.Group, sh.servers())
	n.watch.mu.Lock()
	defer n.watch.mu.Unlock()
	timeout := n.watch.quorumTimeout
	voters, heard := 0, 0
	for i := range sh.Replicas {
		r := &sh.Replicas[i]
		r.Fitness = fit[r.Node]
		if r.Votes {
			voters++
			// What is led here is committed with those that this node hears itself.
			if w := n.watch.peers[r.Node]; r.Node == n.identity.NodeID || w != nil && time.Since(w.heardAt) < timeout ||
				sh.Leader != n.identity.NodeID && n.watch.silence(r.Node) < timeout {
				heard++
			}
		}
		if r.Node == n.identity.NodeID {
			r.Applied, r.Last = own.Applied, own.Last
		} else if w := n.watch.peers[r.Node]; w != nil {
			if g := w.status.of(p.Group); g != nil {
				r.Applied, r.Last = g.Applied, g.Last
			}
		}
	}
	sh.Quorum = voters == 0 || heard > voters/2
	return sh
}

func (s *ShardView) servers() []server {
	list := make([]server, len(s.Replicas))
	for i, r := range s.Replicas {
		list[i] = server{r.Node, r.Votes}
	}
	return list
}

// lookAtCopies notes what the others have of a group that this node leads.
func (n *Node) lookAtCopies(sh *ShardView, applied uint64) {
	g := n.group(sh.Group)
	if g == nil || sh.Leader != n.identity.NodeID {
		return
	}
	for i := range sh.Replicas {
		sh.Replicas[i].Synced = min(g.SyncedBy(raft.ServerID(sh.Replicas[i].Node)), applied)
	}
}

// same compares what clients are told.
func (v *View) same(o *View) bool {
	return v.Current == o.Current && v.Epoch == o.Epoch && v.Level == o.Level && v.Healthy == o.Healthy && v.Cluster == o.Cluster && v.Meta.same(&o.Meta) &&
		v.Split == o.Split && slices.EqualFunc(v.Nodes, o.Nodes, func(a, b NodeView) bool {
		return a.Member == b.Member && a.Health == b.Health && a.Level == b.Level && a.Connected == b.Connected &&
			a.SentinelPort == b.SentinelPort && a.NoRoom == b.NoRoom && a.Crowded == b.Crowded && a.WrongClock == b.WrongClock &&
			a.Room.MemoryLimit == b.Room.MemoryLimit && a.Outrun == b.Outrun && a.LeaderZone == b.LeaderZone
	}) &&
		slices.EqualFunc(v.Shards, o.Shards, func(a, b ShardView) bool { return a.same(&b) })
}

func (s *ShardView) same(o *ShardView) bool {
	return s.Group == o.Group && s.Leader == o.Leader && s.Quorum == o.Quorum && s.Term == o.Term && slices.Equal(s.Slots, o.Slots) &&
		slices.EqualFunc(s.Replicas, o.Replicas, func(a, b ReplicaView) bool {
			return a.Node == b.Node && a.Votes == b.Votes && a.Placed == b.Placed &&
				a.Fitness.Grade.Counts() == b.Fitness.Grade.Counts()
		})
}

// Find returns a node, nil if it is no member.
func (v *View) Find(id string) *NodeView {
	for i := range v.Nodes {
		if v.Nodes[i].ID == id {
			return &v.Nodes[i]
		}
	}
	return nil
}

// Shard returns a group, nil if there is none of that number.
func (v *View) Shard(group uint16) *ShardView {
	if group == metaGroup {
		return &v.Meta
	}
	for i := range v.Shards {
		if v.Shards[i].Group == group {
			return &v.Shards[i]
		}
	}
	return nil
}
