package peer

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft tells a follower what is committed with the next entries, or whenever its CommitTimeout ends, whether there is news or not. An idle
// leader would send that as often as its heartbeats. So CommitTimeout is long, and the transport itself tells each follower once: when entries that
// the follower has are committed and nothing else was sent to it for a moment.

// noticeAfter is how long a follower was sent no entries when it is told what is committed.
const noticeAfter = 20 * time.Millisecond

// commitNotices remembers what the followers of this node have, and what they were told to be committed.
type commitNotices struct {
	mu    sync.Mutex // guards what follows; no other is taken with it
	peers map[raft.ServerID]*commitNotice
}

// commitNotice is about one follower.
type commitNotice struct {
	term           uint64    // of this node, when the follower said what it has
	last, lastTerm uint64    // the newest entry that it has
	told           uint64    // the newest that it knows to be committed
	at             time.Time // of its last answer
	due            bool      // somebody sees to it that it is told

	wanted uint64        // readers at the follower wait for the entries up to this one
	wake   chan struct{} // ends the pause of tellCommitted
}

// urgent reports whether readers at the follower wait for a notice.
func (p *commitNotice) urgent() bool { return p.told < p.wanted }

func (p *commitNotice) wakeIfUrgent() {
	if p.urgent() {
		select {
		case p.wake <- struct{}{}:
		default: // a wake-up is pending
		}
	}
}

// HurryCommit tells a follower without the usual pause that the entries up to index are committed.
func (n *Net) HurryCommit(group uint16, id raft.ServerID, index uint64) {
	t := (*n.groups.Load())[group]
	if t == nil {
		return
	}
	t.Hurry()
	t.notices.mu.Lock()
	defer t.notices.mu.Unlock()
	if p := t.notices.peers[id]; p != nil {
		p.wanted = max(p.wanted, index)
		p.wakeIfUrgent()
	}
}

// answered notes the answer to entries. It reports whether somebody must see to it that the follower hears what is committed of them.
func (n *commitNotices) answered(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, at time.Time) (begin bool) {
	if heartbeat(args) {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.peers[id]
	if p == nil {
		if n.peers == nil {
			n.peers = map[raft.ServerID]*commitNotice{}
		}
		p = &commitNotice{wake: make(chan struct{}, 1)}
		n.peers[id] = p
	}
	p.term, p.at = args.Term, at
	p.last, p.lastTerm = args.PrevLogEntry, args.PrevLogTerm
	if last := len(args.Entries) - 1; last >= 0 {
		p.last, p.lastTerm = args.Entries[last].Index, args.Entries[last].Term
	}
	if !resp.Success {
		p.last = 0
	}
	p.told = min(args.LeaderCommitIndex, p.last)
	begin = p.told < p.last && !p.due
	p.due = p.due || begin
	p.wakeIfUrgent()
	return begin
}

// next returns the request that tells a follower now what is committed, or else how long to wait before next is asked again. It returns neither if
// there is nothing to tell: then the notice is not due any more. commit was committed in that term or before it.
func (n *commitNotices) next(id raft.ServerID, term, commit uint64, now time.Time) (args *raft.AppendEntriesRequest, wait time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.peers[id]
	commit = min(commit, p.last)
	switch quiet := now.Sub(p.at); {
	case p.term != term || p.told >= p.last:
		p.due = false
		return nil, 0
	case quiet < noticeAfter && !p.urgent():
		return nil, noticeAfter - quiet
	case commit <= p.told:
		return nil, noticeAfter
	}
	p.told = commit
	return &raft.AppendEntriesRequest{Term: term, PrevLogEntry: p.last, PrevLogTerm: p.lastTerm, LeaderCommitIndex: commit}, 0
}

// over ends the notice for a follower: it hears what is committed from Raft alone.
func (n *commitNotices) over(id raft.ServerID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.peers[id].due = false
}

// tellCommitted tells a follower what is committed, as Raft would: by requests without entries. Raft does not see the answers; if one says something
// new, Raft learns it from its heartbeats.
func (t *Transport) tellCommitted(id raft.ServerID) {
	r := t.bound.Load()
	t.notices.mu.Lock()
	wake := t.notices.peers[id].wake
	t.notices.mu.Unlock()
	timer := time.NewTimer(noticeAfter)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-wake:
		case <-t.closed:
			return
		}
		// In this order: Raft takes on the term of a later leader before it learns from it what is committed, in another log perhaps.
		commit := r.CommitIndex()
		term := r.CurrentTerm()
		if r.State() != raft.Leader {
			t.notices.over(id)
			return
		}
		args, wait := t.notices.next(id, term, commit, time.Now())
		if args == nil && wait == 0 {
			return
		}
		if args != nil {
			args.RPCHeader = t.header()
			args.Leader = t.self //nolint:staticcheck // followers of all releases check this field
			if err := t.ask(id, "", classControl, RPCAppendEntries, args, &raft.AppendEntriesResponse{}); err != nil {
				t.notices.over(id)
				return
			}
		}
		timer.Reset(wait)
	}
}
