package peer

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// copies remembers how much of this leader's log the other nodes have synced, according to their
// answers.
//
// An answer counts for the term of its request only, because in a later term another entry may have
// the same index. A node may report less than Raft expected, because it got a new replica of the
// group. It then counts as having nothing until it reports what it has. So copies may be too low,
// but never too high.
type copies struct {
	mu    sync.Mutex // guards term and peers; no other lock is taken while it is held
	term  uint64
	peers map[raft.ServerID]peerCopy
	moved func() // called without mu when a replica has synced more; set before Raft starts
}

// peerCopy is what this node knows of one replica in the term copies.term.
type peerCopy struct {
	synced uint64    // the replica has everything up to this entry on its disk; 0: unknown
	heard  time.Time // when the replica last answered
}

// answered notes the answer to a request with entries. A follower syncs the entries before it
// confirms them, and confirms them only if its log matches the leader's up to these entries. A
// heartbeat names no entry, so its answer says nothing about the log.
func (c *copies) answered(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, at time.Time) {
	synced := args.PrevLogEntry
	if n := len(args.Entries); n > 0 {
		synced = args.Entries[n-1].Index
	}
	heartbeat := synced == 0
	c.note(id, args.Term, at, heartbeat, synced, resp.Success && resp.Term <= args.Term)
}

// installed notes the answer to a snapshot. The follower syncs the snapshot before it replaces its
// log with it.
func (c *copies) installed(id raft.ServerID, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, at time.Time) {
	c.note(id, args.Term, at, !resp.Success, args.LastLogIndex, resp.Term <= args.Term)
}

// note records one answer. If silent is true, the answer shows only that the node is alive, and
// says nothing about its log.
func (c *copies) note(id raft.ServerID, term uint64, at time.Time, silent bool, synced uint64, has bool) {
	c.mu.Lock()
	if term < c.term {
		c.mu.Unlock()
		return
	}
	if term > c.term || c.peers == nil {
		c.term, c.peers = term, map[raft.ServerID]peerCopy{}
	}
	p := c.peers[id]
	before := p.synced
	p.heard = at
	switch {
	case silent:
	case has:
		p.synced = synced
	default:
		p.synced = 0
	}
	c.peers[id] = p
	c.mu.Unlock()
	if p.synced > before && c.moved != nil {
		c.moved()
	}
}

// The method of returns what this node knows of a replica in a term.
func (c *copies) of(id raft.ServerID, term uint64) peerCopy {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term != c.term {
		return peerCopy{}
	}
	return c.peers[id]
}

// Copied returns the newest entry up to which another node has synced this leader's log, according
// to that node's answers in this term. It also returns when that node last answered.
func (t *Transport) Copied(id raft.ServerID, term uint64) (synced uint64, heard time.Time) {
	p := t.copies.of(id, term)
	return p.synced, p.heard
}

// Watch sets the function that is called when Copied has something new. The function must not wait.
// Watch must be called before Raft starts.
func (t *Transport) Watch(moved func()) { t.copies.moved = moved }
