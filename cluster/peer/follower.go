package peer

import (
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// Follower is this node's replica of a group, as the transport sees it.
type Follower interface {
	// LimitCommit returns how much of a leader's commit index Raft may learn now. It must not wait.
	LimitCommit(commit uint64) uint64
	// Overloaded reports whether the leader should wait before it sends further entries.
	Overloaded() bool
	// Adopt is offered a snapshot that Raft does not need, because the log has all its entries.
	Adopt(m *raft.InstallSnapshotRequest, data io.Reader) error
}

const (
	// maxThrottleDelay bounds the delay of an answer, far below the leader's timeout.
	maxThrottleDelay = time.Second
	// throttlePollInterval is how often a delayed answer checks whether it may leave.
	throttlePollInterval = 5 * time.Millisecond
)

// UseFollower tells the transport which replica it serves.
func (t *Transport) UseFollower(f Follower) { t.follower.Store(&f) }

// roomFor returns an error if the follower says that it cannot store the entries of a request.
func (t *Transport) roomFor(m *raft.AppendEntriesRequest, bytes int) error {
	if f := t.follower.Load(); f != nil && len(m.Entries) > 0 {
		if disk, ok := (*f).(interface{ RoomFor(bytes int) error }); ok {
			return disk.RoomFor(bytes)
		}
	}
	return nil
}

// throttle delays the answer to a request with entries while the follower is overloaded, and
// reports whether it did. A leader has only one such request in flight, so it waits. Answers to
// heartbeats overtake the delayed answer.
func (t *Transport) throttle(q *peerRequest, a raft.RPCResponse) bool {
	f := t.follower.Load()
	if f == nil || len(q.append.Entries) == 0 || !(*f).Overloaded() {
		return false
	}
	return t.net.start(func() {
		tick := time.NewTicker(throttlePollInterval)
		defer tick.Stop()
		for began := time.Now(); time.Since(began) < maxThrottleDelay && t.net.ctx.Err() == nil && (*f).Overloaded(); {
			<-tick.C
		}
		q.conclude(a)
		q.release(t.net)
	})
}

// offer passes a snapshot to the follower, bypassing Raft, and returns the answer for the sender.
func (t *Transport) offer(m *raft.InstallSnapshotRequest, data io.Reader) raft.RPCResponse {
	a := raft.RPCResponse{Response: &raft.InstallSnapshotResponse{Term: m.Term, Success: true}}
	if f := t.follower.Load(); f != nil {
		a.Error = (*f).Adopt(m, data)
	}
	t.snapshotEnded(m, a.Error)
	return a
}

// snapshotEnded tells the follower if a leader's snapshot could not be stored.
func (t *Transport) snapshotEnded(m *raft.InstallSnapshotRequest, err error) {
	type listener interface {
		SnapshotFailed(leader string, index uint64, err error)
	}
	if f := t.follower.Load(); f != nil && err != nil {
		if l, ok := (*f).(listener); ok {
			l.SnapshotFailed(string(m.ID), m.LastLogIndex, err)
		}
	}
}

// Offer sends a snapshot to a follower whose log has all its entries: see Follower.Adopt.
func (t *Transport) Offer(id raft.ServerID, term uint64, meta *raft.SnapshotMeta, data io.Reader) error {
	args := &raft.InstallSnapshotRequest{
		RPCHeader:       t.header(),
		SnapshotVersion: meta.Version, Term: term, Leader: t.self, LastLogIndex: meta.Index, LastLogTerm: meta.Term,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex, Size: meta.Size,
	}
	return t.sendSnapshot(id, raft.ServerAddress(id), args, &raft.InstallSnapshotResponse{}, data)
}

// Replicates reports whether this node leads in the given term, and the given node is a member of
// the group.
func (t *Transport) Replicates(id raft.ServerID, term uint64) bool {
	r := t.bound.Load()
	return r != nil && wanted(r, id, term)
}
