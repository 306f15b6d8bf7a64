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

// Transfer hands the leadership to another voter, the most suitable one if id is empty. First this node stops carrying commands out and waits for the
// fate of those that it has carried out, so no write is refused or in doubt because of the handover. If the other node does not take over, this one
// goes on. Transfer waits for at most three election timeouts.
func (g *Group) Transfer(id raft.ServerID, addr raft.ServerAddress) error {
	select {
	case g.handover <- struct{}{}:
		defer func() { <-g.handover }()
	default:
		return errTransferring
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*g.options.Timing.Election)
	defer cancel()
	last, err := g.stopServing()
	if err != nil {
		return err
	}
	err = g.settle(ctx, last)
	if err == nil {
		g.options.Peers.Handover()
		// Raft gives up after an election timeout.
		if id == "" {
			err = g.raft.LeadershipTransfer().Error()
		} else {
			err = g.raft.LeadershipTransferToServer(id, addr).Error()
		}
	}
	if err != nil {
		g.event(event{kind: stay})
		return fmt.Errorf("hand the leadership over: %w", err)
	}
	return nil
}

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
