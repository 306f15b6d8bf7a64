package peer

import (
	"slices"
	"strconv"

	"github.com/hashicorp/raft"
)

// admitCandidate lets Raft vote for a candidate that became a voter in entries that this node does
// not have yet. Raft v1.8.0 refuses each candidate that is not a voter in its own configuration. If
// the leader dies while this node is behind, and the majority needs this node, nobody wins: this
// node refuses the others, and they refuse it for its shorter log. The protocol needs no such check
// (Ongaro's thesis, 4.1).
//
// Raft looks up the request's ID in the configuration, and records the vote for its Addr. So
// admitCandidate replaces the ID with that of a known voter. It does so only if the candidate's log
// is newer than this node's. Otherwise this node's configuration is at least as recent as the
// candidate's, and a removed node is still refused.
func (t *Transport) admitCandidate(request any) {
	var header *raft.RPCHeader
	var term, index uint64
	switch m := request.(type) {
	case *raft.RequestVoteRequest:
		header, term, index = &m.RPCHeader, m.LastLogTerm, m.LastLogIndex
	case *raft.RequestPreVoteRequest:
		header, term, index = &m.RPCHeader, m.LastLogTerm, m.LastLogIndex
	default:
		return
	}
	r := t.bound.Load()
	if r == nil {
		return
	}
	if ownTerm, ownIndex := LastEntry(r); term < ownTerm || term == ownTerm && index <= ownIndex {
		return
	}
	servers := r.GetConfiguration().Configuration().Servers
	if at := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }); at >= 0 {
		header.ID = []byte(servers[at].ID)
	}
}

// LastEntry returns term and index of the end of Raft's log, as votes compare them.
func LastEntry(r *raft.Raft) (term, index uint64) {
	stats := r.Stats()
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(stats[name], 10, 64) // Raft writes it as a number
		return n
	}
	term, index = number("last_log_term"), number("last_log_index")
	if at := number("last_snapshot_index"); at > index {
		return number("last_snapshot_term"), at
	}
	return term, index
}
