package peer

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's replication to a follower sleeps after each failure, twice as long as after the one before, up to 10.24 s, and nothing wakes it. A node
// that comes back after some seconds would be sent nothing for as many more, and if another were lost meanwhile nothing could be
// committed although a majority is there. So a request of Raft's replication does not fail while there is no connection: it waits for one.

// reachEvery is how often waitForPeer looks whether the connection is still wanted. Attempts to connect go on meanwhile.
const reachEvery = 50 * time.Millisecond

var errHandover = errors.New("not connected, and the leadership is being handed over")

// Handover makes the requests fail that wait for a connection now. It is to be called before a leadership is handed over, and while Raft still waits
// for that: Raft asks its replication whether the follower has everything, and there is room for one such question. If the question of an earlier
// handover were still there, Raft would wait, and take nothing from clients, until the follower is back.
func (t *Transport) Handover() {
	t.handovers.Add(1)
	t.resting.suspend(t.net.limits.HandoverTimeout)
}

// waitForPeer waits until there is a connection to a follower, for as long as this node leads in a term and the follower belongs to the group. When
// that ends it returns nil: the request is made like any other, and may fail.
func (t *Transport) waitForPeer(ctx context.Context, id raft.ServerID, target raft.ServerAddress, class connClass, term uint64) error {
	r := t.bound.Load()
	l, err := t.net.link(linkKey{node: string(id), class: class})
	if err != nil || r == nil || l.current() != nil {
		return err
	}
	handovers := t.handovers.Load()
	again := time.NewTicker(reachEvery)
	defer again.Stop()
	for l.current() == nil {
		if t.handovers.Load() != handovers {
			return errHandover
		}
		if !wanted(r, id, term) {
			return nil
		}
		_, _ = l.attempt(string(target)) // nil while it is too early
		select {
		case <-again.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-t.closed:
			return errGroupClosed
		}
	}
	return nil
}

// wanted tells whether this node leads in a term and replicates to another.
func wanted(r *raft.Raft, id raft.ServerID, term uint64) bool {
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return false
	}
	f := r.GetConfiguration()
	return f.Error() == nil && slices.ContainsFunc(f.Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// heartbeat tells whether a request is one of Raft's heartbeats, which say nothing of the log.
func heartbeat(a *raft.AppendEntriesRequest) bool {
	return len(a.Entries) == 0 && a.PrevLogEntry == 0 && a.LeaderCommitIndex == 0
}
