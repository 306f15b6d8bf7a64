package cluster

import "context"

// ConfirmFirstShard asks a majority whether this node still leads the first shard. It returns an
// error unless they confirm it.
func (n *Node) ConfirmFirstShard(ctx context.Context) error {
	_, err := n.tellFresh(ctx, shardGroup)
	return err
}
