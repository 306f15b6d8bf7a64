package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// errTransferring means that another transfer is under way.
var errTransferring = errors.New("the leadership is being handed over already")

// copyPollInterval is how often a handover checks what the successor has.
const copyPollInterval = 2 * time.Millisecond

// Transfer hands the leadership to another voter, the most suitable one if id is empty. Commands go
// on until that voter has what was committed before the call. Then this node stops carrying them
// out and waits for their fate, so no write is refused or in doubt because of the handover. If the
// other node does not take over within a few election timeouts, this one goes on.
func (g *Group) Transfer(id raft.ServerID, addr raft.ServerAddress) error {
	return g.TransferSlowly(id, addr, 0)
}

// TransferSlowly is like Transfer, but waits longer by extra for the entries that are under way. A
// leader with a slow disk or network needs that.
func (g *Group) TransferSlowly(id raft.ServerID, addr raft.ServerAddress, extra time.Duration) error {
	election := g.options.Timing.Election
	if err := g.awaitCopy(id, g.raft.CommitIndex(), election+extra); err != nil {
		return err
	}
	select {
	case g.handover <- struct{}{}:
		defer func() { <-g.handover }()
	default:
		return errTransferring
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*election+extra)
	defer cancel()
	last, err := g.stopServing()
	if err != nil {
		return err
	}
	err = g.settle(ctx, last)
	if err == nil {
		// Raft must not wait for the successor itself. It would refuse entries until its request to
		// that node ends, which can take minutes.
		err = g.awaitCopy(id, g.raft.LastIndex(), election+extra)
	}
	if err == nil {
		g.options.Peers.Handover()
		// Raft gives up after an election timeout.
		if id == "" {
			err = g.raft.LeadershipTransfer().Error()
		} else {
			err = g.raft.LeadershipTransferToServer(id, addr).Error()
		}
		if !errors.Is(err, raft.ErrNotLeader) && g.raft.State() == raft.Follower {
			err = nil // Raft has stepped down, and is still storing the new term
		}
	}
	if err != nil {
		g.event(event{kind: stay})
		return fmt.Errorf("hand the leadership over: %w", err)
	}
	return nil
}

// awaitCopy waits until a follower has synced an entry. An empty id needs no wait.
func (g *Group) awaitCopy(id raft.ServerID, index uint64, within time.Duration) error {
	for began := time.Now(); id != "" && g.SyncedBy(id) < index; {
		if g.term.Load() == 0 {
			return raft.ErrNotLeader
		}
		if time.Since(began) >= within {
			return fmt.Errorf("node %s is behind: it has not stored the newest entries within %v",
				id, within.Round(10*time.Millisecond))
		}
		select {
		case <-time.After(copyPollInterval):
		case <-g.closing:
			return raft.ErrRaftShutdown
		}
	}
	return nil
}

// Deposed tells a node whose disk stalls that a leader serves in the given term. If this node has
// led in an earlier one, it answers its open commands as in doubt. Raft would not report the end of
// that leadership, nor the fate of the commands, before the disk answers.
func (g *Group) Deposed(term uint64) { g.event(event{kind: deposed, term: term}) }

// ExpectHandover notes that the leader asks this node to stand for election.
func (g *Group) ExpectHandover() { g.handedIn.Store(g.raft.CurrentTerm() + 1) }

// HandedIn reports whether a term began with a handover to this node.
func (g *Group) HandedIn(term uint64) bool { return g.handedIn.Load() == term }

// stopServing ends the host's commands until the event stay, and returns the last sequence number.
func (g *Group) stopServing() (last uint64, err error) {
	left := make(chan uint64, 1)
	g.event(event{kind: leave, left: left})
	select {
	case last = <-left:
	case <-g.closing:
		return 0, raft.ErrRaftShutdown
	}
	if last == 0 {
		return 0, raft.ErrNotLeader
	}
	return last, nil
}

// settle waits until the fate of everything up to seq is known.
func (g *Group) settle(ctx context.Context, seq uint64) error {
	again := time.NewTicker(startRetryDelay)
	defer again.Stop()
	for g.proposals.settled.Load() < seq {
		select {
		case <-g.progress:
		case <-again.C:
			kick(g.proposals.asked) // a proof that failed is not repeated by itself on a node that does not lead
		case <-g.closing:
			return raft.ErrRaftShutdown
		case <-ctx.Done():
			return fmt.Errorf("what is under way was not replicated in time: %w", ctx.Err())
		}
	}
	return nil
}
