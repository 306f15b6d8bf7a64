package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"sync"

	"github.com/hashicorp/raft"
)

// commitQuestion is the request of callCommit.
type commitQuestion struct {
	Group uint16 `json:"group"`
	Index uint64 `json:"index"`
}

// Progress returns the newest entry that this node's replica of a shard has received, and the
// newest that it has applied.
func (n *Node) Progress(shard int) (received, applied uint64) {
	if g := n.group(uint16(shardGroup + shard)); g != nil {
		return g.Progress()
	}
	return 0, 0
}

// AwaitApplied waits until this node's replica of a shard has applied an entry. It asks the leader
// to report the commit at once.
func (n *Node) AwaitApplied(ctx context.Context, shard int, index uint64) error {
	id := uint16(shardGroup + shard)
	g := n.group(id)
	if g == nil {
		return noLeaderError(id)
	}
	var call sync.WaitGroup
	defer call.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if leader, _ := n.leaderOf(id); leader != "" && g.Raft().CommitIndex() < index {
		// If the call fails, as it does with a leader of 0.4.0, the commit notice arrives after its
		// usual delay.
		call.Go(func() { _, _ = ask[struct{}](ctx, n, leader, callCommit, commitQuestion{id, index}) })
	}
	return g.AwaitApplied(ctx, index)
}

// CatchUp waits until this node has all writes that were answered before the call. It needs a
// replica of each shard.
func (n *Node) CatchUp(ctx context.Context) error {
	shards := n.View().Shards
	errs := make([]error, len(shards))
	var all sync.WaitGroup
	for i, sh := range shards {
		all.Go(func() { _, errs[i] = n.catchUp(ctx, sh.Group) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// takeCommit answers callCommit.
func (n *Node) takeCommit(ctx context.Context, from string, payload []byte) ([]byte, error) {
	var q commitQuestion
	if err := json.Unmarshal(payload, &q); err != nil {
		return nil, err
	}
	g := n.group(q.Group)
	if g == nil || !g.Leads() {
		return nil, noLeaderError(q.Group)
	}
	if err := g.AwaitApplied(ctx, q.Index); err != nil {
		return nil, err
	}
	n.net.HurryCommit(q.Group, raft.ServerID(from), q.Index)
	return json.Marshal(struct{}{})
}
