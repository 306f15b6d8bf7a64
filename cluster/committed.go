package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/streamd/streamd/internal/journal"
)

// Answered returns a position in this node's replica of a shard. The position is after all writes
// that any node has acknowledged before the call. Answered fails at once if the shard has no
// leader.
func (n *Node) Answered(ctx context.Context, group uint16) (journal.Position, error) {
	answer, err := n.askFresh(ctx, group)
	for err == nil {
		at, ok := n.group(group).AppliedPosition()
		if !ok {
			return at, fmt.Errorf("this node has no copy of shard %d", group)
		}
		if at.Index >= answer.Applied {
			return at, nil
		}
		select {
		case <-time.After(lookAgain):
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return journal.Position{}, err
}
